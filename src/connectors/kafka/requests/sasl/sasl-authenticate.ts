import { isOutage } from '../../../../core/errors.js';
import { failureOf } from '../../session/failures.js';
import type { OpenHandler } from '../../session/handler.js';

export const saslAuthenticate: OpenHandler<'SaslAuthenticate'> = {
  versions: [0, 2],
  async handleOpen({ authBytes }, call) {
    try {
      return { ...(await call.connection.login.answer(authBytes)), errorMessage: null };
    } catch (caught) {
      call.connection.isClosing = true;
      // Clients give up after an error in this response, but retry when the connection closes.
      if (isOutage(caught)) return undefined;
      return failureOf(caught, call);
    }
  },
};
