import { failureOf } from '../../session/failures.ts';
import type { Call, Handler } from '../../session/handler.ts';
import { mapInSlices } from '../../session/lists.ts';
import { requireRight } from '../../session/rights.ts';
import { channelOf } from '../../topics/names.ts';
import { findTransaction, requireTransactionalId, type Transaction } from '../../transactions/transaction.ts';
import { ErrorCode } from '../../wire/errors.ts';
import type { DescribeTransactionsResponseTransactionState as State } from '../../wire/gen/messages.ts';
import { TRANSACTION_CODES } from './transaction-call.ts';

export const describeTransactions: Handler<'DescribeTransactions'> = {
  versions: [0, 0],
  handle: async ({ transactionalIds }, call) => ({
    transactionStates: await mapInSlices([...new Set(transactionalIds)], async (id) => ({
      transactionalId: id,
      ...(await stateOf(id, call)),
    })),
  }),
};

async function stateOf(id: string, call: Call): Promise<State> {
  const { client, shared } = call;
  let transaction: Transaction | undefined;
  try {
    requireRight(call, 'transaction', id);
    requireTransactionalId(id);
    transaction = await (shared.partitioned?.byKey(id, 'findTransaction', id) ??
      findTransaction(client.broker.registry, id));
  } catch (caught) {
    return { errorCode: failureOf(caught, call, TRANSACTION_CODES).errorCode };
  }
  if (transaction === undefined) return { errorCode: ErrorCode.TRANSACTIONAL_ID_NOT_FOUND };
  return {
    transactionState: transaction.state,
    transactionTimeoutMs: transaction.timeoutMs,
    transactionStartTimeMs: transaction.startedAt,
    producerId: transaction.producerId,
    producerEpoch: transaction.producerEpoch,
    topics: transaction.topics.filter(({ topic }) => client.sees('log', channelOf(topic))),
  };
}
