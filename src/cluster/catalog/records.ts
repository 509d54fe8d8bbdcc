import type { Broker } from '../../core/broker-api.ts';
import type { LogSettings } from '../../core/log-types.ts';
import type { QueueSettings } from '../../core/queue-types.ts';
import { keySpaceOf } from '../keyed/keys.ts';

/** Queues and logs have separate namespaces, so a queue and a log may share a name. */
export type ChannelKind = 'queue' | 'log';

export const CHANNEL_KINDS: readonly ChannelKind[] = ['queue', 'log'];

/**
 * Registry kinds, keyed by channel name. The controller stores a `ChannelRecord` for each channel on another
 * partition, and that partition stores a `CreatedRecord` for each channel that it has created.
 */
export const RECORD_KINDS = { queue: 'cluster.queue', log: 'cluster.log' } as const;

/** The controller's record of `firstChannelId` after an import, for partitions that are added later. */
export const FIRST_CHANNEL_ID = { kind: 'cluster.ids', key: 'first' } as const;

/** The registry kind of deletion holds. A key is never used twice, and its value lists the held names. */
export const HOLD_KIND = 'cluster.hold';

export interface SettingsOf {
  readonly queue: QueueSettings;
  readonly log: LogSettings;
}

/** A channel's partition and settings. */
export interface ChannelRecord<K extends ChannelKind = ChannelKind> {
  readonly partition: number;
  /** Distinguishes it from an earlier channel of the same name. On the controller, it is the channel's id. */
  readonly incarnation: string;
  readonly settings: SettingsOf[K];
  /** The channel has outlived its definition in a loss of the controller. Creating it again keeps its messages. */
  readonly isAdopted?: true;
}

export interface CreatedRecord extends Pick<ChannelRecord, 'incarnation'> {
  /** The catalog's `GENERATION` when the channel was created, unless that was 0. */
  readonly generation?: number;
}

/** One more than the highest partition in which the controller's registry has a channel or keys. */
export function partitionCountIn(registry: Broker['registry']): number {
  const records = CHANNEL_KINDS.flatMap((kind) => registry.list<ChannelRecord>(RECORD_KINDS[kind]));
  return records.reduce((count, { value }) => Math.max(count, value.partition + 1), keySpaceOf(registry));
}
