import { failureOf } from '../../session/failures.js';
import type { OpenHandler } from '../../session/handler.js';
import { MECHANISMS } from '../../session/login.js';

export const saslHandshake: OpenHandler<'SaslHandshake'> = {
  versions: [0, 1],
  handleOpen({ mechanism }, call) {
    const mechanisms = [...MECHANISMS.keys()];
    try {
      call.connection.login.begin(mechanism, call.version === 0);
      return { mechanisms };
    } catch (caught) {
      call.connection.isClosing = true;
      return { errorCode: failureOf(caught, call).errorCode, mechanisms };
    }
  },
};
