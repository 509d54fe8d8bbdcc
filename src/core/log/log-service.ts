import { channelNameProblem, isInternal, type ChannelName } from '../channel-name.ts';
import { NOT_HELD_RETRY_MS, type CoreContext } from '../core-context.ts';
import { BrokerError } from '../errors.ts';
import type { OutgoingMessage } from '../message.ts';
import { mintIdOf } from '../message-codec.ts';
import { EntryWriter } from '../records/entry-writer.ts';
import { ChannelKind, RecordType, writeOpenChannel } from '../records/records.ts';
import type { AdmittedBatch } from '../queue/enqueue/admitted-batch.ts';
import type { PreparedEvents } from '../queue/enqueue/plan.ts';
import type { QueueService } from '../queue/queue-service.ts';
import { Appends } from './appends.ts';
import { BatchService } from './batches/batch-service.ts';
import { readCommitted } from './batches/committed-records.ts';
import { setCursor, EventLog, isBatchLog } from './event-log.ts';
import { countLogDrops } from './log-drops.ts';
import { contentOf } from './held-copies.ts';
import { Rewinds } from './rewinds.ts';
import { Subscription, type SubscriptionHost } from './subscription.ts';
import {
  DEFAULT_LOG_SETTINGS,
  INHERITED_LOG_SETTINGS,
  type AppendOptions,
  type AppendResult,
  type FanOutTarget,
  type LogEvent,
  type LogReadRequest,
  type LogSettings,
  type LogStats,
  type LogSubscription,
  type StartPosition,
  type SubscribeRequest,
  type PackedEvents,
} from '../log-types.ts';
import { isReporting } from '../queue/reports/reporting.ts';
import { reportRead } from './append-reports.ts';
import { preparePositions, writePosition } from './positions.ts';
import { keyAtTime, readEvents } from './event-reads.ts';
import { IndexPages } from './pages/index-pages.ts';
import { PageWriter } from './pages/page-writer.ts';
import { Retention } from './retention.ts';
import { WindowService } from './windows/window-service.ts';

const OPENING_ARENA_BYTES = 16 * 1024;

/** All operations on logs of one partition. */
export class LogService {
  readonly #core: CoreContext;
  readonly #queues: QueueService;
  readonly byId = new Map<number, EventLog>();
  readonly byName = new Map<string, EventLog>();
  readonly #writer = new EntryWriter(OPENING_ARENA_BYTES);
  readonly pages: IndexPages;
  readonly writer: PageWriter;
  readonly #retention: Retention;
  readonly #appends: Appends;
  readonly rewinds: Rewinds;
  readonly batches: BatchService;
  readonly windows: WindowService;

  constructor(core: CoreContext, queues: QueueService) {
    this.#core = core;
    this.#queues = queues;
    this.pages = new IndexPages(core);
    this.writer = new PageWriter(core, this.pages);
    this.#appends = new Appends(core, queues, this);
    this.rewinds = new Rewinds(core, queues, this);
    this.windows = new WindowService({
      core,
      pages: this.pages,
      appends: this.#appends,
      admission: queues.admission,
    });
    this.batches = new BatchService(core, queues.admission, this);
    queues.channels.logs = this.byName;
    queues.connectLogs(
      {
        has: (name) => this.find(name) !== undefined,
        nameOf: (name) => this.find(name)?.name ?? name,
        forward: (events, from, ended) => this.#appends.forward(events, from, ended),
      },
      {
        events: (events, admitted) => this.prepare(events, admitted),
        positions: (moves) => preparePositions(moves, (name) => this.find(name)),
      },
    );
    this.#retention = new Retention(core, this);
  }

  find(name: ChannelName): EventLog | undefined {
    return this.byName.get(name) ?? this.byName.get(this.#queues.channels.resolve(name));
  }

  adopt(log: EventLog): EventLog {
    if (log.settings.inherited === true)
      log.settings = { ...log.settings, ...this.#core.limits.logRetention };
    log.mintId = mintIdOf(log.id, this.#core.queues.directory.partition);
    log.index.total = this.pages.tails;
    this.#core.queues.directory.meter?.(log, log.name);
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
    const log = this.#record(this.create(name, settings), settings);
    this.#core.onChannelOpened?.(name);
    return log;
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
    this.pages.dropAll(log);
    for (let s = log.index.first; s < log.index.end; s++) this.#unlive(log, s);
    // Empty the index, so that a pending append has nothing to undo if its write fails.
    log.index.truncate(log.index.first);
    log.bytes = 0;
    log.setMeter(undefined);
    this.byId.delete(log.id);
    if (this.byName.get(log.name) === log) this.byName.delete(log.name);
    this.#retention.forget(log);
    this.windows.forget(log);
    for (const subscription of log.subscriptions) subscription.wake();
    log.batches?.wake();
  }

  #unlive(log: EventLog, sequence: number): void {
    this.#core.queues.live.remove(log.index.position(sequence), log.index.length(sequence));
  }

  append(events: readonly OutgoingMessage[], options: AppendOptions): Promise<readonly AppendResult[]> {
    return this.#appends.append(events, options);
  }

  appendPacked(events: PackedEvents): Promise<unknown> {
    return this.#appends.appendPacked(events);
  }

  /** See `Appends.along`. */
  prepare(events: readonly OutgoingMessage[], admitted: AdmittedBatch): PreparedEvents {
    return this.#appends.prepare(events, admitted);
  }

  /** Finds a log. A missing one throws `not-found` unless `createMissing`. */
  forAppend(name: ChannelName, createMissing: boolean): EventLog {
    const log = this.find(name);
    if (log !== undefined) return log;
    if (!createMissing) throw new BrokerError('not-found', `Log '${name}' does not exist`);
    return this.open(this.#queues.channels.resolve(name), INHERITED_LOG_SETTINGS);
  }

  appended(log: EventLog): void {
    this.#retention.appended(log);
  }

  /** See `Retention.apply`. */
  retain(log: EventLog): void {
    this.#retention.apply(log);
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
    const key = keyAtTime(this.pages, log, before);
    if (typeof key === 'number') {
      this.dropBefore(log, Math.min(key, log.endKey));
      return;
    }
    // Drop only whole pages now, because what may be dropped can change while the page is read. The next call finds the page
    // in the cache.
    key.catch(() => undefined);
    this.dropBefore(log, log.pages.findLast(({ lastStoredAt }) => lastStoredAt < before)?.end ?? 0);
  }

  /** Drops the events or records before `key`, and journals that. */
  dropBefore(log: EventLog, key: number): void {
    if (key <= log.firstKey) return;
    this.trim(log, key);
    const w = this.#core.pipeline.deferred(32);
    w.u8(isBatchLog(log) ? RecordType.batchTrim : RecordType.logTrim);
    w.u32(log.id);
    w.u64(key);
  }

  /** Applies a logTrim or batchTrim record in memory. A batch that holds `key` stays whole. */
  trim(log: EventLog, key: number): void {
    log.batches?.trim(key);
    log.pagedFrom = Math.max(log.pagedFrom, key);
    this.pages.trim(log);
    this.pages.trimTail(log, log.index.atOffset(key));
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
    const kept =
      durable === undefined
        ? undefined
        : (log.cursors.get(durable) ?? log.cursors.get(request.copiedFrom ?? durable));
    const begin = (first: number): number => {
      if (durable !== undefined && !log.cursors.has(durable)) this.#saveCursor(log, durable, first - 1);
      return first;
    };
    const start = kept === undefined ? this.#startOf(log, request.start) : kept + 1;
    const next = typeof start === 'number' ? begin(start) : start.then(begin);
    const { leadership, timeouts, clock, scheduler } = this.#core;
    const host: SubscriptionHost = {
      request,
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
    return new Subscription(log, host, { next, durable });
  }

  #startOf(log: EventLog, start: StartPosition): number | Promise<number> {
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
        return this.#sequenceAt(log, start.time);
      case 'delta':
        return this.#sequenceAt(log, this.#core.clock.now() - start.deltaMs);
    }
  }

  #saveCursor(log: EventLog, name: string, sequence: number): void {
    setCursor(log, name, sequence);
    writePosition(this.#core.pipeline.deferred(32 + name.length * 3), log, name, sequence);
  }

  read(log: EventLog, from: number, limits: { max: number; maxBytes: number }): Promise<readonly LogEvent[]> {
    const source = { core: this.#core, pages: this.pages };
    return isBatchLog(log) ? readCommitted(source, log, from, limits) : readEvents(source, log, from, limits);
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

  sequenceAt(name: ChannelName, time: number): number | Promise<number> {
    return this.#sequenceAt(this.#require(name), time);
  }

  #sequenceAt(log: EventLog, time: number): number | Promise<number> {
    const key = keyAtTime(this.pages, log, time);
    return typeof key === 'number' ? log.sequenceOfKey(key) : key.then((found) => log.sequenceOfKey(found));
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
      ...(log.batches && { committedRecords: log.batches.committedRecords }),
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
    this.#retention.stop();
    for (const log of this.byId.values()) {
      for (const subscription of [...log.subscriptions]) subscription.close();
      log.batches?.wake();
    }
  }
}
