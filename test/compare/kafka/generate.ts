/*
 * The generator leaves out what would make two correct brokers differ, or what needs long waits:
 * - The expiry of offsets takes days. Session time-outs, retention and compaction are left to the scripts for share groups.
 * - Kafka resolves a subscription by regular expression in the background, at most every ten seconds.
 * - Members prefer their protocols in the same order, because a broker may break a tied vote either way.
 * - With `acks=0`, nothing says when a batch has been handled.
 * - Of the codecs, only gzip is in every version of Node.js.
 */
import type { Random } from '../../support/harness/random.ts';
import { groupSteps } from './generate-groups.ts';
import { TIMES } from './records.ts';
import { generateShared } from './share/generate.ts';
import { PARTITIONS_MAX, Sketch, TOPICS } from './sketch.ts';
import type { Step, StepOf } from './steps.ts';

const SETTINGS = [
  ['cleanup.policy', 'compact'],
  ['cleanup.policy', 'compact,delete'],
  ['max.message.bytes', '1000'],
  ['message.timestamp.type', 'LogAppendTime'],
  ['message.timestamp.before.max.ms', '3600000'],
  ['message.timestamp.after.max.ms', '3600000'],
  ['max.message.bytes', 'many'],
] as const;

/** The fraction of scripts that are about share groups. */
const SHARED = 0.25;

export function generate(random: Random): Step[] {
  const steps = generateMixed(random);
  return random.chance(SHARED) ? generateShared(random) : steps;
}

function generateMixed(random: Random): Step[] {
  const sketch = new Sketch(random);
  // Each script leans towards some features.
  const records = sketch.pick([3, 6, 12]);
  const groups = sketch.pick([3, 6, 12]);
  const topics = sketch.pick([0.5, 1, 2]);
  const steps = TOPICS.slice(0, 1 + random.below(2)).map((topic) => create(sketch, topic));
  for (const length = 40 + random.below(20); steps.length < length;)
    steps.push(
      ...sketch.choose([
        [records, () => recordSteps(sketch)],
        [groups, () => groupSteps(sketch)],
        [sketch.topics.size === 0 ? 50 : topics, () => topicSteps(sketch)],
        [0.1, () => ({ do: 'audit' })],
      ]),
    );
  return [...steps, { do: 'audit' }];
}

function create(sketch: Sketch, topic: string): Step {
  const partitions = 1 + sketch.random.below(3);
  const setting = sketch.maybe(0.2, ...SETTINGS.slice(0, 4));
  if (!sketch.topics.has(topic)) sketch.topics.set(topic, partitions);
  return { do: 'createTopic', topic, partitions, settings: setting && Object.fromEntries([setting]) };
}

function topicSteps(sketch: Sketch): Step[] {
  const topic = sketch.anyTopic();
  const missing = TOPICS.filter((one) => !sketch.topics.has(one));
  const remove = (): Step[] => {
    sketch.topics.delete(topic);
    return [{ do: 'deleteTopic', topic }, ...(sketch.random.chance(0.6) ? [create(sketch, topic)] : [])];
  };
  const grow = (): Step => {
    const count = Math.min((sketch.topics.get(topic) ?? 1) + 1, PARTITIONS_MAX);
    if (sketch.topics.has(topic)) sketch.topics.set(topic, count);
    return { do: 'addPartitions', topic, count };
  };
  const [name, value] = sketch.pick(SETTINGS);
  return sketch.choose([
    [[0.2, 2, 50][missing.length]!, () => create(sketch, missing[0] ?? topic)],
    [2, remove],
    [2, grow],
    [2, () => ({ do: 'configure', topic, name, value: sketch.maybe(0.8, value) })],
    [
      4,
      () => ({ do: 'deleteRecords', at: sketch.anyPartition(), back: sketch.pick([-1, 0, 1, 2, 3, 5, 8]) }),
    ],
  ]);
}

function send(sketch: Sketch, producer: string): StepOf<'send'> {
  const times = (): number[] =>
    Array.from({ length: 1 + sketch.random.below(3) }, () => sketch.random.below(TIMES));
  return {
    do: 'send',
    producer,
    to: sketch.somePartitions(),
    batches: Array.from({ length: sketch.pick([1, 1, 1, 2, 5]) }, times),
    flaw: sketch.maybe(0.15, 'gap', 'old-epoch', 'not-added', 'no-key', 'large'),
    isGzip: sketch.maybe(0.15, true),
    acks: producer === 'plain' ? sketch.maybe(0.5, 1) : undefined,
    version: sketch.maybe(0.3, 7, 9),
    isToAnyNode: sketch.maybe(0.15, true),
  };
}

function recordSteps(sketch: Sketch): Step[] {
  const producer = sketch.pick(sketch.producers);
  const isCommitted = sketch.maybe(0.6, true);
  const init = (): Step => {
    const isBump = sketch.maybe(0.5, true);
    if (!isBump || !sketch.fenced.has(producer)) sketch.takeOver(producer);
    return { do: 'init', producer, isBump };
  };
  const end = (ending: string): Step[] =>
    sketch.withRestart(ending, { do: 'end', producer: ending, commits: sketch.random.chance(0.55) });
  const timeOut = (late: string): Step[] => {
    sketch.takeOver(late);
    sketch.fenced.add(late);
    return [{ do: 'timeOut', producer: late, at: sketch.anyPartition() }];
  };
  const fetch = (): Step => ({
    do: 'fetch',
    from: sketch.somePartitions(),
    back: sketch.pick([-1, 0, 1, 2, 4, 7, 12, 99]),
    isCommitted,
    maxBytes: sketch.maybe(0.3, 1, 200, 400),
    version: sketch.maybe(0.5, 4, 11, 17),
  });
  return sketch.choose([
    [10, () => sketch.withRestart(producer, send(sketch, producer))],
    [1.5, () => ({ do: 'resend', producer, back: sketch.pick([0, 0, 1, 4, 5]) })],
    [producer === 'plain' ? 0 : 1.5, init],
    [3 * sketch.open.size, () => end(sketch.pick([...sketch.open]))],
    [0.5, () => end(sketch.anyTransactional())],
    [0.1, () => timeOut(sketch.anyTransactional())],
    [3, fetch],
    [1, () => ({ do: 'follow', at: sketch.anyPartition(), isCommitted })],
    [
      3,
      () => ({
        do: 'lookUp',
        at: sketch.anyPartition(),
        time: sketch.random.below(TIMES + 4) - 4,
        isCommitted,
      }),
    ],
  ]);
}
