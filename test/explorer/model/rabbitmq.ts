/* Where the versions of RabbitMQ differ for a message, as "Choose a version of RabbitMQ" in docs/reference/amqp.md says. */
import type { ClientName, Outcome, Resource } from '../script.ts';
import { assume, precedes, through, unordered, type Copy } from './copy.ts';
import { kindName, type Model } from './model.ts';

export const VERSION_SETTING = 'CONNECTORS_AMQP_RABBITMQ_VERSION';

/** The first delivery, and 20 more. */
const DEFAULT_DELIVERIES = 21;
const NORMAL_PRIORITY = 4;
const PRIORITY_MAX = 31;
/** Lower than the rank of any priority. */
const REQUEUED_RANK = -1_000_000;

/** Whether the broker follows this version or a later one. Without a chosen version, it follows none. */
export function isSince({ setup }: Model, version: 3.13 | 4.0 | 4.3 | 4.4): boolean {
  const chosen = setup.settings?.[VERSION_SETTING];
  return chosen !== undefined && Number(chosen) >= version;
}

/** Message groups have their own order, and expire anywhere. */
const isOrderedByVersion = ({ name, groups }: Resource): boolean =>
  kindName(name) === 'amqp-queue' && groups === undefined;

export function hasQuorumPriorities(queue: Resource, model: Model): boolean {
  return queue.type === 'quorum' && isOrderedByVersion(queue) && isSince(model, 4.0);
}

export function deliveryLimitOf({ type, maxDeliveries }: Resource, model: Model): number {
  return maxDeliveries ?? (type === 'quorum' && isSince(model, 4.0) ? DEFAULT_DELIVERIES : Infinity);
}

export function hasConsumerTimeout({ type }: Resource, model: Model): boolean {
  return type === 'quorum' || !isSince(model, 4.3);
}

/** Whether an AMQP 0-9-1 consumer's nack, or its timeout, leaves the number of failed deliveries as it is. */
export function isReturn(
  queue: Resource,
  via: ClientName | undefined,
  outcome: Outcome,
  model: Model,
): boolean {
  if (queue.type !== 'quorum' || via !== 'amqp') return false;
  return (
    (outcome === 'release' || outcome === 'overstay') &&
    (queue.retryMinutes !== undefined || isSince(model, 4.3))
  );
}

/** Where a requeued message stands in its AMQP queue. */
export function requeued(queue: Resource, copy: Copy, outcome: Outcome, model: Model): Copy {
  if (queue.type !== 'quorum' || !isOrderedByVersion(queue)) return copy;
  const moved = through(copy, `${outcome} in step ${model.step}`);
  if (outcome === 'release' && deliveryLimitOf(queue, model) === Infinity)
    return { ...moved, rank: model.step };
  return isSince(model, 3.13) ? { ...moved, rank: REQUEUED_RANK + model.step } : copy;
}

/** A message's priority in a quorum queue. Undefined if its way through other protocols may have kept or removed it. */
export function quorumPriorityOf({ priority, protocols, isAliased }: Copy, model: Model): number | undefined {
  if (isAliased || (priority === undefined && protocols.slice(0, -1).includes('amqp'))) return undefined;
  const given = Number(priority ?? NORMAL_PRIORITY);
  return isSince(model, 4.3) ? Math.min(given, PRIORITY_MAX) : Number(given > NORMAL_PRIORITY);
}

/** High priorities go first, but every third turn belongs to the oldest message. */
function inTurns(copies: readonly Copy[], model: Model): Copy[] {
  const waiting = [...copies];
  return copies.map((_, turn) => {
    const high = turn % 3 === 2 ? 0 : waiting.findIndex((one) => quorumPriorityOf(one, model) === 1);
    return waiting.splice(Math.max(high, 0), 1)[0]!;
  });
}

/**
 * Ranks the messages of a quorum queue with two priorities, once it has had both. The manual does not say how turns go on after a pause,
 * so from the first delivery on only the order within each priority is known.
 */
export function rankTwoPriorities(queue: Resource, model: Model): void {
  if (!hasQuorumPriorities(queue, model) || isSince(model, 4.3)) return;
  const copies = model.copies(queue);
  const notes = model.notes(queue);
  const priorities = new Set(copies.map((one) => quorumPriorityOf(one, model)));
  if (priorities.size > 1 || priorities.has(undefined)) notes.set('has both priorities', []);
  if (model.emptied.has(queue.name)) notes.set('has had a turn', []);
  if (!notes.has('has both priorities')) return;
  const isKnown =
    !notes.has('has had a turn') &&
    !(queue.maxLength ?? queue.maxBytes ?? model.all('amqp-policy')[0]) &&
    copies.every(({ lane, hops }) => hops === 0 && lane?.startsWith(`${queue.name} `));
  const turns = isKnown ? inTurns(copies, model) : [];
  model.update(queue, (copy) =>
    copy.wasDelivered || copy.rank === undefined ? {} : { rank: Math.max(turns.indexOf(copy), 0) },
  );
}

/** The lane of a message in a queue with priorities. */
export function inPriority(copy: Copy, priority: number | undefined): Copy {
  return priority === undefined ? unordered(copy) : through(copy, String(priority));
}

export const isExpired = ({ expiresAt }: Copy, { now }: Model): boolean => expiresAt! <= now;

/** The expired messages that leave a queue now. With a version, one that is behind a live message stays. */
export function expiredAtHead(queue: Resource, model: Model): Copy[] {
  const ready = model.ready(queue);
  const expired = ready.filter((one) => isExpired(one, model));
  if (!isOrderedByVersion(queue) || !isSince(model, 3.13)) return expired;
  const live = ready.filter((one) => !expired.includes(one));
  const hasManyHeads = queue.type === 'quorum' && isSince(model, 4.3);
  return expired.filter((copy) => {
    const rivals = hasManyHeads
      ? live.filter((one) => quorumPriorityOf(one, model) === quorumPriorityOf(copy, model))
      : live;
    assume(
      !hasManyHeads ||
        live.length === 0 ||
        ready.every((one) => !one.wasDelivered && quorumPriorityOf(one, model) !== undefined),
      'each message is behind the head of its priority',
    );
    if (rivals.every((one) => precedes(copy, one, ready))) return true;
    assume(
      rivals.some((one) => precedes(one, copy, ready)),
      'it is known whether an expired message is at the head',
    );
    assume(
      !(queue.maxLength ?? queue.maxBytes) &&
        !model.all().some(({ name }) => /route|shovel|alias|policy/.test(kindName(name))),
      'only its own consumers bring an expired message to the head',
    );
    return false;
  });
}

export function expireAtHead(queue: Resource, model: Model): void {
  const expired = expiredAtHead(queue, model);
  if (expired.length === 0) return;
  assume(model.movers(queue).length === 0, 'no message expires while a route may hold it');
  for (const copy of model.take(queue, (one) => expired.includes(one)))
    model.deadLetter(queue, copy, 'expired');
}
