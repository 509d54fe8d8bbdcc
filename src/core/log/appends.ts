import type { ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import { BrokerError } from '../errors.ts';
import type { OutgoingMessage } from '../message.ts';
import { mintedId } from '../message-codec.ts';
import type { PendingOperation } from '../records/pipeline.ts';
import { RecordType } from '../records/records.ts';
import type { PreparedEvents } from '../queue/enqueue/plan.ts';
import type { AdmittedBatch } from '../queue/enqueue/admitted-batch.ts';
import { FORMS } from '../queue/enqueue/forms.ts';
import { sizeOf, sizeOfPacked } from '../queue/enqueue/batch-size.ts';
import { leavingWhenDurable, type Picked } from '../queue/enqueue/picked-source.ts';
import type { PartedEvents } from '../queue/enqueue/outbox-port.ts';
import type { QueueService } from '../queue/queue-service.ts';
import { isReporting } from '../queue/reports/reporting.ts';
import { AppendReport } from './append-reports.ts';
import { admitMessages } from './batches/message-admission.ts';
import { ObjectList, PackedList, type EventList } from './event-list.ts';
import type { EventLog } from './event-log.ts';
import { FanOut, type Copies } from './fan-out.ts';
import type { AppendOptions, AppendResult, PackedEvents } from '../log-types.ts';
import type { CallNumber } from '../call-types.ts';

/** Estimated bytes that an entry needs for each event and each copy, besides the content. */
const EVENT_BYTES = 64;
const COPY_BYTES = 16;

/** Maps the journal position of each event to its log. A copy has the position of its event. */
function logsByPosition(runs: readonly Run[]): ReadonlyMap<number, ChannelName> {
  const logs = new Map<number, ChannelName>();
  for (const { log, first, end } of runs)
    for (let s = first; s < end && !log.deleted; s++) logs.set(log.index.position(s), log.name);
  return logs;
}

/** Consecutive events of one log in a batch: sequences `[first, end)`, starting at batch index `at`. */
export interface Run {
  readonly log: EventLog;
  readonly at: number;
  readonly first: number;
  end: number;
}

/** What appends need from the log service. */
export interface AppendHost {
  find(name: ChannelName): EventLog | undefined;
  /** Finds a log. A missing one throws `not-found` unless `createMissing`. */
  forAppend(name: ChannelName, createMissing: boolean): EventLog;
  /** Called when an append to the log is durable. */
  appended(log: EventLog): void;
}

/** The result that the sender of one event gets. */
class Appended implements AppendResult {
  readonly sequence: number;
  readonly storedAt: number;
  readonly #ownId: string | undefined;
  readonly #logId: number;
  readonly #indexSequence: number;

  constructor(log: EventLog, sequence: number, storedAt: number, ownId: string | undefined) {
    this.sequence = log.batches?.next ?? sequence;
    this.#indexSequence = sequence;
    this.storedAt = storedAt;
    this.#ownId = ownId;
    this.#logId = log.mintId;
  }

  // Lazy, because generating an id costs more than the rest of an append and few senders read it.
  get id(): string {
    return this.#ownId ?? mintedId(this.#logId, this.#indexSequence);
  }
}

/** Journals events with their fan-out copies, and makes both visible once they are durable. */
export class Appends {
  readonly #core: CoreContext;
  readonly #queues: QueueService;
  readonly #host: AppendHost;
  readonly #fanOut: FanOut;

  constructor(core: CoreContext, queues: QueueService, host: AppendHost) {
    this.#core = core;
    this.#queues = queues;
    this.#host = host;
    this.#fanOut = new FanOut(core, queues);
  }

  append(events: readonly OutgoingMessage[], options: AppendOptions): Promise<readonly AppendResult[]> {
    if (events.length === 0) return Promise.resolve([]);
    try {
      return this.#append(events, options);
    } catch (caught) {
      this.#core.calls.failed(options.call, caught);
      return Promise.reject(BrokerError.from(caught));
    }
  }

  #append(
    events: readonly OutgoingMessage[],
    { createMissing = false, call }: AppendOptions,
  ): Promise<readonly AppendResult[]> {
    const admitted = this.#queues.admission.admit(FORMS.send, sizeOf(events), events, undefined);
    const operation = this.#operation(events, admitted, createMissing, false);
    this.#write(operation, new ObjectList(operation.parted?.here ?? events), admitted.bytes, call);
    return operation.outcome();
  }

  /**
   * Appends packed events, in a broker without outboxes. They are unpacked first if message events are observed or the log
   * is a batch log, because both need message objects.
   */
  appendPacked(events: PackedEvents): Promise<unknown> {
    if (isReporting(this.#core) || this.#host.find(events.channel)?.batches !== undefined)
      return this.append(events.unpack(), {});
    try {
      const admitted = this.#queues.admission.admit(FORMS.send, sizeOfPacked(events), [events], undefined);
      const log = this.#host.forAppend(events.channel, false);
      const operation = new AppendOperation(this, [{ log, at: 0, first: 0, end: 0 }], admitted);
      operation.packedCount = events.bodyLengths.length;
      this.#write(operation, new PackedList(events), admitted.bytes);
      return operation.outcome();
    } catch (caught) {
      return Promise.reject(BrokerError.from(caught));
    }
  }

  /**
   * Appends dead letters and, in the same entry, removes the picked slot `from`, if given. `ended` reports
   * whether the write succeeded.
   */
  forward(
    events: readonly OutgoingMessage[],
    from: Picked | undefined,
    ended: (written: boolean) => void,
  ): void {
    const admitted = this.#queues.admission.admitStored(FORMS['routed-dead-letter']);
    const prepared = this.#prepare(events, this.#operation(events, admitted, false, from !== undefined));
    const source = from && leavingWhenDurable(this.#core, from);
    const execution = this.#queues.executor.begin(admitted, { outcomes: [], source, storedBytes: 0 });
    execution.onEnqueued = () => ended(true);
    execution.onLost = () => ended(false);
    execution.addEvents(prepared);
    execution.finish(undefined, undefined);
  }

  /** Prepares events for the entry of a send, a move or an intake. Throws `not-found` and the errors of an append. */
  prepare(all: readonly OutgoingMessage[], admitted: AdmittedBatch): PreparedEvents {
    return this.#prepare(all, this.#operation(all, admitted, false, false));
  }

  #prepare(all: readonly OutgoingMessage[], operation: AppendOperation): PreparedEvents {
    const bytes = all.reduce((sum, event) => sum + eventBytes(event), 0);
    const events = new ObjectList(operation.parted?.here ?? all);
    return {
      bytes: bytes + this.#overhead(operation, events),
      get slots() {
        return operation.slots;
      },
      write: () => this.#fill(operation, events),
      place: (position) => this.#placeAll(operation, position),
      commit: () => operation.commit(),
      lose: (error) => operation.lose(error),
    };
  }

  #operation(
    events: readonly OutgoingMessage[],
    admitted: AdmittedBatch,
    createsLogs: boolean,
    areForwarded: boolean,
  ): AppendOperation {
    const { form } = admitted;
    const parted = this.#queues.channels.outboxPort?.sortEvents(events, form);
    const runs = this.#runsOf(parted?.here ?? events, createsLogs);
    for (let r = 0; r < runs.length && form.logRules === 'applies'; r++) {
      const { log, at } = runs[r] as Run;
      if (log.batches !== undefined)
        admitMessages(this.#core, log, (parted?.here ?? events).slice(at, runs[r + 1]?.at));
    }
    const operation = new AppendOperation(this, runs, admitted);
    if (isReporting(this.#core))
      operation.copies.report = new AppendReport(this.#core, parted?.here ?? events, areForwarded);
    operation.parted = parted;
    return operation;
  }

  /** Splits a batch into runs by log. Sequences are assigned later, when the events are written. */
  #runsOf(events: readonly OutgoingMessage[], createMissing: boolean): Run[] {
    const runs: Run[] = [];
    let name: ChannelName | undefined;
    for (let i = 0; i < events.length; i++) {
      const { channel } = events[i] as OutgoingMessage;
      if (channel === name) continue;
      name = channel;
      runs.push({ log: this.#host.forAppend(channel, createMissing), at: i, first: 0, end: 0 });
    }
    return runs;
  }

  /** Writes the batch as one entry. If a copy's channel is rejected, undoes everything and throws. */
  #write(operation: AppendOperation, events: EventList, bytes: number, call?: CallNumber): void {
    const { main } = this.#core.pipeline;
    main.begin(bytes + this.#overhead(operation, events));
    this.#fill(operation, events);
    this.#placeAll(operation, this.#core.calls.append(call, operation.results, operation));
  }

  /** Estimated bytes of the entry besides the events' content. */
  #overhead(operation: AppendOperation, events: EventList): number {
    let targets = 0;
    for (const run of operation.runs) targets += run.log.targets.length;
    return events.length * (EVENT_BYTES + targets * COPY_BYTES);
  }

  /** Writes events and copies into the open entry. `events` are those for this partition. On error, abandons the entry and undoes everything. */
  #fill(operation: AppendOperation, events: EventList): void {
    const { main } = this.#core.pipeline;
    try {
      this.#writeEvents(operation, events);
      for (const run of operation.runs) {
        if (run.log.targets.length > 0) this.#fanOut.write(run, events, operation);
      }
      operation.parted?.write(operation.copies, operation.results);
    } catch (caught) {
      main.abandon();
      this.#fanOut.unwrite(operation.copies);
      this.undo(operation);
      throw BrokerError.from(caught);
    }
  }

  #placeAll(operation: AppendOperation, position: number): void {
    this.#fanOut.place(operation.copies, position);
    for (const run of operation.runs) this.#place(run, position);
  }

  /** Positions are offsets into the entry until it is appended. */
  #writeEvents(operation: AppendOperation, events: EventList): void {
    const now = this.#core.clock.now();
    const { runs, results } = operation;
    for (let r = 0; r < runs.length; r++) {
      const run = runs[r] as { -readonly [K in keyof Run]: Run[K] };
      const { log } = run;
      const storedAt = Math.max(now, log.lastStoredAt);
      const behind = runs[r + 1]?.at ?? events.length;
      run.first = run.end = log.index.end;
      log.lastStoredAt = storedAt;
      for (let i = run.at; i < behind; i++) {
        this.#writeEvent(log, events, i, storedAt);
        if (operation.packedCount === 0) results.push(new Appended(log, run.end, storedAt, events.at(i).id));
        run.end++;
      }
    }
  }

  #writeEvent(log: EventLog, events: EventList, index: number, storedAt: number): void {
    const { main } = this.#core.pipeline;
    const sequence = log.index.end;
    main.u8(RecordType.logAppend);
    main.u32(log.id);
    main.u64(sequence);
    main.u64(storedAt);
    const lengthAt = main.offset;
    main.u32(0);
    const at = main.offset;
    events.encode(index, main, log.mintId, sequence);
    const length = main.offset - at;
    main.patchU32(lengthAt, length);
    log.index.push(at, length, storedAt);
    log.batches?.addMessage(storedAt);
    log.bytes += length;
  }

  #place({ log, first, end }: Run, position: number): void {
    const { live } = this.#core.queues;
    log.index.shift(first, end, position);
    for (let s = first; s < end; s++) live.add(log.index.position(s), log.index.length(s));
  }

  /** The batch is durable. */
  commit(operation: AppendOperation): void {
    const { runs } = operation;
    for (const { log, first, end } of runs) {
      if (log.deleted) continue;
      if (log.targets.length === 0 && this.#core.events.placeOf(log, 'log')?.view.hasTopics === true)
        this.#core.events.countDrops('unrouted', end - first);
      log.committed = Math.max(log.committed, end - 1);
      log.batches?.commit(log.index.endOffset(end - 1));
    }
    operation.copies.report?.emit(runs);
    this.#fanOut.land(operation.copies);
    this.#core.faults?.fannedOut(operation.copies, logsByPosition(runs));
    let gone: EventLog | undefined;
    for (const { log } of runs) {
      if (log.deleted) gone = log;
      else this.#host.appended(log);
      for (const subscription of log.subscriptions) subscription.wake();
    }
    if (gone === undefined) operation.resolve?.(operation.results);
    else operation.reject?.(new BrokerError('not-found', `Log '${gone.name}' was deleted`));
  }

  /** The batch's write failed. */
  lose(operation: AppendOperation, error: BrokerError): void {
    const { live } = this.#core.queues;
    for (const { log, first, end } of operation.runs) {
      if (log.deleted) continue;
      for (let s = first; s < end; s++) live.remove(log.index.position(s), log.index.length(s));
    }
    this.undo(operation);
    operation.reject?.(error);
  }

  /** Removes the events and copies from memory, in reverse order. */
  undo(operation: AppendOperation): void {
    const { runs } = operation;
    for (let r = runs.length - 1; r >= 0; r--) {
      const { log, first, end } = runs[r] as Run;
      if (log.deleted || first === 0) continue;
      for (let s = first; s < end; s++) log.bytes -= log.index.length(s);
      if (first < log.index.end) log.batches?.truncate(log.index.endOffset(first) - 1);
      log.index.truncate(first);
    }
    this.#fanOut.abandon(operation.copies);
  }
}

/** The estimated size of an event, used to size the entry. */
function eventBytes({ body, origin, tags }: OutgoingMessage): number {
  let bytes = body.length + (origin?.bytes.length ?? 0);
  for (const [key, value] of tags ?? []) bytes += key.length + value.length;
  return bytes;
}

/** An append whose journal entry is pending. */
export class AppendOperation implements PendingOperation {
  position = -1;
  readonly runs: Run[];
  readonly results: AppendResult[] = [];
  readonly copies: Copies = { slots: [], queues: [], report: undefined };
  resolve: ((results: readonly AppendResult[]) => void) | undefined;
  reject: ((error: BrokerError) => void) | undefined;
  /** Set when some of its events are for other partitions. */
  parted: PartedEvents | undefined;
  /** The number of events if they came packed. Those have no entries in `results`. */
  packedCount = 0;
  readonly admitted: AdmittedBatch;
  readonly #appends: Appends;

  constructor(appends: Appends, runs: Run[], admitted: AdmittedBatch) {
    this.admitted = admitted;
    this.#appends = appends;
    this.runs = runs;
  }

  get size(): number {
    return this.results.length + this.packedCount;
  }

  outcome(): Promise<readonly AppendResult[]> {
    return new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }

  get slots(): readonly number[] {
    return this.copies.slots;
  }

  commit(): void {
    this.#appends.commit(this);
  }

  lose(error: BrokerError): void {
    this.#appends.lose(this, error);
  }
}
