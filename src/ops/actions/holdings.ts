// The messages in the queues and logs of a resource.
import type { BrokerView } from '../../core/broker-api.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { Json } from '../api/responses/json.ts';

export type Counts = Json<'ActionReport'>['destroyed'];

export const NOTHING: Counts = { ready: 0, delayed: 0, inFlight: 0, deadLetters: 0, records: 0, offsets: 0 };

/** A queue or log of a resource, which need not exist. */
export interface Store {
  readonly kind: 'queue' | 'dead-letters' | 'log';
  readonly channel: ChannelName;
  /** Only the broker itself consumes from it. */
  readonly isInternal?: boolean;
}

/** A store as it is at one moment. */
export interface Holding extends Store {
  /** The channel that has the messages. It differs from `channel` if that is an alias. */
  readonly real: ChannelName;
  readonly counts: Counts;
  readonly consumers: number;
  /** Beyond these, its oldest messages are deleted. Infinity: no limit. */
  readonly retention: { readonly ms: number; readonly bytes: number };
}

/** Undefined if the store does not exist. Its counts are those of the last `refresh`. */
export function holdingOf(broker: BrokerView, store: Store): Holding | undefined {
  const { kind, channel } = store;
  const basics = { ...store, real: broker.resolve(channel) };
  if (kind === 'log') {
    const stats = broker.logStats(channel);
    if (stats === undefined) return undefined;
    const { retentionMs, retentionBytes } = stats.settings;
    return {
      ...basics,
      counts: { ...NOTHING, records: stats.events },
      consumers: stats.subscriptions,
      retention: { ms: retentionMs || Infinity, bytes: retentionBytes || Infinity },
    };
  }
  const stats = broker.queueStats(channel);
  if (stats === undefined) return undefined;
  const { ready, delayed, inFlight } = stats;
  return {
    ...basics,
    counts:
      kind === 'queue'
        ? { ...NOTHING, ready, delayed, inFlight }
        : { ...NOTHING, deadLetters: ready + delayed + inFlight },
    consumers: stats.consumers + stats.waiters,
    retention: { ms: stats.settings.retentionMs || Infinity, bytes: Infinity },
  };
}

export function sumOf(holdings: readonly Pick<Holding, 'counts'>[]): Counts {
  const sum = { ...NOTHING };
  for (const { counts } of holdings)
    for (const state of Object.keys(sum) as (keyof Counts)[]) sum[state] += counts[state];
  return sum;
}

export function messagesIn({ ready, delayed, inFlight, deadLetters, records }: Counts): number {
  return ready + delayed + inFlight + deadLetters + records;
}
