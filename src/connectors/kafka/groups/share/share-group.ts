import { isDeepStrictEqual } from 'node:util';
import { realTime, type Timer } from '../../../../base/clock.ts';
import { peerTimeout } from '../../../../base/peer-timeout.ts';
import { findTopic, type Topic } from '../../topics/topics.ts';
import { ErrorCode, KafkaError } from '../../wire/errors.ts';
import { requireRoom } from '../consumer/consumer-group.ts';
import { JOINING } from '../consumer/member.ts';
import { groupSetting } from '../group-settings.ts';
import {
  notCoordinator,
  notOfType,
  unknownMember,
  type Group,
  type GroupContext,
  type GroupDescription,
  type GroupSummary,
  type Leaver,
} from '../group.ts';
import { GROUP_LIMITS } from '../limits.ts';
import type { GroupRecord, StoredGroup } from '../stored-groups.ts';
import { assignShares, type AssignedTopic } from './assignor.ts';
import { sharedTopicsOf } from './windows.ts';

/** A field that is null has not changed. */
export interface ShareHeartbeat {
  readonly groupId: string;
  readonly memberId: string;
  readonly memberEpoch: number;
  readonly clientId: string;
  readonly host: string;
  readonly rackId: string | null;
  readonly topicNames: readonly string[] | null;
}

export interface ShareHeartbeatResult {
  readonly memberEpoch: number;
  readonly assignment: AssignedTopic[] | null;
}

interface StoredMember extends Pick<ShareHeartbeat, 'clientId' | 'host' | 'rackId'> {
  readonly id: string;
  readonly epoch: number;
  readonly previousEpoch: number;
  readonly topicNames: readonly string[];
}

interface Member {
  readonly stored: StoredMember;
  readonly session: Timer;
  readonly connection?: AbortSignal | undefined;
  /** Undefined if it has joined under an earlier coordinator. */
  readonly joinedAt: number | undefined;
  /** Its assignment at its last heartbeat to this coordinator. */
  told?: readonly AssignedTopic[];
}

/** The members of a share group (KIP-932). Its records are in the core's windows, which know nothing of membership. */
export class ShareGroup implements Group {
  record: GroupRecord;
  readonly #id: string;
  readonly #context: GroupContext;
  readonly #members = new Map<string, Member>();
  /** They follow from the members and the topics, so they are not stored. */
  #assignments: ReadonlyMap<string, AssignedTopic[]> | undefined;
  #topicsVersion: number | undefined;
  #saved: Promise<unknown> = Promise.resolve();
  #mustSaveAll = false;
  #lastChange: Promise<unknown> = Promise.resolve();
  /** The changes under way that need it to stay empty. */
  #emptyHolds = 0;
  #isClosed = false;

  constructor(id: string, context: GroupContext, { record, members }: StoredGroup) {
    this.#id = id;
    this.#context = context;
    this.record = record;
    for (const stored of members as readonly StoredMember[]) this.#admit(stored, undefined);
  }

  get summary(): GroupSummary {
    const state = this.isUnused ? 'Empty' : 'Stable';
    return {
      groupId: this.#id,
      type: 'share',
      state,
      protocolType: 'share',
      memberCount: this.#members.size,
    };
  }

  get isUnused(): boolean {
    return this.#members.size === 0;
  }

  get topics(): Topic[] {
    return sharedTopicsOf(this.#context.registry, this.record);
  }

  describe(): GroupDescription {
    const members = Array.from(this.#members.values(), ({ stored, told }) => {
      const { id, clientId, host, epoch, rackId, topicNames } = stored;
      const target = this.#assignmentOf(id);
      const consumer = { epoch, rackId, topicNames, regex: null, target };
      return {
        memberId: id,
        instanceId: null,
        clientId,
        host,
        topics: topicNames,
        assignment: told ?? target,
        consumer,
      };
    });
    const { protocol, generation, sharedTopics } = this.record;
    return { ...this.summary, protocol, generation, members, sharedTopics };
  }

  async heartbeat(request: ShareHeartbeat, connection?: AbortSignal): Promise<ShareHeartbeatResult> {
    const { memberId: id, memberEpoch, clientId, host } = request;
    const known = this.#members.get(id);
    const before = known?.stored;
    this.#checkEpoch(before, memberEpoch);
    if (memberEpoch < JOINING) {
      await this.#remove([id]);
      return { memberEpoch, assignment: null };
    }
    const topicNames = request.topicNames ?? before?.topicNames ?? [];
    const isNewSubscription = !isDeepStrictEqual(topicNames, before?.topicNames);
    if (isNewSubscription || this.#topicsVersion !== this.#context.topicsVersion())
      this.#subscribe([...this.#stored.filter((one) => one !== before), { topicNames }], isNewSubscription);
    const epoch = this.record.generation;
    const previousEpoch = (epoch === before?.epoch ? before.previousEpoch : before?.epoch) ?? JOINING;
    const rackId = request.rackId ?? before?.rackId ?? null;
    const { causes, clock } = this.#context;
    if (known !== undefined && (memberEpoch === JOINING || isNewSubscription))
      causes.note(this.#id, request, memberEpoch === JOINING ? 'rejoined' : 'subscription');
    const joinedAt = known === undefined ? clock.now() : known.joinedAt;
    const member = this.#admit(
      { id, epoch, previousEpoch, clientId, host, rackId, topicNames },
      joinedAt,
      connection,
    );
    const assignment = this.#assignmentOf(id);
    member.told = assignment;
    if (this.#mustSaveAll) this.#saveAll();
    else if (!isDeepStrictEqual(member.stored, before))
      this.#track(Promise.all([this.#saved, this.#context.saveMember(this.#id, member.stored)]));
    await this.#saved;
    // A client that has missed a response has its previous epoch, or sends all fields.
    const isKnown =
      memberEpoch === before?.epoch &&
      request.topicNames === null &&
      isDeepStrictEqual(assignment, known?.told);
    return { memberEpoch: epoch, assignment: isKnown ? null : assignment };
  }

  /** Runs changes of its windows one at a time, so that none is created behind a deletion. */
  inTurn<T>(change: () => Promise<T>): Promise<T> {
    const result = this.#lastChange.then(async () => {
      if (this.#isClosed) throw notCoordinator();
      if (this.#mustSaveAll) this.#saveAll();
      await this.#saved;
      return change();
    });
    this.#lastChange = result.catch(() => undefined);
    return result;
  }

  /** Like `inTurn`. Nobody can join meanwhile. */
  async whileEmpty<T>(change: () => Promise<T>): Promise<T> {
    if (!this.isUnused)
      throw new KafkaError(
        ErrorCode.NON_EMPTY_GROUP,
        `Group '${this.#id}' has members. Stop its consumers first.`,
      );
    this.#emptyHolds++;
    return this.inTurn(change).finally(() => this.#emptyHolds--);
  }

  /** A topic is stored here before its first window is created, and stays until its last one is removed. */
  async setTopics(topics: readonly Topic[]): Promise<void> {
    this.#recordTopics(partitionCounts(topics), false);
    this.#saveAll();
    await this.#saved;
  }

  validateCommit(): void {
    throw notOfType(this.#id, 'consumer');
  }

  async leave(leavers: readonly Leaver[]): Promise<number[]> {
    return leavers.map(() => ErrorCode.UNKNOWN_MEMBER_ID);
  }

  /** Its members own no partitions that they could give up, so they only get a new epoch. */
  rebalance(): void {
    this.#beginEpoch();
  }

  setPausedAt(pausedAt: number | undefined): void {
    this.record = { ...this.record, pausedAt };
    this.#beginEpoch();
  }

  dropMembers(isGone: (connection: AbortSignal | undefined) => boolean): void {
    void this.#remove([...this.#members].flatMap(([id, { connection }]) => (isGone(connection) ? id : [])));
  }

  close(): void {
    this.#isClosed = true;
    for (const { session } of this.#members.values()) session.cancel();
  }

  get #stored(): StoredMember[] {
    return Array.from(this.#members.values(), ({ stored }) => stored);
  }

  #checkEpoch(member: StoredMember | undefined, epoch: number): void {
    if (member !== undefined) {
      if (epoch <= JOINING || epoch === member.epoch || epoch === member.previousEpoch) return;
      throw new KafkaError(
        ErrorCode.FENCED_MEMBER_EPOCH,
        `The member's epoch is ${member.epoch}, not ${epoch}. It must join again.`,
      );
    }
    if (epoch !== JOINING) throw unknownMember({ groupId: this.#id });
    if (this.#emptyHolds > 0)
      throw new KafkaError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, "The group's offsets are being changed.");
    if (this.#members.size >= GROUP_LIMITS.shareMembersMax)
      throw new KafkaError(
        ErrorCode.GROUP_MAX_SIZE_REACHED,
        `Share group '${this.#id}' has reached its limit of ${GROUP_LIMITS.shareMembersMax} members.`,
      );
  }

  #subscribe(members: readonly Pick<StoredMember, 'topicNames'>[], isNew: boolean): void {
    requireRoom(
      this.#context.registry,
      members.map(({ topicNames }) => ({ topicNames, regexTopics: [] })),
    );
    const sharedTopics = partitionCounts([...this.topics, ...this.#subscribedBy(members)]);
    this.#topicsVersion = this.#context.topicsVersion();
    if (!isNew && isDeepStrictEqual(sharedTopics, this.record.sharedTopics)) return;
    this.#recordTopics(sharedTopics, true);
    this.#beginEpoch();
  }

  /** As in Kafka, the other partitions of a topic that an administrator's offsets add count as new. */
  #recordTopics(sharedTopics: Record<string, number>, isSubscribed: boolean): void {
    const known = this.record.initialPartitions ?? {};
    const initialPartitions = Object.fromEntries(
      Object.entries(sharedTopics).map(([id, count]) => [id, known[id] ?? (isSubscribed ? count : 0)]),
    );
    this.record = { ...this.record, sharedTopics, initialPartitions };
  }

  #subscribedBy(members: readonly Pick<StoredMember, 'topicNames'>[]): Topic[] {
    const names = new Set(members.flatMap(({ topicNames }) => topicNames));
    return [...names].sort().flatMap((name) => findTopic(this.#context.registry, name) ?? []);
  }

  #beginEpoch(): void {
    this.record = { ...this.record, generation: this.record.generation + 1 };
    this.#assignments = undefined;
    this.#mustSaveAll = true;
  }

  #assignmentOf(memberId: string): AssignedTopic[] {
    if (this.record.pausedAt !== undefined) return [];
    this.#assignments ??= assignShares(this.#stored, this.#subscribedBy(this.#stored));
    return this.#assignments.get(memberId) ?? [];
  }

  /** Adds or replaces a member, with a new session. */
  #admit(stored: StoredMember, joinedAt: number | undefined, connection?: AbortSignal): Member {
    const timeoutMs = Number(groupSetting(this.#context, this.#id, 'share.session.timeout.ms'));
    const session = peerTimeout(realTime(this.#context.clock), timeoutMs, () => {
      this.#context.causes.noteRemoved(this.#id, stored, 'session-timeout', joinedAt);
      void this.#remove([stored.id]);
    });
    const member = { stored, session, connection, joinedAt };
    this.#members.get(stored.id)?.session.cancel();
    this.#members.set(stored.id, member);
    return member;
  }

  #remove(ids: readonly string[]): Promise<unknown> {
    for (const id of ids) {
      this.#members.get(id)?.session.cancel();
      this.#members.delete(id);
      this.#beginEpoch();
    }
    this.#saveAll();
    return this.#saved;
  }

  #saveAll(): void {
    this.#mustSaveAll = false;
    this.#track(this.#context.save(this.#id, { record: this.record, members: this.#stored }));
  }

  #track(saved: Promise<unknown>): void {
    this.#saved = saved;
    saved.catch(() => (this.#mustSaveAll = true));
  }
}

function partitionCounts(topics: readonly Topic[]): Record<string, number> {
  return Object.fromEntries(topics.map(({ id, partitions }) => [id, partitions]));
}
