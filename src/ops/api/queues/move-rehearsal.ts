// The dry run of a move. It makes the move's checks, and tries the first messages against the target.
import { noRoomText, roomForMove } from '../../../connectors/kit/delivery/room.ts';
import type { Resource } from '../../../connectors/kit/resources/resources.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { roomIn } from '../../../core/queue-state.ts';
import { moveConverter } from '../../messages/moved-message.ts';
import { reachesNobody, VANISH_CAUSES } from '../../messages/reach.ts';
import { MESSAGES_PER_REQUEST_MAX } from '../messages/message-json.ts';
import { ANSWER_BYTES_MAX } from '../requests/limits.ts';
import { requireTarget, TOPIC_MOVE_MESSAGES_MAX, type Move } from './move.ts';

export interface Rehearsed {
  readonly count: number;
  /** Why the move would, or could, end before it has `max` messages. */
  readonly obstacle: string | undefined;
}

/** `max` is at most the number of messages that can be moved. */
export async function rehearseMoveToQueue({ client, from, max }: Move, to: ChannelName): Promise<Rehearsed> {
  const { broker } = client;
  requireTarget(client, from, to);
  const takeRoom = await roomForMove(broker, to);
  const first = await firstOf(client, from, Math.min(max, MESSAGES_PER_REQUEST_MAX));
  const fitting = first.filter(({ message }) => takeRoom(message.body)).length;
  if (fitting < first.length) return { count: fitting, obstacle: noRoomText(to) };
  const mayFill = first.length < max && roomIn(broker, to)?.dropsOldest === true;
  return {
    count: max,
    obstacle: mayFill ? `It stops earlier if '${to}' reaches its length limit.` : undefined,
  };
}

export async function rehearseMoveToTopic(
  { manager, from, max, ...sender }: Move,
  source: Resource | undefined,
  topic: Resource,
): Promise<Rehearsed> {
  manager.publisherOf(sender.client, topic);
  const request = { ...sender, resource: topic };
  const convert = await moveConverter(manager, source, request);
  const first = await firstOf(sender.client, from, Math.min(max, TOPIC_MOVE_MESSAGES_MAX));
  for (const [count, message] of first.entries()) {
    const obstacle = await reachesNobody(manager, request, convert(message, false))
      .catch(() => reachesNobody(manager, request, convert(message, true)))
      .then(
        (isLost) => (isLost ? `would be lost: ${VANISH_CAUSES}` : undefined),
        (caught: unknown) => `would be refused: ${manager.brokerErrorOf(topic.kind, caught).message}`,
      );
    if (obstacle !== undefined) return { count, obstacle: `It stops at a message that ${obstacle}` };
  }
  const later = `Only the first ${first.length} were tried. It stops at a message that the ${topic.type} refuses or would deliver nowhere.`;
  return { count: max, obstacle: first.length < max ? later : undefined };
}

async function firstOf(
  { broker }: Move['client'],
  from: ChannelName,
  max: number,
): ReturnType<typeof broker.peek> {
  return max === 0 ? [] : broker.peek(from, max, { maxBytes: ANSWER_BYTES_MAX });
}
