import {
  changesOf,
  withChanges,
  type MessageEdit,
  type MessageFormat,
  type ShownMessage,
} from '../../connectors/kit/resources/message-format.ts';
import type {
  MessageState,
  Replacement,
  TakeOrder,
  TakeOutcome,
  TakeRequest,
} from '../../core/browse-types.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Json } from '../api/responses/json.ts';
import type { Queue, QueueReader, ReadMessage } from './queue-reader.ts';
import { refText } from './refs.ts';
import { noRoomText, roomForMove, type TakeRoom } from '../../connectors/kit/delivery/room.ts';
import { requireNeeds } from '../../connectors/kit/access/declarations.ts';
import { MOVE } from '../api/security/rights.ts';

export type TakeResult = Json<'SelectionResults'>['results'][number] & {
  readonly to?: ChannelName | undefined;
};

export interface Edit extends MessageEdit {
  /** Attributes to set, and with undefined to remove. All others stay as they are. */
  readonly changes: ReadonlyMap<string, string | undefined>;
}

/** What a deletion and a redrive share. One object serves all steps of a request. */
export interface Taking {
  readonly senderId: string;
  readonly inFlight: TakeRequest['inFlight'];
  /** The results say what would happen, and nothing changes. */
  readonly dryRun: boolean;
  /** By target: the room that a dry run has left there. */
  readonly rooms: Map<ChannelName, TakeRoom>;
}

export interface RedriveOptions extends Taking {
  /** Absent: each message's own source. */
  readonly to: ChannelName | undefined;
  readonly edit: Edit | undefined;
  readonly newId: () => string;
}

/** What is to be done with one message, and its result if that succeeds. A plan without an order has failed already. */
interface Plan {
  readonly order?: TakeOrder;
  readonly state?: MessageState;
  readonly result: TakeResult;
}

export function deleteMessages(
  reader: QueueReader,
  messages: readonly ReadMessage[],
  taking: Taking,
): Promise<readonly TakeResult[]> {
  const plans = messages.map((message): Plan => {
    const { sequence, enqueuedAt } = message.browsed;
    return {
      order: { sequence, enqueuedAt },
      state: message.browsed.state,
      result: { ...namesOf(message), status: 'deleted' },
    };
  });
  return carryOut(reader, plans, { ...taking, reason: 'deleted through the admin API' });
}

/** A message that cannot be redriven stays in its place and does not hold up the others. An invalid edit throws. */
export async function redriveMessages(
  reader: QueueReader,
  messages: readonly ReadMessage[],
  options: RedriveOptions,
): Promise<readonly TakeResult[]> {
  const plans = messages.map((message): Plan => {
    try {
      return planOf(reader, message, options);
    } catch (caught) {
      if (options.edit !== undefined || !(caught instanceof BrokerError)) throw caught;
      return { result: { ...namesOf(message), status: 'failed', error: caught.message } };
    }
  });
  const reason = `${options.edit === undefined ? '' : 'edited and '}redriven through the admin API`;
  const rooms = options.dryRun ? options.rooms : new Map<ChannelName, TakeRoom>();
  return carryOut(reader, await withinRoom(reader, messages, plans, rooms), { ...options, reason });
}

/** Fails the plans whose target has no room. A message that is edited in its own queue needs none. */
async function withinRoom(
  reader: QueueReader,
  messages: readonly ReadMessage[],
  plans: readonly Plan[],
  rooms: Taking['rooms'],
): Promise<readonly Plan[]> {
  for (const to of new Set(plans.flatMap(({ result }) => result.to ?? []))) {
    const { broker, channel } = reader.queueNamed(to);
    if (channel === reader.queue.channel || rooms.has(to)) continue;
    rooms.set(to, await roomForMove(broker, channel));
  }
  return plans.map((plan, i) => {
    const { ref, messageId, to } = plan.result;
    const body = plan.order?.replacement?.body ?? messages[i]?.browsed.message.body;
    if (to === undefined || body === undefined || rooms.get(to)?.(body) !== false) return plan;
    return { result: { ref, messageId, status: 'failed', error: noRoomText(to) } };
  });
}

function planOf(
  reader: QueueReader,
  message: ReadMessage,
  { to: chosen, edit, newId }: RedriveOptions,
): Plan {
  const { browsed, shown } = message;
  const to = chosen ?? shown.deadLetter?.source;
  if (to === undefined)
    throw new BrokerError('invalid-argument', 'The message has no known source. Choose a target queue.');
  requireNeeds(reader.client, MOVE.each.target, { channel: to, usesLog: false });
  const target = reader.queueNamed(to);
  if (target.broker.queueStats(target.channel) === undefined)
    throw new BrokerError(
      'not-found',
      `Its source queue '${to}' no longer exists. Choose another target queue.`,
    );
  const problem = shown.groupId === undefined ? target.format.ungroupedProblem?.(target) : undefined;
  if (problem !== undefined) throw new BrokerError('invalid-argument', problem);
  const replacement = rewritten(reader, message, target, { edit, newId });
  const { sequence, enqueuedAt, message: stored } = browsed;
  const { maxReceiveCount = 0, maxReceiveQueue } = stored.policy;
  const isToSource = target.channel === shown.deadLetter?.source;
  const order = {
    sequence,
    enqueuedAt,
    to:
      (shown.groupId === undefined ? undefined : target.format.placeOf?.(target, shown.groupId)) ??
      target.channel,
    replacement,
    // The dead-letter queue may have no priorities, and dead-lettering removed the message's own limit.
    priority: stored.priority,
    isPriorityGiven: reader.priorityOf(browsed) !== undefined,
    limit:
      isToSource && maxReceiveCount > 0
        ? { maxReceiveCount, ...(maxReceiveQueue && { maxReceiveQueue }) }
        : undefined,
  };
  const newMessageId =
    replacement?.id === stored.id || replacement?.id === shown.messageId ? undefined : replacement?.id;
  return {
    order,
    state: browsed.state,
    result: { ...namesOf(message), status: 'redriven', to, newMessageId },
  };
}

/**
 * A message that is parked in another protocol's queue is edited by its own protocol, so that it keeps what only that protocol can
 * express. That is possible unless the edit needs the queue's view of the message, or the target could not show the result.
 */
function rewritten(
  reader: QueueReader,
  { browsed, shown }: ReadMessage,
  target: Queue,
  { edit, newId }: Pick<RedriveOptions, 'edit' | 'newId'>,
): Replacement | undefined {
  const { queue } = reader;
  if (edit === undefined) return queue.format.rewrite(browsed, { shown, target, edit, newId });
  const changes = changesOf(shown.attributes, withChanges(edit.attributes ?? shown.attributes, edit.changes));
  const rewrite = (format: MessageFormat, view: ShownMessage): Replacement | undefined => {
    const attributes = changes.size === 0 ? undefined : withChanges(view.attributes, changes);
    return format.rewrite(browsed, { shown: view, target, edit: { body: edit.body, attributes }, newId });
  };
  const own = reader.formatOf(browsed);
  if (own === undefined || own === queue.format) return rewrite(queue.format, shown);
  const view = own.show(browsed, queue);
  const isSameInBoth = (name: string): boolean => view.attributes.get(name) === shown.attributes.get(name);
  const canEdit =
    (edit.body === undefined || view.body.length === shown.body.length) &&
    (changes.size === 0 || (target.format === own && [...changes.keys()].every(isSameInBoth)));
  return canEdit ? rewrite(own, view) : rewrite(queue.format, shown);
}

async function carryOut(
  { client, queue }: QueueReader,
  plans: readonly Plan[],
  { reason, senderId, inFlight, dryRun }: Taking & { readonly reason: string },
): Promise<readonly TakeResult[]> {
  const ordered = plans.filter(({ order }) => order !== undefined);
  const orders = ordered.flatMap(({ order }) => order ?? []);
  const expected = ({ state }: Plan): TakeOutcome => ({
    status: state === 'in-flight' && inFlight === 'leave' ? state : 'taken',
  });
  const outcomes =
    dryRun || orders.length === 0
      ? ordered.map(expected)
      : await client.broker.take({ channel: queue.channel, orders, inFlight, reason, client: senderId });
  let next = 0;
  return plans.map(({ order, result }) => {
    const outcome = order && outcomes[next++];
    if (outcome === undefined || outcome.status === 'taken') return result;
    return { ref: result.ref, messageId: result.messageId, ...outcome, status: outcome.status };
  });
}

function namesOf({ browsed, shown }: ReadMessage): Pick<TakeResult, 'ref' | 'messageId'> {
  return { ref: refText(browsed), messageId: shown.messageId };
}
