import { nextTurn } from '../../base/turn.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import type { ConsumerConnection, MessageEvent } from '../../core/ports/observer.ts';
import { INSPECTED_MAX, type Inspection, type InspectRequest, type Wait } from '../../core/waiting-types.ts';
import { isAdministrator } from '../../connectors/kit/access/administrator.ts';
import type { Json } from '../api/responses/json.ts';
import { similarConsumedQueue } from './similar-queue.ts';
import { isStuck, sentenceOf } from './wait-sentences.ts';

/** Most queues that one call inspects. The copies in further queues get the code `unknown`. */
const QUEUES_MAX = 200;
/** Most queues without a consumer for which one call looks for a similar name. */
const SIMILAR_SEARCHES_MAX = 5;

/** The slot tells apart messages that share an id. It is not for the admin API's clients. */
export type CopyWaiting = Json<'Waiting'> & { readonly queueSlot?: number | undefined };

type Event = Pick<MessageEvent, 'event' | 'resource' | 'resourceKind' | 'messageId'>;

/** After these events, a message is normally still in its queue. */
const STAYING: ReadonlySet<Event['event']> = new Set(['enqueued', 'delivered', 'nacked', 'lease-expired']);

/**
 * Says why each copy that is still in a queue waits there. `events` are oldest first, and may belong to many messages. Queues that the
 * client may not read are left out. It asks each queue once, and never rejects because of one.
 */
export async function waitingOf(events: readonly Event[], client: Client): Promise<CopyWaiting[]> {
  const waiting: CopyWaiting[] = [];
  const budget = { queues: QUEUES_MAX, similarSearches: SIMILAR_SEARCHES_MAX };
  const shared = sharedIdsByQueue(events);
  for (const [resource, copies] of copiesByQueue(events)) {
    if (!client.may({ kind: 'queue', access: 'read', channel: resource })) continue;
    const ids = [...copies.keys()].slice(-INSPECTED_MAX);
    const sharedIds = ids.filter((id) => shared.has(`${resource} ${id}`));
    const { inspections, problem } = await inspectResource(client, resource, { ids, sharedIds }, budget);
    const doubt = problem ?? doubtOf(inspections, copies.size);
    const similar =
      inspections.some(({ waits }) => waits.some(isNeverConsumed)) && budget.similarSearches-- > 0
        ? await similarConsumedQueue(resource, client)
        : undefined;
    const hint = similar === undefined ? '' : `; ${similar} has a similar name and a consumer`;
    for (const inspection of inspections)
      for (const wait of inspection.waits) {
        copies.delete(wait.id);
        const reason = reasonOf(wait, inspection, client);
        const sentence = reason.sentence + (isNeverConsumed(wait) ? hint : '');
        waiting.push({ resource, messageId: wait.id, ...reason, sentence, queueSlot: wait.queueSlot });
      }
    if (doubt === undefined) continue;
    const sentence = `it is probably still in the queue, but the reason is not known: ${doubt}`;
    for (const [messageId, isStaying] of copies)
      if (isStaying) waiting.push({ resource, messageId, code: 'unknown', sentence, isStuck: false });
  }
  return waiting;
}

/** The `connection` of an event as a client may see it: only administrators do, as in the list of connections. */
export function visibleConnection(
  connection: ConsumerConnection | undefined,
  client: Client,
): ConsumerConnection | undefined {
  return connection !== undefined && isAdministrator(client) ? connection : undefined;
}

/** One wait as a client may see it. */
export function reasonOf(whole: Wait, inspection: Inspection, client: Client): Json<'WaitReason'> {
  const hide = <T extends Wait>(one: T): T => ({
    ...one,
    connection: visibleConnection(one.connection, client),
  });
  const wait = { ...hide(whole), blocker: whole.blocker && hide(whole.blocker) };
  const { consumer, connection, until } = wait.blocker ?? wait;
  return {
    code: wait.code,
    sentence: sentenceOf(wait, inspection),
    groupId: wait.group,
    blockingMessageId: wait.blocker?.id,
    consumer,
    connection,
    until,
    ahead: wait.ahead,
    isStuck: isStuck(wait, inspection.now),
  };
}

function isNeverConsumed({ code, since, count }: Wait): boolean {
  return code === 'no-consumer' && since === undefined && count === undefined;
}

/** Each `queue id` that was enqueued more than once. */
function sharedIdsByQueue(events: readonly Event[]): ReadonlySet<string> {
  const [seen, shared] = [new Set<string>(), new Set<string>()];
  for (const { event, resource, messageId } of events) {
    const key = `${resource} ${messageId}`;
    if (event === 'enqueued') (seen.has(key) ? shared : seen).add(key);
  }
  return shared;
}

/** For each queue, the ids that may still be in it, and whether their last event says that they are. */
function copiesByQueue(events: readonly Event[]): Map<ChannelName, Map<string, boolean>> {
  const queues = new Map<ChannelName, Map<string, boolean>>();
  for (const { event, resource, resourceKind = 'queue', messageId } of events) {
    if (resourceKind !== 'queue' || messageId === '') continue;
    const copies = queues.get(resource) ?? new Map<string, boolean>();
    if (STAYING.has(event)) queues.set(resource, copies.set(messageId, true));
    // It may still be there: an acknowledgement can wait for an earlier one, and a dead letter for its target.
    else if (event !== 'fault' && event !== 'published' && copies.has(messageId))
      copies.set(messageId, false);
  }
  return queues;
}

/** Inspects a queue, or else the queues whose events are reported under this name, such as those of a topic's endpoints. */
async function inspectResource(
  { broker }: Client,
  resource: ChannelName,
  wanted: Pick<InspectRequest, 'ids' | 'sharedIds'>,
  budget: { queues: number },
): Promise<{ inspections: Inspection[]; problem?: string }> {
  const inspections: Inspection[] = [];
  const channels = [resource];
  for (const channel of channels) {
    if (budget.queues-- <= 0)
      return { inspections, problem: `only ${QUEUES_MAX} queues are examined at a time` };
    await nextTurn();
    try {
      const inspection = await broker.inspect({ channel, ...wanted });
      if (inspection.resource === resource) inspections.push(inspection);
    } catch (caught) {
      const { kind, message } = BrokerError.from(caught);
      if (kind !== 'not-found') return { inspections, problem: message };
      if (channel === resource) channels.push(...broker.queues(`${resource}.`).slice(0, QUEUES_MAX));
    }
  }
  return { inspections };
}

function doubtOf(inspections: readonly Inspection[], asked: number): string | undefined {
  if (asked > INSPECTED_MAX) return `only ${INSPECTED_MAX} messages of a queue are examined at a time`;
  return inspections.every(({ isComplete }) => isComplete)
    ? undefined
    : 'it is deep in a large backlog, or has not been read from disk since the broker started';
}
