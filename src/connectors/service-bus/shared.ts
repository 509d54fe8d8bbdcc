import type { BrokerError } from '../../core/errors.ts';
import type { StrictMode } from '../../core/strict/strict-mode.ts';
import type { Keys } from './access/keys.ts';
import type { ServiceBusConfig } from './config.ts';
import type { Entities } from './entities/entities.ts';
import type { Usage } from './entities/usage.ts';
import type { EntityWatch } from './links/entity-watch.ts';
import type { DeadLetterNumbers } from './management/dead-letter-numbers.ts';
import type { Publisher } from './publishing/publisher.ts';
import type { PromisedSequences } from './transactions/promised-sequences.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { LeaseCalls } from '../../core/ports/lease-calls.ts';

/** What all sessions have in common. Each part that changes something takes the client, and checks its access rules. */
export interface Shared {
  readonly config: ServiceBusConfig;
  readonly counters: ReturnType<typeof newCounters>;
  readonly entities: Entities;
  readonly publisher: Publisher;
  readonly keys: Keys;
  readonly usage: Usage;
  readonly entityWatch: EntityWatch;
  readonly deadLetterNumbers: DeadLetterNumbers;
  readonly promisedSequences: PromisedSequences;
  readonly strict: StrictMode;
  readonly isClustered: boolean;
  /** The error for a call on a connection that the broker is closing. */
  readonly stopError: () => BrokerError;
  readonly leads: (queue: ChannelName) => boolean;
  /** Resolves when this node's registry has every confirmed change. Undefined if it has, as always on a single node. */
  readonly current: () => Promise<void> | undefined;
  readonly leaseCalls: LeaseCalls;
}

export function newCounters() {
  return {
    sent_messages_total: 0,
    delivered_messages_total: 0,
    completed_messages_total: 0,
    abandoned_messages_total: 0,
    deferred_messages_total: 0,
    dead_lettered_messages_total: 0,
    refused_settlements_total: 0,
    committed_transactions_total: 0,
    rolled_back_transactions_total: 0,
  };
}
