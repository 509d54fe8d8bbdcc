import type { Handler } from '../../session/handler.js';
import { withTransactionalId } from './transaction-call.js';

/** Unlike Kafka, it answers after the markers have been written, so the producer can begin its next transaction at once. */
export const endTxn: Handler<'EndTxn'> = {
  versions: [0, 3],
  handle: async ({ transactionalId, producerId, producerEpoch, committed: commits }, call) => ({
    errorCode: await withTransactionalId(call, transactionalId, () =>
      call.shared.transactions.end({ transactionalId, producerId, producerEpoch, commits }),
    ),
  }),
};
