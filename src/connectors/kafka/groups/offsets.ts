// Committed offsets are registry entries, one for each group and partition, so a commit never has to merge.
import type { RegistryView } from '../../../core/registry/types.ts';
import { findTopic } from '../topics/topics.ts';
import type { Batch } from './writer.ts';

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

interface CommitCircumstances {
  readonly now: number;
  readonly hasMembers: boolean;
  readonly endsTransaction: boolean;
  /** An offset without an order keeps its predecessor's, because the end of that one's transaction may be repeated. */
  readonly keepsOrder: boolean;
}

export function putOffsets(
  batch: Batch,
  { groupId, clientId, offsets }: GroupCommit,
  { now, hasMembers, endsTransaction, keepsOrder }: CommitCircumstances,
): void {
  for (const { topic, topicId, partition, offset, leaderEpoch, metadata, order: sent } of offsets) {
    const key = offsetKeyOf(groupId, { topicId, partition });
    const old = batch.get(OFFSETS_KIND, key) as CommittedOffset | undefined;
    // As in Kafka, the offset that was sent last wins, whenever its transaction commits.
    const lead = (sent ?? Infinity) - (old?.order ?? 0);
    if (lead < 0 || (lead === 0 && endsTransaction)) continue;
    const order = sent ?? (keepsOrder ? old?.order : undefined);
    // Idle consumers repeat their commits. The time of a commit matters only in an empty group, so this saves the write.
    const committedAt = hasMembers && old?.offset === offset ? old.committedAt : now;
    const value: CommittedOffset = {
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
    };
    batch.add({ do: 'put', kind: OFFSETS_KIND, key, value });
  }
}
