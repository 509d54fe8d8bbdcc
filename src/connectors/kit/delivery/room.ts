import type { BrokerView } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { roomIn } from '../../../core/queue-state.ts';

/** Takes the room for a body. Once one does not fit, no later one does. */
export type TakeRoom = (body: Uint8Array) => boolean;

/** A move or redrive stops before its target would drop a message. It may exceed the limit of a queue that refuses new messages. */
export async function roomForMove(broker: BrokerView, queue: ChannelName): Promise<TakeRoom> {
  if (roomIn(broker, queue)?.dropsOldest !== true) return () => true;
  await broker.refresh([broker.baseOf(queue)], { waitsForLeader: true, skipsWrites: true });
  const room = roomIn(broker, queue);
  return (body) => room?.take(body.length) ?? true;
}

export function noRoomText(queue: ChannelName): string {
  return `'${queue}' is at its length limit and would drop its oldest messages. Consume some, or raise the limit.`;
}
