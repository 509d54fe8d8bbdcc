/* Retention and compaction run in the background, so a step turns one on, waits for its whole effect, and turns it off. */
import { until } from './client.ts';
import { topicOf, type Context } from './context.ts';
import type { Producers } from './producers.ts';
import { fetchFrom } from './readers.ts';
import { readFetched } from './records.ts';
import { alterSettings, EARLIEST, LATEST, listOffset, topicResource } from './topics.ts';

/** It has one partition, and the broker's timestamps, by which Kafka begins a new segment. */
export const COMPACTED_TOPIC = 'c';
/** Kafka goes by timestamps, some of which lie in the future, so it needs the size too. */
const EXPIRING = { 'retention.ms': '1', 'retention.bytes': '0' };
const COMPACTING = { 'cleanup.policy': 'compact', 'segment.ms': '1', 'min.cleanable.dirty.ratio': '0.001' };

async function withSettings(
  context: Context,
  topic: string,
  settings: Record<string, string>,
  action: () => Promise<void>,
): Promise<void> {
  const resource = topicResource(context, topic);
  if ((await alterSettings(context, resource, settings)) !== 0) return;
  await action();
  await alterSettings(
    context,
    resource,
    Object.fromEntries(Object.keys(settings).map((name) => [name, undefined])),
  );
}

export function applyRetention(context: Context, topic: string): Promise<void> {
  return withSettings(context, topic, EXPIRING, async () => {
    for (const at of context.partitions.filter((one) => topicOf(one) === topic)) {
      const { offset } = await listOffset(context, at, LATEST);
      context.books.deletedRecords(at, offset);
      if (!(await until(async () => (await listOffset(context, at, EARLIEST)).offset === offset)))
        context.note(at, 'keeps its records');
    }
  });
}

export function compact(context: Context, producers: Producers): Promise<void> {
  const at = `${COMPACTED_TOPIC}0`;
  const isCompacted = async (): Promise<boolean> => {
    const keys: string[] = [];
    for (let { offset } = await listOffset(context, at, EARLIEST); ;) {
      const [fetched] = await fetchFrom(context, context.admin, new Map([[at, offset]]), {});
      const { visible, next } = readFetched(context, fetched!, offset);
      keys.push(...visible.map(({ key }) => key));
      if (new Set(keys).size < keys.length) return false;
      if (next === offset) return true;
      offset = next;
    }
  };
  return withSettings(context, COMPACTED_TOPIC, COMPACTING, async () => {
    // Kafka never compacts its last segment, and this record begins a new one.
    await producers.send({ producer: 'plain', to: [at], batches: [[0]] });
    context.books.compacted(at);
    if (!(await until(isCompacted))) context.note(at, 'is not compacted');
  });
}
