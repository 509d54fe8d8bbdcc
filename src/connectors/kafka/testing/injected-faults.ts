import { NO_PRODUCER, type BatchPlace, type NewBatch } from '../../../core/batch-types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import type { FaultSubject } from '../../../core/faults/fault-reports.ts';
import type { Faults } from '../../../core/faults/faults.ts';
import {
  chosenError,
  InjectedFault,
  type CallFaultKind,
  type FaultKind,
} from '../../../core/ports/faults.ts';
import type { ServerContext } from '../../kit/hosting/protocol.ts';
import type { NewOffset } from '../groups/offsets.ts';
import type { GroupOperations } from '../groups/operations.ts';
import type { Call } from '../session/handler.ts';
import { channelOf } from '../topics/names.ts';
import { recordsIn, resourceOf, TRACED_LIMITS, type RecordEvents } from '../tracing/record-events.ts';
import type { Fetched } from '../tracing/record-traces.ts';
import { recordsOf, type TracedRecord } from '../tracing/traced-records.ts';
import { buildBatch } from '../wire/batch/build.ts';
import { readRecords } from '../wire/batch/records.ts';
import { ErrorCode } from '../wire/errors.ts';
import { realTime } from '../../../base/clock.ts';
import { Fetchers } from './fetchers.ts';

/** The kinds that topics take besides the faults on calls. */
export const TOPIC_FAULT_KINDS: readonly FaultKind[] = ['duplicate', 'rebalance'];

/** Applies the test API's faults to Produce, Fetch and commits. A fault names a topic, and covers all its partitions. */
export class InjectedFaults {
  readonly #faults: Faults | undefined;
  readonly #log: ServerContext['log'];
  readonly #groups: GroupOperations;
  readonly #reports: RecordEvents;
  /** All partitions of a topic in one request share one decision. */
  readonly #decisions = new WeakMap<Call, Map<ChannelName, InjectedFault | undefined>>();
  #faultsAdded = 0;
  readonly fetchers: Fetchers;
  readonly stop: () => void;

  constructor({ faults, log, clock }: ServerContext, groups: GroupOperations, reports: RecordEvents) {
    this.#faults = faults;
    this.#log = log;
    this.fetchers = new Fetchers(realTime(clock));
    this.#groups = groups;
    this.#reports = reports;
    const follow = (id: string): Promise<void> => {
      this.#faultsAdded++;
      return this.#rebalance({ id });
    };
    this.stop = faults?.whenAdded(follow) ?? ((): void => undefined);
  }

  get hasOutage(): boolean {
    return this.#faults?.outage.mode !== undefined;
  }

  get #active(): Faults | undefined {
    return this.#faults?.isActive === true ? this.#faults : undefined;
  }

  /** Calls `append` in this tick, unless a fault refuses the batch. */
  produce(batch: NewBatch, call: Call, append: () => Promise<BatchPlace>): Promise<BatchPlace> {
    const faults = this.#active;
    if (faults === undefined) return append();
    const subject = subjectOf(batch.channel);
    const decisions = this.#decisions.get(call) ?? new Map<ChannelName, InjectedFault | undefined>();
    this.#decisions.set(call, decisions);
    const isFirst = !decisions.has(subject.resource);
    if (isFirst)
      decisions.set(subject.resource, faults.calls.choose({ operation: 'send', subjects: [subject] }));
    const fault = decisions.get(subject.resource) ?? faults.calls.failEntry('send', subject);
    if (fault !== undefined && fault.faultKind !== 'lose-response') {
      // The client will send this batch again, so the requests that it has sent behind it must not start.
      call.connection.isClosing = true;
      throw faults.calls.report(fault, isFirst && !fault.isPartial ? [subject] : []);
    }
    const held = isFirst ? faults.calls.slow({ operation: 'send', subjects: [subject] }) : undefined;
    return append().then(async (stored) => {
      if (stored.outcome === 'stored') await this.#duplicate(faults, batch, stored, call);
      await held;
      if (fault === undefined) return stored;
      throw faults.calls.report(
        fault,
        subjectsOf(batch.channel, recordsOf(batch.channel, { ...batch, ...stored })),
      );
    });
  }

  /** Runs `read`, which fills the pages. An `error` is passed to `refuse` for each partition of its topic, and the other kinds reject. */
  async fetch<Partition extends Fetched>(
    partitions: readonly Partition[],
    { connection }: Call,
    {
      read,
      refuse,
    }: { read: () => Promise<void>; refuse: (partition: Partition, fault: InjectedFault) => void },
  ): Promise<void> {
    const faults = this.#faults;
    if (faults === undefined) return read();
    const { calls } = faults;
    const subjects = subjectsOfTopics(partitions.map(({ log }) => log));
    const offer = (topics: readonly FaultSubject[], kinds: readonly CallFaultKind[]): void => {
      for (const subject of topics) {
        const fault = calls.choose({ operation: 'receive', subjects: [subject] }, kinds);
        if (fault === undefined) continue;
        calls.report(fault, [subject]);
        if (fault.faultKind === 'disconnect') throw fault;
        for (const one of partitions) if (resourceOf(one.log) === subject.resource) refuse(one, fault);
      }
    };
    offer(subjects, ['error', 'disconnect']);
    const addedBefore = this.#faultsAdded;
    const endFetch = this.fetchers.begin(
      connection,
      partitions.map(({ log }) => log),
    );
    const held = calls.slow({ operation: 'receive', subjects });
    const stopListening = (): void => stops.forEach((stop) => stop());
    const end = (): void => {
      stopListening();
      connection.isCutOff = true;
      connection.socket.destroy();
    };
    const stops = subjects.map((subject) => calls.register({ subject, end }));
    await (held?.then(read) ?? read()).finally(stopListening).finally(endFetch);
    if (!faults.isActive || connection.socket.destroyed) return;
    const recordsRead = (): FaultSubject[] =>
      partitions.flatMap(({ log, pages, from }) => subjectsOf(log, recordsIn(log, pages, from)));
    // A running consumer nearly always has a Fetch waiting, which would get the next records in spite of a new fault.
    if (this.#faultsAdded !== addedBefore)
      offer(subjectsOfTopics(recordsRead().map(({ resource }) => resource)), ['error']);
    const sent = recordsRead();
    if (sent.length === 0) return;
    const lost = calls.choose({ operation: 'receive', subjects: sent }, ['lose-response']);
    if (lost !== undefined) throw calls.report(lost, sent);
    await this.#rebalance({ topics: new Set(sent.map(({ resource }) => resource)) });
  }

  /** Runs `commit`, which returns an error code, unless a fault refuses the offsets. */
  async commit(offsets: readonly NewOffset[], commit: () => Promise<number>): Promise<number> {
    const faults = this.#active;
    if (faults === undefined) return commit();
    const subjects = subjectsOfTopics(offsets.map(({ topic }) => channelOf(topic)));
    try {
      return await faults.calls.run({ operation: 'ack', subjects }, commit);
    } catch (caught) {
      if (!(caught instanceof InjectedFault) || caught.faultKind !== 'error') throw caught;
      return chosenError(caught, ErrorCode) ?? ErrorCode.COORDINATOR_LOAD_IN_PROGRESS;
    }
  }

  /** Runs a share group's acknowledgements in one partition, unless a fault refuses them. */
  acknowledge<T>(log: ChannelName, settle: () => Promise<T>): Promise<T> {
    return this.#active?.calls.run({ operation: 'ack', subjects: [subjectOf(log)] }, settle) ?? settle();
  }

  /** Stores records again, as a producer does that retries without idempotence. A transaction promises that this never happens. */
  async #duplicate(faults: Faults, batch: NewBatch, stored: BatchPlace, { client }: Call): Promise<void> {
    const { channel } = batch;
    const resource = resourceOf(channel);
    if (batch.kind !== 'records' || !faults.has('duplicate', resource)) return;
    const originals = recordsOf(channel, { ...batch, ...stored });
    const chosen = [];
    for (const { offset: _offset, ...record } of readRecords(batch.body)) {
      const { id: parentId } = originals.next().value as TracedRecord;
      const reason = faults.offer({
        kind: 'duplicate',
        channel: resource,
        effect: `${parentId} was stored again`,
      });
      if (reason !== undefined && chosen.push({ record, parentId, reason }) === TRACED_LIMITS.records) break;
    }
    if (chosen.length === 0) return;
    const body = buildBatch(chosen.map(({ record }) => record));
    const copy = {
      ...batch,
      body,
      count: chosen.length,
      producerId: NO_PRODUCER,
      producerEpoch: 0,
      firstSequence: 0,
    };
    // The original is stored, so its producer must get a confirmation.
    const result = await client.broker.batches.append(copy).catch((error: unknown) => {
      this.#log.warn('Failed to store the copy that a duplicate fault asks for', { error });
    });
    if (result?.outcome !== 'stored') return;
    const copies = recordsOf(channel, { ...copy, ...result });
    for (const one of chosen) this.#reports.copied(channel, copies.next().value as TracedRecord, one);
  }

  /** Offers the groups that consume `topics`, or any topic, to the fault `id`, or to all. Never rejects. */
  async #rebalance({
    id,
    topics,
  }: {
    readonly id?: string;
    readonly topics?: ReadonlySet<ChannelName>;
  }): Promise<void> {
    const faults = this.#faults;
    if (faults?.has('rebalance') !== true) return;
    try {
      for (const { groupId, type, state, partitions } of await this.#groups.activeGroups(undefined)) {
        if (state !== 'Stable' || type === 'share') continue;
        for (const subject of subjectsOfTopics(partitions.map(({ topic }) => channelOf(topic)))) {
          const { resource: channel } = subject;
          if (topics?.has(channel) === false) continue;
          const reason = faults.offer({
            kind: 'rebalance',
            channel,
            effect: `group ${groupId} was made to rebalance`,
            id,
          });
          if (reason === undefined) continue;
          faults.report(subject, reason);
          await this.#groups.forceRebalance({ groupId });
          break;
        }
      }
    } catch (error) {
      this.#log.warn('Failed to apply a rebalance fault', { error });
    }
  }
}

function subjectOf(log: ChannelName): FaultSubject {
  return { resource: resourceOf(log), resourceKind: 'log' };
}

function subjectsOfTopics(logs: readonly ChannelName[]): FaultSubject[] {
  return [...new Set(logs.map(resourceOf))].map(subjectOf);
}

function subjectsOf(log: ChannelName, records: Iterable<TracedRecord>): FaultSubject[] {
  const topic = subjectOf(log);
  const subjects: FaultSubject[] = [];
  for (const { id: messageId, content } of records)
    if (subjects.push({ ...topic, messageId, content }) === TRACED_LIMITS.records) break;
  return subjects;
}
