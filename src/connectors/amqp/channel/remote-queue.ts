import type { BrokerView } from '../../../core/broker-api.js';
import type { ChannelName } from '../../../core/channel-name.js';
import type { Queue } from '../model/types.js';
import type { ChannelHost } from './host.js';
import type { ReadGrant } from '../../../core/access/grants.js';

/*
 * Whether another node leads the queue's partition. Its stats and refusals must then be
 * fetched asynchronously.
 */

export function isRemote({ placement }: ChannelHost, { type, channel }: Queue): boolean {
  return !placement.isHere(type === 'stream' ? { log: channel } : { queue: channel });
}

/**
 * Like `Broker.refresh`, but ignores a failure. Use it where the last known counts are better than
 * failing the operation.
 */
export function recount(broker: BrokerView, channels: readonly ChannelName[]): Promise<void> | undefined {
  return broker.refresh(channels)?.catch(() => undefined);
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
