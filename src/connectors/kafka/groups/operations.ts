import { findTopic, partitionLog, unknownTopic } from '../topics/topics.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import { CONSUMER } from './classic/member.ts';
import { ConsumerGroup } from './consumer/consumer-group.ts';
import type { GroupCoordinator } from './coordinator.ts';
import {
  groupNotFound,
  notOfType,
  topicsOf,
  type Group,
  type GroupDescription,
  type GroupSummary,
  type Membership,
} from './group.ts';
import { GROUP_LIMITS, requireGroupId } from './limits.ts';
import { memberOperations, type MemberOperations } from './member-operations.ts';
import {
  committedOffset,
  offsetKeyOf,
  OFFSETS_KIND,
  offsetsOfGroup,
  type GroupCommit,
  type NewOffset,
  type TopicPartition,
} from './offsets.ts';
import { isReset } from './offset-resets.ts';
import { isAtRest, requirePausable, setPausedAt } from './pauses.ts';
import { shareOperations, type ShareOperations } from './share/operations.ts';
import { ShareGroup } from './share/share-group.ts';
import { removeWindows } from './share/windows.ts';

/** What an offset's entry holds besides the texts that clients choose. */
const OFFSET_ENTRY_CHARS = 256;
/** The version of OffsetCommit that knows member epochs and GROUP_ID_NOT_FOUND. */
const MEMBER_EPOCH_FROM = 9;

interface OfGroup {
  readonly groupId: string;
}

interface FetchOffsetsRequest extends OfGroup {
  /** Only members of a group of the type `consumer` name themselves. */
  readonly memberId: string | null;
  readonly memberEpoch: number;
  /** Null: all that have an offset. */
  readonly partitions: readonly TopicPartition[] | null;
  readonly requireStable: boolean;
}

export interface FetchedOffset extends Omit<NewOffset, 'topicId'> {
  /** An open transaction is about to commit another one. */
  readonly isUnstable: boolean;
}

/** A group that has members or is rebalancing. */
export interface ActiveGroup extends GroupSummary {
  /** All partitions of the existing topics that its members subscribe to or are assigned. */
  readonly partitions: readonly TopicPartition[];
}

/** What any node can ask of the coordinator. Nothing here checks access rules. Refusals are KafkaErrors. */
export interface GroupOperations extends MemberOperations, ShareOperations {
  /** With `findsReset`, it returns whether the commit counts as a reset. */
  readonly commitOffsets: (
    request: Membership & GroupCommit & { readonly version: number; readonly findsReset?: boolean },
  ) => Promise<boolean | undefined>;
  /** A partition without an offset has -1. */
  readonly fetchOffsets: (request: FetchOffsetsRequest) => Promise<FetchedOffset[]>;
  /** Sets offsets of a group that has no members or `isAtRest`, and creates the group if it is missing. */
  readonly setOffsets: (
    request: OfGroup & { readonly offsets: readonly (TopicPartition & { readonly offset: number })[] },
  ) => Promise<void>;
  /** Returns the topics whose offsets were kept, because the group subscribes to them. */
  readonly deleteOffsets: (
    request: OfGroup & { readonly partitions: readonly TopicPartition[] },
  ) => Promise<string[]>;
  /** Sorted by id. */
  readonly list: (request: undefined) => Promise<GroupSummary[]>;
  readonly describe: (request: OfGroup) => Promise<GroupDescription | undefined>;
  /** Deletes a group without members, and its offsets. */
  readonly delete: (request: OfGroup) => Promise<void>;
  /** Pauses the group from this time, or without one resumes it. */
  readonly setPausedAt: (
    request: OfGroup & { readonly at?: number | undefined; readonly dryRun: boolean },
  ) => Promise<void>;
  readonly activeGroups: (request: undefined) => Promise<ActiveGroup[]>;
  /** Rebalances the groups with members that match all given fields, and returns their ids. */
  readonly forceRebalance: (request: {
    readonly groupId?: string;
    readonly topic?: string;
  }) => Promise<string[]>;
}

export function groupOperations(coordinator: GroupCoordinator): GroupOperations {
  return {
    ...memberOperations(coordinator),
    ...shareOperations(coordinator),
    ...offsetOperations(coordinator),
    ...adminOperations(coordinator),
  };
}

/** A commit outside a transaction is stored in parts of this size, because each is one step of the event loop. */
const COMMIT_PART_OFFSETS = 2000;

async function commitOffsets(
  coordinator: GroupCoordinator,
  request: Parameters<GroupOperations['commitOffsets']>[0],
): Promise<boolean | undefined> {
  const { groupId, generation, version } = request;
  const { registry, clock } = coordinator.context;
  requireCommitSize(request);
  if (version >= MEMBER_EPOCH_FROM && generation >= 0) requireGroup(coordinator, groupId);
  coordinator.validateCommit(request, { isTransactional: false });
  const result = request.findsReset === true ? isReset(registry, request, clock.now()) : undefined;
  const hasRivals = coordinator.pendingOffsets(groupId).length > 0;
  const commit = hasRivals ? coordinator.ordered(request) : request;
  const parts: Promise<void>[] = [];
  for (let at = 0; at === 0 || at < commit.offsets.length; at += COMMIT_PART_OFFSETS)
    parts.push(
      coordinator.commit([{ ...commit, offsets: commit.offsets.slice(at, at + COMMIT_PART_OFFSETS) }]),
    );
  await Promise.all(parts);
  return result;
}

function offsetOperations(
  coordinator: GroupCoordinator,
): Pick<GroupOperations, 'commitOffsets' | 'fetchOffsets' | 'setOffsets' | 'deleteOffsets'> {
  const { registry } = coordinator.context;
  const idOf = (topic: string): string => findTopic(registry, topic)?.id ?? '';
  return {
    commitOffsets: (request) => commitOffsets(coordinator, request),
    async fetchOffsets({ groupId, memberId, memberEpoch, partitions, requireStable }) {
      const group = coordinator.find(groupId);
      if (group instanceof ConsumerGroup && (memberEpoch >= 0 || (memberId ?? '') !== ''))
        group.requireEpoch(memberId ?? '', memberEpoch);
      const pending = requireStable ? coordinator.pendingOffsets(groupId) : [];
      const unstable = new Set(pending.map(({ topicId, partition }) => `${topicId}/${partition}`));
      return (partitions ?? offsetsOfGroup(registry, groupId)).map(({ topic, partition }) => {
        const isUnstable = unstable.has(`${idOf(topic)}/${partition}`);
        const found = isUnstable ? undefined : committedOffset(registry, groupId, { topic, partition });
        const { offset = -1, leaderEpoch = -1, metadata = '' } = found ?? {};
        return { topic, partition, offset, leaderEpoch, metadata, isUnstable };
      });
    },
    async setOffsets({ groupId, offsets: wanted }) {
      requireGroupId(groupId);
      const group = coordinator.find(groupId);
      const isResting = group !== undefined && isAtRest(group);
      if (group !== undefined && !isResting) requireEmpty(group);
      const offsets = wanted.map(({ topic: name, partition, offset }) => {
        const topic = findTopic(registry, name);
        if (topic === undefined) throw unknownTopic(name);
        partitionLog(topic, partition);
        return { topic: name, topicId: topic.id, partition, offset, leaderEpoch: -1, metadata: '' };
      });
      if (isResting) return coordinator.commit([{ groupId, clientId: '', offsets }]);
      await commitOffsets(coordinator, {
        groupId,
        memberId: '',
        instanceId: null,
        generation: -1,
        clientId: '',
        offsets,
        version: MEMBER_EPOCH_FROM,
      });
    },
    async deleteOffsets({ groupId, partitions }) {
      requireGroupId(groupId);
      const group = requireGroup(coordinator, groupId);
      if (group instanceof ShareGroup) throw notOfType(groupId, 'consumer');
      // Only consumers say which topics they use.
      if (group.record.protocolType !== CONSUMER) requireEmpty(group);
      const description = group.describe();
      // Until the leader has sent new assignments, those of the previous generation are left.
      const subscribed =
        description.state === 'CompletingRebalance'
          ? new Set(description.members.flatMap(({ topics }) => topics))
          : topicsOf(description);
      const keys = partitions
        .filter(({ topic }) => !subscribed.has(topic))
        .map(({ topic, partition }) => offsetKeyOf(groupId, { topicId: idOf(topic), partition }));
      await coordinator.write((batch) => batch.remove(OFFSETS_KIND, keys));
      return [...subscribed];
    },
  };
}

function adminOperations(
  coordinator: GroupCoordinator,
): Pick<GroupOperations, 'list' | 'describe' | 'delete' | 'setPausedAt' | 'activeGroups' | 'forceRebalance'> {
  const active = (): Group[] => coordinator.all().filter(({ summary }) => summary.state !== 'Empty');
  const partitionsOf = (topic: string): TopicPartition[] =>
    Array.from(
      { length: findTopic(coordinator.context.registry, topic)?.partitions ?? 0 },
      (_, partition) => ({ topic, partition }),
    );
  return {
    list: async () =>
      coordinator
        .all()
        .map(({ summary }) => summary)
        .sort((a, b) => (a.groupId < b.groupId ? -1 : 1)),
    async describe({ groupId }) {
      const group = coordinator.find(groupId);
      return group && { ...group.describe(), ...(isAtRest(group) && { isAtRest: true }) };
    },
    async setPausedAt({ groupId, at, dryRun }) {
      const group = requireGroup(coordinator, groupId);
      if (at !== undefined) requirePausable(group);
      if (!dryRun) await setPausedAt(group, at, (fill) => coordinator.write(fill));
    },
    async delete({ groupId }) {
      const group = requireGroup(coordinator, groupId);
      requireEmpty(group);
      if (!(group instanceof ShareGroup)) return coordinator.delete(groupId);
      return group.whileEmpty(async () => {
        await removeWindows(coordinator.context.batches, groupId, group.topics);
        await coordinator.delete(groupId);
      });
    },
    activeGroups: async () =>
      active().map((group) => ({
        ...group.summary,
        partitions: [...topicsOf(group.describe())].flatMap(partitionsOf),
      })),
    async forceRebalance({ groupId, topic }) {
      const groups = active()
        .filter(({ summary }) => groupId === undefined || summary.groupId === groupId)
        .filter((group) => topic === undefined || topicsOf(group.describe()).has(topic));
      for (const group of groups) group.rebalance();
      return groups.map(({ summary }) => summary.groupId);
    },
  };
}

function requireGroup(coordinator: GroupCoordinator, groupId: string): Group {
  requireGroupId(groupId, { mayBeEmpty: true });
  const group = coordinator.find(groupId);
  if (group === undefined) throw groupNotFound(groupId);
  return group;
}

function requireEmpty({ summary }: Group): void {
  if (summary.state !== 'Empty')
    throw new KafkaError(
      ErrorCode.NON_EMPTY_GROUP,
      `Group '${summary.groupId}' has members. Stop its consumers first.`,
    );
}

function requireCommitSize({ groupId, clientId, offsets }: GroupCommit): void {
  const fixed = OFFSET_ENTRY_CHARS + 2 * groupId.length + clientId.length;
  const chars = offsets.reduce((sum, { topic, metadata }) => sum + fixed + topic.length + metadata.length, 0);
  if (chars > GROUP_LIMITS.commitCharsMax)
    throw new KafkaError(
      ErrorCode.INVALID_COMMIT_OFFSET_SIZE,
      'The commit is too large. Commit fewer partitions at once.',
    );
}
