import type { Clock } from '../../../base/clock.ts';
import type { IdSource } from '../../../base/ids.ts';
import type { RegistryView } from '../../../core/registry/types.ts';
import type { KafkaConfig } from '../config.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import type { NewOffset } from './offsets.ts';
import type { GroupRecord, GroupType, StoredGroup } from './stored-groups.ts';
import type { BatchLogs } from '../../../core/batch-types.ts';
import type { RebalanceCauses } from './rebalance-causes.ts';

/** Kafka's names. `Reconciling` is the rebalance of a group of the type `consumer`. */
export type GroupState = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Reconciling' | 'Stable';

export interface TopicPartitions {
  readonly topic: string;
  readonly partitions: readonly number[];
}

export interface GroupSummary {
  readonly groupId: string;
  readonly type: GroupType;
  readonly state: GroupState;
  readonly protocolType: string;
  readonly memberCount: number;
}

export interface GroupDescription
  extends GroupSummary, Pick<GroupRecord, 'protocol' | 'generation' | 'sharedTopics'> {
  readonly members: readonly MemberDescription[];
  /** It is paused, and all its members have given up their partitions. Only the operation `describe` sets this. */
  readonly isAtRest?: true | undefined;
}

export interface MemberDescription {
  readonly memberId: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly host: string;
  /** The topics that it subscribes to. This and `assignment` are empty unless the member is a consumer. */
  readonly topics: readonly string[];
  readonly assignment: readonly TopicPartitions[];
  /** In a classic group: the bytes that the clients have exchanged. */
  readonly classic?: { readonly metadata: Uint8Array; readonly assignment: Uint8Array };
  /** In a group of the type `consumer` or `share`. */
  readonly consumer?: {
    readonly epoch: number;
    readonly rackId: string | null;
    readonly topicNames: readonly string[];
    readonly regex: string | null;
    readonly target: readonly TopicPartitions[];
  };
}

/** Who a request claims to be. A client outside the group has the member id '' and the generation -1. */
export interface Membership {
  readonly groupId: string;
  readonly memberId: string;
  readonly instanceId: string | null;
  /** The generation or the member epoch. */
  readonly generation: number;
}

export interface CommitClaim extends Membership {
  readonly offsets?: readonly NewOffset[];
}

export type Leaver = Pick<Membership, 'memberId' | 'instanceId'>;

export interface GroupContext {
  readonly config: KafkaConfig;
  /** Message time. */
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly registry: RegistryView;
  readonly batches: BatchLogs;
  readonly causes: RebalanceCauses;
  /** Resolves when the group, and every commit before it, is durable. The caller need not handle a failure. */
  save(groupId: string, group: StoredGroup): Promise<void>;
  saveMember(groupId: string, member: { readonly id: string }): Promise<void>;
  /** Changes whenever a topic is created, changed or deleted. */
  topicsVersion(): number;
}

/** What the coordinator needs of a group of any type. */
export interface Group {
  readonly summary: GroupSummary;
  readonly record: GroupRecord;
  /** It has no members, and nobody is about to join. */
  readonly isUnused: boolean;
  describe(): GroupDescription;
  /** Throws KafkaError unless this member may commit offsets now. */
  validateCommit(member: CommitClaim, isTransactional: boolean): void;
  /** Returns an error code for each. An administrator names a static member by its instance id alone. */
  leave(leavers: readonly Leaver[]): Promise<number[]>;
  /** Makes the members give up their partitions and get them again. */
  rebalance(): void;
  /** Changes `record.pausedAt` in memory. The members give up or get their partitions with their next heartbeats. */
  setPausedAt(at: number | undefined): void;
  /** For the test API's reset: removes members by the connection of their latest request, and stores the group again. */
  dropMembers(isGone: (connection: AbortSignal | undefined) => boolean): void;
  /** Cancels its timers, and ends the requests that wait. */
  close(): void;
}

/** The topics that a group's members subscribe to or are assigned. */
export function topicsOf({ members }: GroupDescription): Set<string> {
  return new Set(
    members.flatMap(({ topics, assignment }) => [...topics, ...assignment.map(({ topic }) => topic)]),
  );
}

export function unknownMember({ groupId }: Pick<Membership, 'groupId'>): KafkaError {
  return new KafkaError(ErrorCode.UNKNOWN_MEMBER_ID, `Group '${groupId}' has no such member.`);
}

export function fencedInstance({ groupId }: Pick<Membership, 'groupId'>): KafkaError {
  return new KafkaError(
    ErrorCode.FENCED_INSTANCE_ID,
    `Another member of group '${groupId}' has joined with the same group.instance.id.`,
  );
}

export function groupNotFound(groupId: string): KafkaError {
  return new KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} not found.`);
}

export function notOfType(groupId: string, type: GroupType): KafkaError {
  return new KafkaError(ErrorCode.GROUP_ID_NOT_FOUND, `Group ${groupId} is not a ${type} group.`);
}

/** The client looks for the coordinator again, and repeats its request. */
export function notCoordinator(): KafkaError {
  return new KafkaError(ErrorCode.NOT_COORDINATOR, 'This node no longer coordinates the group.');
}
