/* Receives, and the time that ends leases, messages and idle resources. */
import {
  DAY_MINUTES,
  EXPIRE_MINUTES,
  outcomeOf,
  POSTPONE_MINUTES,
  toBytes,
  type ClientName,
  type Outcome,
  type Resource,
  type Step,
} from '../script.ts';
import { ABILITIES } from './abilities.ts';
import { assume, firstOf, MIB, unordered, type Copy } from './copy.ts';
import { RETRY_MINUTES_MAX } from './kinds/amqp-definitions.ts';
import { groupOf, isOverLimit } from './kinds/amqp.ts';
import { DEFAULT_SHARE_DELIVERIES, hasStarted, isShareGroup, startReading } from './kinds/kafka-share.ts';
import { kindName, type Model } from './model.ts';
import {
  deliveryLimitOf,
  expireAtHead,
  hasConsumerTimeout,
  isExpired,
  isReturn,
  requeued,
} from './rabbitmq.ts';
import { deliveredTo } from './views.ts';

const LEASE_MINUTES = 5;
/** The shortest default retention, which is that of SQS. */
const SCRIPT_MINUTES_MAX = 4 * DAY_MINUTES;
const GROUP_BATCH_MAX = 10;
/** An MQTT client gets no more until it acknowledges. */
const MQTT_UNACKED_BYTES_MAX = 8 * MIB;

interface Settlement {
  readonly outcome: Outcome;
  readonly via?: ClientName;
}

/** Where a returned message stands. */
function placed(model: Model, queue: Resource, copy: Copy, { outcome, via }: Settlement): Copy {
  const { protocol } = model.kind(queue.name);
  if (queue.isGrouped || isShareGroup(queue)) return copy;
  if (via === undefined || ABILITIES[via].protocol !== protocol) return unordered(copy);
  if (kindName(queue.name) === 'amqp-queue') return requeued(queue, copy, outcome, model);
  // KubeMQ's nack moves a message to the tail.
  if (via === 'native' && outcome === 'release') return { ...unordered(copy), rank: model.step };
  return /^(servicebus-(queue|subscription)|mqtt-session)$/.test(kindName(queue.name))
    ? copy
    : unordered(copy);
}

function settle(model: Model, queue: Resource, copy: Copy, settlement: Settlement): void {
  const { outcome, via } = settlement;
  const { protocol } = model.kind(queue.name);
  assume(
    outcome !== 'defer' || !queue.maxDeliveries || (copy.deliveries ?? Infinity) + 1 < queue.maxDeliveries,
    'a deferred message has a delivery left, in which the client fetches it',
  );
  if (outcome === 'ack' || outcome === 'ack-commit' || outcome === 'defer') return;
  if (outcome === 'reject') {
    model.deadLetter(queue, copy, 'rejected');
    return;
  }
  const retryMinutes = protocol === 'pubsub' || queue.type === 'quorum' ? queue.retryMinutes : undefined;
  const postponed = outcome === 'postpone' ? POSTPONE_MINUTES : undefined;
  if (outcome === 'hold' || (postponed && protocol !== 'native')) {
    const isLasting = !model.setup.isCluster || isShareGroup(queue);
    assume(!retryMinutes && isLasting && copy.expiresAt === Infinity, 'only the lease ends');
    model.copies(queue).push({
      ...copy,
      isLeased: true,
      dueAt: model.now + (postponed ?? queue.leaseMinutes ?? LEASE_MINUTES),
    });
    return;
  }
  assume(
    copy.deliveries !== undefined || !(queue.maxDeliveries ?? retryMinutes),
    'the number of deliveries is known',
  );
  const cause = isReturn(queue, via, outcome, model) ? 'returned' : 'failed';
  const counted = copy.deliveries === undefined ? undefined : copy.deliveries + Number(cause === 'failed');
  const limit = isShareGroup(queue)
    ? (queue.maxDeliveries ?? DEFAULT_SHARE_DELIVERIES)
    : deliveryLimitOf(queue, model);
  const isSpent = (counted ?? 0) >= limit && model.kind(queue.name).isLimitSuspended?.(queue, model) !== true;
  // A lease that has outlasted a stop or a crash counts, unless it was the last delivery.
  const deliveries = isSpent ? copy.deliveries : counted;
  if (isSpent && !copy.isInterrupted) {
    model.deadLetter(queue, copy, 'deliveries');
    return;
  }
  assume(
    protocol !== 'mqtt' || copy.expiresAt === Infinity,
    'no MQTT message expires after its delivery has begun',
  );
  const returned = {
    ...placed(model, queue, copy, settlement),
    deliveries,
    wasDelivered: true,
    isInterrupted: undefined,
  };
  if (retryMinutes && (queue.retries ?? cause) === cause) {
    assume(model.during !== 'jump' && copy.expiresAt === Infinity, 'a retry is the only timer');
    // Pub/Sub's longest back-off is ten minutes.
    const minutes = Math.min(
      retryMinutes * Math.max(deliveries!, 1),
      protocol === 'pubsub' ? 10 : RETRY_MINUTES_MAX,
    );
    model.copies(queue).push({
      ...((queue.isGrouped ?? queue.groups === 'ordered') ? returned : unordered(returned)),
      dueAt: model.now + minutes,
    });
  } else if (postponed) model.copies(queue).push({ ...returned, dueAt: model.now + postponed });
  else model.copies(queue).push(returned);
  model.copies(queue).sort((a, b) => a.serial! - b.serial!);
}

/** A group gives no more messages while a receiver holds one of them, or one waits for its retry. */
export function blocksGroup({ key, isLeased, wasDelivered, dueAt = 0 }: Copy, model: Model): boolean {
  return Boolean(key) && (isLeased === true || (wasDelivered === true && dueAt > model.now));
}

/** What an AMQP queue with ordered groups gives. The next message of a group comes only after an acknowledgement. */
function unblocked(model: Model, queue: Resource, isAcked: boolean): Copy[] {
  const ready = model.ready(queue);
  const retrying = model.copies(queue).filter((one) => one.wasDelivered === true && !ready.includes(one));
  if (queue.groups !== 'ordered' || (isAcked && retrying.length === 0)) return ready;
  const inGroupOf = (copy: Copy, copies: readonly Copy[]): Copy[] =>
    copies.filter(
      (other) => groupOf(queue, copy) !== undefined && groupOf(queue, other) === groupOf(queue, copy),
    );
  return ready.filter(
    (copy) =>
      inGroupOf(copy, retrying).length === 0 &&
      (isAcked || groupOf(queue, copy) === undefined || firstOf(inGroupOf(copy, ready), 1)[0] === copy),
  );
}

export function receive(model: Model, { from, via, outcomes, count }: Step<'receive'>): Copy[] {
  const queue = model.real(from);
  assume(isShareGroup(queue) === (via === 'kafka'), 'a share group has the only Kafka clients that settle');
  const isFirstFetch = isShareGroup(queue) && !hasStarted(queue, model);
  if (isFirstFetch) startReading(queue, model);
  const blocked = queue.isGrouped ? model.copies(queue).filter((copy) => blocksGroup(copy, model)) : [];
  assume(blocked.length === 0 || model.copies(queue).every(({ hops }) => hops === 0), 'the groups are known');
  const first = firstOf(
    unblocked(model, queue, outcomes.join() === 'ack').filter(
      (copy) => !blocked.some(({ key }) => key === copy.key) && !isExpired(copy, model),
    ),
    count,
  );
  assume(
    outcomes.join() === 'ack' || !model.ready(queue).some((copy) => isExpired(copy, model)),
    'no returned message races with an expired one for the head',
  );
  assume(
    !outcomes.includes('overstay') ||
      (hasConsumerTimeout(queue, model) && count === undefined && !queue.retryMinutes),
    'the consumer times out, and gets nothing more',
  );
  const taken = model.take(queue, (copy) => first.includes(copy));
  const { protocol } = ABILITIES[via];
  const isPushed = via === 'stomp' || protocol === 'mqtt' || queue.hasOneConsumer === true;
  assume(
    count === undefined || !isPushed || outcomes.every((one) => ['cut', 'close'].includes(one)),
    'a settlement brings no further message',
  );
  assume(
    count === undefined || kindName(from) !== 'mqtt-shared-subscription',
    'the client can ask for a number',
  );
  assume(
    from === queue.name ||
      !(queue.retryMinutes ?? queue.transforms ?? queue.deletesItself ?? outcomes.includes('hold')),
    'an alias is plain',
  );
  assume(!outcomes.includes('expire') || !queue.leaseMinutes, 'the lease ends in time');
  if (from === queue.name) model.usedAt.set(from, model.now);
  const isAcked = outcomes.join() === 'ack';
  assume(
    (taken.length > 0 || (isFirstFetch && count === undefined)) &&
      outcomes.length > 0 &&
      model.movers(queue).length === 0,
    'the client alone gets some messages',
  );
  assume(
    !queue.isGrouped || isAcked || (outcomes.length === 1 && taken.length <= GROUP_BATCH_MAX),
    'groups are settled whole',
  );
  assume(
    isAcked ||
      ABILITIES[via].protocol !== 'mqtt' ||
      taken.reduce((sum, { body }) => sum + toBytes(body).length, 0) < MQTT_UNACKED_BYTES_MAX,
    'the client gets all messages without an acknowledgement',
  );
  assume(
    queue.groups !== 'ordered' || isAcked || !outcomes.includes('ack'),
    'no acknowledgement brings a further message',
  );
  assume(!queue.isGrouped || via !== 'servicebus', 'sessions are read with the other client');
  assume(
    !outcomes.includes('reject') || (from === queue.name && !from.includes('dead-letters')),
    'the queue has dead letters',
  );
  if (outcomes.includes('expire')) {
    assume(
      taken.every((copy) => copy.expiresAt === Infinity),
      'no message expires under a lease',
    );
    model.during = 'jump';
  }
  for (const copy of taken) {
    assume(
      outcomes.length === 1 || !copy.envelopes?.includes('bytes'),
      'the client can read the number in the body',
    );
    const outcome = outcomeOf(outcomes, copy);
    // Only the first message of an ordering key's batch uses up an attempt.
    const isUncounted = via === 'pubsub' && queue.isGrouped && taken.length > 1;
    settle(model, queue, isUncounted ? { ...copy, deliveries: undefined } : copy, { outcome, via });
  }
  assume(!isOverLimit(queue, model), 'returned messages fit');
  if (outcomes.includes('expire')) advance(model, EXPIRE_MINUTES);
  assume(model.has(from), 'the queue is not deleted as idle meanwhile');
  const delivered = taken.map((copy) => deliveredTo(via, model.get(from), copy));
  if (queue.deletesItself) {
    assume(isAcked && count === undefined, 'the last consumer leaves nothing behind');
    model.vanish(queue);
  }
  return delivered;
}

export function advance(model: Model, minutes: number): void {
  assume(!model.setup.isCluster, 'there is a test clock');
  const before = new Map(model.all().map((one) => [one, model.copies(one).length - model.ready(one).length]));
  model.during = 'jump';
  model.now += minutes;
  assume(model.now < SCRIPT_MINUTES_MAX, 'no default retention ends');
  for (const queue of model.all())
    for (const copy of model.take(queue, ({ isLeased }) => isLeased === true))
      settle(model, queue, { ...copy, isLeased: undefined, dueAt: undefined }, { outcome: 'expire' });
  for (const queue of model.all().filter(({ name }) => model.kind(name).role === 'queue'))
    expireAtHead(queue, model);
  comeToRest(model);
  for (const [self, delayed] of before) {
    // Azure never deletes an entity that forwards.
    if (
      !self.idleMinutes ||
      !model.has(self.name) ||
      self.to !== undefined ||
      (model.kind(self.name).role === 'queue' && model.movers(self).length > 0) ||
      model.usedAt.get(self.name)! + self.idleMinutes > model.now
    )
      continue;
    assume(
      minutes > self.idleMinutes &&
        model.movers(self).length === 0 &&
        delayed === 0 &&
        model.moves === 0 &&
        !self.deadLetter,
      'nothing uses an idle resource',
    );
    assume(
      !model.all('route').some(({ to }) => to === self.name) &&
        model.copies(self).every(({ step }) => step !== model.step),
      'nothing arrives',
    );
    model.vanish(self);
  }
}

export function comeToRest(model: Model): void {
  for (let before = -1; before !== model.moves + model.stores;) {
    before = model.moves + model.stores;
    for (const self of model.all()) model.kind(self.name).run?.(self, model);
  }
}
