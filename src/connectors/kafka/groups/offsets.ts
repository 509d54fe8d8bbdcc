// Committed offsets are registry entries, one for each group and partition, so any node can read them and a commit never has to merge.
import type { RegistryIndex, RegistryView } from '../../../core/registry/types.js';
import { findTopic } from '../topics/topics.js';
import type { EntryChange } from './writer.js';

export const OFFSETS_KIND = 'kafka.offsets';

export interface TopicPartition {
  readonly topic: string;
  readonly partition: number;
}

export interface NewOffset extends TopicPartition {
  /** The offset applies only to the topic with this id, and never to a later one of the same name. */
  readonly topicId: string;
  /** The next record to read. */
  readonly offset: number;
  readonly leaderEpoch: number;
  readonly metadata: string;
  /** Rises with the time at which offsets were sent. Only those of a transaction, and those that compete with one, have it. */
  readonly order?: number;
}

export interface GroupCommit {
  readonly groupId: string;
  /** The `client.id` of whoever commits. */
  readonly clientId: string;
  readonly offsets: readonly NewOffset[];
}

export interface CommittedOffset extends NewOffset, Omit<GroupCommit, 'offsets'> {
  /** In message time. */
  readonly committedAt: number;
}

const BY_TOPIC: RegistryIndex = {
  kind: OFFSETS_KIND,
  groupOf: ({ value }) => (value as CommittedOffset).topic,
};

/** The keys of a group's offsets and members begin with this, and those of no other group do. */
export function keyPrefixOf(groupId: string): string {
  return `${groupId.replace(/[%/]/g, encodeURIComponent)}/`;
}

export function offsetKeyOf(
  groupId: string,
  { topicId, partition }: Pick<NewOffset, 'topicId' | 'partition'>,
): string {
  return `${keyPrefixOf(groupId)}${topicId}/${partition}`;
}

/** False once the offset's topic has been deleted. The coordinator then removes the entry. */
export function isOfCurrentTopic(registry: RegistryView, { topic, topicId }: NewOffset): boolean {
  return findTopic(registry, topic)?.id === topicId;
}

export function committedOffset(
  registry: RegistryView,
  groupId: string,
  { topic, partition }: TopicPartition,
): CommittedOffset | undefined {
  const topicId = findTopic(registry, topic)?.id;
  if (topicId === undefined) return undefined;
  return registry.get<CommittedOffset>(OFFSETS_KIND, offsetKeyOf(groupId, { topicId, partition }))?.value;
}

/** By topic and partition. */
export function offsetsOfGroup(registry: RegistryView, groupId: string): CommittedOffset[] {
  return Array.from(
    registry.scan<CommittedOffset>(OFFSETS_KIND, '', keyPrefixOf(groupId)),
    ({ value }) => value,
  )
    .filter((one) => isOfCurrentTopic(registry, one))
    .sort((a, b) => (a.topic === b.topic ? a.partition - b.partition : a.topic < b.topic ? -1 : 1));
}

/** The keys of the offsets that deleted topics of this name have left. */
export function staleOffsetKeys(registry: RegistryView, topic: string): string[] {
  return [...registry.scanGroup<CommittedOffset>(BY_TOPIC, topic)]
    .filter(({ value }) => !isOfCurrentTopic(registry, value))
    .map(({ key }) => key);
}

/** The registry changes that commit offsets, without those of deleted topics. `GroupCoordinator.commit` applies them in order. */
export function offsetChanges(
  registry: RegistryView,
  { groupId, clientId, offsets }: GroupCommit,
  committedAt: number,
): (EntryChange & { readonly value: CommittedOffset })[] {
  return offsets
    .filter((one) => isOfCurrentTopic(registry, one))
    .map(({ topic, topicId, partition, offset, leaderEpoch, metadata, order }) => ({
      do: 'put',
      kind: OFFSETS_KIND,
      key: offsetKeyOf(groupId, { topicId, partition }),
      value: {
        groupId,
        topic,
        topicId,
        partition,
        offset,
        leaderEpoch,
        metadata,
        clientId,
        committedAt,
        ...(order !== undefined && { order }),
      },
    }));
}
