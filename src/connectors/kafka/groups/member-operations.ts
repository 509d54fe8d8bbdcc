import { ErrorCode, KafkaError } from '../wire/errors.ts';
import { ClassicGroup } from './classic/classic-group.ts';
import {
  CONSUMER,
  type JoinRequest,
  type JoinResult,
  type SyncRequest,
  type SyncResult,
} from './classic/member.ts';
import { ConsumerGroup } from './consumer/consumer-group.ts';
import {
  JOINING,
  type HeartbeatRequest,
  type HeartbeatResult,
  type MatchRequest,
} from './consumer/member.ts';
import type { GroupCoordinator } from './coordinator.ts';
import { notCoordinator, unknownMember, type Leaver, type Membership } from './group.ts';
import { requireGroupId } from './limits.ts';
import { NEW_GROUP, type GroupType } from './stored-groups.ts';

/** The requests of a group's members. `signal` fires when the member's connection closes. */
export interface MemberOperations {
  readonly join: (request: JoinRequest, signal?: AbortSignal) => Promise<JoinResult>;
  readonly sync: (request: SyncRequest, signal?: AbortSignal) => Promise<SyncResult>;
  readonly heartbeat: (request: Membership, signal?: AbortSignal) => Promise<void>;
  /** Returns an error code for each member. */
  readonly leave: (request: {
    readonly groupId: string;
    readonly members: readonly Leaver[];
  }) => Promise<number[]>;
  readonly consumerHeartbeat: (
    request: HeartbeatRequest,
    signal?: AbortSignal,
  ) => Promise<HeartbeatResult | MatchRequest>;
}

export function memberOperations(coordinator: GroupCoordinator): MemberOperations {
  const classic = (request: { readonly groupId: string }): ClassicGroup => {
    requireGroupId(request.groupId);
    const group = coordinator.find(request.groupId);
    if (group instanceof ClassicGroup) return group;
    throw unknownMember(request);
  };
  return {
    async join(request, signal) {
      const { groupId, memberId, sessionTimeoutMs } = request;
      const { groupMinSessionTimeoutMs: min, groupMaxSessionTimeoutMs: max } = coordinator.context.config;
      if (sessionTimeoutMs < min || sessionTimeoutMs > max)
        throw new KafkaError(
          ErrorCode.INVALID_SESSION_TIMEOUT,
          `The session time-out must be between ${min} and ${max} ms.`,
        );
      const group = coordinator.find(groupId);
      const isOfOtherType =
        (group instanceof ConsumerGroup && !group.isUnused) || group?.record.type === 'share';
      if (memberId === '' || isOfOtherType) prepareGroup(coordinator, groupId, 'classic');
      return untilAborted(classic(request).join(request, signal), signal);
    },
    sync: async (request, signal) => untilAborted(classic(request).sync(request, signal), signal),
    heartbeat: async (request, signal) => classic(request).heartbeat(request, signal),
    async leave({ groupId, members }) {
      requireGroupId(groupId);
      return coordinator.find(groupId)?.leave(members) ?? members.map(() => ErrorCode.UNKNOWN_MEMBER_ID);
    },
    async consumerHeartbeat(request, signal) {
      if (request.memberEpoch === JOINING) prepareGroup(coordinator, request.groupId, 'consumer');
      const group = coordinator.find(request.groupId);
      // Kafka answers GROUP_ID_NOT_FOUND, which stops a consumer. This way it joins again after a broker has lost its store.
      if (!(group instanceof ConsumerGroup)) throw unknownMember(request);
      return group.heartbeat(request, signal);
    },
  };
}

/** Creates the group that a new member joins, or changes its type if it is empty. Its offsets stay. */
function prepareGroup(coordinator: GroupCoordinator, groupId: string, type: GroupType): void {
  requireGroupId(groupId);
  const group = coordinator.find(groupId);
  coordinator.absent.makeRoom(group);
  if (group?.record.type === type) return;
  if (group?.record.type === 'share')
    throw new KafkaError(
      type === 'classic' ? ErrorCode.INCONSISTENT_GROUP_PROTOCOL : ErrorCode.GROUP_ID_NOT_FOUND,
      `Group '${groupId}' is a share group. Delete it, or choose another group.id.`,
    );
  // These are Kafka's codes when online migration is turned off.
  if (group !== undefined && group.summary.state !== 'Empty')
    throw new KafkaError(
      type === 'classic' ? ErrorCode.INCONSISTENT_GROUP_PROTOCOL : ErrorCode.GROUP_ID_NOT_FOUND,
      `Group '${groupId}' has members with group.protocol=${group.record.type}. Stop them before members with group.protocol=${type} join.`,
    );
  const { record } = group ?? NEW_GROUP;
  const protocolType = type === 'consumer' ? CONSUMER : '';
  coordinator.create(groupId, { record: { ...record, type, protocolType, protocol: '' }, members: [] });
}

/** Ends the wait of a caller that has left. The member still counts as having joined or synced, as in Kafka. */
function untilAborted<T>(result: Promise<T>, signal: AbortSignal | undefined): Promise<T> {
  if (signal === undefined) return result;
  return new Promise((resolve, reject) => {
    const abort = (): void => reject(notCoordinator());
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort);
    result.finally(() => signal.removeEventListener('abort', abort)).then(resolve, reject);
  });
}
