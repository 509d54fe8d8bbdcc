import type { Broker } from '../../core/broker-api.js';
import type { ChannelName } from '../../core/channel-name.js';
import { Room } from '../../connectors/kit/delivery/room.js';
import type { Admission, RouteMessage } from './ends.js';

/**
 * Decides which messages have room. `reached` has the queues of each message: the target itself, or those behind it. A queue behind the
 * target that drops its oldest messages holds nothing back, because it would stop the messages of all the others.
 */
export async function admit(
  broker: Broker,
  target: ChannelName,
  messages: readonly RouteMessage[],
  reached: { readonly queues: readonly (readonly ChannelName[])[]; readonly isTarget: boolean },
): Promise<Admission> {
  const { queues, isTarget } = reached;
  const limited = [...new Set(queues.flat())].filter((queue) => {
    const settings = broker.queueStats(queue)?.settings;
    if (settings?.maxLength === 0 && settings.maxLengthBytes === 0) return false;
    return isTarget || (settings !== undefined && settings.overflow !== 'drop-head');
  });
  const tooLarge = new Map<RouteMessage, string>();
  if (limited.length === 0) return { admitted: messages, tooLarge, full: undefined };
  await broker.refresh(limited);
  const rooms = new Map(limited.map((queue) => [queue, new Room(broker, queue, { alsoIfRejecting: true })]));
  const capacities = new Map(
    limited.map((queue) => [queue, broker.queueStats(queue)?.settings.maxLengthBytes ?? 0]),
  );
  const admitted: RouteMessage[] = [];
  for (const [i, message] of messages.entries()) {
    const { body } = message;
    const own = queues[i] ?? [];
    // The name of a queue behind the target is left out, because the route's owner may not be allowed to see it.
    const place = isTarget ? `'${target}'` : `'${target}' leads to a queue that`;
    const exceeded = own
      .map((queue) => capacities.get(queue) ?? 0)
      .find((bytes) => bytes > 0 && bytes < body.length);
    if (exceeded !== undefined)
      tooLarge.set(
        message,
        `The message has ${body.length} bytes, and ${place} holds at most ${exceeded} bytes.`,
      );
    else if (own.every((queue) => rooms.get(queue)?.take(body) ?? true)) admitted.push(message);
    else return { admitted, tooLarge, full: `Its target ${place} is full.` };
  }
  return { admitted, tooLarge, full: undefined };
}
