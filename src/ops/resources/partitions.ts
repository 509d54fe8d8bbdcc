// The details of topics with partitions, and of their readers.
import {
  type ReaderMember,
  type ReaderOffset,
  type TopicPartition,
} from '../../connectors/kit/resources/partitions.ts';
import { isVisible } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { Json } from '../api/responses/json.ts';
import { lagIn, partitionsOfReader, totalLag } from './reader-lag.ts';
import type { ResourceView } from './view.ts';

/** Most partitions in the details of a reader. Those with the most lag are kept. */
const READER_OFFSETS_MAX = 5_000;
const READER_LOCKS_MAX = 1_000;

type Detail = Json<'ResourceDetail'>;
type OffsetJson = NonNullable<Detail['offsets']>[number];

/** The view must have refreshed the topic. */
export async function partitionDetails(
  view: ResourceView,
  topic: Resource,
  readers: readonly Resource[],
): Promise<Pick<Detail, 'partitions' | 'readers'>> {
  const { broker } = view.parts;
  const partitions = (topic.partitions?.() ?? []).map(async (channel, partition) => {
    const { offsets, bytes } = await broker.batches.describe({ channel });
    const { start, stable, end } = offsets;
    return { partition, channel, start, end, bytes, openTransactionAt: stable < end ? stable : undefined };
  });
  return {
    partitions: await Promise.all(partitions),
    readers: readers.map((reader) => {
      const { kind, id, type, name } = reader;
      const ofTopic = partitionsOfReader(view.manager, reader).filter(
        (one) => one.kind === topic.kind && one.id === topic.id,
      );
      const { memberCount = 0 } = reader.progress?.() ?? {};
      return { kind, id, type, name, ...totalLag(broker, ofTopic), consumers: memberCount };
    }),
  };
}

/** Topics that the caller may not see are left out. Without a running connector, there is no state and there are no members. */
export async function readerDetails(
  view: ResourceView,
  reader: Resource,
): Promise<Pick<Detail, 'state' | 'members' | 'offsets' | 'offsetsTotal' | 'locks'>> {
  const { manager, client, parts } = view;
  const { state, members, locks } = (await manager.collection(reader.kind).readers?.inspect(reader)) ?? {};
  const known = new Map<string, readonly ChannelName[]>();
  const logOf = ({ kind, id, partition }: TopicPartition): ChannelName | undefined => {
    const key = `${kind}:${id}`;
    if (!known.has(key)) {
      const topic = manager.collection(kind).get(id);
      known.set(key, (topic !== undefined && isVisible(topic, client) && topic.partitions?.()) || []);
    }
    return known.get(key)?.[partition];
  };
  const rows = new Map<
    ChannelName,
    TopicPartition & Pick<OffsetJson, 'committed' | 'committedAt' | 'member'> & Pick<ReaderOffset, 'finished'>
  >();
  for (const { log, offset: committed, ...rest } of partitionsOfReader(manager, reader))
    if (client.sees('log', log)) rows.set(log, { ...rest, committed });
  for (const { id: member, assignment } of members ?? [])
    for (const one of assignment) {
      const log = logOf(one);
      if (log !== undefined)
        rows.set(log, { ...one, ...rows.get(log), member: locks === undefined ? member : undefined });
    }
  await parts.broker.refresh([...rows.keys()]);
  const offsets = [...rows].map(([log, { kind, id: topic, finished, ...row }]): OffsetJson => {
    const stats = parts.broker.logStats(log);
    const lag = lagIn(parts.broker, {
      kind,
      id: topic,
      partition: row.partition,
      log,
      offset: row.committed,
      finished,
    });
    return { kind, topic, ...row, end: stats?.lastSequence ?? 0, lag };
  });
  return {
    state,
    members: members?.map((member) => memberJson(member, (one) => logOf(one) !== undefined)),
    offsets: offsets
      .sort((a, b) => (b.lag ?? 0) - (a.lag ?? 0))
      .slice(0, READER_OFFSETS_MAX)
      .sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1)),
    offsetsTotal: offsets.length,
    locks: locks
      ?.filter((one) => logOf(one) !== undefined)
      .slice(0, READER_LOCKS_MAX)
      .map(({ id: topic, ...lock }) => ({ topic, ...lock })),
  };
}

function memberJson(
  { assignment, ...member }: ReaderMember,
  isShown: (partition: TopicPartition) => boolean,
): NonNullable<Detail['members']>[number] {
  const byTopic = new Map<string, number[]>();
  for (const { id, partition } of assignment.filter(isShown)) byTopic.getOrInsert(id, []).push(partition);
  const sorted = [...byTopic].map(([topic, partitions]) => ({
    topic,
    partitions: partitions.sort((a, b) => a - b),
  }));
  return { ...member, assignment: sorted };
}
