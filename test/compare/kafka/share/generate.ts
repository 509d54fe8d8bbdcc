/*
 * Scripts for share groups. They leave out:
 * - A change of the isolation level after the first fetch, because a broker may skip aborted records early or late.
 * - Transactions in the compacted topic, because a broker chooses when it removes their markers.
 */
import type { Random } from '../../../support/harness/random.ts';
import { COMPACTED_TOPIC } from '../cleanup.ts';
import { topicOf } from '../context.ts';
import { TIMES } from '../records.ts';
import { PARTITIONS_MAX, Sketch } from '../sketch.ts';
import type { Step } from '../steps.ts';
import { FLAWS } from './flaws.ts';
import { DEAD_LETTERS, ISOLATION, LIMIT, LOCK, RESET, WINDOW } from './settings.ts';
import { ACK_TYPES, DEAD_LETTER_TOPIC } from './steps.ts';

const MEMBERS = ['m1', 'm2', 'm3'];
const COPIES = 'errors.deadletterqueue.copy.record.enable';
const RENEWS = 'share.renew.acknowledge.enable';
const CHANGES: readonly (readonly [name: string, value?: string])[] = [
  [LIMIT, '2'],
  [LIMIT, '4'],
  [LIMIT],
  [RESET, 'earliest'],
  [RESET],
  [RENEWS, 'false'],
  [RENEWS],
  [COPIES, 'true'],
  [DEAD_LETTERS, DEAD_LETTER_TOPIC],
  [DEAD_LETTERS],
];
const INVALID: typeof CHANGES = [
  [LIMIT, '1'],
  [LIMIT, 'many'],
  [LOCK, '0'],
  [WINDOW, '0'],
  [RESET, 'none'],
  [RESET, 'by_duration:1h'],
  [RESET, 'by_duration:-PT1H'],
  [ISOLATION, 'serializable'],
  [RENEWS, 'yes'],
  [DEAD_LETTERS, '__internal'],
  ['share.unknown', '1'],
];

class ShareSketch extends Sketch {
  /** For each group, the members that have joined. */
  readonly joined = new Map(
    this.pick([['share1'], ['share1'], ['share1', 'share2']]).map((name) => [name, new Set<string>()]),
  );
  readonly senders = this.pick([
    ['plain', 'idem1'],
    ['plain', 'tx1a', 'tx2a'],
  ]);
  /** Whether it sends enough to fill a window. */
  readonly isLarge = this.random.chance(0.12);

  /** Members meet in the first partition. */
  busyPartition(): string {
    return this.random.chance(0.7) ? `${[...this.topics.keys()][0]!}0` : this.anyPartition();
  }
}

export function generateShared(random: Random): Step[] {
  const sketch = new ShareSketch(random);
  const topics = sketch.pick([['a'], ['a'], ['a', 'b'], [COMPACTED_TOPIC, 'a']]);
  const steps = topics.map((topic) => create(sketch, topic));
  if (random.chance(0.6))
    steps.push({
      do: 'createTopic',
      topic: DEAD_LETTER_TOPIC,
      partitions: 1 + random.below(2),
      settings: { 'errors.deadletterqueue.group.enable': 'true' },
    });
  for (const share of sketch.joined.keys()) steps.push(...firstSettings(sketch, share));
  steps.push(...send(sketch));
  for (const length = 45 + random.below(20); steps.length < length;) {
    const share = sketch.pick([...sketch.joined.keys()]);
    steps.push(
      ...sketch.choose([
        [6, () => send(sketch)],
        [2 * sketch.open.size, () => end(sketch)],
        [16, () => memberSteps(sketch, share)],
        [2.5, () => adminSteps(sketch, share)],
        [1.2, () => topicSteps(sketch)],
        [topics.includes(COMPACTED_TOPIC) ? 1 : 0, () => ({ do: 'compact' })],
      ]),
    );
  }
  return [...steps, ...[...sketch.joined.keys()].map((share): Step => ({ do: 'shareDescribe', share }))];
}

function create(sketch: ShareSketch, topic: string): Step {
  const isCompacted = topic === COMPACTED_TOPIC;
  const partitions = isCompacted ? 1 : 1 + sketch.random.below(3);
  sketch.topics.set(topic, partitions);
  return {
    do: 'createTopic',
    topic,
    partitions,
    settings: isCompacted ? { 'message.timestamp.type': 'LogAppendTime' } : undefined,
  };
}

function firstSettings(sketch: ShareSketch, share: string): Step[] {
  return Object.entries({
    [RESET]: sketch.maybe(0.8, 'earliest', 'earliest', 'earliest', 'earliest', 'by_duration:PT1H'),
    [ISOLATION]: sketch.maybe(0.5, 'read_committed'),
    [LIMIT]: sketch.maybe(0.7, '2', '3'),
    [WINDOW]: sketch.isLarge ? '100' : undefined,
    [DEAD_LETTERS]: sketch.maybe(0.6, DEAD_LETTER_TOPIC),
    [COPIES]: sketch.maybe(0.5, 'true'),
  }).flatMap(([name, value]) => (value === undefined ? [] : { do: 'shareConfigure', share, name, value }));
}

function send(sketch: ShareSketch): Step[] {
  const at = sketch.busyPartition();
  const isCompacted = topicOf(at) === COMPACTED_TOPIC;
  const producer = isCompacted ? 'plain' : sketch.pick(sketch.senders);
  const sizeMax = sketch.isLarge && producer === 'plain' ? 50 : 4;
  const times = (): number[] =>
    Array.from({ length: 1 + sketch.random.below(sizeMax) }, () => sketch.random.below(TIMES));
  return sketch.withRestart(producer, {
    do: 'send',
    producer,
    to: [at],
    batches: Array.from({ length: sketch.pick([1, 2, 3]) }, times),
    isGzip: isCompacted ? undefined : sketch.maybe(0.15, true),
    keys: isCompacted ? sketch.maybe(0.7, 2, 5) : undefined,
  });
}

function end(sketch: ShareSketch): Step[] {
  const producer = sketch.pick([...sketch.open]);
  return sketch.withRestart(producer, { do: 'end', producer, commits: sketch.random.chance(0.55) });
}

function memberSteps(sketch: ShareSketch, share: string): Step[] {
  const joined = sketch.joined.get(share)!;
  const who = { share, member: sketch.pick(MEMBERS.slice(0, sketch.pick([1, 2, 3]))) };
  const at = sketch.busyPartition();
  const join = (topics: string[]): Step => ({ do: 'shareJoin', ...who, topics });
  const limits = () => ({
    ...who,
    from: sketch.random.chance(0.8) ? [at] : sketch.somePartitions(),
    take: sketch.maybe(0.45, 1, 2, 3, 5),
    maxRecords: sketch.maybe(0.5, ...(sketch.isLarge ? [10, 30] : [1, 2, 4])),
    maxBytes: sketch.maybe(0.1, 1, 200),
    isStrict: sketch.maybe(0.3, true),
    version: sketch.maybe(0.2, 1),
  });
  const poll = (): Step => ({ do: 'sharePoll', ...limits() });
  const ack = (): Step => ({
    do: 'shareAck',
    ...who,
    types: Array.from({ length: sketch.pick([1, 1, 2, 3]) }, () =>
      sketch.pick([...ACK_TYPES, 'accept', 'release', 'release', 'keep'] as const),
    ),
    via: sketch.maybe(0.5, 'fetch', 'fetch', 'poll', 'poll', 'close'),
  });
  const leave = (): Step => {
    const how = sketch.maybe(0.4, 'dies', 'hangs');
    if (how !== 'hangs') joined.delete(who.member);
    return { do: 'shareLeave', ...who, how };
  };
  const release: Step = { do: 'shareAck', ...who, types: ['release'] };
  const retry: Step = { ...release, via: 'poll' };
  const first = joined.has(who.member) ? [] : [join([...sketch.topics.keys()])];
  joined.add(who.member);
  return first.concat(
    sketch.choose([
      [5, poll],
      [6, () => [poll(), ack()]],
      [3, ack],
      [0.5, () => [poll(), retry, retry, retry]],
      [0.5, () => [poll(), release, poll(), release, poll()]],
      [1.2, () => ({ do: 'shareExpire', ...limits(), renews: sketch.maybe(0.5, 1, 2) })],
      [0.7, () => ({ do: 'shareWait', ...who, at })],
      [
        1.5,
        () => ({ do: 'shareAckAny', ...who, at, back: sketch.random.below(5), type: sketch.pick(ACK_TYPES) }),
      ],
      [2, () => ({ do: 'shareFlaw', ...who, at, flaw: sketch.pick(FLAWS) })],
      [
        1.5,
        () => ({ do: 'shareClose', ...who, how: sketch.maybe(0.8, 'by-fetch', 'disconnects', 'reopens') }),
      ],
      [1.5, leave],
      [0.5, () => join([sketch.anyTopic()])],
    ]),
  );
}

function adminSteps(sketch: ShareSketch, share: string): Step[] {
  const configure = ([name, value]: (typeof CHANGES)[number]): Step => ({
    do: 'shareConfigure',
    share,
    name,
    value,
  });
  const mostlyEmptied = (step: Step): Step[] => {
    const joined = sketch.joined.get(share)!;
    const leaving = sketch.random.chance(0.8) ? [...joined] : [];
    for (const member of leaving) joined.delete(member);
    return [...leaving.map((member): Step => ({ do: 'shareLeave', share, member })), step];
  };
  return sketch.choose([
    [3, () => ({ do: 'shareDescribe', share })],
    [2, () => configure(sketch.pick(CHANGES))],
    [1, () => configure(sketch.pick(INVALID))],
    [
      2,
      () =>
        mostlyEmptied({
          do: 'shareReset',
          share,
          at: sketch.busyPartition(),
          back: sketch.pick([0, 1, 3, 6, 999]),
        }),
    ],
    [0.7, () => mostlyEmptied({ do: 'shareDeleteOffsets', share, topic: sketch.anyTopic() })],
    [0.7, () => mostlyEmptied({ do: 'shareDelete', share })],
  ]);
}

function topicSteps(sketch: ShareSketch): Step[] {
  const topic = sketch.pick([...sketch.topics.keys()]);
  const grow = (): Step => {
    const count = Math.min(sketch.topics.get(topic)! + 1, PARTITIONS_MAX);
    sketch.topics.set(topic, count);
    return { do: 'addPartitions', topic, count };
  };
  const endAll = (): Step[] => [...sketch.open].flatMap(() => end(sketch));
  return sketch.choose([
    [3, () => ({ do: 'deleteRecords', at: sketch.busyPartition(), back: sketch.pick([0, 1, 3, 6]) })],
    [1.5, () => [...endAll(), { do: 'applyRetention', topic }]],
    [topic === COMPACTED_TOPIC ? 0 : 1.5, grow],
    [1, () => [...endAll(), { do: 'deleteTopic', topic }, create(sketch, topic)]],
  ]);
}
