import type { ChannelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';
import { FORGET_POSITION, type LogEvent, type LogSubscription } from '../../core/log-types.js';
import { BATCH, type Result, type RouteBatch, type RouteMessage, type RouteSource } from './ends.js';
import { messageOfEvent, type Reading } from './message.js';
import { routeLabel, type RouteRecord } from './records.js';

/** The partitions share the size of a batch, but each reads at least this many events at a time. */
const PAGE_EVENTS_MIN = 16;

interface Partition {
  readonly log: ChannelName;
  readonly index: number;
  /** Undefined after an error, until the next `take`. */
  subscription: LogSubscription | undefined;
  /** The events of the last page that the route has not finished. The next page is read when there are none. */
  unfinished: readonly LogEvent[];
  /** The sequence of the last page's last event. */
  end: number;
}

/** Reads a log, or the partitions of a topic. Each log stores the route's position, which therefore is deleted with it. */
export class LogReader implements RouteSource {
  readonly #reading: Reading;
  readonly #record: RouteRecord;
  readonly #partitions: readonly Partition[];
  #error: BrokerError | undefined;
  #wake: (() => void) | undefined;
  /** Where the next batch begins, so that every partition gets its turn. */
  #turn = 0;

  constructor(reading: Reading, record: RouteRecord, logs: readonly ChannelName[]) {
    this.#reading = reading;
    this.#record = record;
    this.#partitions = logs.map((log, index) => ({
      log,
      index,
      subscription: undefined,
      unfinished: [],
      end: 0,
    }));
    this.#subscribe();
  }

  async take(signal: AbortSignal): Promise<RouteBatch | undefined> {
    this.#subscribe();
    if (!signal.aborted && this.#error === undefined && !this.#partitions.some(hasEvents)) {
      const wake = (): void => this.#wake?.();
      signal.addEventListener('abort', wake);
      await new Promise<void>((resolve) => (this.#wake = resolve));
      signal.removeEventListener('abort', wake);
    }
    const error = this.#error;
    this.#error = undefined;
    const batch = this.#batch();
    if (batch === undefined && error !== undefined) throw error;
    return batch;
  }

  backlog(): number {
    const { broker } = this.#reading.parts;
    return this.#partitions.reduce(
      (sum, { log, unfinished, end }) =>
        unfinished.length === 0
          ? sum
          : sum + unfinished.length + Math.max(0, (broker.logStats(log)?.lastSequence ?? 0) - end),
      0,
    );
  }

  async close(isRemoved: boolean): Promise<void> {
    if (isRemoved) this.#subscribe();
    for (const partition of this.#partitions) {
      const { subscription } = partition;
      partition.subscription = undefined;
      if (isRemoved) subscription?.advance(FORGET_POSITION);
      subscription?.close();
    }
  }

  #subscribe(): void {
    for (const partition of this.#partitions) {
      if (partition.subscription !== undefined) continue;
      try {
        partition.subscription = this.#reading.parts.broker.subscribe({
          channel: partition.log,
          // A start time also covers the logs and partitions that are created later.
          start: { from: 'time', time: this.#record.createdAt },
          durable: `${routeLabel(this.#record)} ${this.#record.id}`,
        });
        void this.#read(partition);
      } catch (error) {
        this.#error = BrokerError.from(error);
      }
    }
  }

  /** Never rejects. */
  async #read(partition: Partition): Promise<void> {
    const { subscription } = partition;
    if (subscription === undefined) return;
    const max = Math.max(PAGE_EVENTS_MIN, Math.floor(BATCH.messagesMax / this.#partitions.length));
    const page = await subscription.next(max).catch((error: unknown) => BrokerError.from(error));
    if (partition.subscription !== subscription) return;
    if (page instanceof BrokerError || page.length === 0) {
      this.#error =
        page instanceof BrokerError ? page : new BrokerError('unavailable', 'Its log has closed.');
      subscription.close();
      partition.subscription = undefined;
    } else {
      partition.unfinished = page;
      partition.end = page.at(-1)?.sequence ?? 0;
    }
    this.#wake?.();
  }

  #batch(): RouteBatch | undefined {
    const taken = new Map<RouteMessage, LogEvent>();
    const partitions: Partition[] = [];
    const { length } = this.#partitions;
    let bytes = 0;
    const isFull = (): boolean => taken.size >= BATCH.messagesMax || bytes >= BATCH.bytesMax;
    for (let i = 0; i < length && !isFull(); i++) {
      const partition = this.#partitions[this.#turn++ % length] as Partition;
      if (hasEvents(partition)) partitions.push(partition);
      for (const event of partition.unfinished) {
        if (isFull()) break;
        taken.set(messageOfEvent(this.#reading, event, partition.index), event);
        bytes += event.message.body.length;
      }
    }
    if (taken.size === 0) return undefined;
    return {
      messages: [...taken.keys()],
      settle: async (results) => {
        const finished = new Set(Array.from(results.keys(), (message) => taken.get(message)));
        for (const partition of partitions) this.#advance(partition, finished);
        for (const [message, result] of results) this.#report(message, result);
      },
    };
  }

  #advance(partition: Partition, finished: ReadonlySet<LogEvent | undefined>): void {
    partition.unfinished = partition.unfinished.filter((event) => !finished.has(event));
    const [next] = partition.unfinished;
    partition.subscription?.advance(next === undefined ? partition.end : next.sequence - 1);
    if (next === undefined) void this.#read(partition);
  }

  /** Makes the events that the core makes when a queue's message is settled. */
  #report({ source, id }: RouteMessage, result: Result): void {
    const { events, clock } = this.#reading.parts;
    if (!events.isObserved && result.event !== 'dropped') return;
    const { reason, target, targetKind, copyId } = result;
    const at = clock.now();
    const consumer = routeLabel(this.#record);
    const details = {
      at,
      resource: source,
      resourceKind: 'log',
      messageId: id,
      consumer,
      reason,
      target,
    } as const;
    if (result.event === 'dropped') events.drop(result.dropReason, () => details);
    else events.report({ event: result.event, ...details });
    if (!copyId || target === undefined) return;
    const link = { messageId: copyId, parentId: id, source };
    events.report({ event: 'moved', at, resource: target, resourceKind: targetKind, ...link });
  }
}

function hasEvents({ unfinished }: Partition): boolean {
  return unfinished.length > 0;
}
