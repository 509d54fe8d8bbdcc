import type { Broker } from '../../core/broker-api.js';
import type { LogSettings } from '../../core/log/types.js';
import type { QueueSettings } from '../../core/queue/types.js';

/** Queues and logs have names of their own: one of each may have the same. */
export type ChannelKind = 'queue' | 'log';

export const CHANNEL_KINDS: readonly ChannelKind[] = ['queue', 'log'];

/**
 * Kinds of registry records, keyed by the channel's name. Home has a `ChannelRecord` for each channel of another partition; that
 * partition has a `MadeRecord` for each channel that it has made.
 */
export const RECORD_KINDS = { queue: 'cluster.queue', log: 'cluster.log' } as const;

/** Where an import notes `Neighbours.firstChannelId` at home, for partitions that are added after it: they begin with an empty journal. */
export const FIRST_CHANNEL_ID = { kind: 'cluster.ids', key: 'first' } as const;

export interface SettingsOf {
  readonly queue: QueueSettings;
  readonly log: LogSettings;
}

/** Where a channel is, and what it is like. */
export interface ChannelRecord<K extends ChannelKind = ChannelKind> {
  readonly partition: number;
  /** Tells it from an earlier channel of its name, whose messages it must not have. At home, its number there. */
  readonly incarnation: string;
  readonly settings: SettingsOf[K];
}

export type MadeRecord = Pick<ChannelRecord, 'incarnation'>;

/** One more than the highest partition in which the controller's registry has a channel. */
export function partitionCountIn(registry: Broker['registry']): number {
  const records = CHANNEL_KINDS.flatMap((kind) => registry.list<ChannelRecord>(RECORD_KINDS[kind]));
  return records.reduce((count, { value }) => Math.max(count, value.partition + 1), 1);
}
