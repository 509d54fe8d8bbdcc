import type { Handler } from '../../session/handler.js';
import { groupRefusal, withTransactionalId } from './transaction-call.js';

export const addOffsetsToTxn: Handler<'AddOffsetsToTxn'> = {
  versions: [0, 3],
  handle: async ({ transactionalId, producerId, producerEpoch, groupId }, call) => ({
    errorCode: await withTransactionalId(
      call,
      transactionalId,
      async () =>
        groupRefusal(call, groupId) ||
        call.shared.transactions.addGroup({ transactionalId, producerId, producerEpoch, groupId }),
    ),
  }),
};
