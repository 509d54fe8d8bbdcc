/* Systems for the options that random settings choose too seldom. Each has several, side by side. */
import { MIB, OVERHEAD_BYTES_MAX } from '../../model/copy.ts';
import type { Builder } from '../builder.ts';
import { ordinary, passTimers, readAll, subscribe, subscribeAll } from '../exercise.ts';
import { sendSome } from './options.ts';

/** AMQP's limits, as arguments or as policies. */
export function amqpLimits(b: Builder, variety: string): void {
  const usesPolicy = variety === 'policy';
  const deadLetter = b.create('amqp-queue');
  const stream = b.create('amqp-stream', { usesPolicy, ttlMinutes: 15 });
  const full = b.create('amqp-queue', {
    usesPolicy,
    deadLetter,
    maxLength: 2,
    rejectsWhenFull: true,
    keepsRefused: true,
  });
  const small = b.create('amqp-queue', { usesPolicy, deadLetter, maxBytes: 24, ttlMinutes: 15 });
  const slow = b.create('amqp-queue', {
    usesPolicy,
    deadLetter,
    type: 'quorum',
    maxDeliveries: 2,
  });
  for (const name of [stream, full, small, slow]) sendSome(b, name, 3, (n) => ({ body: `#${n}`.padEnd(12) }));
  b.receive(slow, ['release']);
  b.advance();
  sendSome(b, stream);
  b.receive(slow, ['cut']);
  b.advance();
  b.create('amqp-queue', { usesPolicy, idleMinutes: 15 });
}

/** Exchanges and queues that are internal, or go with a restart or with their last user. */
export function shortLived(b: Builder): void {
  const from = b.create('amqp-exchange');
  const inner = [{ isDisabled: true }, { isTransient: true }, { deletesItself: true }].map((settings) => {
    const to = b.create('amqp-exchange', settings);
    b.create('amqp-binding', { from, to });
    b.create('amqp-binding', {
      from: to,
      to: b.create('amqp-queue', { ...settings, isDisabled: undefined }),
    });
    return to;
  });
  sendSome(b, inner[0]!, 1);
  b.several([2], () => {
    sendSome(b, from);
    readAll(b);
  });
}

/** A chain of shovels, of which the last one loses its network. */
export function shovels(b: Builder): void {
  const entry = b.create('amqp-exchange');
  const middle = b.create('amqp-queue');
  const end = b.create('amqp-exchange');
  subscribe(b, end, true);
  b.create('amqp-shovel', { from: entry, to: middle, acksEarly: true, transforms: true });
  b.create('amqp-shovel', { from: middle, to: end, type: 'remote', prefetch: b.pick([1, 2]) });
  for (const event of ['target-down', 'source-cut', 'target-up'] as const) {
    sendSome(b, entry);
    b.add({ do: 'network', event });
  }
}

/** Service Bus forwards messages and dead letters, from a topic with a time to live. */
export function forwarding(b: Builder): void {
  const deadLetter = b.create('servicebus-queue');
  const to = b.create('servicebus-queue', { deadLetter, maxDeliveries: 1 });
  const from = b.create('servicebus-topic', { ttlMinutes: 15 });
  const entry = b.create('servicebus-queue', { to: from });
  b.create('servicebus-subscription', { from, to });
  b.create('servicebus-subscription', { from, keepsExpired: true });
  const rejecting = b.create('servicebus-subscription', { from, deadLetter });
  const disabled = b.create('servicebus-subscription', { from, isDisabled: true });
  sendSome(b, entry);
  b.receive(to, ['release', 'reject']);
  b.receive(rejecting, ['reject']);
  b.advance();
  b.add({ do: 'edit', name: disabled, from });
  sendSome(b, from);
  passTimers(b);
}

/** Endpoints that fail, and a queue that is missing. */
export function failingEndpoints(b: Builder): void {
  const from = b.create('sns-topic');
  const deadLetter = b.create('sqs-queue');
  const to = b.create('sqs-queue');
  b.create('sns-webhook', { from, deadLetter, fails: 'always', usesPolicy: true, type: b.maybe('raw') });
  b.create('sns-webhook', { from, fails: 'once', usesPolicy: true, type: b.maybe('raw') });
  b.create('sns-subscription', { from, to, deadLetter, type: 'raw' });
  b.add({ do: 'delete', name: to });
  sendSome(b, from);
  const topic = b.create('pubsub-topic');
  for (const type of ['wrapped', 'headers'])
    b.create('pubsub-push', { from: topic, type, fails: 'once', isGrouped: b.maybe(true) });
  sendSome(b, topic);
}

/** Bodies just below, at and above a resource's own size limit. */
export function sizeLimits(b: Builder): void {
  for (const kind of ['sqs-queue', 'kafka-topic', 'servicebus-queue', 'servicebus-topic']) {
    const sizeLimit = kind.startsWith('servicebus') ? MIB : MIB / 16;
    const name = b.create(kind, { sizeLimit });
    const sizes = [sizeLimit + 1, kind === 'sqs-queue' ? sizeLimit : sizeLimit - OVERHEAD_BYTES_MAX];
    subscribeAll(b);
    sendSome(b, name, 2, (n) => ({
      body: `#${n}<${sizes[n % 2]! - `#${n}`.length} dots>`,
      attributes: undefined,
    }));
  }
}

/** Messages become dead letters, and an operator returns them. Then SQS's messages outlive their dead-letter queue. */
export function redrives(b: Builder): void {
  for (const kind of ['sqs-queue', 'native-queue']) {
    const deadLetter = b.create(kind);
    const queue = b.create(kind, {
      deadLetter,
      maxDeliveries: 2,
      usesArn: kind === 'sqs-queue' || undefined,
    });
    sendSome(b, queue);
    b.several([2], () => b.receive(queue, ['release']));
    b.add({ do: 'redrive', from: deadLetter });
    b.several([1, 2], () => b.receive(queue, ['release']));
    if (kind !== 'sqs-queue') continue;
    b.add({ do: 'delete', name: deadLetter });
    sendSome(b, queue);
    b.several([3], () => b.receive(queue, ['release']));
  }
}

/** Pub/Sub's dead letters go through a topic, and its back-off doubles. */
export function deadLetterTopic(b: Builder): void {
  const deadLetter = b.create('pubsub-topic');
  const parked = subscribe(b, deadLetter, true);
  const maxDeliveries = b.pick([5, 6]);
  const queue = b.create('pubsub-subscription', {
    from: b.create('pubsub-topic'),
    deadLetter,
    maxDeliveries,
    type: b.maybe('exactly-once'),
  });
  subscribe(b, deadLetter, true);
  sendSome(b, queue);
  b.several([maxDeliveries], () => b.receive(queue, ['release']));
  b.add({ do: 'redrive', from: parked });
  const patient = b.create('pubsub-subscription', { from: b.create('pubsub-topic'), retryMinutes: 5 });
  sendSome(b, patient);
  b.several(
    [3],
    () => b.receive(patient, ['release']) && b.advance(5) && b.readyIn(patient) === 0 && b.advance(5),
  );
}

/** A message's own delay replaces its queue's, and an exchange routes a delayed message when it can. */
export function delays(b: Builder): void {
  const delayed = (n: number) => ({ delayMinutes: [undefined, 5, 15][n % 3] });
  sendSome(b, b.create('sqs-queue', { delayMinutes: 15 }), 3, delayed);
  sendSome(b, b.create('servicebus-topic'), 3, delayed);
  const exchange = b.create('amqp-exchange', { type: 'x-delayed-message' });
  b.send(exchange, { via: 'amqp', count: 3, change: (n, one) => ({ ...ordinary(n, one), ...delayed(n) }) });
  subscribeAll(b);
  passTimers(b);
}

/** FIFO queues and topics that know a duplicate by its body, in all groups or in its own. */
export function equalBodies(b: Builder): void {
  const isQueueScoped = b.oneIn(2);
  const entries = ['sqs-queue', 'sns-topic'].map((kind) =>
    b.create(kind, {
      isGrouped: true,
      deduplicatesBodies: true,
      deduplicatesInGroup: isQueueScoped === (kind === 'sqs-queue') || undefined,
    }),
  );
  b.create('sns-subscription', { from: entries[1], to: b.create('sqs-queue'), type: 'raw' });
  b.several([2], () => {
    for (const name of entries)
      sendSome(b, name, 6, () => ({
        body: b.pick(['#0', '#00']),
        key: b.pick(['k1', 'k2']),
        id: b.maybe('same'),
      }));
    b.advance();
  });
}
