import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { LogReaders, LogWait, ReaderLag } from '../../../core/ports/log-readers.ts';
import { STUCK_AFTER_MS } from '../../../core/waiting-types.ts';
import { closestName } from '../../../input/files/suggest.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { GroupCoordinator } from '../groups/coordinator.ts';
import { topicsOf, type GroupSummary } from '../groups/group.ts';
import { committedOffset } from '../groups/offsets.ts';
import { channelOf, topicOfChannel } from '../topics/names.ts';
import { findTopic, type Topic } from '../topics/topics.ts';
import type { GroupStarts } from './group-starts.ts';
import { transactionChannelOf } from '../session/rights.ts';
import { groupNameOf } from './group-names.ts';
import { RecordPlaces, type RecordPlace } from './record-places.ts';
import { pageAt, recordsOf, visibleBatchesOf } from './traced-records.ts';
import { producersOf } from '../transactions/markers.ts';
import { transactionalIdOf } from '../transactions/transaction.ts';
import { countBlockedRecords } from '../../../core/log/batches/blocked-records.ts';
import type { WindowDescription } from '../../../core/window-types.ts';
import { firstOffset, isAddedPartition } from '../groups/share/windows.ts';
import { groupSetting } from '../groups/group-settings.ts';
import { hasFinished, shareWaitOf } from './share-waits.ts';

/** Most groups that the reasons of one record name. */
const GROUPS_NAMED_MAX = 5;
/** The pages of markers and aborted records that are skipped before a lag is taken as it is. */
const SKIPPED_PAGES_MAX = 64;
/** Most topics whose names are compared with that of a topic which no group reads. */
const SIMILAR_NAMES_MAX = 200;

/** Rebalances and restarts repeat a fetch too, but not this often. */
const FAILING_FETCHES_MIN = 5;

type Reason = Omit<LogWait, 'messageId'>;

interface Circumstances {
  readonly fault: string | undefined;
  /** How often each consumer has fetched the record. */
  readonly fetches: ReadonlyMap<string, number>;
  /** The transactional id that holds its partition back. */
  readonly transaction: string | undefined;
}

/** A group that subscribes to a partition or has an offset in it. */
interface Position {
  readonly group: GroupSummary;
  readonly isSubscribed: boolean;
  readonly committed: number | undefined;
  /** See `GroupStarts.startOf`. */
  readonly start: number | undefined;
  /** A share group has this in place of the two offsets. */
  readonly window?: WindowDescription | undefined;
}

interface TopicReaders {
  /** All topics that any group reads. */
  readonly consumed: readonly string[];
  /** By partition. */
  readonly positions: ReadonlyMap<number, readonly Position[]>;
}

/** What an explanation needs of one coordinator, or of all. */
export interface ProgressSources {
  readersOf(request: {
    readonly topic: Topic;
    readonly partitions: readonly number[];
  }): Promise<TopicReaders>;
  idOfProducer(producerId: number): Promise<string | undefined>;
}

/** Compares the positions of the groups with the logs. It lives beside the coordinator. */
export class GroupProgress implements LogReaders, ProgressSources {
  readonly #broker: Broker;
  readonly #clock: ServerContext['clock'];
  readonly #faults: ServerContext['faults'];
  readonly #coordinator: GroupCoordinator;
  readonly #starts: GroupStarts;

  constructor(
    { ownBroker, clock, faults }: Pick<ServerContext, 'ownBroker' | 'clock' | 'faults'>,
    coordinator: GroupCoordinator,
    starts: GroupStarts,
  ) {
    this.#broker = ownBroker;
    this.#clock = clock;
    this.#faults = faults;
    this.#coordinator = coordinator;
    this.#starts = starts;
  }

  async explain(
    { resource, ids, deliveries }: Parameters<LogReaders['explain']>[0],
    sources: ProgressSources = this,
  ): Promise<LogWait[]> {
    const topic = findTopic(this.#broker.registry, topicOfChannel(resource).topic);
    if (topic === undefined) return [];
    const places = new RecordPlaces(this.#broker.batches, topic);
    await places.find(ids);
    const partitions = [...new Set(Array.from(places.found.values(), ({ partition }) => partition))];
    const { consumed, positions } = await sources.readersOf({ topic, partitions });
    const fault = this.#faults?.refusalOfReceives(resource);
    const similar = this.#similarConsumed(topic, consumed);
    const transactions = await this.#blockingTransactions(topic, places.found.values(), sources);
    const waits: LogWait[] = [...places.found].flatMap(([messageId, place]) => {
      const all = positions.get(place.partition) ?? [];
      const reasons = reasonsOf(place, all, {
        fault,
        fetches: deliveries?.get(messageId) ?? new Map(),
        transaction: transactions.get(place.partition),
      });
      // A consumer may be about to start.
      const isEarly =
        this.#clock.now() - place.storedAt < STUCK_AFTER_MS &&
        reasons.some(({ code }) => code === 'no-consumer');
      return reasons.map((reason) => ({
        messageId,
        ...reason,
        similar: all.length === 0 && reason.code === 'no-consumer' ? similar : undefined,
        isStuck: reason.isStuck && !isEarly,
      }));
    });
    const sentence = 'it is not known whether it waits: it is beyond the limits of the search in its topic';
    for (const messageId of places.unknown)
      waits.push({ messageId, code: 'unknown', sentence, isStuck: false });
    return waits;
  }

  async lags(isResource: (resource: ChannelName) => boolean): Promise<ReaderLag[]> {
    const { active } = this.#coordinator;
    // A group is not stored until its rebalance ends.
    for (const group of this.#coordinator.all()) active?.note(group);
    const lags: ReaderLag[] = [];
    for (const [groupId, names] of [...(active?.topics ?? [])])
      for (const name of names) {
        const topic = findTopic(this.#broker.registry, name);
        if (topic !== undefined && isResource(channelOf(name)))
          lags.push(...(await this.#lagsOf(groupId, topic)));
      }
    return lags;
  }

  async #lagsOf(groupId: string, { name: topic, id: topicId, partitions }: Topic): Promise<ReaderLag[]> {
    const group = this.#coordinator.find(groupId)?.describe();
    const isStopped = group === undefined || !topicsOf(group).has(topic);
    const absence = isStopped ? ', and its consumer has stopped or is restarting' : '';
    const lags: ReaderLag[] = [];
    for (let partition = 0; partition < partitions; partition++) {
      const log = channelOf(topic, partition);
      const position =
        committedOffset(this.#broker.registry, groupId, { topic, partition })?.offset ??
        this.#starts.startOf(groupId, { topicId, partition });
      const messages = await (group?.type === 'share'
        ? this.#shareLag(
            groupId,
            log,
            isStopped,
            isAddedPartition(this.#coordinator.find(groupId)?.record, topicId, partition),
          )
        : this.#lagFrom(log, position ?? 0));
      const sentence = `${groupNameOf(groupId)} has a lag of ${messages} in partition ${partition}${absence}`;
      if (messages > 0) lags.push({ resource: channelOf(topic), messages, sentence, isStopped });
    }
    return lags;
  }

  /** A running member acknowledges markers too, and with `read_uncommitted` the records of every transaction. */
  async #shareLag(
    groupId: string,
    channel: ChannelName,
    isStopped: boolean,
    isAdded: boolean,
  ): Promise<number> {
    const { context } = this.#coordinator;
    const window = await this.#broker.batches.describeWindow({ channel, window: groupId });
    if (window === undefined) {
      const start = isAdded ? 0 : await firstOffset(context, groupId, channel);
      return start === undefined ? 0 : this.#lagFrom(channel, start);
    }
    const readsAll =
      !isStopped && groupSetting(context, groupId, 'share.isolation.level') !== 'read_committed';
    const lag = readsAll ? window.lag : Math.min(window.lag, await this.#lagFrom(channel, window.start));
    return lag + window.heldDeleted;
  }

  /** For each partition in which one of these records is held back, the id of its oldest open transaction. */
  async #blockingTransactions(
    { name: topic }: Topic,
    places: Iterable<RecordPlace>,
    sources: ProgressSources,
  ): Promise<Map<number, string | undefined>> {
    const ids = new Map<number, string | undefined>();
    for (const { partition, offset, stable } of places) {
      if (offset < stable || ids.has(partition)) continue;
      const producers = await producersOf(this.#broker, { topic, partition });
      const producer = producers?.find(({ transactionStart }) => transactionStart === stable);
      ids.set(partition, producer && (await sources.idOfProducer(producer.id)));
    }
    return ids;
  }

  /** A producer creates the topic whose name it mistypes, so no error points at its mistake. */
  #similarConsumed({ name }: Topic, consumed: readonly string[]): ChannelName | undefined {
    if (consumed.includes(name)) return undefined;
    const candidates = consumed
      .slice(0, SIMILAR_NAMES_MAX)
      .filter((other) => findTopic(this.#broker.registry, other) !== undefined);
    const similar = closestName(name, candidates);
    return similar === undefined ? undefined : channelOf(similar);
  }

  async readersOf({ topic, partitions }: Parameters<ProgressSources['readersOf']>[0]): Promise<TopicReaders> {
    const { registry } = this.#coordinator.context;
    const groups = this.#coordinator.all().map((one) => ({
      group: one.summary,
      topics: topicsOf(one.describe()),
      isShared: one.record.sharedTopics?.[topic.id] !== undefined,
    }));
    const positionsIn = (partition: number): Position[] =>
      groups.flatMap(({ group, topics, isShared }) => {
        const isSubscribed = topics.has(topic.name);
        const committed = committedOffset(registry, group.groupId, { topic: topic.name, partition })?.offset;
        const start = this.#starts.startOf(group.groupId, { topicId: topic.id, partition });
        return isSubscribed || isShared || committed !== undefined
          ? { group, isSubscribed, committed, start }
          : [];
      });
    const positions = new Map<number, Position[]>();
    for (const partition of partitions) {
      const channel = channelOf(topic.name, partition);
      positions.set(
        partition,
        await Promise.all(positionsIn(partition).map((one) => this.#withWindow(one, channel))),
      );
    }
    return {
      consumed: [...new Set(groups.flatMap(({ topics }) => [...topics]))],
      positions,
    };
  }

  async #withWindow(position: Position, channel: ChannelName): Promise<Position> {
    const { type, groupId } = position.group;
    if (type !== 'share') return position;
    return {
      ...position,
      window: await this.#broker.batches.describeWindow({ channel, window: groupId, withRuns: true }),
    };
  }

  async idOfProducer(producerId: number): Promise<string | undefined> {
    return transactionalIdOf(this.#coordinator.context.registry, producerId);
  }

  /** The offsets from the first record that a consumer would get up to the last stable one. Nobody has to commit past a marker. */
  async #lagFrom(log: ChannelName, position: number): Promise<number> {
    for (let [offset, pages] = [position, 0]; ; pages++) {
      const page = await pageAt(this.#broker.batches, log, offset);
      const { start, stable, end } = page.offsets;
      const from = Math.max(offset, start);
      if (from >= stable) return from < end ? countBlockedRecords(this.#broker.batches, log, from) : 0;
      if (pages === SKIPPED_PAGES_MAX) return stable - from;
      for (const batch of visibleBatchesOf(page))
        for (const record of recordsOf(log, batch, from)) return stable - record.offset;
      offset = page.next;
    }
  }
}

/** Once one group has committed a record, only the groups that are running have a reason, and only one that fails on it is stuck. */
function reasonsOf(
  place: RecordPlace,
  positions: readonly Position[],
  { fault, fetches, transaction }: Circumstances,
): Reason[] {
  const { offset, stable } = place;
  const others = positions.filter(({ committed = 0, start = 0, window }) =>
    window === undefined ? committed <= offset || offset < start : !hasFinished(window, offset),
  );
  const isDone = others.length < positions.length;
  if (offset >= stable && !isDone) {
    const fact = `that began at offset ${stable} holds it back from read_committed consumers`;
    const unnamed = {
      code: 'open-transaction',
      sentence: `the open transaction ${fact}`,
      isStuck: false,
    } as const;
    if (transaction === undefined) return [unnamed];
    const named = { channel: transactionChannelOf(transaction), without: unnamed.sentence };
    return [{ ...unnamed, sentence: `the open transaction '${transaction}' ${fact}`, named }];
  }
  const failing = others.flatMap((position) => failureOf(place, position, fetches) ?? []);
  if (failing.length > 0) return failing.slice(0, GROUPS_NAMED_MAX);
  // A reader without a group never commits.
  if (positions.length === 0 && [...fetches.keys()].some((name) => !name.startsWith(groupNameOf(''))))
    return [];
  if (positions.length === 0)
    return [{ code: 'no-consumer', sentence: 'no consumer group subscribes to the topic', isStuck: true }];
  const reasons = others
    .filter(({ isSubscribed }) => isSubscribed || !isDone)
    .map((position) => ({
      ...reasonOf(place, position, fault),
      consumer: groupNameOf(position.group.groupId),
    }));
  const isStuck = !isDone && reasons.every((reason) => reason.isStuck);
  return reasons
    .sort((a, b) => Number(a.isStuck) - Number(b.isStuck))
    .slice(0, GROUPS_NAMED_MAX)
    .map((reason) => ({ ...reason, isStuck }));
}

function failureOf(
  { offset }: RecordPlace,
  { group, committed, start }: Position,
  fetches: Circumstances['fetches'],
): Reason | undefined {
  const consumer = groupNameOf(group.groupId);
  const count = fetches.get(consumer) ?? 0;
  // A share group gets past such a record by its delivery limit.
  if (count < FAILING_FETCHES_MIN || group.type === 'share') return undefined;
  const from = committed ?? start ?? offset;
  const culprit = from < offset ? `the record at offset ${from}` : 'it';
  const sentence = `${consumer} has fetched it ${count} times without committing it, so its handler probably fails on ${culprit}`;
  return { code: 'in-line', consumer, sentence, ahead: Math.max(0, offset - from), isStuck: true };
}

function reasonOf(place: RecordPlace, position: Position, fault: string | undefined): Reason {
  const { partition, offset } = place;
  const { group, committed, start } = position;
  const name = groupNameOf(group.groupId);
  const obstacle = obstacleOf(position, fault);
  if (group.type === 'share') return shareWaitOf(place, name, position.window, obstacle);
  if (start !== undefined && offset < start) {
    const sentence = `${name} started after it, at offset ${start}, as a group without offsets does with auto.offset.reset=latest`;
    return { code: 'skipped', sentence, isStuck: true };
  }
  if (obstacle !== undefined) return obstacle;
  const from = committed ?? start;
  if (from === undefined) {
    const sentence = `${name} has not committed an offset in partition ${partition} yet`;
    return { code: 'in-line', sentence, isStuck: false };
  }
  const ahead = offset - from;
  const sentence =
    ahead === 0
      ? `it is the next record that ${name} has to commit in partition ${partition}`
      : `${name} is ${ahead} ${ahead === 1 ? 'record' : 'records'} behind it in partition ${partition}`;
  return { code: 'in-line', sentence, ahead, isStuck: false };
}

/** Why a group gets no record of the topic at the moment. */
function obstacleOf({ group, isSubscribed }: Position, fault: string | undefined): Reason | undefined {
  const name = groupNameOf(group.groupId);
  if (!isSubscribed) {
    const why = group.memberCount === 0 ? 'has no members' : 'has no member that subscribes to the topic';
    return { code: 'no-consumer', sentence: `${name} ${why}`, isStuck: true };
  }
  if (group.state !== 'Stable')
    return { code: 'rebalancing', sentence: `${name} is rebalancing`, isStuck: false };
  if (fault !== undefined)
    return { code: 'fault', sentence: `${name} cannot fetch it: ${fault}`, isStuck: true };
  return undefined;
}
