import { bufferOf } from '../../../../base/bytes.ts';
import { of, optional } from '../../../../transport/amqp10/types/value.ts';
import { underLock } from '../../links/settlement.ts';
import { heldSession, type ManagementOperation } from '../request.ts';

export const getSessionState: ManagementOperation = {
  async run(context, request) {
    const { endpoint } = context;
    const state = await underLock(
      endpoint,
      endpoint.client.broker.groupLocks.stateOf(heldSession(context, request).lock),
    );
    return { 'session-state': optional(state, (bytes) => of.binary(bufferOf(bytes))) };
  },
};
