import { failureOf } from '../../session/failures.js';
import type { OpenHandler } from '../../session/handler.js';

export const saslAuthenticate: OpenHandler<'SaslAuthenticate'> = {
  versions: [0, 2],
  async handleOpen({ authBytes }, call) {
    try {
      return { ...(await call.connection.login.answer(authBytes)), errorMessage: null };
    } catch (caught) {
      call.connection.isClosing = true;
      return failureOf(caught, call);
    }
  },
};
