import { realTime } from '../../../../base/clock.js';
import type { Handler } from '../../session/handler.js';
import { transactionChannelOf } from '../../session/rights.js';
import { TRANSACTION_KIND, TRANSACTION_STATES, type Transaction } from '../../transactions/transaction.js';

/** With the two that Kafka has and that never occur here. */
const KNOWN_STATES = new Set<string>([...TRANSACTION_STATES, 'Dead', 'PrepareEpochFence']);

export const listTransactions: Handler<'ListTransactions'> = {
  versions: [0, 1],
  handle({ stateFilters, producerIdFilters, durationFilter }, { client, connection }) {
    const [states, producerIds] = [new Set(stateFilters), new Set(producerIdFilters)];
    const now = realTime(connection.context.clock).now();
    const matches = ({ state, producerId, startedAt }: Transaction): boolean =>
      (states.size === 0 || states.has(state)) &&
      (producerIds.size === 0 || producerIds.has(producerId)) &&
      (durationFilter < 0 || now - startedAt > durationFilter);
    return {
      unknownStateFilters: [...states].filter((state) => !KNOWN_STATES.has(state)),
      transactionStates: client.broker.registry
        .list<Transaction>(TRANSACTION_KIND)
        .filter(({ key, value }) => matches(value) && client.sees('log', transactionChannelOf(key)))
        .map(({ key, value }) => ({
          transactionalId: key,
          producerId: value.producerId,
          transactionState: value.state,
        })),
    };
  },
};
