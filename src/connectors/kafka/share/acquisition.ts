import { afterJump, realTime } from '../../../base/clock.ts';
import { holderOf } from '../../../base/memory/holder.ts';
import { mapInSteps } from '../../../base/slices.ts';
import type { BatchPage, StoredBatch } from '../../../core/batch-types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { DeliveredRange } from '../../../core/window-types.ts';
import { wireBatchOf } from '../records/wire-batches.ts';
import { failureOf, type Failure } from '../session/failures.ts';
import type { Call } from '../session/handler.ts';
import { mapInSlices } from '../session/lists.ts';
import { requireRight, requireTopic, requireTopicById } from '../session/rights.ts';
import { channelOf } from '../topics/names.ts';
import { partitionLog } from '../topics/topics.ts';
import { consumerOf } from '../tracing/record-traces.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import type { ShareFetchRequest, ShareFetchResponsePartitionData } from '../wire/gen/messages.ts';
import { lockDurationMs, refusalOf, type PartitionResult } from './acknowledgements.ts';
import type { SessionPartition, ShareSession } from './sessions.ts';
import { groupSetting } from '../groups/group-settings.ts';
import type { ResponseDeadline } from './response-deadline.ts';

const RECORD_LIMIT_MODE = 1;
/** Unless its first batch is larger. */
const SHARE_FETCH_BYTES_MAX = 16 * 2 ** 20;
/** The partitions with records in one response. */
const SHARE_FETCH_PARTITIONS_MAX = 1_000;
const WAIT_MS_MAX = 5 * 60_000;
/** Nothing wakes a fetch when a partition gets its first record for `by_duration`, so the next fetch must look for it. */
const UNSTARTED_WAIT_MS_MAX = 500;

/** A client gives up on a response some time after its `maxWaitMs`. franz-go waits 5 s longer, and then connects again. */
const LATE_AFTER_MS = 1_000;

/** One existing partition of the session, with what has been acquired in it. */
interface Source {
  readonly place: SessionPartition;
  readonly topic: string;
  readonly log: ChannelName;
  /**
   * Set if it has acquired records, or has asked for some without getting an answer. It resolves when they have been sent or taken back.
   * Their locks must not expire before that, because an expiry counts as a delivery.
   */
  unsent: PromiseWithResolvers<void> | undefined;
  ranges: readonly DeliveredRange[];
  records: Uint8Array[];
  /** The first acquired offset and the batches, for injected faults. */
  from: number;
  pages: Pick<BatchPage, 'batches' | 'aborted'>[];
}

export type FetchedShare = PartitionResult & Omit<ShareFetchResponsePartitionData, keyof Failure>;

/** Acquires the records of one ShareFetch. They count as unsent until `finish`, which must follow whatever happens. */
export class Acquisition {
  readonly #session: ShareSession;
  #request: ShareFetchRequest;
  readonly #call: Call;
  readonly #deadline: ResponseDeadline;
  /** The calls for records that have no answer yet, which at the end are those that have missed the deadline. */
  readonly #leasing = new Map<ChannelName, Promise<unknown>>();
  /** Those without a failure. */
  readonly #sources = new Map<SessionPartition, Source>();
  readonly #failures = new Map<SessionPartition, Failure>();
  /** The logs in which `by_duration` has yet to find a record. */
  #unstarted: ReadonlySet<ChannelName> = new Set();
  readonly #fetch: number;
  /** In real time. */
  readonly #lateAt: number;
  /** In message time: no lock of this fetch has ended before. */
  #locksEndAt = Infinity;
  #records = 0;
  #bytes = 0;

  constructor(session: ShareSession, request: ShareFetchRequest, call: Call, deadline: ResponseDeadline) {
    this.#deadline = deadline;
    this.#session = session;
    this.#request = request;
    this.#call = call;
    this.#fetch = call.shared.shares.sessions.beginFetch(session);
    this.#lateAt = realTime(call.connection.context.clock).now() + request.maxWaitMs + LATE_AFTER_MS;
  }

  /** `request` has the limits that apply under the client's quota. */
  async run(request: ShareFetchRequest): Promise<FetchedShare[]> {
    this.#request = request;
    const { shared, connection } = this.#call;
    const places = [...this.#session.partitions.values()];
    // Each request begins with another partition, so that a busy one cannot starve the others.
    const turn = this.#request.shareSessionEpoch % places.length;
    await mapInSlices([...places.slice(turn), ...places.slice(0, turn)], (place) => this.#resolve(place));
    connection.consumes = Array.from(new Set(this.#all.map(({ topic }) => topic)), (topic) =>
      channelOf(topic),
    );
    await this.#openWindows();
    if (connection.slice.isSpent()) await connection.slice.next();
    await shared.faults.fetch(this.#all, this.#call, {
      read: () => this.#leaseOrWait(),
      refuse: ({ place }, fault) => this.#fail(place, fault),
    });
    for (const source of this.#all)
      if (source.ranges.length > 0) await shared.traces.reports.settled(source.log);
    shared.counters.fetched_bytes_total += this.#bytes;
    const results = await connection.slice.run(mapInSteps(places, (place) => this.#resultOf(place)));
    return results.filter((result) => result !== undefined);
  }

  /**
   * Call it in the turn in which the response is sent, or when the request has failed. Returns false if the response must have no records,
   * because the session or their locks have ended meanwhile. They are then taken back.
   */
  finish(isAnswered: boolean): boolean {
    const { shared, connection } = this.#call;
    const { clock } = connection.context;
    const { fetches, groupId } = this.#session;
    const acquired = this.#all.filter(({ ranges }) => ranges.length > 0);
    this.#endFetch();
    if (acquired.length === 0) return true;
    if (!isAnswered || this.#isOver || clock.now() >= this.#locksEndAt) {
      for (const source of acquired) this.#takeBack(source);
      return false;
    }
    for (const { unsent } of acquired) unsent?.resolve();
    this.#session.position = holderOf(connection.socket).output.next();
    const limit = Number(groupSetting(shared.groupSettings, groupId, 'share.delivery.count.limit'));
    const withLast = acquired.flatMap(({ log, ranges }) =>
      ranges.some((one) => one.deliveries >= limit) ? log : [],
    );
    if (realTime(clock).now() > this.#lateAt) fetches.answeredLate(this.#fetch, withLast);
    else void shared.shares.sessions.release(this.#session, withLast, { fetch: this.#fetch, end: 'arrived' });
    return true;
  }

  /** A leader may still lease records for a call that has missed the deadline. Nobody gets them, so they are taken back when it answers. */
  #endFetch(): void {
    const { sessions } = this.#call.shared.shares;
    const end = (): void => sessions.endFetch(this.#session, this.#fetch);
    if (this.#leasing.size === 0) {
      end();
      return;
    }
    const unsent = { fetch: this.#fetch, end: { cause: 'unsent' } } as const;
    const takenBack = Array.from(this.#leasing, ([log, leasing]) =>
      leasing.finally(() => sessions.release(this.#session, [log], unsent)),
    );
    void Promise.allSettled(takenBack).then(end);
  }

  get #all(): Source[] {
    return [...this.#sources.values()];
  }

  get #started(): Source[] {
    return this.#all.filter(({ log }) => !this.#unstarted.has(log));
  }

  get #wantsRecords(): boolean {
    return this.#request.maxRecords > 0 && this.#request.maxBytes > 0;
  }

  get #isOver(): boolean {
    return this.#call.connection.signal.aborted || !this.#call.shared.shares.sessions.isOpen(this.#session);
  }

  #resolve(place: SessionPartition): void {
    try {
      const topic = requireTopicById(this.#call, place.topicId);
      const log = partitionLog(topic, place.partition);
      this.#call.shared.resets.fetching(this.#call.connection, topic);
      place.topic = topic.name;
      this.#sources.set(place, {
        place,
        topic: topic.name,
        log,
        unsent: undefined,
        ranges: [],
        records: [],
        from: 0,
        pages: [],
      });
    } catch (caught) {
      this.#fail(place, this.#refusalByName(place) ?? caught);
    }
  }

  /** As in Kafka, a session knows a topic by its name too, and every response lists a partition that is gone or forbidden by that name. */
  #refusalByName(place: SessionPartition): unknown {
    try {
      if (place.topic !== undefined) partitionLog(requireTopic(this.#call, place.topic), place.partition);
      return undefined;
    } catch (caught) {
      place.isDue = true;
      return caught;
    }
  }

  #fail(place: SessionPartition, caught: unknown): void {
    const source = this.#sources.get(place);
    if (source !== undefined) this.#takeBack(source);
    this.#sources.delete(place);
    this.#failures.set(place, failureOf(caught, this.#call));
  }

  #takeBack(source: Source): void {
    const { sessions } = this.#call.shared.shares;
    if (source.unsent !== undefined)
      void sessions
        .release(this.#session, [source.log], { fetch: this.#fetch, end: { cause: 'unsent' } })
        .then(source.unsent.resolve);
    source.unsent = undefined;
    source.ranges = [];
    source.records = [];
    source.pages = [];
  }

  /** Notes which partitions have a window, and returns those with records. A partition without a leader does not hold up the others. */
  async #probe(sources: readonly Source[]): Promise<Source[]> {
    const { shares, leaderWaits } = this.#call.shared;
    const window = this.#session.groupId;
    const ready = await mapInSlices(sources, async ({ place, log }) => {
      try {
        const found = await this.#deadline.limit(
          leaderWaits.read(log, () => shares.describeWindow({ channel: log, window })),
        );
        place.log = found && log;
        return found?.canLease;
      } catch (caught) {
        this.#fail(place, caught);
        return false;
      }
    });
    return sources.filter((_, i) => ready[i] === true);
  }

  /** Only a group's first fetch of a partition needs the coordinator. */
  async #openWindows(): Promise<void> {
    const { groups } = this.#call.shared;
    const missing = (): Source[] => this.#started.filter(({ place }) => place.log === undefined);
    let failure: unknown;
    await this.#probe(missing());
    // A request for no records does not decide where the group starts.
    if (!this.#wantsRecords) return;
    const partitions = missing().map(({ topic, place: { partition } }) => ({ topic, partition }));
    if (partitions.length > 0) {
      try {
        this.#unstarted = new Set(
          await this.#deadline.limit(groups.openShares({ groupId: this.#session.groupId, partitions })),
        );
      } catch (caught) {
        // A consumer stops at a coordinator's error code in a partition.
        failure =
          caught instanceof KafkaError
            ? new KafkaError(ErrorCode.NOT_LEADER_OR_FOLLOWER, caught.message)
            : caught;
      }
      await this.#probe(missing());
    }
    for (const { place } of missing()) this.#fail(place, failure ?? refusalOf('no-window'));
  }

  /** Any record ends the wait, whatever `minBytes` is. */
  async #leaseOrWait(): Promise<void> {
    const { connection, client } = this.#call;
    const { maxWaitMs, minBytes, maxBytes } = this.#request;
    const { signal, slice, socket } = connection;
    const clock = realTime(connection.context.clock);
    const deadline =
      clock.now() + Math.min(maxWaitMs, this.#unstarted.size > 0 ? UNSTARTED_WAIT_MS_MAX : WAIT_MS_MAX);
    const window = this.#session.groupId;
    for (let isLastRound = minBytes <= 0; this.#wantsRecords;) {
      const ready = this.#sources.size > 1 ? await this.#probe(this.#started) : this.#started;
      await holderOf(socket).readWithin(Math.min(maxBytes, SHARE_FETCH_BYTES_MAX), async (bytesMax) => {
        for (const source of ready.slice(0, SHARE_FETCH_PARTITIONS_MAX)) {
          if (slice.isSpent()) await slice.next();
          await this.#lease(source, bytesMax).catch((caught: unknown) => this.#fail(source.place, caught));
        }
      });
      const started = this.#started;
      const waitMs = deadline - clock.now();
      const isUnable = this.#sources.size === 0 || started.some(({ place }) => place.log === undefined);
      if (this.#records > 0 || isLastRound || waitMs <= 0 || isUnable || this.#isOver) return;
      // Without any window, it waits for an offset that never comes.
      const awaited = started.length > 0 ? started : this.#all;
      const positions = awaited.map(({ log }) => ({ channel: log, offset: Number.MAX_SAFE_INTEGER }));
      // The next round reports an error of the wait for the partitions that it concerns.
      const waiting = client.broker.batches.wait({
        positions,
        ...(started.length > 0 && { window }),
        committedOnly: false,
        waitMs,
        signal,
      });
      isLastRound = await this.#deadline.limit(waiting).then(
        () => false,
        () => true,
      );
      if (this.#deadline.hasPassed) return;
      if (slice.isSpent()) await slice.next();
      // The client may have lost its right meanwhile.
      requireRight(this.#call, 'group', window);
    }
  }

  async #lease(source: Source, bytesMax: number): Promise<void> {
    const { client, shared, connection } = this.#call;
    const { maxRecords, shareAcquireMode, batchSize } = this.#request;
    if (this.#isOver || this.#records >= maxRecords || (this.#records > 0 && this.#bytes >= bytesMax)) return;
    if (this.#deadline.hasPassed) return;
    // A topic that was created again during the wait has the same log name.
    requireTopicById(this.#call, source.place.topicId);
    const locksEndAt = afterJump(connection.context.clock) + lockDurationMs(this.#session, this.#call);
    const unsent = (source.unsent ??= Promise.withResolvers());
    shared.shares.leaseCalls.deferExpiry(source.log, unsent.promise);
    const leasing = client.broker.batches.lease({
      channel: source.log,
      window: this.#session.groupId,
      holder: this.#session.memberId,
      node: shared.shares.node,
      fetch: this.#fetch,
      connection: consumerOf(this.#call),
      maxRecords: maxRecords - this.#records,
      isExact: shareAcquireMode === RECORD_LIMIT_MODE,
      cohortSize: batchSize,
      maxBytes: bytesMax - this.#bytes,
      atLeastOne: this.#records === 0,
    });
    this.#leasing.set(source.log, leasing);
    const leased = await this.#deadline.limit(leasing.finally(() => this.#leasing.delete(source.log)));
    if (leased === undefined) source.place.log = undefined;
    if (leased?.ranges[0] === undefined) {
      unsent.resolve();
      source.unsent = undefined;
      return;
    }
    this.#locksEndAt = Math.min(this.#locksEndAt, locksEndAt);
    source.ranges = leased.ranges;
    source.from = leased.ranges[0].first;
    const batches = leased.batches ?? (await this.#deadline.limit(this.#readAgain(source)));
    source.pages = [{ batches, aborted: [] }];
    source.records = batches.map(wireBatchOf);
    for (const { first, end } of source.ranges) this.#records += end - first;
    for (const { length } of source.records) this.#bytes += length;
  }

  /** A client takes an acquired offset without a record for a gap, so every batch must be there. */
  async #readAgain({ log: channel, from, ranges }: Source): Promise<StoredBatch[]> {
    const before = ranges.at(-1)?.end ?? from;
    const request = {
      channel,
      before,
      maxBytes: SHARE_FETCH_BYTES_MAX,
      atLeastOne: true,
      committedOnly: false,
    };
    const batches: StoredBatch[] = [];
    for (let offset = from; offset < before;) {
      const page = await this.#call.client.broker.batches.read({ ...request, offset });
      if (page.offsets.end < before) throw refusalOf('no-window');
      batches.push(...page.batches);
      offset = Math.max(page.next, page.offsets.start);
    }
    return batches;
  }

  #resultOf(place: SessionPartition): FetchedShare | undefined {
    const { topicId, partition: partitionIndex, isDue } = place;
    const failure = isDue || this.#wantsRecords ? this.#failures.get(place) : undefined;
    const { ranges = [], records = [] } = this.#sources.get(place) ?? {};
    place.isDue = failure !== undefined;
    if (!isDue && failure === undefined && ranges.length === 0) return undefined;
    const acquiredRecords = ranges.map(({ first, end, deliveries }) => ({
      firstOffset: first,
      lastOffset: end - 1,
      deliveryCount: deliveries,
    }));
    return { topicId, partitionIndex, ...failure, records, acquiredRecords };
  }
}
