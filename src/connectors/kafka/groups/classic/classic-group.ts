import { ErrorCode, KafkaError } from '../../wire/errors.ts';
import {
  fencedInstance,
  unknownMember,
  type Group,
  type GroupContext,
  type GroupDescription,
  type GroupSummary,
  type Leaver,
  type Membership,
} from '../group.ts';
import { groupIsFull } from '../limits.ts';
import type { GroupRecord, StoredGroup } from '../stored-groups.ts';
import {
  describeMember,
  hasSameProtocols,
  NO_BYTES,
  profileOf,
  type JoinRequest,
  type JoinResult,
  type Member,
  type StoredMember,
  type SyncRequest,
  type SyncResult,
} from './member.ts';
import { rebalanceInProgress, Rebalancer } from './rebalancer.ts';

/** The versions of JoinGroup from which a new member must come back with its id, and a leader can be told not to assign. */
const MEMBER_ID_REQUIRED_FROM = 4;
const SKIP_ASSIGNMENT_FROM = 9;

/** A group whose leader, one of its clients, assigns the partitions. This class answers the members' requests. */
export class ClassicGroup implements Group {
  readonly #id: string;
  readonly #context: GroupContext;
  readonly #machine: Rebalancer;
  /** The generation that followed the last join of a stable group's own member. */
  #generationOfRejoin: number | undefined;

  constructor(id: string, context: GroupContext, stored: StoredGroup) {
    this.#id = id;
    this.#context = context;
    this.#machine = new Rebalancer(id, context, stored as StoredGroup<StoredMember>);
  }

  get record(): GroupRecord {
    return this.#machine.record;
  }

  get summary(): GroupSummary {
    const { state, record, memberList } = this.#machine;
    return {
      groupId: this.#id,
      type: 'classic',
      state,
      protocolType: record.protocolType,
      memberCount: memberList.size,
    };
  }

  get isUnused(): boolean {
    return this.#machine.state === 'Empty' && !this.#machine.memberList.hasPromises;
  }

  describe(): GroupDescription {
    const { protocolType, protocol, generation } = this.record;
    const members = this.#machine.memberList.all.map((member) =>
      describeMember(member, protocolType, protocol),
    );
    return { ...this.summary, protocol, generation, members };
  }

  /** Resolves when the next generation begins. */
  async join(request: JoinRequest, connection?: AbortSignal): Promise<JoinResult> {
    const machine = this.#machine;
    const { memberList } = machine;
    const profile = profileOf(request);
    if (!memberList.hasRoomFor(request)) throw groupIsFull(this.#id);
    this.#requireCommonProtocol(request);
    const isNew = request.memberId === '';
    const id = isNew
      ? `${profile.instanceId ?? profile.clientId}-${this.#context.ids.uuid()}`
      : request.memberId;
    if (isNew && profile.instanceId === null && request.version >= MEMBER_ID_REQUIRED_FROM) {
      memberList.promise(id, profile.sessionTimeoutMs);
      return { errorCode: ErrorCode.MEMBER_ID_REQUIRED, memberId: id };
    }
    const restarted = isNew ? memberList.withInstanceId(profile.instanceId) : undefined;
    const { causes, clock } = this.#context;
    if (restarted !== undefined) {
      // A process that has closed its connection has been restarted.
      if (restarted.connection?.aborted !== true) causes.note(this.#id, profile, 'replaced');
      return this.#replace(Object.assign(restarted, { profile, connection }), id, request.version);
    }
    if (isNew || (profile.instanceId === null && memberList.takePromise(id))) {
      const { connectionKey } = request;
      const member: Member = {
        id,
        profile,
        assignment: NO_BYTES,
        connection,
        connectionKey,
        joinedAt: clock.now(),
      };
      if (connectionKey !== undefined) causes.noteJoined(this.#id, connectionKey, profile);
      machine.record = { ...machine.record, protocolType: request.protocolType };
      memberList.add(member);
      return this.#awaitGeneration(member);
    }
    const member = memberList.require(request);
    const isUnchanged = hasSameProtocols(member.profile, profile);
    member.profile = { ...profile, instanceId: member.profile.instanceId };
    this.#heardFrom(member, connection);
    // Such a member has missed the answer to its join. A stable group's leader joins when it sees that topics have changed.
    const isRepeat =
      machine.state === 'CompletingRebalance' || (machine.state === 'Stable' && id !== this.record.leaderId);
    if (isUnchanged && isRepeat) return machine.joinResultOf(member);
    if (machine.state === 'Stable') this.#noteRejoin(member);
    return this.#awaitGeneration(member);
  }

  /** With a cooperative assignor, one such join follows every change of the members. So only the next one in a row is reported. */
  #noteRejoin({ profile }: Member): void {
    const { generation } = this.record;
    if (generation === this.#generationOfRejoin) this.#context.causes.note(this.#id, profile, 'rejoined');
    this.#generationOfRejoin = generation + 1;
  }

  /** Resolves when the leader's assignment is durable. */
  async sync(request: SyncRequest, connection?: AbortSignal): Promise<SyncResult> {
    const machine = this.#machine;
    const member = this.#requireCurrent(request);
    const { protocolType, protocol, leaderId } = this.record;
    if (
      (request.protocolType ?? protocolType) !== protocolType ||
      (request.protocolName ?? protocol) !== protocol
    )
      throw this.#inconsistentProtocol();
    if (machine.state === 'PreparingRebalance') throw rebalanceInProgress();
    this.#heardFrom(member, connection);
    machine.noteSync(member);
    if (machine.state === 'Stable') return machine.syncResultOf(member);
    const { promise } = (member.syncing ??= Promise.withResolvers());
    if (member.id === leaderId) machine.assign(request.assignments);
    return promise;
  }

  heartbeat(request: Membership, connection?: AbortSignal): void {
    this.#heardFrom(this.#requireCurrent(request), connection);
    this.#machine.followPause();
    if (this.#machine.state === 'PreparingRebalance') throw rebalanceInProgress();
  }

  async leave(leavers: readonly Leaver[]): Promise<number[]> {
    const { memberList } = this.#machine;
    const leaving = new Set<Member>();
    const codes = leavers.map(({ memberId, instanceId }) => {
      if (memberList.takePromise(memberId)) return ErrorCode.NONE;
      const id = memberId === '' ? (memberList.withInstanceId(instanceId)?.id ?? '') : memberId;
      try {
        leaving.add(memberList.require({ groupId: this.#id, memberId: id, instanceId }));
        return ErrorCode.NONE;
      } catch (caught) {
        return (caught as KafkaError).code;
      }
    });
    for (const member of leaving)
      if (member.connectionKey !== undefined)
        this.#context.causes.noteLeft(this.#id, member.connectionKey, member);
    const savedBefore = this.#machine.saved;
    if (leaving.size > 0) this.#machine.remove([...leaving]);
    // As in Kafka, the group also rebalances if a client leaves that had only been given its id.
    else if (codes.includes(ErrorCode.NONE)) this.rebalance();
    if (this.#machine.saved !== savedBefore) await this.#machine.saved;
    return codes;
  }

  validateCommit(request: Membership, isTransactional: boolean): void {
    const { state, memberList } = this.#machine;
    if (request.generation < 0 && state === 'Empty') return;
    if (request.generation < 0 && request.memberId === '' && request.instanceId === null) {
      // Producers before Kafka 2.5 do not say for which member they commit.
      if (isTransactional) return;
      throw unknownMember(request);
    }
    const member = this.#requireCurrent(request);
    if (isTransactional) return;
    if (state === 'CompletingRebalance') throw rebalanceInProgress();
    memberList.renewSession(member);
  }

  rebalance(): void {
    if (this.#machine.state !== 'Empty') this.#machine.rebalance();
  }

  setPausedAt(pausedAt: number | undefined): void {
    this.#machine.record = { ...this.record, pausedAt };
    this.#machine.followPause();
  }

  dropMembers(isGone: (connection: AbortSignal | undefined) => boolean): void {
    const machine = this.#machine;
    machine.memberList.dropPromises();
    machine.remove(machine.memberList.all.filter(({ connection }) => isGone(connection)));
    if (machine.state === 'Stable') void machine.save();
  }

  close(): void {
    this.#machine.close();
  }

  #awaitGeneration(member: Member): Promise<JoinResult> {
    const { promise } = (member.joining ??= Promise.withResolvers());
    this.#machine.rebalance();
    return promise;
  }

  /** A static member that restarts gets its partitions back without a rebalance, unless the group's protocol would change. */
  async #replace(member: Member, id: string, version: number): Promise<JoinResult> {
    const machine = this.#machine;
    const formerLeader = this.record.leaderId;
    machine.rename(member, id, fencedInstance({ groupId: this.#id }));
    if (machine.state !== 'Stable' || machine.memberList.electProtocol() !== this.record.protocol)
      return this.#awaitGeneration(member);
    const result = machine.joinResultOf(member);
    await machine.save();
    // A stable group would ignore a new assignment, so an older client must not learn that it is the leader.
    return version >= SKIP_ASSIGNMENT_FROM
      ? { ...result, skipAssignment: result.leader === id }
      : { ...result, leader: formerLeader, members: [] };
  }

  #heardFrom(member: Member, connection: AbortSignal | undefined): void {
    member.connection = connection;
    this.#machine.memberList.renewSession(member);
  }

  #requireCurrent(request: Membership): Member {
    const member = this.#machine.memberList.require(request);
    if (request.generation === this.record.generation) return member;
    throw new KafkaError(
      ErrorCode.ILLEGAL_GENERATION,
      `Group '${this.#id}' is in generation ${this.record.generation}, not ${request.generation}.`,
    );
  }

  #requireCommonProtocol({ protocolType, protocols }: JoinRequest): void {
    const { memberList } = this.#machine;
    const isSameType =
      memberList.size === 0 ? protocolType !== '' : protocolType === this.record.protocolType;
    if (!isSameType || !protocols.some(({ name }) => memberList.isSupportedByAll(name)))
      throw this.#inconsistentProtocol();
  }

  #inconsistentProtocol(): KafkaError {
    return new KafkaError(
      ErrorCode.INCONSISTENT_GROUP_PROTOCOL,
      `The member has no protocol in common with the other members of group '${this.#id}'.`,
    );
  }
}
