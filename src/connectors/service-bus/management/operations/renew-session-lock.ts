import { of } from '../../../../transport/amqp10/types/value.ts';
import { heldSession, type ManagementOperation } from '../request.ts';

export const renewSessionLock: ManagementOperation = {
  async run(context, request) {
    return { expiration: of.timestamp(await heldSession(context, request).renew()) };
  },
};
