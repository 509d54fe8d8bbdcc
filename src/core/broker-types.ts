import type { Clock } from '../base/clock.js';
import type { IdSource } from '../base/ids.js';
import type { Log } from '../base/log.js';
import type { Broker } from './broker-api.js';
import type { ChannelName } from './channel-name.js';
import type { CoreLimits } from './core-context.js';
import type { Journal } from './ports/journal.js';
import type { LivePeers } from './ports/live-peers.js';
import type { Neighbours } from './ports/neighbours.js';
import type { Tenure } from './ports/tenure.js';
import type { CountedEvent } from './queue/counted-events.js';
import type { RegistryEntry } from './registry/types.js';

export interface BrokerOptions {
  /** Opened, not started: the broker replays it, starts it and closes it. */
  readonly journal: Journal;
  readonly clock: Clock;
  readonly log: Log;
  readonly limits?: Partial<CoreLimits>;
  /** Default: the system's. */
  readonly ids?: IdSource;
  /** The other nodes of live traffic. Default: there are none. */
  readonly peers?: LivePeers;
  /** While it is not held nothing is answered from memory. Default: nobody else has the journal. */
  readonly tenure?: Tenure;
  /** The other partitions. Default: this one has all channels. */
  readonly neighbours?: Neighbours;
  /** Asked at the close: whether a last checkpoint is written. Default: yes. No, when somebody waits who has the state already. */
  readonly lastCheckpoint?: () => boolean;
}

/** Figures of the whole broker, read at scrape time. */
export interface BrokerFigures {
  readonly queues: number;
  readonly subChannels: number;
  readonly logs: number;
  readonly messages: number;
  /** Letters that wait in the outboxes for other partitions. */
  readonly letters: number;
  readonly memoryBytes: number;
  /** Bytes that messages and events refer to: what several share counts once for each. */
  readonly liveBytes: number;
  readonly checkpoints: number;
  readonly cleanedBytes: number;
  /** Messages and events set aside since the start because their stored bytes are damaged. Default: 0. */
  readonly damagedMessages?: number;
  /** The message counts of the queues that were deleted since the start. */
  readonly deletedQueueEvents?: Readonly<Record<CountedEvent, number>>;
  /** Why sends are refused now; undefined when they are not. */
  readonly shortage: string | undefined;
  /** Why consumers cannot be served now; undefined when they can, as during a disk or memory alarm. */
  readonly outage?: string | undefined;
}

/** A broker with its life: connectors see `Broker` only. */
export interface OpenBroker extends Broker {
  figures(): BrokerFigures;
  /** That of `figures`, for whoever asks with every send. */
  readonly memoryBytes: number;
  /** Likewise. */
  readonly letters: number;
  /** Stores what the outbox of a partition has for this one, each letter once however often it comes. Resolves when they are durable. */
  acceptLetters(letters: Uint8Array): Promise<void>;
  /** Resolves when the letters that wait here now are at their partitions; also when that takes too long. Undefined: there are none. */
  lettersDelivered(): Promise<void> | undefined;
  /** Every entry of the registry, of all kinds. */
  records(): Iterable<RegistryEntry>;
  /** The number of a channel, by its real name: one that is made again has another. */
  idOf(kind: 'queue' | 'log', name: ChannelName): number | undefined;
  /** Refuses new messages and ends waits; what is under way goes on. */
  drain(): void;
  /** Writes a checkpoint now. */
  checkpoint(): Promise<void>;
  /**
   * Before a hand-over, while all is still served: begins no more checkpoints by itself, and resolves when the one under way is written.
   * `close` would wait for that one, and the next owner with it.
   */
  rest(): Promise<void>;
  /** Drains, commits, writes a last checkpoint and closes the journal. Idempotent. */
  close(): Promise<void>;
}
