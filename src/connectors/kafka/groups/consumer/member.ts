import type { Timer } from '../../../../base/clock.ts';
import type { RegistryView } from '../../../../core/registry/types.ts';
import { findTopicById } from '../../topics/topics.ts';
import type { MemberDescription, TopicPartitions } from '../group.ts';
import type { NewOffset } from '../offsets.ts';
import {
  filtered,
  isSame,
  listOf,
  NO_PARTITIONS,
  partitionKey,
  setOf,
  type PartitionList,
  type Partitions,
} from './partitions.ts';

/** The member epochs with which a client joins, and with which a static member leaves for a restart. With -1, a member leaves for good. */
export const JOINING = 0;
export const AWAY = -2;

/** A null field, and a time-out of -1, has not changed since the member's last heartbeat. */
export interface HeartbeatRequest {
  readonly groupId: string;
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly clientId: string;
  readonly host: string;
  readonly rebalanceTimeoutMs: number;
  readonly topicNames: readonly string[] | null;
  /** Empty: none. */
  readonly regex: string | null;
  readonly assignor: string | null;
  /** The partitions that the client consumes. */
  readonly owned: PartitionList | null;
  /** The answer to a `MatchRequest`. */
  readonly matched?: MatchRequest & { readonly topics: readonly string[] };
}

/** Only the client's node knows which topics the client may see, so that node matches the expression and repeats the heartbeat. */
export interface MatchRequest {
  readonly regex: string;
  readonly topicsVersion: number;
}

export interface HeartbeatResult {
  readonly memberId: string;
  readonly memberEpoch: number;
  /** Null: it has not changed. */
  readonly assignment: PartitionList | null;
}

export interface Profile extends Pick<
  HeartbeatRequest,
  'instanceId' | 'rackId' | 'clientId' | 'host' | 'rebalanceTimeoutMs' | 'assignor'
> {
  readonly topicNames: readonly string[];
  readonly regex: string;
  readonly regexTopics: readonly string[];
}

interface Epochs {
  epoch: number;
  /** A client that has missed one response still sends this. */
  previousEpoch: number;
  /** It has lost no partition since this epoch, so a commit that the latest epochs have overtaken is still safe. */
  commitEpochMin: number;
}

export interface Member extends Epochs {
  id: string;
  profile: Profile;
  /** What it has been told to consume. */
  assigned: Partitions;
  /** What it has been told to give up, and nobody else may get yet. */
  revoking: Partitions;
  /** What it will have when the group is stable. */
  target: Partitions;
  /** The epoch in which it got each partition that it holds. It is not stored, so after a restart only `commitEpochMin` counts. */
  heldSince?: ReadonlyMap<string, number>;
  /** For a forced rebalance: it must give up everything once. */
  mustRevokeAll?: boolean;
  /** The `topicsVersion` of `regexTopics`. */
  matchedAt?: number;
  /** Absent if it has joined under an earlier coordinator. */
  joinedAt?: number;
  session?: Timer;
  revocation?: Timer | undefined;
  /** Fires when the connection of its latest heartbeat closes. */
  connection?: AbortSignal | undefined;
}

export interface StoredMember extends Epochs, Record<'assigned' | 'revoking' | 'target', PartitionList> {
  readonly id: string;
  readonly profile: Profile;
}

export function storedMemberOf(member: Member): StoredMember {
  const { id, profile, epoch, previousEpoch, commitEpochMin } = member;
  const [assigned, revoking, target] = [
    listOf(member.assigned),
    listOf(member.revoking),
    listOf(member.target),
  ];
  return { id, profile, epoch, previousEpoch, commitEpochMin, assigned, revoking, target };
}

export function memberOf({ assigned, revoking, target, ...rest }: StoredMember): Member {
  return { ...rest, assigned: setOf(assigned), revoking: setOf(revoking), target: setOf(target) };
}

export function newMember(id: string, profile: Profile): Member {
  return memberOf({
    id,
    profile,
    epoch: JOINING,
    previousEpoch: JOINING,
    commitEpochMin: 1,
    assigned: [],
    revoking: [],
    target: [],
  });
}

export function profileAfter(request: HeartbeatRequest, old: Profile | undefined): Profile {
  const regex = request.regex ?? old?.regex ?? '';
  return {
    instanceId: old === undefined ? request.instanceId : old.instanceId,
    rackId: request.rackId ?? old?.rackId ?? null,
    clientId: request.clientId,
    host: request.host,
    rebalanceTimeoutMs:
      request.rebalanceTimeoutMs < 0 ? (old?.rebalanceTimeoutMs ?? 0) : request.rebalanceTimeoutMs,
    assignor: request.assignor ?? old?.assignor ?? null,
    topicNames:
      request.topicNames === null ? (old?.topicNames ?? []) : [...new Set(request.topicNames)].sort(),
    regex,
    regexTopics: regex === '' ? [] : (request.matched?.topics ?? old?.regexTopics ?? []),
  };
}

export function subscribedTopics({ topicNames, regexTopics }: Profile): Set<string> {
  return new Set([...topicNames, ...regexTopics]);
}

export function isReconciled(member: Member, groupEpoch: number): boolean {
  return member.epoch === groupEpoch && member.revoking.size === 0 && isSame(member.assigned, member.target);
}

/**
 * Takes a member one step towards its target. It first gives up what it must, in its old epoch. Then it enters the group's epoch and gets
 * each new partition as soon as no other member holds it. `owned` is undefined if the client has not said what it consumes.
 */
export function reconcile(
  member: Member,
  owned: Partitions | undefined,
  group: { readonly epoch: number; readonly members: Iterable<Member> },
): void {
  const ownsAny = (keys: Partitions): boolean => [...keys].some((key) => owned?.has(key) ?? true);
  if (isReconciled(member, group.epoch) || ownsAny(member.revoking)) return;
  const { assigned, target, mustRevokeAll = false } = member;
  const surplus = filtered(assigned, (key) => mustRevokeAll || !target.has(key));
  if (member.revoking.size > 0 || surplus.size > 0) member.commitEpochMin = member.epoch + 1;
  member.mustRevokeAll = false;
  member.assigned = filtered(assigned, (key) => !surplus.has(key));
  member.revoking = ownsAny(surplus) ? surplus : NO_PARTITIONS;
  if (member.revoking.size > 0) return;
  const kept = member.assigned;
  const free = new Set(target);
  for (const other of group.members)
    if (other !== member) for (const key of [...other.assigned, ...other.revoking]) free.delete(key);
  member.assigned = free;
  if (member.epoch !== group.epoch) [member.previousEpoch, member.epoch] = [member.epoch, group.epoch];
  const sinceOf = (key: string): number | undefined =>
    kept.has(key) ? member.heldSince?.get(key) : undefined;
  member.heldSince = new Map(Array.from(free, (key) => [key, sinceOf(key) ?? member.epoch]));
}

/** Whether a commit that later epochs have overtaken is safe, because no other member can have read its partitions since (KIP-1251). */
export function mayCommitLate(member: Member, epoch: number, offsets: readonly NewOffset[]): boolean {
  const isKept = ({ topicId, partition }: NewOffset): boolean =>
    (member.heldSince?.get(partitionKey(topicId, partition)) ?? Infinity) <= epoch;
  return (
    epoch < member.epoch && (epoch >= member.commitEpochMin || (offsets.length > 0 && offsets.every(isKept)))
  );
}

export function describeMember(member: Member, registry: RegistryView): MemberDescription {
  const { instanceId, clientId, host, rackId, topicNames, regex } = member.profile;
  const named = (keys: Partitions): TopicPartitions[] =>
    listOf(keys).flatMap(({ topicId, partitions }) => {
      const topic = findTopicById(registry, topicId)?.name;
      return topic === undefined ? [] : { topic, partitions };
    });
  return {
    memberId: member.id,
    instanceId,
    clientId,
    host,
    topics: [...subscribedTopics(member.profile)],
    assignment: named(member.assigned),
    consumer: { epoch: member.epoch, rackId, topicNames, regex: regex || null, target: named(member.target) },
  };
}
