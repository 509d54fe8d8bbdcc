import type { Broker } from '../../../core/broker-api.js';
import type { ChannelName } from '../../../core/channel-name.js';
import type { BrokerError } from '../../../core/errors.js';
import type { Queue } from '../topology/types.js';
import type { ChannelHost } from './host.js';

/*
 * In a cluster with several partitions this connector's channels are where it runs. But behind an alias there may be one that another
 * node owns, and what is answered at once for the others has to be asked for.
 */

export function isRemote({ placement }: ChannelHost, { type, channel }: Queue): boolean {
  return placement?.isHere(type === 'stream' ? { log: channel } : { queue: channel }) === false;
}

/** Like `Broker.refresh`, for counts that go along with something more important: when they cannot be had, the last ones do. */
export function recount(broker: Broker, channels: readonly ChannelName[]): Promise<void> | undefined {
  return broker.refresh(channels)?.catch(() => undefined);
}

/**
 * Rejects with what `Broker.consume` throws on one machine. The owner tells its refusal later, and a client has to hear it instead of
 * consume-ok: so a consumer without credit goes first.
 */
export async function tryConsuming(broker: Broker, channel: ChannelName, exclusive: boolean): Promise<void> {
  let refusal = undefined as BrokerError | undefined;
  const consumer = broker.consume({
    channel,
    exclusive,
    credit: 0,
    dispatchMode: { kind: 'lease', leaseMs: 0 },
    onDeliveries: () => undefined,
    onCancel: (reason) => (refusal = reason),
  });
  try {
    await broker.refresh([channel]);
  } finally {
    consumer.cancel();
  }
  if (refusal !== undefined) throw refusal;
}

/** `Broker.sequenceAt` by halving, within the figures of the last `refresh`. */
export async function searchSequenceAt(broker: Broker, channel: ChannelName, time: number): Promise<number> {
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
