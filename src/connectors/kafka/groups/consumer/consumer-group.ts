import { isDeepStrictEqual } from 'node:util';
import { realTime, type Timer } from '../../../../base/clock.ts';
import { peerTimeout } from '../../../../base/peer-timeout.ts';
import { ErrorCode, KafkaError } from '../../wire/errors.ts';
import {
  fencedInstance,
  unknownMember,
  type CommitClaim,
  type Group,
  type GroupContext,
  type GroupDescription,
  type GroupSummary,
  type Leaver,
} from '../group.ts';
import type { GroupRecord, StoredGroup } from '../stored-groups.ts';
import {
  AWAY,
  describeMember,
  isReconciled,
  JOINING,
  mayCommitLate,
  memberOf,
  newMember,
  profileAfter,
  reconcile,
  storedMemberOf,
  type HeartbeatRequest,
  type HeartbeatResult,
  type MatchRequest,
  type Member,
  type Profile,
  type StoredMember,
  subscribedTopics,
} from './member.ts';
import { isSame, isSubset, listOf, NO_PARTITIONS, setOf } from './partitions.ts';
import type { RegistryView } from '../../../../core/registry/types.ts';
import { findTopic, type Topic } from '../../topics/topics.ts';
import { GROUP_LIMITS } from '../limits.ts';
import { ASSIGNORS } from './assignors.ts';
import { groupSetting } from '../group-settings.ts';
import type { RebalanceCause } from '../rebalance-causes.ts';

/**
 * A group of the protocol of KIP-848. Each change of its members or topics begins a group epoch with a new target assignment, and each
 * member moves towards its target with its own heartbeats. No member is told anything that is not durable.
 */
export class ConsumerGroup implements Group {
  record: GroupRecord;
  readonly #id: string;
  readonly #context: GroupContext;
  readonly #members = new Map<string, Member>();
  /** The `topicsVersion` that the targets are for. */
  #assignedAt: number | undefined;
  /** Resolves when all changes so far are durable. After a failed write it rejects until the whole group is written again. */
  #saved: Promise<unknown> = Promise.resolve();
  #mustSaveAll = false;

  constructor(id: string, context: GroupContext, { record, members }: StoredGroup) {
    this.#id = id;
    this.#context = context;
    this.record = record;
    for (const member of (members as readonly StoredMember[]).map(memberOf)) {
      this.#members.set(member.id, member);
      this.#renewSession(member);
      this.#watchRevocation(member);
    }
  }

  get summary(): GroupSummary {
    const { protocolType, generation } = this.record;
    const isStable = this.#all.every((member) => isReconciled(member, generation));
    const state = this.isUnused ? 'Empty' : isStable ? 'Stable' : 'Reconciling';
    return { groupId: this.#id, type: 'consumer', state, protocolType, memberCount: this.#members.size };
  }

  get isUnused(): boolean {
    return this.#members.size === 0;
  }

  describe(): GroupDescription {
    const members = this.#all.map((member) => describeMember(member, this.#context.registry));
    return { ...this.summary, protocol: this.record.protocol, generation: this.record.generation, members };
  }

  async heartbeat(
    request: HeartbeatRequest,
    connection?: AbortSignal,
  ): Promise<HeartbeatResult | MatchRequest> {
    if (request.memberEpoch < JOINING) return this.#leave(request);
    const owned = request.owned === null ? undefined : setOf(request.owned);
    const isJoining = request.memberEpoch === JOINING;
    const known = isJoining ? this.#returning(request) : this.#require(request);
    if (known !== undefined && !isJoining && request.memberEpoch !== known.epoch) {
      const hasMissedResponse = request.memberEpoch === known.previousEpoch && known.epoch !== AWAY;
      if (!hasMissedResponse || owned === undefined || !isSubset(owned, known.assigned))
        throw new KafkaError(
          ErrorCode.FENCED_MEMBER_EPOCH,
          `The member's epoch is ${known.epoch}, not ${request.memberEpoch}. It must give up its partitions and join again.`,
        );
    }
    const profile = profileAfter(request, known?.profile);
    const { regex } = profile;
    const topicsVersion = this.#context.topicsVersion();
    const isMatched = !isJoining && known?.matchedAt === topicsVersion && known.profile.regex === regex;
    if (regex !== '' && !isMatched && request.matched?.regex !== regex) return { regex, topicsVersion };

    const member = this.#update(known, profile, request);
    const { assigned, revoking, epoch } = member;
    member.connection = connection;
    if (request.matched !== undefined) member.matchedAt = request.matched.topicsVersion;
    reconcile(member, owned, { epoch: this.record.generation, members: this.#members.values() });
    this.#renewSession(member);
    const hasNewAssignment = !isSame(assigned, member.assigned);
    const hasNewRevocation = !isSame(revoking, member.revoking);
    if (hasNewRevocation) this.#watchRevocation(member);
    if (this.#mustSaveAll) this.#saveAll();
    else if (hasNewAssignment || hasNewRevocation || epoch !== member.epoch) this.#saveMember(member);
    // A client sends all fields after any error, because it may have missed a response.
    const mayHaveMissed =
      request.memberEpoch !== epoch || (request.rebalanceTimeoutMs >= 0 && owned !== undefined);
    const assignment = hasNewAssignment || mayHaveMissed ? listOf(member.assigned) : null;
    const result = { memberId: member.id, memberEpoch: member.epoch, assignment };
    await this.#saved;
    return result;
  }

  async leave(leavers: readonly Leaver[]): Promise<number[]> {
    const idsByInstance = new Map(this.#all.map(({ id, profile }) => [profile.instanceId, id]));
    const leaving = new Set<Member>();
    const codes = leavers.map(({ memberId, instanceId }) => {
      const id = memberId === '' && instanceId !== null ? (idsByInstance.get(instanceId) ?? '') : memberId;
      try {
        leaving.add(this.#require({ memberId: id, instanceId }));
        return ErrorCode.NONE;
      } catch (caught) {
        return (caught as KafkaError).code;
      }
    });
    if (leaving.size > 0) this.#remove([...leaving]);
    await this.#saved;
    return codes;
  }

  validateCommit(request: CommitClaim, isTransactional: boolean): void {
    const { generation: epoch, memberId, instanceId } = request;
    if (epoch < 0 && (this.isUnused || (isTransactional && memberId === '' && instanceId === null))) return;
    const member = this.#require({ memberId, instanceId: null });
    if (mayCommitLate(member, epoch, request.offsets ?? [])) return;
    // A transactional producer knows only the classic protocol's error.
    this.requireEpoch(
      memberId,
      epoch,
      isTransactional ? ErrorCode.ILLEGAL_GENERATION : ErrorCode.STALE_MEMBER_EPOCH,
    );
  }

  requireEpoch(memberId: string, epoch: number, code: number = ErrorCode.STALE_MEMBER_EPOCH): void {
    const member = this.#require({ memberId, instanceId: null });
    if (epoch !== member.epoch)
      throw new KafkaError(code, `The member's epoch is ${member.epoch}, not ${epoch}.`);
  }

  rebalance(): void {
    for (const member of this.#all) member.mustRevokeAll = true;
    this.#reassign(true);
    this.#saveAll();
  }

  setPausedAt(pausedAt: number | undefined): void {
    this.record = { ...this.record, pausedAt };
    if (!this.isUnused) this.#reassign(false);
  }

  dropMembers(isGone: (connection: AbortSignal | undefined) => boolean): void {
    this.#remove(this.#all.filter(({ connection }) => isGone(connection)));
  }

  close(): void {
    for (const member of this.#all) this.#forget(member);
  }

  get #all(): Member[] {
    return [...this.#members.values()];
  }

  #require({ memberId, instanceId }: Pick<HeartbeatRequest, 'memberId' | 'instanceId'>): Member {
    const member = this.#members.get(memberId);
    if (member !== undefined && (instanceId ?? member.profile.instanceId) === member.profile.instanceId)
      return member;
    const isTaken = instanceId !== null && this.#all.some(({ profile }) => profile.instanceId === instanceId);
    throw (isTaken ? fencedInstance : unknownMember)({ groupId: this.#id });
  }

  /** The member whose place a joining client takes: itself after it was fenced, or a static member that has left for a restart. */
  #returning(request: HeartbeatRequest): Member | undefined {
    if (this.#members.has(request.memberId)) return this.#require(request);
    const { instanceId } = request;
    const member = this.#all.find(({ profile }) => instanceId !== null && profile.instanceId === instanceId);
    if (member === undefined || member.epoch === AWAY) return member;
    throw new KafkaError(
      ErrorCode.UNRELEASED_INSTANCE_ID,
      `A running member of group '${this.#id}' has the group.instance.id '${instanceId ?? ''}'.`,
    );
  }

  /** Applies what a heartbeat says about its member, and what has happened to the topics. */
  #update(known: Member | undefined, profile: Profile, request: HeartbeatRequest): Member {
    const { registry, ids } = this.#context;
    const subscriptionOf = (one: Profile): unknown => [
      one.topicNames,
      one.regex,
      one.regexTopics,
      one.assignor,
    ];
    const isNewSubscription =
      known === undefined || !isDeepStrictEqual(subscriptionOf(known.profile), subscriptionOf(profile));
    const mustAssign = isNewSubscription || this.#assignedAt !== this.#context.topicsVersion();
    if (mustAssign)
      requireRoom(registry, [...this.#all.filter((one) => one !== known).map((one) => one.profile), profile]);
    this.#noteCause(known, profile, request);
    const member = known ?? newMember('', profile);
    if (request.memberEpoch === JOINING) {
      this.#members.delete(member.id);
      member.id = request.memberId || Buffer.from(ids.bytes(16)).toString('base64url');
      // As in Kafka, a static member's successor can commit the partitions that it inherits with any earlier epoch.
      const inherited = member.epoch === AWAY ? member.assigned : NO_PARTITIONS;
      member.heldSince = new Map(Array.from(inherited, (key) => [key, JOINING]));
      member.epoch = JOINING;
      member.joinedAt = this.#context.clock.now();
      member.commitEpochMin = this.record.generation + (isNewSubscription ? 1 : 0);
      this.#members.set(member.id, member);
    }
    this.#mustSaveAll ||= request.memberEpoch === JOINING || !isDeepStrictEqual(member.profile, profile);
    member.profile = profile;
    if (mustAssign) this.#reassign(isNewSubscription);
    return member;
  }

  #noteCause(known: Member | undefined, profile: Profile, { memberId, memberEpoch }: HeartbeatRequest): void {
    const { causes } = this.#context;
    if (known === undefined || known.epoch === AWAY) causes.noteJoined(this.#id, memberId, profile);
    else if (memberEpoch === JOINING) causes.note(this.#id, profile, 'rejoined');
    else if (
      known.profile.regex !== profile.regex ||
      !isDeepStrictEqual(known.profile.topicNames, profile.topicNames)
    )
      causes.note(this.#id, profile, 'subscription');
  }

  async #leave(request: HeartbeatRequest): Promise<HeartbeatResult> {
    const member = this.#require(request);
    this.#context.causes.noteLeft(this.#id, member.id, member);
    if (request.memberEpoch === AWAY) {
      // It keeps its partitions until its session ends.
      member.epoch = AWAY;
      member.revoking = NO_PARTITIONS;
      this.#watchRevocation(member);
      this.#saveAll();
    } else this.#remove([member]);
    await this.#saved;
    return { memberId: member.id, memberEpoch: request.memberEpoch, assignment: null };
  }

  #remove(members: readonly Member[]): void {
    for (const member of members) this.#forget(member);
    if (members.length > 0) this.#reassign(true);
    if (this.isUnused) this.record = { ...this.record, emptySince: this.#context.clock.now() };
    this.#saveAll();
  }

  #forget(member: Member): void {
    member.session?.cancel();
    member.revocation?.cancel();
    this.#members.delete(member.id);
  }

  /** Computes the targets. A new epoch begins if one has changed, or in any case with `isNewEpoch`. */
  #reassign(isNewEpoch: boolean): void {
    const protocol = electAssignor(this.#all);
    this.#assignedAt = this.#context.topicsVersion();
    const names = namesOf(this.#all.map(({ profile }) => profile));
    const topics = this.record.pausedAt === undefined ? existing(this.#context.registry, names) : [];
    if (!assignTargets(topics, this.#all, protocol) && !isNewEpoch) return;
    this.record = { ...this.record, protocol, generation: this.record.generation + 1 };
    this.#mustSaveAll = true;
  }

  #renewSession(member: Member): void {
    member.session?.cancel();
    const timeoutMs = Number(groupSetting(this.#context, this.#id, 'consumer.session.timeout.ms'));
    member.session = this.#evictAfter(member, timeoutMs, 'session-timeout');
  }

  /** A member that does not give up its partitions in time is removed, although it sends heartbeats. */
  #watchRevocation(member: Member): void {
    member.revocation?.cancel();
    member.revocation =
      member.revoking.size === 0
        ? undefined
        : this.#evictAfter(member, member.profile.rebalanceTimeoutMs, 'late-revocation');
  }

  #evictAfter(member: Member, delayMs: number, cause: RebalanceCause): Timer {
    return peerTimeout(realTime(this.#context.clock), delayMs, () => {
      this.#context.causes.noteRemoved(this.#id, member.profile, cause, member.joinedAt);
      this.#remove([member]);
    });
  }

  #saveAll(): void {
    this.#mustSaveAll = false;
    this.#track(
      this.#context.save(this.#id, { record: this.record, members: this.#all.map(storedMemberOf) }),
    );
  }

  #saveMember(member: Member): void {
    this.#track(
      Promise.all([this.#saved, this.#context.saveMember(this.#id, storedMemberOf(member))]).then(
        () => undefined,
      ),
    );
  }

  #track(saved: Promise<void>): void {
    this.#saved = saved;
    saved.catch(() => (this.#mustSaveAll = true));
  }
}

/** The assignor that most members ask for. */
function electAssignor(members: readonly Member[]): string {
  const votes = (name: string): number => members.filter(({ profile }) => profile.assignor === name).length;
  return [...ASSIGNORS.keys()].reduce((best, name) => (votes(name) > votes(best) ? name : best));
}

type Subscription = Pick<Profile, 'topicNames' | 'regexTopics'>;

/** Throws GROUP_MAX_SIZE_REACHED if members with these subscriptions would be too many or too large for one group. */
export function requireRoom(registry: RegistryView, profiles: readonly Subscription[]): void {
  const { membersMax, subscribedTopicsMax, subscribedPartitionsMax } = GROUP_LIMITS;
  const names = namesOf(profiles);
  const partitions = existing(registry, names).reduce((sum, topic) => sum + topic.partitions, 0);
  if (
    profiles.length > membersMax ||
    names.size > subscribedTopicsMax ||
    partitions > subscribedPartitionsMax
  )
    throw new KafkaError(
      ErrorCode.GROUP_MAX_SIZE_REACHED,
      `The group would have ${profiles.length} members, ${names.size} topics and ${partitions} partitions. The limits are ${membersMax}, ${subscribedTopicsMax} and ${subscribedPartitionsMax}.`,
    );
}

/** Gives each member its target, and returns whether any has changed. */
function assignTargets(topics: readonly Topic[], members: readonly Member[], assignor: string): boolean {
  const subscribers = members.map(({ id, profile, target }) => ({
    name: profile.instanceId ?? id,
    topics: subscribedTopics(profile),
    target,
  }));
  const targets = ASSIGNORS.get(assignor)?.(subscribers, topics) ?? [];
  let hasChanged = false;
  for (const [i, member] of members.entries()) {
    const target = targets[i] ?? NO_PARTITIONS;
    hasChanged ||= !isSame(member.target, target);
    member.target = target;
  }
  return hasChanged;
}

function namesOf(profiles: readonly Subscription[]): Set<string> {
  return new Set(profiles.flatMap(({ topicNames, regexTopics }) => [...topicNames, ...regexTopics]));
}

function existing(registry: RegistryView, names: ReadonlySet<string>): Topic[] {
  return [...names].sort().flatMap((name) => findTopic(registry, name) ?? []);
}
