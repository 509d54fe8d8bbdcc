import type { BrokerView } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { Queue } from '../model/types.ts';
import type { ChannelHost } from './host.ts';
import type { ReadGrant } from '../../../core/access/grants.ts';
import { within } from '../../../base/within.ts';

/** How long the end of a consumer, a channel or a connection waits for leaders. A stopping node waits longer, because its work ends with it. */
const CLEAN_UP_MS = { running: 1_000, stopping: 3_000 } as const;

/**
 * Waits for a clean-up that the client's next request could overtake through another node. The answer needs no leader, so without one the
 * clean-up goes on in the background.
 */
export function awaitCleanUp(
  host: ChannelHost,
  work: Promise<unknown> | undefined,
): Promise<unknown> | undefined {
  if (work === undefined || !host.placement.isPartitioned) return work;
  return within(host.clock, CLEAN_UP_MS[host.hasEndedDeliveries === true ? 'stopping' : 'running'], work);
}

/*
 * Whether another node leads the queue's partition. Its stats and refusals must then be
 * fetched asynchronously.
 */

export function isRemote({ placement }: ChannelHost, { type, channel }: Queue): boolean {
  return !placement.isHere(type === 'stream' ? { log: channel } : { queue: channel });
}

/**
 * Like `Broker.refresh`, but ignores a failure. Use it where the last known counts are better than
 * failing the operation. Deliveries use it, so it does not wait for writes.
 */
export function recount(broker: BrokerView, channels: readonly ChannelName[]): Promise<void> | undefined {
  return broker.refresh(channels, { waitsForLeader: false, skipsWrites: true })?.catch(() => undefined);
}

/** `Broker.sequenceAt` for a remote log: a binary search within the stats of the last `refresh`. */
export async function searchSequenceAt(
  broker: ReadGrant,
  channel: ChannelName,
  time: number,
): Promise<number> {
  const { events = 0, lastSequence = 0 } = broker.logStats(channel) ?? {};
  let [low, high] = [lastSequence + 1 - events, lastSequence + 1];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const [event] = await broker.readLog({ channel, fromSequence: middle, max: 1 });
    if (event !== undefined && event.storedAt < time) low = event.sequence + 1;
    else high = middle;
  }
  return low;
}
