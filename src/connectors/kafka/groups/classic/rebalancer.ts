import { encodeAssignment } from '../../wire/consumer-protocol.ts';
import { canBePaused } from '../pauses.ts';
import { realTime, type Timer } from '../../../../base/clock.ts';
import { peerTimeout } from '../../../../base/peer-timeout.ts';
import { ErrorCode, KafkaError } from '../../wire/errors.ts';
import { unknownMember, type GroupContext } from '../group.ts';
import { GROUP_LIMITS } from '../limits.ts';
import type { GroupRecord, StoredGroup } from '../stored-groups.ts';
import {
  memberOf,
  metadataOf,
  NO_BYTES,
  storedMemberOf,
  type JoinResult,
  type Member,
  type StoredMember,
  type SyncRequest,
  type SyncResult,
} from './member.ts';
import { MemberList } from './member-list.ts';
import type { RebalanceCause } from '../rebalance-causes.ts';

export function rebalanceInProgress(): KafkaError {
  return new KafkaError(ErrorCode.REBALANCE_IN_PROGRESS, 'The group is rebalancing. Join it again.');
}

/**
 * The state machine of a classic group. It collects the members' joins (PreparingRebalance), begins a generation and waits for the
 * leader's assignment (CompletingRebalance), and stores that before any member learns of it (Stable).
 */
export class Rebalancer {
  readonly memberList: MemberList;
  state: 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable';
  record: GroupRecord;
  /** The latest write of the group. */
  saved: Promise<void> = Promise.resolve();
  readonly #groupId: string;
  readonly #context: GroupContext;
  /** Ends the wait for joins or for syncs. */
  #deadline: Timer | undefined;
  /** The first rebalance of an empty group waits for further members, although all known ones have joined. */
  #isDelayed = false;
  #isStoringAssignment = false;
  #unsynced = new Set<Member>();

  constructor(groupId: string, context: GroupContext, { record, members }: StoredGroup<StoredMember>) {
    this.#groupId = groupId;
    this.#context = context;
    this.record = record;
    this.state = members.length === 0 ? 'Empty' : 'Stable';
    this.memberList = new MemberList(realTime(context.clock), (member) =>
      this.#expel(member === undefined ? [] : [member], 'session-timeout'),
    );
    for (const member of members) this.memberList.add(memberOf(member));
  }

  /** Begins a rebalance, or completes the running one if all members have joined. */
  rebalance(): void {
    if (this.state !== 'PreparingRebalance') {
      const isFirst = this.state === 'Empty';
      // The members gave up their assignments for a generation that will not get any.
      if (this.state === 'CompletingRebalance')
        for (const one of this.memberList.all) one.assignment = NO_BYTES;
      this.#endSyncs(rebalanceInProgress());
      this.state = 'PreparingRebalance';
      if (isFirst) {
        this.#delay(this.#context.config.groupInitialRebalanceDelayMs, this.memberList.rebalanceTimeoutMs);
        return;
      }
      this.#setDeadline(this.memberList.rebalanceTimeoutMs, () => this.#completeJoin());
    }
    const { all, hasPromises } = this.memberList;
    if (!this.#isDelayed && !hasPromises && all.every(({ joining }) => joining !== undefined))
      this.#completeJoin();
  }

  /** Begins a rebalance if the members' assignments are from before a pause began or ended. */
  followPause(): void {
    const { pausedAt, isAssignmentWithheld = false } = this.record;
    if (this.state === 'Stable' && (pausedAt !== undefined) !== isAssignmentWithheld) this.rebalance();
  }

  /** Without members, it only checks whether the rebalance still has somebody to wait for. */
  remove(members: readonly Member[]): void {
    for (const member of members) this.memberList.remove(member, unknownMember({ groupId: this.#groupId }));
    if (members.length > 0 || this.state === 'PreparingRebalance') this.rebalance();
  }

  /** Gives a static member that has restarted a new id, and fences the old one with `error`. */
  rename(member: Member, id: string, error: Error): void {
    this.memberList.remove(member, error);
    if (this.record.leaderId === member.id) this.record = { ...this.record, leaderId: id };
    member.id = id;
    this.memberList.add(member);
  }

  joinResultOf(member: Member): JoinResult {
    const { generation, protocolType, protocol, leaderId } = this.record;
    const members = (member.id === leaderId ? this.memberList.all : []).map((one) => ({
      memberId: one.id,
      groupInstanceId: one.profile.instanceId,
      metadata: metadataOf(one, protocol) ?? NO_BYTES,
    }));
    return {
      memberId: member.id,
      generationId: generation,
      protocolType,
      protocolName: protocol,
      leader: leaderId,
      members,
    };
  }

  syncResultOf({ assignment }: Member): SyncResult {
    return { protocolType: this.record.protocolType, protocolName: this.record.protocol, assignment };
  }

  noteSync(member: Member): void {
    if (this.#unsynced.delete(member) && this.#unsynced.size === 0) this.#deadline?.cancel();
  }

  /** Stores the leader's assignment, and then answers the members that wait for it. */
  assign(assignments: SyncRequest['assignments']): void {
    if (this.#isStoringAssignment) return;
    const { memberBytesMax, groupBytesMax } = GROUP_LIMITS;
    const sizes = assignments.map(({ assignment }) => assignment.length);
    if (sizes.some((size) => size > memberBytesMax) || sizes.reduce((a, b) => a + b, 0) > groupBytesMax) {
      const reason = `An assignment may have ${memberBytesMax} bytes for a member and ${groupBytesMax} in all.`;
      this.#endSyncs(new KafkaError(ErrorCode.MESSAGE_TOO_LARGE, reason));
      this.rebalance();
      return;
    }
    const byMember = new Map(assignments.map(({ memberId, assignment }) => [memberId, assignment]));
    // Members that cannot be paused have joined a group that was paused while it was empty.
    const pausedAt = canBePaused(this.record) ? this.record.pausedAt : undefined;
    this.record = { ...this.record, pausedAt, isAssignmentWithheld: pausedAt !== undefined || undefined };
    for (const member of this.memberList.all)
      member.assignment = new Uint8Array(
        pausedAt === undefined ? (byMember.get(member.id) ?? NO_BYTES) : encodeAssignment({}),
      );
    const { generation } = this.record;
    const isCurrent = (): boolean =>
      this.state === 'CompletingRebalance' && this.record.generation === generation;
    this.#isStoringAssignment = true;
    this.save().then(
      () => {
        if (!isCurrent()) return;
        this.state = 'Stable';
        this.#endSyncs(undefined);
      },
      (error: unknown) => {
        if (!isCurrent()) return;
        this.#endSyncs(error as Error);
        this.rebalance();
      },
    );
  }

  save(): Promise<void> {
    const members = this.memberList.all.map(storedMemberOf);
    return (this.saved = this.#context.save(this.#groupId, { record: this.record, members }));
  }

  close(): void {
    this.#deadline?.cancel();
    this.memberList.close();
    this.state = 'Empty';
  }

  #expel(members: readonly Member[], cause: RebalanceCause): void {
    for (const { profile, joinedAt } of members)
      this.#context.causes.noteRemoved(this.#groupId, profile, cause, joinedAt);
    this.remove(members);
  }

  #setDeadline(delayMs: number, run: () => void): void {
    this.#deadline?.cancel();
    this.#deadline = peerTimeout(realTime(this.#context.clock), delayMs, run);
  }

  /** Waits again for as long as new members arrive, up to the rebalance time-out. */
  #delay(delayMs: number, leftMs: number): void {
    const waitMs = Math.min(delayMs, leftMs);
    if (waitMs <= 0) {
      this.#completeJoin();
      return;
    }
    const known = new Set(this.memberList.all);
    this.#isDelayed = true;
    this.#setDeadline(waitMs, () =>
      this.#delay(this.memberList.all.every((member) => known.has(member)) ? 0 : delayMs, leftMs - waitMs),
    );
  }

  /** Begins the next generation. Members that have not joined are removed, except static ones, which keep their session. */
  #completeJoin(): void {
    const { memberList } = this;
    this.#isDelayed = false;
    this.#deadline?.cancel();
    for (const member of memberList.all)
      if (member.joining === undefined && member.profile.instanceId === null) {
        this.#context.causes.noteRemoved(this.#groupId, member.profile, 'late-join', member.joinedAt);
        memberList.remove(member, unknownMember({ groupId: this.#groupId }));
      }
    const generation = this.record.generation + 1;
    if (memberList.size === 0) {
      this.state = 'Empty';
      this.record = {
        ...this.record,
        generation,
        protocol: '',
        leaderId: '',
        emptySince: this.#context.clock.now(),
      };
      void this.save();
      return;
    }
    const joined = memberList.all.filter(({ joining }) => joining !== undefined);
    const leader = joined.find(({ id }) => id === this.record.leaderId) ?? joined[0];
    // A rebalance time-out may be 0, which would leave no time for a request.
    const waitMs = Math.max(memberList.rebalanceTimeoutMs, this.#context.config.groupMinSessionTimeoutMs);
    // Only absent static members are left. The next join or the end of their sessions moves the group on.
    if (leader === undefined) {
      this.#setDeadline(waitMs, () => this.#completeJoin());
      return;
    }
    this.state = 'CompletingRebalance';
    this.record = { ...this.record, generation, protocol: memberList.electProtocol(), leaderId: leader.id };
    this.#isStoringAssignment = false;
    this.#unsynced = new Set(memberList.all);
    this.#setDeadline(waitMs, () => this.#expel([...this.#unsynced], 'late-sync'));
    for (const member of joined) {
      member.joining?.resolve(this.joinResultOf(member));
      member.joining = undefined;
      memberList.renewSession(member);
    }
  }

  #endSyncs(error: Error | undefined): void {
    for (const member of this.memberList.all) {
      if (member.syncing === undefined) continue;
      if (error === undefined) member.syncing.resolve(this.syncResultOf(member));
      else member.syncing.reject(error);
      member.syncing = undefined;
      this.memberList.renewSession(member);
    }
  }
}
