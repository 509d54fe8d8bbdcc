import type { BrokerError } from '../../core/errors.js';
import type { StrictMode } from '../../core/strict/strict-mode.js';
import type { Keys } from './access/keys.js';
import type { ServiceBusConfig } from './config.js';
import type { Entities } from './entities/entities.js';
import type { Usage } from './entities/usage.js';
import type { EntityWatch } from './links/entity-watch.js';
import type { DeadLetterNumbers } from './management/dead-letter-numbers.js';
import type { Publisher } from './publishing/publisher.js';
import type { PromisedSequences } from './transactions/promised-sequences.js';
import type { ChannelName } from '../../core/channel-name.js';
import type { LeaseCalls } from '../../core/ports/lease-calls.js';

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
