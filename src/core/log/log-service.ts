import { DeadlineHeap } from '../../base/deadline-heap.js';
import type { ChannelName } from '../channel-name.js';
import { channelNameProblem, isInternal } from '../channel-name.js';
import { NOT_HELD_RETRY_MS, type CoreContext } from '../core-context.js';
import { BrokerError } from '../errors.js';
import type { OutgoingMessage } from '../message.js';
import { MessageView, mintIdOf } from '../message-codec.js';
import { readOrDamage } from '../queue/state/damaged-bodies.js';
import { EntryWriter } from '../records/entry-writer.js';
import { ChannelKind, RecordType, writeOpenChannel } from '../records/records.js';
import { DamagedBytes } from '../ports/journal.js';
import type { EventsAlong } from '../queue/enqueue/along.js';
import type { QueueService } from '../queue/queue-service.js';
import { Appends } from './appends.js';
import { BatchService } from './batches/batch-service.js';
import { readCommitted } from './batches/committed-records.js';
import { setAsideEvent } from './damaged-events.js';
import { setCursor, EventLog, isBatchLog, type BatchLog } from './event-log.js';
import { countLogDrops } from './log-drops.js';
import { contentOf } from './held-copies.js';
import { Rewinds } from './rewinds.js';
import { Subscription, type SubscriptionHost } from './subscription.js';
import type {
  AppendResult,
  FanOutTarget,
  LogEvent,
  LogReadRequest,
  LogSettings,
  LogStats,
  LogSubscription,
  StartPosition,
  SubscribeRequest,
} from '../log-types.js';
import { DEFAULT_LOG_SETTINGS, INHERITED_LOG_SETTINGS } from '../log-types.js';
import { isReporting } from '../queue/reports/reporting.js';
import { reportRead } from './append-reports.js';
import { positionsAlong, writePosition } from './positions.js';

const OPENING_ARENA_BYTES = 16 * 1024;

/** All operations on logs of one partition. */
export class LogService {
  readonly #core: CoreContext;
  readonly #queues: QueueService;
  readonly byId = new Map<number, EventLog>();
  readonly byName = new Map<string, EventLog>();
  readonly #writer = new EntryWriter(OPENING_ARENA_BYTES);
  /** By log id: when the log's oldest event passes its retention period. */
  readonly #ages = new DeadlineHeap();
  readonly #appends: Appends;
  readonly rewinds: Rewinds;
  readonly batches: BatchService;

  constructor(core: CoreContext, queues: QueueService) {
    this.#core = core;
    this.#queues = queues;
    this.#appends = new Appends(core, queues, this);
    this.rewinds = new Rewinds(core, queues, this);
    this.batches = new BatchService(core, queues.admission, this);
    queues.channels.logs = this.byName;
    queues.connectLogs(
      {
        has: (name) => this.find(name) !== undefined,
        nameOf: (name) => this.find(name)?.name ?? name,
        forward: (events, from, ended) => this.#appends.forward(events, from, ended),
      },
      {
        events: (events, isChecked, isMove) => this.#appends.along(events, isChecked, isMove),
        positions: (moves) => positionsAlong(moves, (name) => this.find(name)),
      },
    );
    core.scheduler.add({ deadlines: this.#ages, run: (now) => this.#sweep(now) });
  }

  find(name: ChannelName): EventLog | undefined {
    return this.byName.get(name) ?? this.byName.get(this.#queues.channels.resolve(name));
  }

  adopt(log: EventLog): EventLog {
    if (log.settings.inherited === true)
      log.settings = { ...this.#core.limits.logRetention, inherited: true };
    log.mintId = mintIdOf(log.id, this.#core.queues.directory.partition);
    this.byId.set(log.id, log);
    this.byName.set(log.name, log);
    return log;
  }

  /** Creates a log in memory. The caller journals it. */
  create(name: ChannelName, settings: LogSettings): EventLog {
    const fault = channelNameProblem(name);
    if (fault !== undefined) throw new BrokerError('invalid-argument', fault);
    if (this.byId.size >= this.#core.limits.queuesMax)
      throw new BrokerError(
        'limit',
        `Cannot create log '${name}': too many logs (limit ${this.#core.limits.queuesMax})`,
      );
    return this.adopt(new EventLog(this.#queues.channels.ids.take(), name, settings));
  }

  /** Creates a log at once, and journals it ahead of any record that refers to it. */
  open(name: ChannelName, settings: LogSettings): EventLog {
    return this.#record(this.create(name, settings), settings);
  }

  /** Like `open`, for an internal log, to which no limit applies. */
  openInternal(name: ChannelName): EventLog {
    const log = new EventLog(this.#queues.channels.ids.take(), name, DEFAULT_LOG_SETTINGS);
    return this.#record(this.adopt(log), DEFAULT_LOG_SETTINGS);
  }

  #record(log: EventLog, settings: LogSettings): EventLog {
    const w = this.#writer;
    w.begin(256);
    writeOpenChannel(w, {
      id: log.id,
      kind: ChannelKind.log,
      name: log.name,
      baseId: 0,
      settings: JSON.stringify(settings),
    });
    this.#core.pipeline.appendLasting(w, () => undefined);
    return log;
  }

  /** Like `drop`, for a deletion that someone has asked for now. */
  delete(log: EventLog): void {
    countLogDrops(this.#core, log, 'deleted', () => this.drop(log));
  }

  /** Deletes a log in memory; the caller has journaled it. */
  drop(log: EventLog): void {
    log.deleted = true;
    for (let s = log.index.first; s < log.index.end; s++) this.#unlive(log, s);
    // Leaves nothing for a pending append to undo if its write fails.
    log.index.truncate(log.index.first);
    log.bytes = 0;
    this.byId.delete(log.id);
    if (this.byName.get(log.name) === log) this.byName.delete(log.name);
    this.#ages.remove(log.id);
    for (const subscription of log.subscriptions) subscription.wake();
    log.batches?.wake();
  }

  #unlive(log: EventLog, sequence: number): void {
    this.#core.queues.live.remove(log.index.position(sequence), log.index.length(sequence));
  }

  append(
    events: readonly OutgoingMessage[],
    options: { readonly createMissing?: boolean },
  ): Promise<readonly AppendResult[]> {
    return this.#appends.append(events, options.createMissing === true);
  }

  /** See `Appends.admitted`. */
  admitted(event: OutgoingMessage): EventsAlong {
    return this.#appends.admitted(event);
  }

  /** Finds a log. A missing one throws `not-found` unless `createMissing`. */
  forAppend(name: ChannelName, createMissing: boolean): EventLog {
    const log = this.find(name);
    if (log !== undefined) return log;
    if (!createMissing) throw new BrokerError('not-found', `Log '${name}' does not exist`);
    return this.open(this.#queues.channels.resolve(name), INHERITED_LOG_SETTINGS);
  }

  /** Applies retention after an append. An age limit alone is checked by timer, not on every append. */
  appended(log: EventLog): void {
    const { retentionCount, retentionBytes } = log.settings;
    if (retentionCount > 0 || retentionBytes > 0 || this.#ages.of(log.id) === undefined) this.retain(log);
  }

  /** Drops the events that are beyond retention, and schedules the next check. */
  retain(log: EventLog): void {
    const { retentionCount, retentionBytes, retentionMs } = log.settings;
    if (retentionCount === 0 && retentionBytes === 0 && retentionMs === 0) return;
    const first = log.retainFrom(this.#core.clock.now());
    countLogDrops(this.#core, log, 'log-retention', () => this.dropBefore(log, first));
    if (retentionMs > 0 && log.index.first <= log.committed) {
      this.#ages.set(log.id, log.index.storedAt(log.index.first) + retentionMs);
    }
  }

  /** See `Broker.trimConsumed`. */
  trimConsumed(name: ChannelName, time: number): void {
    const log = this.#require(name);
    // A rewind may be about to restore any event.
    if (this.rewinds.active > 0) return;
    const { table } = this.#core.queues;
    let before = time;
    for (const target of log.targets) {
      const queue = this.#queues.channels.find(target.queue);
      if (queue === undefined) continue;
      const { slots, arriving, picked } = contentOf(this.#core, queue.groupedQueue);
      // A copy has the time of its event.
      for (const some of [slots, arriving, picked])
        for (const slot of some) before = Math.min(before, table.enqueuedAt(slot));
    }
    this.dropBefore(log, Math.min(log.index.atTime(before), log.committed + 1));
  }

  /** Drops the events before the sequence `first`, and journals that. */
  dropBefore(log: EventLog, first: number): void {
    if (first <= log.index.first) return;
    if (isBatchLog(log)) {
      this.dropOffsetsBefore(log, first > log.committed ? log.batches.end : log.index.endOffset(first - 1));
      return;
    }
    this.trim(log, first);
    const w = this.#core.pipeline.deferred(32);
    w.u8(RecordType.logTrim);
    w.u32(log.id);
    w.u64(first);
  }

  /** Drops the records of a batch log before `offset`, and journals that. */
  dropOffsetsBefore(log: BatchLog, offset: number): void {
    if (offset <= log.batches.start) return;
    this.trimOffsets(log, offset);
    const w = this.#core.pipeline.deferred(32);
    w.u8(RecordType.batchTrim);
    w.u32(log.id);
    w.u64(offset);
  }

  /** Applies a batchTrim record in memory. A batch that holds `offset` stays whole. */
  trimOffsets(log: BatchLog, offset: number): void {
    log.batches.trim(offset);
    this.trim(log, log.index.atOffset(offset));
  }

  /** Applies a logTrim record in memory. */
  trim(log: EventLog, first: number): void {
    for (let s = log.index.first; s < Math.min(first, log.index.end); s++) {
      this.#unlive(log, s);
      log.bytes -= log.index.length(s);
    }
    log.index.trim(first);
  }

  #sweep(now: number): void {
    for (let id = this.#ages.pop(now); id >= 0; id = this.#ages.pop(now)) {
      const log = this.byId.get(id);
      if (log !== undefined) this.retain(log);
    }
  }

  subscribe(request: SubscribeRequest): LogSubscription {
    const log = this.forAppend(request.channel, request.createMissing === true);
    const { durable } = request;
    if (durable !== undefined) {
      for (const other of log.subscriptions) {
        if (other.durable === durable) {
          throw new BrokerError(
            'already-exists',
            `Durable subscriber '${durable}' is already subscribed to '${log.name}'`,
          );
        }
      }
    }
    const kept = durable === undefined ? undefined : log.cursors.get(durable);
    const next = kept === undefined ? this.#startOf(log, request.start) : kept + 1;
    const { leadership, timeouts, clock, scheduler } = this.#core;
    const host: SubscriptionHost = {
      read: this.read.bind(this),
      delivered: (events) => {
        const { consumer } = request;
        if (consumer !== undefined && isReporting(this.#core)) reportRead(this.#core, log, events, request);
      },
      memory: () => this.#core.memory.connections.holderFor(request.connection),
      saveCursor: this.#saveCursor.bind(this),
      mayAnswer: () => leadership.held,
      askAgain: (wake) => {
        timeouts.set(clock.now() + NOT_HELD_RETRY_MS, wake);
        scheduler.poke();
      },
    };
    if (durable !== undefined && kept === undefined) this.#saveCursor(log, durable, next - 1);
    return new Subscription(log, host, { next, durable });
  }

  #startOf(log: EventLog, start: StartPosition): number {
    const first = log.firstSequence;
    switch (start.from) {
      case 'new':
        return log.lastSequence + 1;
      case 'first':
        return first;
      case 'last':
        return Math.max(first, log.lastSequence);
      case 'sequence':
        return Math.max(first, start.sequence);
      case 'time':
        return log.sequenceAt(start.time);
      case 'delta':
        return log.sequenceAt(this.#core.clock.now() - start.deltaMs);
    }
  }

  #saveCursor(log: EventLog, name: string, sequence: number): void {
    setCursor(log, name, sequence);
    writePosition(this.#core.pipeline.deferred(32 + name.length * 3), log, name, sequence);
  }

  async read(
    log: EventLog,
    from: number,
    limits: { max: number; maxBytes: number },
  ): Promise<readonly LogEvent[]> {
    if (isBatchLog(log)) return readCommitted(this.#core, log, from, limits);
    const out: LogEvent[] = [];
    let bytes = 0;
    let sequence = Math.max(from, log.index.first);
    while (out.length < limits.max && sequence <= log.committed) {
      const length = log.index.length(sequence);
      if (length === 0) {
        // Set aside as damaged.
        sequence++;
        continue;
      }
      if (out.length > 0 && bytes + length > limits.maxBytes) break;
      const storedAt = log.index.storedAt(sequence);
      const position = log.index.position(sequence);
      const payload =
        this.#core.journal.peek(position, length) ?? (await readOrDamage(this.#core, position, length));
      if (payload instanceof DamagedBytes) {
        setAsideEvent(this.#core, { log, sequence, position }, payload);
        // Retry this sequence: the event is now empty, trimmed or relocated.
        sequence = Math.max(sequence, log.index.first);
        if (log.deleted) break;
        continue;
      }
      out.push({
        channel: log.name,
        sequence,
        storedAt,
        message: new MessageView(payload, this.#core.translators),
      });
      bytes += length;
      // Retention may have dropped events during the read.
      sequence = Math.max(sequence + 1, log.index.first);
    }
    return out;
  }

  readLog(request: LogReadRequest): Promise<readonly LogEvent[]> {
    const log = this.#require(request.channel);
    const { fromSequence, max, maxBytes = Infinity, consumer } = request;
    const reading = this.read(log, fromSequence, { max, maxBytes });
    if (consumer === undefined) return reading;
    return reading.then((events) => {
      if (isReporting(this.#core)) reportRead(this.#core, log, events, request);
      return events;
    });
  }

  #require(name: ChannelName): EventLog {
    const log = this.find(name);
    if (log === undefined) throw new BrokerError('not-found', `Log '${name}' does not exist`);
    return log;
  }

  sequenceAt(name: ChannelName, time: number): number {
    return this.#require(name).sequenceAt(time);
  }

  setFanOut(name: ChannelName, targets: readonly FanOutTarget[]): void {
    this.#require(name).targets = targets;
  }

  stats(name: ChannelName): LogStats | undefined {
    const log = this.find(name);
    if (log === undefined) return undefined;
    const { firstSequence, lastSequence } = log;
    return {
      channel: log.name,
      settings: log.settings,
      firstSequence,
      lastSequence,
      events: lastSequence + 1 - firstSequence,
      bytes: log.bytes,
      subscriptions: log.subscriptions.size,
    };
  }

  /** See `Broker.channelNames`. */
  *unsortedNames(): Generator<ChannelName> {
    for (const { name } of this.byName.values()) if (!isInternal(name)) yield name;
  }

  names(prefix: string): readonly ChannelName[] {
    return [...this.byName.values()]
      .map((log) => log.name)
      .filter((name) => name.startsWith(prefix) && !isInternal(name))
      .sort();
  }

  /** Closes all subscriptions and ends all waits, at shutdown. */
  closeAll(): void {
    for (const log of this.byId.values()) {
      for (const subscription of [...log.subscriptions]) subscription.close();
      log.batches?.wake();
    }
  }
}
