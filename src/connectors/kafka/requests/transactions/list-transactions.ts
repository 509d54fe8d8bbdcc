import { realTime } from '../../../../base/clock.ts';
import type { Handler } from '../../session/handler.ts';
import { transactionChannelOf } from '../../session/rights.ts';
import { summariesIn, TRANSACTION_STATES, type TransactionSummary } from '../../transactions/transaction.ts';
import { failureOf } from '../../session/failures.ts';
import { TRANSACTION_CODES } from './transaction-call.ts';

/** With the two that Kafka has and that never occur here. */
const KNOWN_STATES = new Set<string>([...TRANSACTION_STATES, 'Dead', 'PrepareEpochFence']);

export const listTransactions: Handler<'ListTransactions'> = {
  versions: [0, 1],
  async handle({ stateFilters, producerIdFilters, durationFilter }, call) {
    const { client, connection, shared } = call;
    const [states, producerIds] = [new Set(stateFilters), new Set(producerIdFilters)];
    const now = realTime(connection.context.clock).now();
    const matches = ({ state, producerId, startedAt }: TransactionSummary): boolean =>
      (states.size === 0 || states.has(state)) &&
      (producerIds.size === 0 || producerIds.has(producerId)) &&
      (durationFilter < 0 || now - startedAt > durationFilter);
    try {
      const all = (await shared.partitioned?.all('listTransactions', undefined))
        ?.flat()
        .sort((a, b) => (a.id < b.id ? -1 : 1));
      const isOwn = shared.brokers.listFilterOf(connection);
      return {
        unknownStateFilters: [...states].filter((state) => !KNOWN_STATES.has(state)),
        transactionStates: (all ?? summariesIn(client.broker.registry))
          .filter((one) => isOwn(one.id) && matches(one) && client.sees('log', transactionChannelOf(one.id)))
          .map(({ id, producerId, state }) => ({ transactionalId: id, producerId, transactionState: state })),
      };
    } catch (caught) {
      return { errorCode: failureOf(caught, call, TRANSACTION_CODES).errorCode };
    }
  },
};
