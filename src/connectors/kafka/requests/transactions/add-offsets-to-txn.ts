import type { Handler } from '../../session/handler.ts';
import { groupRefusal, withTransactionalId } from './transaction-call.ts';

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
