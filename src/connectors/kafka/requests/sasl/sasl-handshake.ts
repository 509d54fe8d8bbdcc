import { isOutage } from '../../../../core/errors.ts';
import { failureOf } from '../../session/failures.ts';
import type { OpenHandler } from '../../session/handler.ts';
import { MECHANISMS } from '../../session/login.ts';

export const saslHandshake: OpenHandler<'SaslHandshake'> = {
  versions: [0, 1],
  async handleOpen({ mechanism }, call) {
    const mechanisms = [...MECHANISMS.keys()];
    try {
      await call.connection.login.begin(mechanism, call.version === 0);
      return { mechanisms };
    } catch (caught) {
      call.connection.isClosing = true;
      // Clients give up after an error in this response, but retry when the connection closes.
      if (isOutage(caught)) return undefined;
      return { errorCode: failureOf(caught, call).errorCode, mechanisms };
    }
  },
};
