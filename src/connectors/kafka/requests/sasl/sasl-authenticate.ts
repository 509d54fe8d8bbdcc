import { isOutage } from '../../../../core/errors.ts';
import { failureOf } from '../../session/failures.ts';
import type { OpenHandler } from '../../session/handler.ts';

export const saslAuthenticate: OpenHandler<'SaslAuthenticate'> = {
  versions: [0, 2],
  async handleOpen({ authBytes }, call) {
    try {
      return { ...(await call.connection.login.answer(authBytes)), errorMessage: null };
    } catch (caught) {
      call.connection.isClosing = true;
      // kafkajs gives up after any failure of this request, even a closed connection, but reconnects if it closes after the response.
      // The connection is not logged in, and no further request is read.
      if (isOutage(caught)) return { authBytes: Buffer.alloc(0), sessionLifetimeMs: 0, errorMessage: null };
      return failureOf(caught, call);
    }
  },
};
