/* A storage quota that is reached. One large message uses it up, and consuming that message makes room again. */
import { SHARE_GROUP } from '../../model/kinds/kafka-share.ts';
import { CAPPED, QUOTA } from '../../model/capped.ts';
import type { Settings } from '../../script.ts';
import type { Builder } from '../builder.ts';
import { settle } from '../directed.ts';
import { ordinary, readAll } from '../exercise.ts';
import { deadLetterTopic, settleShared } from './shares.ts';

const TARGETS = [
  'amqp-queue',
  'sqs-queue',
  'native-queue',
  'servicebus-queue',
  'kafka-topic',
  'amqp-stream',
  'native-log',
];

const capped = (b: Builder, kind: string, settings: Settings = {}): string =>
  b.create(kind, { name: CAPPED + b.newName(kind), ...settings });

function send(b: Builder, to: string, count = 2, more: object = {}): void {
  const change: Parameters<Builder['send']>[1] & object = {
    change: (n, one) => ({ ...ordinary(n, one), time: undefined, isRetained: undefined, ...more }),
  };
  b.send(to, { count, ending: undefined, ...change });
}

/** Runs `work` while the quota is used up `times` times, and sometimes kills or restarts the broker before there is room again. */
function whileFull(b: Builder, times: 1 | 2, work: () => void): void {
  const to = capped(b, 'native-queue');
  b.add({ do: 'send', to, via: 'native', messages: [{ body: `#0<${times * QUOTA.bytes} dots>` }] });
  work();
  if (b.oneIn(4)) b.add({ do: b.pick(['kill', 'restart']) });
  if (b.oneIn(2)) b.add({ do: 'purge', name: to });
  else settle(b, to, 'ack');
}

/** Each topic has one queue under the quota and one outside it, which must not get a refused message either. */
function cappedTopics(b: Builder): string[] {
  const ways = [
    ['amqp-exchange', 'amqp-queue', 'amqp-binding'],
    ['sns-topic', 'sqs-queue', 'sns-subscription'],
    ['eventbridge-bus', 'sqs-queue', 'eventbridge-rule'],
    ['pubsub-topic', 'pubsub-subscription'],
    ['servicebus-topic', 'servicebus-subscription'],
    ['mqtt-topic', 'mqtt-session'],
  ] as const;
  return ways.map(([kind, queueKind, link]) => {
    const from = b.create(kind);
    const own = link ? {} : { from };
    for (const to of [capped(b, queueKind, own), b.create(queueKind, own)])
      if (link) b.create(link, { from, to });
    return from;
  });
}

/** Every client of each target is refused, also in a transaction. */
function sends(b: Builder, targets: readonly string[]): void {
  for (const to of targets) send(b, to, 1);
  whileFull(b, 1, () => {
    for (const to of targets)
      for (const via of new Set(b.model.kind(to).senders)) {
        b.send(to, { via, count: b.pick([1, 3]), ending: undefined, change: ordinary });
        if (/^(amqp|stomp|kafka|servicebus-jms)$/.test(via) && b.oneIn(2))
          b.send(to, { via, count: 2, ending: 'commit', change: ordinary });
      }
  });
  for (const to of targets) send(b, to, 1);
}

/** Routes, a shovel and a forwarding queue lead into the quota, and a route moves messages within it. */
function moves(b: Builder, times: 1 | 2): void {
  const sources = ['amqp-queue', 'sqs-queue', 'kafka-topic', 'sns-topic'].map((kind) => {
    const from = b.create(kind);
    b.create('route', { from, to: capped(b, b.pick(TARGETS)) });
    return from;
  });
  const shovelled = b.create('amqp-queue');
  b.create('amqp-shovel', { from: shovelled, to: capped(b, 'amqp-queue') });
  sources.push(shovelled, b.create('servicebus-queue', { to: capped(b, 'servicebus-queue') }));
  const inner = capped(b, b.pick(['sqs-queue', 'amqp-queue']));
  const innerTarget = capped(b, 'native-queue');
  send(b, inner);
  whileFull(b, times, () => {
    for (const from of sources) send(b, from);
    b.create('route', { from: inner, to: innerTarget });
  });
}

/** Dead letters and delayed messages are stored although the quota is used up. */
function deadLetters(b: Builder): void {
  const limited = { maxDeliveries: 1 };
  const deadTopic = b.create('pubsub-topic');
  capped(b, 'pubsub-subscription', { from: deadTopic });
  const topic = b.create('pubsub-topic');
  const subscription = b.create('pubsub-subscription', {
    from: topic,
    maxDeliveries: 5,
    deadLetter: deadTopic,
  });
  const queues = [
    b.create('sqs-queue', { ...limited, deadLetter: capped(b, 'sqs-queue') }),
    b.create('native-queue', { ...limited, deadLetter: capped(b, 'native-queue') }),
    capped(b, 'servicebus-queue', limited),
  ];
  const rejecting = b.create('amqp-queue', { deadLetter: capped(b, 'amqp-queue') });
  const log = b.create('kafka-topic');
  const deadLetter = deadLetterTopic(b, CAPPED);
  const group = b.create(SHARE_GROUP, { from: log, startsAt: 'earliest', deadLetter, copiesRecords: true });
  for (const to of [...queues, topic, rejecting, log]) send(b, to);
  if (!b.model.setup.isCluster) send(b, capped(b, 'sqs-queue'), 1, { delayMinutes: 5 });
  whileFull(b, b.pick([1, 2]), () => {
    for (const queue of queues) settle(b, queue, 'release');
    for (let i = 0; i < 5; i++) settle(b, subscription, 'release');
    settle(b, rejecting, 'reject');
    settleShared(b, group, 'reject');
    b.advance();
  });
}

const VARIETIES: Readonly<Record<string, (b: Builder) => void>> = {
  queues: (b) =>
    sends(
      b,
      TARGETS.map((kind) => capped(b, kind)),
    ),
  topics: (b) => sends(b, cappedTopics(b)),
  moves: (b) => moves(b, 1),
  'moves twice': (b) => moves(b, 2),
  deadLetters,
};

export const QUOTA_VARIETIES = Object.keys(VARIETIES);

export function quotas(b: Builder, variety: string): void {
  VARIETIES[variety]!(b);
  readAll(b);
}
