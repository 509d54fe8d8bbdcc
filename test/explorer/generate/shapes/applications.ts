/* The systems that applications build within one protocol. Each takes the kind of its main resource. */
import { ABILITIES } from '../../model/abilities.ts';
import { KINDS } from '../../model/kinds/index.ts';
import { DURATIONS } from '../../model/model.ts';
import type { Settings } from '../../script.ts';
import { GENERATED_KINDS, type Builder } from '../builder.ts';
import {
  disturb,
  entryOf,
  exercise,
  ordinary,
  passTimers,
  readAll,
  RETURNS,
  special,
  subscribe,
  subscribeAll,
  SUBSCRIBERS,
} from '../exercise.ts';

/** The topic that a subscription needs. */
export function parentFor(b: Builder, kind: string): Settings {
  const topic = Object.keys(SUBSCRIBERS).find((one) => SUBSCRIBERS[one]!.includes(kind));
  return topic === undefined ? {} : { from: b.create(topic) };
}

/** One resource with random settings, and whatever it refers to. */
export function single(b: Builder, kind: string): void {
  const name = b.newName(kind);
  if (kind === 'amqp-policy') b.vary('amqp-queue');
  if (kind === 'kafka-share-group') b.create('kafka-topic', { partitions: b.maybe(3) });
  b.attempt(() => ({ do: 'create', ...b.draft(kind), name }));
  if (kind === 'eventbridge-destination') b.vary('eventbridge-rule', { to: name });
  if (kind === 'scheduler-group') b.vary('scheduler-schedule', { from: name });
  exercise(b, entryOf(b, name));
}

/** Random resources of a few protocols, so that they meet. */
export function mixture(b: Builder): void {
  const protocols = b.several([1, 2, 2, 3], () => KINDS[b.pick(GENERATED_KINDS)]!.protocol);
  const own = GENERATED_KINDS.filter((name) => protocols.includes(KINDS[name]!.protocol));
  b.kinds = [...own, ...b.several([1, Math.ceil(own.length / 2)], () => 'route')];
  b.several([2, 3], () => {
    b.several([2, 3], () => b.attempt(() => ({ do: 'create', ...b.draft(b.pick(b.kinds)) }), 1));
    exercise(b, entryOf(b, b.pick(b.model.all()).name), 1);
    disturb(b);
  });
}

/** Workers take a few messages at a time and give some back, while more arrive. */
export function workQueue(b: Builder, kind: string): void {
  const isGrouped = /sqs|pubsub/.test(kind) ? b.pick([true, true, undefined]) : undefined;
  const settings = { ...parentFor(b, kind), ...(isGrouped && { isGrouped }) };
  const queue = b.oneIn(2) ? b.create(kind, settings) : b.vary(kind, settings);
  const key = isGrouped && b.oneIn(2) && { key: 'k1' };
  b.several([2, 3], () => {
    b.send(entryOf(b, queue), {
      count: b.oneIn(12) ? 40 : b.pick([3, 5]),
      change: (number, message) => ({ ...ordinary(number, message), ...key }),
    });
    if (!b.receive(queue, RETURNS, b.pick([1, 2]))) b.receive(queue, RETURNS);
    if (b.oneIn(2)) special(b);
    if (!b.receive(queue, b.maybe(['ack']), b.pick([1, 2, 3]))) b.receive(queue);
  });
}

/** A consumer fails until its messages are dead letters. */
export function retries(b: Builder, kind: string): void {
  const isPubSub = kind === 'pubsub-subscription';
  const maxDeliveries = isPubSub ? 5 : b.pick([2, 3]);
  const isGrouped = /sqs|servicebus/.test(kind) ? b.maybe(true) : undefined;
  const queue = b.create(kind, {
    ...parentFor(b, kind),
    maxDeliveries,
    isGrouped,
    deadLetter: kind.startsWith('servicebus')
      ? undefined
      : b.create(isPubSub ? 'pubsub-topic' : kind, { isGrouped }),
    ...(kind === 'amqp-queue' && { type: 'quorum' }),
    ...(/amqp|pubsub/.test(kind) && !b.model.setup.isCluster && b.oneIn(2) && { retryMinutes: 5 }),
  });
  subscribeAll(b);
  for (let round = 0; round <= maxDeliveries; round++) {
    if (round < 2) b.send(entryOf(b, queue), { count: 2, change: ordinary, ending: undefined });
    b.receive(queue, b.pick([RETURNS, ['release']]));
    if (kind === 'amqp-queue' && b.oneIn(2)) b.add({ do: 'delete', name: queue, ifEmpty: true });
    if (b.readyIn(queue) === 0) passTimers(b);
  }
  b.several([2], () => special(b));
}

/** Rejected messages wait in a queue with a TTL, whose dead letters come back: directly, or through an exchange. */
export function retryLoop(b: Builder, kind: string): void {
  const name = b.newName('amqp-queue');
  const back = kind === 'amqp-exchange' ? b.create(kind, { type: b.pick(['direct', 'topic']) }) : name;
  const wait = b.create('amqp-queue', { ttlMinutes: b.pick(DURATIONS), deadLetter: back });
  b.create('amqp-queue', { name, deadLetter: wait, type: b.maybe('quorum') });
  if (back !== name) b.create('amqp-binding', { from: back, to: name, key: 'k1' });
  b.several([2, 3], () => {
    b.send(name, { count: 2, change: ordinary, ending: undefined });
    b.receive(name, ['reject']);
    passTimers(b);
  });
}

/** Messages of different ages expire or become due. */
export function timers(b: Builder, kind: string): void {
  const queue = b.create(kind, {
    ...parentFor(b, kind),
    ttlMinutes: /native|mqtt/.test(kind)
      ? undefined
      : b.pick([15, kind.startsWith('pubsub') ? 15 : undefined]),
    ...(kind === 'amqp-queue' && { deadLetter: b.create(kind) }),
    ...(kind.startsWith('servicebus') && { keepsExpired: b.pick([true, true, undefined]) }),
  });
  const entry = b.model.get(entryOf(b, queue));
  b.several([3], () => {
    b.attempt(() => {
      const via = b.pick(b.model.kind(entry.name).senders!);
      const { timers: own = [] } = ABILITIES[via];
      const timer = b.pick([undefined, ...own, ...own]);
      const timed = () => timer && !b.oneIn(4) && { [timer]: b.pick(DURATIONS) };
      return {
        do: 'send',
        ...b.batch(entry, { via, count: 3, change: (n, one) => ({ ...ordinary(n, one), ...timed() }) }),
      };
    });
    if (b.oneIn(3)) b.receive(queue, RETURNS);
    b.advance();
    if (b.oneIn(3)) readAll(b);
  });
}

/** A producer repeats its messages, within the window of deduplication and after it. */
export function duplicates(b: Builder, kind: string): void {
  const entry = b.vary(kind, kind.startsWith('servicebus') ? { deduplicates: true } : { isGrouped: true });
  subscribeAll(b);
  b.several([4], () => {
    const ids = () => ({ id: b.pick(['a', 'b', 'c']), key: b.pick(['k1', 'k2']) });
    b.send(entry, { count: 3, change: (n, one) => ({ ...ordinary(n, one), ...ids() }) });
    if (b.oneIn(3)) readAll(b);
    if (b.oneIn(3)) b.advance();
  });
}

/** Subscribers with their own filters, sessions and ordering keys, one of which comes late. */
export function fanOut(b: Builder, kind: string): void {
  const topic = b.vary(kind);
  if (/servicebus|pubsub/.test(kind)) b.vary(SUBSCRIBERS[kind]![0]!, { from: topic, isGrouped: true });
  b.several([2], () => subscribe(b, topic));
  b.send(topic, { count: 6, change: ordinary });
  subscribe(b, topic);
  exercise(b, topic, 2);
  if (kind !== 'servicebus-topic') return;
  // The random settings and messages often leave the first subscription's sessions empty.
  b.create('servicebus-subscription', { from: topic, isGrouped: true });
  b.send(topic, {
    count: 4,
    ending: undefined,
    change: (n, one) => ({ ...ordinary(n, one), key: `k${n % 2}` }),
  });
}

export function consumerGroups(b: Builder, kind: string): void {
  const from = b.oneIn(2) ? b.vary(kind) : b.create(kind, { partitions: b.maybe(3) });
  b.several([3, 4], () => {
    b.send(from);
    b.attempt(() => ({ do: 'consume', from, group: 'g1', commits: true, count: b.maybe(1, 2) }));
    special(b);
  });
  for (const group of ['g1', 'g2']) b.add({ do: 'consume', from, group, commits: false });
}

/** Committed, aborted and plain sends alternate. A route must see only what a consumer does. */
export function transactions(b: Builder, kind: string): void {
  const entry = b.oneIn(2) ? b.vary(kind) : b.create(kind);
  const senders = b.model.kind(entry).senders!.filter((via) => ABILITIES[via].endings);
  subscribeAll(b);
  if (kind === 'kafka-topic') b.create('route', { from: entry, to: b.create('native-queue') });
  b.several([4, 5], () => {
    const via = b.pick(senders);
    b.send(entry, { via, ending: b.pick([undefined, ...ABILITIES[via].endings!]), change: ordinary });
    if (!b.oneIn(2)) return;
    const commits = b.several([1, 2, 3], () => b.pick(['inside', 'beside']));
    if (kind === 'kafka-topic')
      b.add({ do: 'offsets', of: entry, commits, ending: b.pick(['commit', 'rollback']) });
    else b.receive(entry, ['ack-commit', 'ack-rollback']);
  });
}

/** A subscription goes back to a snapshot or a time. */
export function replay(b: Builder, kind: string): void {
  const name = b.create(kind, {
    ...parentFor(b, kind),
    keepsAcked: b.pick([true, undefined]),
    isGrouped: b.maybe(true),
    filter: b.maybe('red'),
  });
  const sendAndRead = (): void => {
    b.send(entryOf(b, name), { count: 4, change: ordinary });
    b.receive(name, ['ack', 'release']);
  };
  sendAndRead();
  b.add({ do: 'snapshot', name });
  b.several([2], () => {
    sendAndRead();
    b.add({ do: 'seek', name, to: b.pick(['snapshot', 'snapshot', 'start', 'start', 'end']) });
  });
}

/** A queue with a length limit overflows. */
export function overflow(b: Builder, kind: string): void {
  const rejectsWhenFull = b.maybe(true);
  exercise(b, b.vary(kind, { maxLength: 3, rejectsWhenFull, deadLetter: b.create(kind) }));
}
