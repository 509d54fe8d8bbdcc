import { labelOf, type ResourceManager } from '../../../connectors/kit/resources/resource-manager.ts';
import type {
  AdminMessage,
  PublishRequest,
  PublishResult,
  Resource,
} from '../../../connectors/kit/resources/resources.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { moveConverter, type MoveConverter } from '../../messages/moved-message.ts';
import { reachesNobody, VANISH_CAUSES } from '../../messages/reach.ts';
import { givenPriorityOf } from '../../messages/sender-format.ts';
import { noRoomText, roomForMove } from '../../../connectors/kit/delivery/room.ts';
import { ANSWER_BYTES_MAX } from '../requests/limits.ts';
import type { Sender } from '../channels/topics.ts';
import { requireNeeds } from '../../../connectors/kit/access/declarations.ts';
import { MOVE } from '../security/rights.ts';
import { requeue } from '../../../core/lease-ends.ts';

/** Most messages that one request moves to a topic, which a crash can repeat. */
export const TOPIC_MOVE_MESSAGES_MAX = 100;

const MOVE_REASON = 'moved through the admin API';

export interface Move extends Sender {
  readonly from: ChannelName;
  readonly max: number;
}

export interface Moved {
  readonly moved: number;
  readonly warnings: readonly string[];
}

/** Moves each message atomically. Messages that cannot be moved return to their place, with no delivery counted. */
export async function moveToQueue(
  { manager, client, senderId, from, max }: Move,
  to: ChannelName,
): Promise<number> {
  const { broker } = client;
  requireTarget(client, from, to);
  const leased = await lease(broker, from, max);
  if (leased.length === 0) return 0;
  try {
    const takeRoom = await roomForMove(broker, to);
    const tokens = leased.filter(({ message }) => takeRoom(message.body));
    if (tokens.length === 0)
      throw new BrokerError(
        'precondition',
        `Cannot move more messages, so they are still in '${from}': ${noRoomText(to)}`,
      );
    await release(broker, leased.slice(tokens.length));
    const settlement = { kind: 'move', channel: to, priorities: prioritiesOf(manager, tokens) } as const;
    const report = { reason: MOVE_REASON, client: senderId };
    const { refused } = await broker.settle({ tokens, settlement, durable: true, report });
    return tokens.length - refused.length;
  } catch (error) {
    await release(broker, leased);
    throw error;
  }
}

export function requireTarget(client: Move['client'], from: ChannelName, to: ChannelName): void {
  requireNeeds(client, MOVE.each.target, { channel: to, usesLog: false });
  if (client.broker.baseOf(to) === client.broker.baseOf(from))
    throw new BrokerError(
      'invalid-argument',
      `Cannot move messages: '${from}' and '${to}' are the same queue.`,
    );
}

/** The source may have no priorities, as a dead-letter queue often has not. */
function prioritiesOf(manager: ResourceManager, deliveries: readonly Delivery[]): Record<number, number> {
  const priorities: Record<number, number> = {};
  for (const { sequence, message } of deliveries) {
    const priority = givenPriorityOf(manager, message);
    if (priority !== undefined) priorities[sequence] = priority;
  }
  return priorities;
}

/** Publishes the messages and then removes them from the queue. A crash in between duplicates them and loses none. */
export async function moveToTopic(
  { from, max, manager, ...sender }: Move,
  source: Resource | undefined,
  topic: Resource,
): Promise<Moved> {
  const { broker } = sender.client;
  manager.publisherOf(sender.client, topic);
  const request = { ...sender, resource: topic };
  const convert = await moveConverter(manager, source, request);
  const deliveries = await lease(broker, from, Math.min(max, TOPIC_MOVE_MESSAGES_MAX));
  if (deliveries.length === 0) return { moved: 0, warnings: [] };
  const releaseAll = async (caught: unknown): Promise<never> => {
    await release(broker, deliveries);
    throw caught;
  };
  const { ids, error, omitted } = await publishConverted(deliveries, convert, (messages) =>
    publishWhileTaken(manager, { ...request, messages }),
  ).catch(releaseAll);
  const published = deliveries.slice(0, ids.length);
  if (published.length > 0) {
    const copyIds = Object.fromEntries(published.map(({ sequence }, i) => [sequence, ids[i] ?? '']));
    const report = {
      event: 'moved',
      reason: MOVE_REASON,
      client: sender.senderId,
      target: topic.channel,
      targetKind: topic.usesLog ? 'log' : undefined,
      copyIds,
    } as const;
    await broker
      .settle({ tokens: published, settlement: { kind: 'ack' }, durable: true, report })
      .catch(releaseAll);
  }
  await release(broker, deliveries.slice(ids.length));
  if (error !== undefined) {
    // A request that fails is not audited as a whole.
    if (published.length > 0) sender.client.noteChange('move', `${from} to ${topic.channel}`);
    const text = `${error.message} (That message and those behind it are still in '${from}'.)`;
    throw new BrokerError(error.kind, text, { cause: error });
  }
  const lostMetadata =
    topic.keepsMetadata !== true && published.some(({ message }) => message.metadata !== '');
  const warning = `Some messages had metadata, which ${labelOf(topic)} cannot carry. Their bodies and tags were moved.`;
  const warnings = lostMetadata ? [warning] : [];
  if (omitted.size > 0)
    warnings.push(
      `Some messages were moved without what ${labelOf(topic)} has no room for: ${[...omitted].join(', ')}.`,
    );
  return { moved: published.length, warnings };
}

/** What a move adds must not cost the message, so one that is refused is tried again without it. */
async function publishConverted(
  deliveries: readonly Delivery[],
  convert: MoveConverter,
  publish: (messages: readonly AdminMessage[]) => Promise<PublishResult>,
): Promise<PublishResult & { readonly omitted: ReadonlySet<string> }> {
  const messages = deliveries.map((one) => convert(one, false));
  const ids: string[] = [];
  let retried: Delivery | undefined;
  for (;;) {
    const result = await publish(messages.slice(ids.length));
    ids.push(...result.ids);
    const refused = result.error?.kind === 'invalid-argument' ? deliveries[ids.length] : undefined;
    if (refused === undefined || refused === retried)
      return { ...result, ids, omitted: new Set(messages.flatMap(({ omitted }) => omitted)) };
    messages[ids.length] = convert(refused, true);
    retried = refused;
  }
}

/** Stops before the first message that the topic would drop. */
async function publishWhileTaken(manager: ResourceManager, request: PublishRequest): Promise<PublishResult> {
  const messages: AdminMessage[] = [];
  for (const message of request.messages) {
    // The publish reports a refusal.
    if (await reachesNobody(manager, request, message).catch(() => false)) break;
    messages.push(message);
  }
  const result = messages.length === 0 ? { ids: [] } : await manager.publish({ ...request, messages });
  if (result.error !== undefined || messages.length === request.messages.length) return result;
  const text = `A message would be lost in ${labelOf(request.resource)}: ${VANISH_CAUSES}`;
  return { ...result, error: new BrokerError('precondition', text) };
}

/** The leases have no end, because one that expired would count as a delivery. So every path must settle or release them. */
function lease(broker: Broker, channel: ChannelName, max: number): Promise<readonly Delivery[]> {
  const dispatchMode = { kind: 'lease', leaseMs: 0 } as const;
  return broker.receive({
    channel,
    max,
    waitMs: 0,
    maxBytes: ANSWER_BYTES_MAX,
    dispatchMode,
    isIntermediary: true,
    isMove: true,
  });
}

async function release(broker: Broker, tokens: readonly Delivery[]): Promise<void> {
  if (tokens.length === 0) return;
  await broker.settle({ tokens, settlement: requeue('recalled') });
}
