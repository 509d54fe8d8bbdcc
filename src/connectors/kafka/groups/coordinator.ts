import { expiryTime } from '../../../base/expiry.ts';
import { periodOf, realTime, type Timer } from '../../../base/clock.ts';
import type { PartitionStore } from '../../../core/ports/partition-state.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { RegistryView, RegistryIndex } from '../../../core/registry/types.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { KafkaConfig } from '../config.ts';
import { TOPIC_KIND } from '../topics/names.ts';
import { findTopic } from '../topics/topics.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import { ClassicGroup } from './classic/classic-group.ts';
import { ConsumerGroup } from './consumer/consumer-group.ts';
import { notCoordinator, type CommitClaim, type Group, type GroupContext } from './group.ts';
import { requireGroupId } from './limits.ts';
import {
  isOfCurrentTopic,
  keyPrefixOf,
  committedOffset,
  putOffsets,
  OFFSETS_KIND,
  type CommittedOffset,
  type GroupCommit,
  type NewOffset,
} from './offsets.ts';
import {
  NEW_GROUP,
  putGroup,
  putMember,
  removeGroup,
  storedGroup,
  storedGroupIds,
  type StoredGroup,
} from './stored-groups.ts';
import { RegistryWriter, type Batch, type EntryChange } from './writer.ts';
import { AbsentMembers } from './absent-members.ts';
import { ActiveGroups } from './active-groups.ts';
import { runInTurns, type Steps } from '../../../base/slices.ts';
import { ShareGroup } from './share/share-group.ts';
import { removeWindows } from './share/windows.ts';
import { setPausedAt } from './pauses.ts';
import { RebalanceCauses } from './rebalance-causes.ts';

/** As Kafka's `offsets.retention.check.interval.ms`. An empty group without offsets also stays this long. */
const EXPIRY_PERIOD_MS = 10 * 60_000;

export type CoordinatorContext = Pick<ServerContext, 'clock' | 'ids' | 'log' | 'faults'> &
  Partial<Pick<ServerContext, 'events'>> & {
    readonly ownBroker: Pick<PartitionStore, 'registry' | 'change'> & Pick<GroupContext, 'batches'>;
    /** Present if it holds only the groups of one of a cluster's partitions. */
    readonly cluster?: { otherGroups(): number; readonly caughtUp: () => Promise<void> };
  };

/** Commits that share a write are reported as one. */
export interface CommitEvent extends CommittedOffset {
  /** Undefined for the group's first commit in this partition. */
  readonly previous: number | undefined;
}

const GROUP_CLASSES = { classic: ClassicGroup, consumer: ConsumerGroup, share: ShareGroup };

const OFFSETS_PER_TURN = 2_000;

const BY_TOPIC: RegistryIndex = {
  kind: OFFSETS_KIND,
  groupOf: ({ value }) => (value as CommittedOffset).topic,
};

interface StaleOffsetsParts {
  readonly registry: RegistryView;
  readonly write: (fill: (batch: Batch) => void) => void;
  /** Present if the registry may lack a new topic until this resolves. */
  readonly caughtUp: (() => Promise<void>) | undefined;
}

/** Removes the offsets that deleted topics have left. No client sees them meanwhile. */
class StaleOffsets {
  readonly #parts: StaleOffsetsParts;

  constructor(parts: StaleOffsetsParts) {
    this.#parts = parts;
  }

  removeOf(topic: string): void {
    const { write, caughtUp } = this.#parts;
    if (caughtUp === undefined) {
      write((batch) => batch.remove(OFFSETS_KIND, this.#keysOf(topic)));
      return;
    }
    const suspects = new Set(this.#keysOf(topic));
    const confirmed = (): string[] => this.#keysOf(topic).filter((key) => suspects.has(key));
    if (suspects.size > 0)
      void caughtUp().then(() => write((batch) => batch.remove(OFFSETS_KIND, confirmed())));
  }

  removeAll(): Promise<void> {
    return runInTurns(this.#search());
  }

  *#search(): Steps {
    const { registry } = this.#parts;
    const topics = new Set<string>();
    for (let from = ''; ; yield) {
      let read = 0;
      for (const { key, value } of registry.scan<CommittedOffset>(OFFSETS_KIND, from)) {
        if (!isOfCurrentTopic(registry, value)) topics.add(value.topic);
        from = key;
        if (++read === OFFSETS_PER_TURN) break;
      }
      if (read < OFFSETS_PER_TURN) break;
    }
    for (const topic of topics) this.removeOf(topic);
  }

  #keysOf(topic: string): string[] {
    const { registry } = this.#parts;
    return [...registry.scanGroup<CommittedOffset>(BY_TOPIC, topic)]
      .filter(({ value }) => !isOfCurrentTopic(registry, value))
      .map(({ key }) => key);
  }
}

/** Holds the groups of one registry, on the node that writes it. Requests from any node reach it through `groupOperations`. */
export class GroupCoordinator {
  readonly context: GroupContext;
  /** Returns the offsets that open transactions are about to commit for a group. */
  pendingOffsets: (groupId: string) => readonly Pick<NewOffset, 'topicId' | 'partition' | 'order'>[] =
    () => [];
  /** Called for each partition once its commit is durable. It must not throw. */
  onCommit: ((event: CommitEvent) => void) | undefined;
  /** Present with the test API. */
  readonly active: ActiveGroups | undefined;
  readonly absent: AbsentMembers;
  readonly #registry: RegistryView;
  readonly #log: CoordinatorContext['log'];
  readonly #cluster: CoordinatorContext['cluster'];
  readonly #writer: RegistryWriter;
  readonly #stale: StaleOffsets;
  readonly #groups = new Map<string, Group>();
  /** The groups with a commit that waits for its batch, which keeps them from expiring. */
  readonly #committing = new Map<string, GroupCommit>();
  #state: 'following' | 'leading' | 'stopped' = 'following';
  #unwatch: (() => void) | undefined;
  #expiry: Timer | undefined;
  #hasWarnedOfLimit = false;
  #topicsVersion = 0;
  #lastOrder = 0;

  constructor(
    config: KafkaConfig,
    { ownBroker, clock, ids, log, faults, cluster, events }: CoordinatorContext,
  ) {
    this.active = faults && new ActiveGroups(config.maxGroups);
    this.absent = new AbsentMembers(realTime(clock));
    this.#registry = ownBroker.registry;
    this.#log = log;
    this.#cluster = cluster;
    this.#writer = new RegistryWriter(ownBroker, (changes) => this.#reportCommits(changes));
    this.#stale = new StaleOffsets({
      registry: this.#registry,
      write: (fill) => void this.#supervised(fill),
      caughtUp: cluster?.caughtUp,
    });
    this.context = {
      config,
      clock,
      ids,
      registry: this.#registry,
      batches: ownBroker.batches,
      causes: new RebalanceCauses(events?.setbacks, clock),
      save: (groupId, group) => this.#save(groupId, (batch) => putGroup(batch, groupId, group)),
      saveMember: (groupId, member) => this.#save(groupId, (batch) => putMember(batch, groupId, member)),
      topicsVersion: () => this.#topicsVersion,
    };
  }

  get count(): number {
    return this.#groups.size;
  }

  /** Takes over the stored groups. Their members have one session time-out in which to send a heartbeat. */
  lead(): void {
    if (this.#state !== 'following') return;
    const registry = this.#registry;
    this.#state = 'leading';
    for (const id of storedGroupIds(registry)) this.#install(id, storedGroup(registry, id));
    this.#unwatch = registry.watch(TOPIC_KIND, (topic) => {
      this.#topicsVersion++;
      this.#stale.removeOf(topic);
    });
    this.#stale.removeAll().catch((error: unknown) => this.#logFailure(error));
  }

  async stop(): Promise<void> {
    this.#state = 'stopped';
    this.#unwatch?.();
    this.#expiry?.cancel();
    for (const group of this.#groups.values()) group.close();
    this.#groups.clear();
    await this.#writer.settled();
  }

  /**
   * For the test API's reset: removes all offsets, and all members that have disconnected. The others carry on undisturbed, because
   * a consumer that joined again without offsets would skip or repeat the next test's records. A group whose topic has gone is
   * removed, so that its members join again and cannot commit their old positions to a new topic of that name.
   */
  async clear(): Promise<void> {
    if (this.#state !== 'leading') return;
    const registry = this.#registry;
    this.active?.clear();
    const removals: Promise<void>[] = [];
    for (const [id, group] of this.#groups) {
      if (group.record.pausedAt !== undefined)
        removals.push(setPausedAt(group, undefined, (fill) => this.write(fill)));
      this.absent.drop(group);
      this.active?.note(group);
      // A consumer may also subscribe to a topic that does not exist yet, so its assignment decides once it has one.
      const hasLostTopic = group
        .describe()
        .members.flatMap(({ assignment, topics }) =>
          assignment.length > 0 ? assignment.map(({ topic }) => topic) : topics,
        )
        .some((topic) => !findTopic(registry, topic));
      if (hasLostTopic) this.absent.noteRemoved(group.describe().members);
      if (group.summary.memberCount > 0 && !hasLostTopic) continue;
      if (group instanceof ShareGroup) removals.push(removeWindows(this.context.batches, id, group.topics));
      void this.#remove(id);
    }
    await Promise.all(removals);
    await this.write((batch) => {
      for (const id of storedGroupIds(registry)) if (!this.#groups.has(id)) removeGroup(batch, id);
      batch.remove(OFFSETS_KIND, batch.keys(OFFSETS_KIND, ''));
    });
  }

  /** Like every lookup, it throws an error that clients retry while this node does not lead. */
  all(): Group[] {
    this.#requireLeading();
    return [...this.#groups.values()];
  }

  find(groupId: string): Group | undefined {
    this.#requireLeading();
    return this.#groups.get(groupId);
  }

  /** Creates a group, or replaces an empty one. Throws POLICY_VIOLATION at the limit. */
  create(groupId: string, stored: StoredGroup = NEW_GROUP): Group {
    const { maxGroups } = this.context.config;
    if (this.find(groupId) === undefined && this.count + (this.#cluster?.otherGroups() ?? 0) >= maxGroups) {
      const message = `Cannot create group '${groupId}': the limit is ${maxGroups} groups. Delete one, or raise CONNECTORS_KAFKA_MAX_GROUPS.`;
      // Most responses about groups have no room for a message.
      if (!this.#hasWarnedOfLimit) this.#log.warn(message);
      this.#hasWarnedOfLimit = true;
      throw new KafkaError(ErrorCode.POLICY_VIOLATION, message);
    }
    return this.#install(groupId, stored);
  }

  /** Removes a group with its offsets. */
  async delete(groupId: string): Promise<void> {
    try {
      await this.#remove(groupId);
    } catch (caught) {
      if (this.find(groupId) === undefined) this.#install(groupId, storedGroup(this.#registry, groupId));
      throw caught;
    }
  }

  /** Throws KafkaError unless the member may commit now. A commit from outside any group creates the group. */
  validateCommit(member: CommitClaim, { isTransactional }: { readonly isTransactional: boolean }): void {
    const { groupId, generation } = member;
    requireGroupId(groupId, { mayBeEmpty: true });
    const group = this.find(groupId) ?? (generation < 0 ? this.create(groupId) : undefined);
    if (group === undefined)
      throw new KafkaError(ErrorCode.ILLEGAL_GENERATION, `Group '${groupId}' does not exist.`);
    group.validateCommit(member, isTransactional);
  }

  /** Ranks offsets after all that the group has been sent so far, also through an earlier leader. */
  ordered(commit: GroupCommit): GroupCommit {
    const { groupId, offsets } = commit;
    const stored = offsets.map((one) => committedOffset(this.#registry, groupId, one));
    for (const earlier of [...stored, ...this.pendingOffsets(groupId)])
      this.#lastOrder = Math.max(this.#lastOrder, earlier?.order ?? 0);
    const order = ++this.#lastOrder;
    return { ...commit, offsets: offsets.map((one) => ({ ...one, order })) };
  }

  /** Commits offsets after all earlier commits, and atomically with `alsoChanges`, such as the end of a transaction. */
  async commit(commits: readonly GroupCommit[], alsoChanges: readonly EntryChange[] = []): Promise<void> {
    const isPartition = this.#cluster !== undefined;
    const isCurrent = (offset: NewOffset): boolean => isOfCurrentTopic(this.#registry, offset);
    // The limit has been checked, and a transaction that has been decided must not fail on it.
    for (const commit of commits) {
      if (this.find(commit.groupId) === undefined) this.#install(commit.groupId, NEW_GROUP);
      this.#committing.set(commit.groupId, commit);
    }
    await this.write((batch) => {
      for (const commit of commits) {
        if (this.#committing.get(commit.groupId) === commit) this.#committing.delete(commit.groupId);
        const hasMembers = (this.#groups.get(commit.groupId)?.summary.memberCount ?? 0) > 0;
        // A partition may hear of a new topic after the node that has checked the commit.
        const offsets = isPartition ? commit.offsets : commit.offsets.filter(isCurrent);
        putOffsets(
          batch,
          { ...commit, offsets },
          {
            now: this.context.clock.now(),
            hasMembers,
            endsTransaction: alsoChanges.length > 0,
            keepsOrder: isPartition,
          },
        );
      }
      for (const change of alsoChanges) batch.add(change);
    });
    if (!isPartition) return;
    const unknown = commits.flatMap(({ offsets }) => offsets.filter((one) => !isCurrent(one)));
    for (const topic of new Set(unknown.map((one) => one.topic))) this.#stale.removeOf(topic);
  }

  /** Changes the registry in order with the commits. */
  write(fill: (batch: Batch) => void): Promise<void> {
    return this.#state === 'stopped' ? Promise.reject(notCoordinator()) : this.#writer.write(fill);
  }

  #requireLeading(): void {
    if (this.#state === 'stopped') throw notCoordinator();
    if (this.#state === 'following')
      throw new KafkaError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, 'The group coordinator is starting.');
  }

  #install(groupId: string, stored: StoredGroup): Group {
    this.#groups.get(groupId)?.close();
    const group = new GROUP_CLASSES[stored.record.type](groupId, this.context, stored);
    this.#groups.set(groupId, group);
    this.active?.note(group);
    this.#scheduleExpiry();
    return group;
  }

  #remove(groupId: string): Promise<void> {
    this.#groups.get(groupId)?.close();
    this.#groups.delete(groupId);
    this.active?.forget(groupId);
    this.#hasWarnedOfLimit = false;
    return this.#supervised((batch) => removeGroup(batch, groupId));
  }

  #save(groupId: string, fill: (batch: Batch) => void): Promise<void> {
    const group = this.#groups.get(groupId);
    if (group !== undefined) this.active?.note(group);
    return this.#supervised(fill);
  }

  /** A write whose failure is logged, so that nobody has to wait for it. */
  #supervised(fill: (batch: Batch) => void): Promise<void> {
    const written = this.write(fill);
    written.catch((error: unknown) => this.#logFailure(error));
    return written;
  }

  #logFailure(error: unknown): void {
    if (this.#state === 'leading' && BrokerError.from(error).kind !== 'draining')
      this.#log.warn("Failed to store a change to Kafka's consumer groups", { error });
  }

  #reportCommits(changes: readonly EntryChange[]): (() => void) | undefined {
    const { onCommit } = this;
    if (onCommit === undefined) return undefined;
    const events = changes.flatMap((change) => {
      if (change.do !== 'put' || change.kind !== OFFSETS_KIND) return [];
      const previous = this.#registry.get<CommittedOffset>(OFFSETS_KIND, change.key)?.value.offset;
      return { ...(change.value as CommittedOffset), previous };
    });
    return () => events.forEach((event) => onCommit(event));
  }

  #scheduleExpiry(): void {
    const { clock } = this.context;
    if (this.#expiry !== undefined || this.#groups.size === 0 || this.#state !== 'leading') return;
    this.#expiry = clock.after(periodOf(clock, EXPIRY_PERIOD_MS), () => {
      this.#expiry = undefined;
      const expired = this.#supervised((batch) => this.#expire(batch));
      clock.track?.(expired.catch(() => undefined));
      this.#scheduleExpiry();
    });
  }

  /** An offset expires when both its commit and its group's last member are older than the retention. */
  #expire(batch: Batch): void {
    const now = expiryTime(this.context.clock);
    const oldest = now - this.context.config.offsetsRetentionMs;
    for (const [id, { isUnused, record }] of this.#groups) {
      // As in Kafka, a share group that has been used stays until it is deleted. A paused group keeps its offsets.
      if (record.sharedTopics !== undefined || record.pausedAt !== undefined) continue;
      if (!isUnused || this.#committing.has(id) || this.pendingOffsets(id).length > 0) continue;
      const keys = [...batch.keys(OFFSETS_KIND, keyPrefixOf(id))];
      const expired = keys.filter((key) => {
        const offset = batch.get(OFFSETS_KIND, key) as CommittedOffset | undefined;
        return offset === undefined || Math.max(offset.committedAt, record.emptySince) <= oldest;
      });
      batch.remove(OFFSETS_KIND, expired);
      if (expired.length < keys.length || record.emptySince > now - EXPIRY_PERIOD_MS) continue;
      this.#groups.delete(id);
      removeGroup(batch, id);
    }
  }
}
