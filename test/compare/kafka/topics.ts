import { setTimeout as sleep } from 'node:timers/promises';
import { codeName, PATIENCE_MS, until } from './client.ts';
import { partitionOf, topicOf, type Context, type KnownTopic } from './context.ts';
import type { StepOf } from './steps.ts';

export const LATEST = -1;
export const EARLIEST = -2;
const TOPIC_RESOURCE = 2;
/** The sources of a topic's and of a group's own settings. */
const OWN_SOURCES = [1, 8];
const SET = 0;
const DELETE = 1;
/** Kafka shows a change in its metadata a moment before its logs and its group coordinator apply it. */
const APPLY_MS = { fast: 5, slow: 150 };
/** Half of the scripts' timestamps lie far in the future. */
const ANY_TIMESTAMP = { 'message.timestamp.after.max.ms': String(Number.MAX_SAFE_INTEGER) };

export async function listOffset(context: Context, at: string, timestamp: number, isCommitted = false) {
  const { topics } = await context.admin.call(context.leaderOf(at), 'ListOffsets', 8, {
    replicaId: -1,
    isolationLevel: Number(isCommitted),
    topics: context.byTopic([at], (partitionIndex) => ({ partitionIndex, timestamp })),
  });
  return topics[0]!.partitions[0]!;
}

/** The offset that lies `back` before the partition's end. */
export async function offsetBack(context: Context, at: string, back: number): Promise<number> {
  return Math.max((await listOffset(context, at, LATEST)).offset - back, 0);
}

async function describe(context: Context, topic: string): Promise<KnownTopic | undefined> {
  const { brokers, topics } = await context.admin.call(context.anyNode(), 'Metadata', 12, {
    topics: [{ name: context.full(topic) }],
    allowAutoTopicCreation: false,
  });
  const { errorCode, topicId, partitions } = topics[0]!;
  const leaders = partitions
    .toSorted((a, b) => a.partitionIndex - b.partitionIndex)
    .map(({ leaderId }) => brokers.find(({ nodeId }) => nodeId === leaderId))
    .flatMap((broker) => (broker ? `${broker.host}:${broker.port}` : []));
  return errorCode === 0 ? { id: topicId, leaders } : undefined;
}

async function awaitChange(context: Context, isDone: () => Promise<boolean>): Promise<void> {
  if (!(await until(isDone))) context.note('admin', 'the change does not show');
  await sleep(APPLY_MS[context.pace]);
}

/** Waits until the topic has this many partitions, and they answer. With 0, it waits until the topic is gone. */
function awaitPartitions(context: Context, topic: string, count: number): Promise<void> {
  return awaitChange(context, async () => {
    const known = await describe(context, topic);
    if ((known?.leaders.length ?? 0) !== count) return false;
    if (known) context.topics.set(topic, known);
    else context.topics.delete(topic);
    for (let partition = 0; partition < Math.max(count, 1); partition++) {
      const { errorCode } = await listOffset(context, `${topic}${partition}`, LATEST);
      if ((errorCode === 0) !== count > 0) return false;
    }
    return true;
  });
}

export async function createTopic(context: Context, step: StepOf<'createTopic'>): Promise<void> {
  const configs = Object.entries({ ...ANY_TIMESTAMP, ...step.settings }).map(([name, value]) => ({
    name,
    value,
  }));
  const { topics } = await context.admin.call(context.anyNode(), 'CreateTopics', 7, {
    topics: [
      { name: context.full(step.topic), numPartitions: step.partitions, replicationFactor: 1, configs },
    ],
    timeoutMs: PATIENCE_MS,
  });
  const { errorCode, numPartitions } = topics[0]!;
  context.note('admin', `create topic: ${codeName(errorCode)}, ${numPartitions} partitions`);
  if (errorCode === 0) await awaitPartitions(context, step.topic, step.partitions);
}

/** Returns the first topic's error code. */
export async function removeTopics(context: Context, names: readonly string[]): Promise<number | undefined> {
  const { responses } = await context.admin.call(context.anyNode(), 'DeleteTopics', 5, {
    topicNames: names.map((name) => context.full(name)),
    timeoutMs: PATIENCE_MS,
  });
  return responses[0]?.errorCode;
}

export async function deleteTopic(context: Context, { topic }: StepOf<'deleteTopic'>): Promise<void> {
  const errorCode = (await removeTopics(context, [topic]))!;
  context.note('admin', `delete topic: ${codeName(errorCode)}`);
  if (errorCode !== 0) return;
  context.books.deletedTopic(topic);
  await awaitPartitions(context, topic, 0);
}

export async function addPartitions(context: Context, { topic, count }: StepOf<'addPartitions'>) {
  const { results } = await context.admin.call(context.anyNode(), 'CreatePartitions', 3, {
    topics: [{ name: context.full(topic), count, assignments: null }],
    timeoutMs: PATIENCE_MS,
  });
  const { errorCode } = results[0]!;
  context.note('admin', `add partitions: ${codeName(errorCode)}`);
  if (errorCode === 0) await awaitPartitions(context, topic, count);
}

export function topicResource(context: Context, topic: string) {
  return { resourceType: TOPIC_RESOURCE, resourceName: context.full(topic) };
}

/** Changes the settings of a topic or a group, and waits until that shows. Returns the error code. */
export async function alterSettings(
  context: Context,
  resource: { resourceType: number; resourceName: string },
  values: Readonly<Record<string, string | undefined>>,
): Promise<number> {
  const configs = Object.entries(values).map(([name, value]) => ({
    name,
    value: value ?? null,
    configOperation: value === undefined ? DELETE : SET,
  }));
  const { responses } = await context.admin.call(context.anyNode(), 'IncrementalAlterConfigs', 1, {
    resources: [{ ...resource, configs }],
  });
  const { errorCode } = responses[0]!;
  context.note('admin', `configure: ${codeName(errorCode)}`);
  if (errorCode !== 0) return errorCode;
  await awaitChange(context, async () => {
    const { results } = await context.admin.call(context.anyNode(), 'DescribeConfigs', 4, {
      resources: [{ ...resource, configurationKeys: Object.keys(values) }],
    });
    const own = results[0]?.configs.filter(({ configSource }) => OWN_SOURCES.includes(configSource));
    return configs.every(({ name }) => own?.find((one) => one.name === name)?.value === values[name]);
  });
  return errorCode;
}

export async function configure(context: Context, { topic, name, value }: StepOf<'configure'>) {
  await alterSettings(context, topicResource(context, topic), { [name]: value });
}

export async function deleteRecords(context: Context, { at, back }: StepOf<'deleteRecords'>) {
  const partitions = [{ partitionIndex: partitionOf(at), offset: await offsetBack(context, at, back) }];
  const { topics } = await context.admin.call(context.leaderOf(at), 'DeleteRecords', 2, {
    topics: [{ name: context.full(topicOf(at)), partitions }],
    timeoutMs: PATIENCE_MS,
  });
  const { errorCode, lowWatermark } = topics[0]!.partitions[0]!;
  context.note('admin', `delete records: ${codeName(errorCode)}, start ${lowWatermark}`);
  if (errorCode === 0) context.books.deletedRecords(at, partitions[0]!.offset);
}
