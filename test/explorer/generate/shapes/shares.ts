/* Kafka's share groups. */
import { DEAD_LETTER_PREFIX, SHARE_GROUP } from '../../model/kinds/kafka-share.ts';
import { TIMES } from '../../model/kinds/kafka-times.ts';
import type { Outcome, Settings } from '../../script.ts';
import type { Builder } from '../builder.ts';
import { disturb, ordinary, passTimers, readAll, RETURNS } from '../exercise.ts';

export function deadLetterTopic(b: Builder, prefix = ''): string {
  const name = DEAD_LETTER_PREFIX + prefix + b.newName('kafka-topic');
  return b.create('kafka-topic', { name, partitions: b.maybe(3) });
}

function groupOf(b: Builder, from: string, settings: Settings = {}): string {
  return b.create(SHARE_GROUP, {
    from,
    startsAt: 'earliest',
    copiesRecords: b.pick([true, undefined]),
    ...settings,
  });
}

export function settleShared(b: Builder, from: string, outcome: Outcome, count?: number): boolean {
  return b.add({ do: 'receive', from, via: 'kafka', outcomes: [outcome], count });
}

function send(b: Builder, to: string, count: number, time?: string): void {
  b.send(to, { count, ending: undefined, change: (n, one) => ({ ...ordinary(n, one), time }) });
}

/** Members accept, release and reject records, or lose them, until the rest are dead letters. */
function limits(b: Builder): void {
  const topic = b.create('kafka-topic', { partitions: b.maybe(3) });
  const maxDeliveries = b.pick([2, 3, undefined]);
  const group = groupOf(b, topic, { maxDeliveries, deadLetter: deadLetterTopic(b) });
  const lossy = groupOf(b, topic, { maxDeliveries: 2, deadLetter: b.maybe(true) && b.create('kafka-topic') });
  b.send(topic, { count: 6, ending: undefined });
  b.add({ do: 'receive', from: group, via: 'kafka', outcomes: ['release', 'ack', 'reject'] });
  for (let round = 0; round < (maxDeliveries ?? 5); round++) {
    if (round < 2) send(b, topic, 2);
    for (const one of [group, lossy]) b.receive(one, RETURNS);
    if (b.oneIn(4)) disturb(b);
  }
}

/** One member holds records while others come and go. A lock ends at its time, or with the member's node. */
function locks(b: Builder, interruption?: 'kill' | 'restart'): void {
  const topic = b.create('kafka-topic');
  const group = groupOf(b, topic, { maxDeliveries: 2, leaseMinutes: 15, deadLetter: deadLetterTopic(b) });
  send(b, topic, 6);
  settleShared(b, group, b.pick(['release', 'close', 'cut']), 3);
  // These are on their last delivery.
  settleShared(b, group, 'hold', 1);
  settleShared(b, group, 'hold', 1);
  settleShared(b, group, 'ack', 2);
  b.advance();
  b.receive(group, RETURNS, 1);
  if (interruption) b.add({ do: interruption });
  send(b, topic, 2);
  b.receive(group, ['ack', 'release', 'hold']);
  passTimers(b);
}

/** Groups begin at the end, at the beginning and at a time. The first fetch decides, not the creation. */
function start(b: Builder): void {
  const topic = b.create('kafka-topic');
  const early = groupOf(b, topic, { startsAt: undefined });
  for (const time of [TIMES.past, undefined, TIMES.past]) send(b, topic, 2, time);
  const groups = [early, groupOf(b, topic), groupOf(b, topic, { startsAt: 'recent' })];
  for (const group of groups) settleShared(b, group, b.pick(['ack', 'release']));
  send(b, topic, 2);
}

/** Only one of two groups gets the records of aborted transactions. */
function isolation(b: Builder): void {
  const topic = b.create('kafka-topic', { partitions: b.maybe(3) });
  const groups = [true, undefined].map((readsCommitted) => groupOf(b, topic, { readsCommitted }));
  for (const ending of ['rollback', 'commit', undefined, b.pick(['rollback', 'abandon'])] as const) {
    b.send(topic, { ending, count: 2, change: (n, one) => ({ ...ordinary(n, one), time: undefined }) });
    if (b.oneIn(2)) b.receive(b.pick(groups));
  }
}

/** Another protocol's messages reach the group through a route, and another route takes its dead letters away. */
function routed(b: Builder): void {
  const kinds = ['amqp-queue', 'sqs-queue', 'native-queue', 'servicebus-queue'];
  const source = b.create(b.pick(kinds));
  const topic = b.create('kafka-topic');
  const deadLetter = deadLetterTopic(b);
  b.create('route', { from: source, to: topic });
  b.create('route', { from: deadLetter, to: b.create(b.pick(['amqp-queue', 'native-queue'])) });
  const group = groupOf(b, topic, { maxDeliveries: 2, deadLetter, copiesRecords: true });
  b.several([2], () => {
    send(b, source, 4);
    b.add({ do: 'receive', from: group, via: 'kafka', outcomes: ['reject', 'release', 'ack'] });
    b.receive(group, RETURNS);
    if (b.oneIn(2)) readAll(b);
  });
}

const VARIETIES: Readonly<Record<string, (b: Builder) => void>> = {
  limits,
  locks: (b) => locks(b),
  'locks killed': (b) => locks(b, 'kill'),
  'locks restarted': (b) => locks(b, 'restart'),
  start,
  isolation,
  routed,
};

export const SHARE_VARIETIES = Object.keys(VARIETIES);

export function shareGroups(b: Builder, variety: string): void {
  VARIETIES[variety]!(b);
}
