// A share group has one window in each partition that it has read. The window's name is the group id.
import { realTime } from '../../../../base/clock.ts';
import type { BatchLogs } from '../../../../core/batch-types.ts';
import type { ChannelName } from '../../../../core/channel-name.ts';
import { BrokerError } from '../../../../core/errors.ts';
import type { RegistryView } from '../../../../core/registry/types.ts';
import type { WindowDescription } from '../../../../core/window-types.ts';
import { offsetsOf, recordAtTime } from '../../records/offsets.ts';
import { mapInSlices } from '../../session/lists.ts';
import { channelOf } from '../../topics/names.ts';
import { findTopicById, type Topic } from '../../topics/topics.ts';
import { groupSetting, resetDurationMs } from '../group-settings.ts';
import type { GroupContext } from '../group.ts';
import type { TopicPartition } from '../offsets.ts';
import type { GroupRecord } from '../stored-groups.ts';

export type SharedPartition = TopicPartition & WindowDescription;

/** The existing topics in which a group may have windows. */
export function sharedTopicsOf(
  registry: RegistryView,
  { sharedTopics = {} }: Pick<GroupRecord, 'sharedTopics'>,
): Topic[] {
  return Object.keys(sharedTopics).flatMap((id) => findTopicById(registry, id) ?? []);
}

/** Such a partition starts at 0. With `latest`, the group would miss what it gets before its first fetch. */
export function isAddedPartition(
  record: GroupRecord | undefined,
  topicId: string,
  partition: number,
): boolean {
  return partition >= (record?.initialPartitions?.[topicId] ?? Infinity);
}

/** Where `share.auto.offset.reset` puts a new window. Undefined if it is a duration, and no record is new enough. */
export async function firstOffset(
  context: GroupContext,
  groupId: string,
  log: ChannelName,
): Promise<number | undefined> {
  const reset = groupSetting(context, groupId, 'share.auto.offset.reset');
  const durationMs = resetDurationMs(reset);
  if (durationMs === undefined) {
    const { start, end } = await offsetsOf(context.batches, log);
    return reset === 'earliest' ? start : end;
  }
  // Producers set the timestamps, and the test API does not move their clocks.
  const time = Math.max(realTime(context.clock).now() - durationMs, 0);
  return (await recordAtTime(context.batches, log, time))?.offset;
}

export async function describeWindows(
  batches: BatchLogs,
  groupId: string,
  topics: readonly Topic[],
  withRuns = false,
): Promise<SharedPartition[]> {
  const found = await mapInSlices(partitionsOf(topics), async ({ topic, partition }) => {
    const channel = channelOf(topic, partition);
    const window = await batches.describeWindow({ channel, window: groupId, withRuns }).catch(unlessDeleted);
    return window && { topic, partition, ...window };
  });
  return found.filter((one) => one !== undefined);
}

export async function removeWindows(
  batches: BatchLogs,
  groupId: string,
  topics: readonly Topic[],
): Promise<void> {
  await mapInSlices(partitionsOf(topics), ({ topic, partition }) =>
    batches
      .setWindow({ channel: channelOf(topic, partition), window: groupId, start: null })
      .catch(unlessDeleted),
  );
}

function partitionsOf(topics: readonly Topic[]): TopicPartition[] {
  return topics.flatMap(({ name, partitions }) =>
    Array.from({ length: partitions }, (_, partition) => ({ topic: name, partition })),
  );
}

function unlessDeleted(caught: unknown): undefined {
  if (BrokerError.from(caught).kind !== 'not-found') throw caught;
}
