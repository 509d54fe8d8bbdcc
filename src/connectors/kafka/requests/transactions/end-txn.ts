import type { Handler } from '../../session/handler.ts';
import { withTransactionalId } from './transaction-call.ts';

/** Unlike Kafka, it answers after the markers have been written, so the producer can begin its next transaction at once. */
export const endTxn: Handler<'EndTxn'> = {
  versions: [0, 3],
  handle: async ({ transactionalId, producerId, producerEpoch, committed: commits }, call) => ({
    errorCode: await withTransactionalId(call, transactionalId, () =>
      // A request that waited for a leader until its client had gone on elsewhere would end that client's next transaction.
      call.shared.transactions.end(
        { transactionalId, producerId, producerEpoch, commits },
        call.connection.signal,
      ),
    ),
  }),
};
