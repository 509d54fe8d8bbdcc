import type { ChannelName } from '../../core/channel-name.js';
import { BrokerError } from '../../core/errors.js';
import {
  FORGET_POSITION,
  type LogEvent,
  type LogSubscription,
  type StartPosition,
} from '../../core/log-types.js';
import {
  BATCH,
  type Result,
  type RouteBatch,
  type RouteSource,
  type Store,
  type Stored,
  type Taken,
} from './ends.js';
import { readTaken, tracedAs, type Reading } from './message.js';
import { positionName, routeLabel, type RouteRecord } from './records.js';
import type { SendOutcome } from '../../core/queue-types.js';

/** The partitions share the size of a batch, but each reads at least this many events at a time. */
const PAGE_EVENTS_MIN = 16;

interface Partition {
  readonly log: ChannelName;
  /** Its number and the number of partitions, if the log is one of a topic. */
  readonly place: readonly [number, number] | undefined;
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
    const { partitions, partition } = reading.resource;
    const count = partitions?.().length;
    this.#partitions = logs.map((log, index) => ({
      log,
      place: count === undefined ? undefined : [partition ?? index, count],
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
          start: startOf(this.#record),
          durable: positionName(this.#record),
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
      unsubscribe(partition);
    } else {
      partition.unfinished = page;
      partition.end = page.at(-1)?.sequence ?? 0;
    }
    this.#wake?.();
  }

  #batch(): RouteBatch | undefined {
    const messages: Taken[] = [];
    /** The partition of each message that is not finished. */
    const partitions: Partition[] = [];
    const { length } = this.#partitions;
    let bytes = 0;
    const isFull = (): boolean => messages.length >= BATCH.messagesMax || bytes >= BATCH.bytesMax;
    for (let i = 0; i < length && !isFull(); i++) {
      const partition = this.#partitions[this.#turn++ % length] as Partition;
      for (const event of partition.unfinished) {
        if (isFull()) break;
        messages.push(readTaken(this.#reading, event, partition.place));
        partitions.push(partition);
        bytes += event.message.body.length;
      }
      // One entry can advance only the positions of one journal.
      if (messages.length > 0 && this.#reading.parts.isPartitioned) break;
    }
    if (messages.length === 0) return undefined;
    return {
      messages,
      finish: async (results, store) => {
        const done = messages.length - partitions.length;
        const outcomes = await this.#advance(partitions.slice(0, results.length), store);
        partitions.splice(0, results.length);
        results.forEach((result, i) => this.#report((messages[done + i] as Taken).stored, result));
        return outcomes;
      },
      release: () => Promise.resolve(),
    };
  }

  /** Advances each partition by as many events as it is listed. */
  async #advance(listed: readonly Partition[], store: Store): Promise<readonly SendOutcome[]> {
    const counts = new Map<Partition, number>();
    for (const partition of listed) counts.set(partition, (counts.get(partition) ?? 0) + 1);
    const sequenceAt = ({ unfinished }: Partition, index: number): number =>
      (unfinished[index] as LogEvent).sequence;
    const positions = Array.from(counts, ([partition, count]) => ({
      channel: partition.log,
      durable: positionName(this.#record),
      first: sequenceAt(partition, 0),
      last: sequenceAt(partition, count - 1),
    }));
    const outcomes = await store({ transfer: { positions, reports: [] } }).catch((error: unknown) => {
      // An earlier attempt was stored after all, or the log is gone. The stored position says where to go on.
      const { kind } = BrokerError.from(error);
      if (kind === 'lease-lost' || kind === 'not-found')
        for (const partition of counts.keys()) unsubscribe(partition);
      throw error;
    });
    for (const [partition, count] of counts) {
      // During a rolling upgrade, the log's leader may not know transfers. Otherwise this changes nothing.
      partition.subscription?.advance(sequenceAt(partition, count - 1));
      partition.unfinished = partition.unfinished.slice(count);
      if (!hasEvents(partition)) void this.#read(partition);
    }
    return outcomes;
  }

  /** Makes the events that the core makes when a queue's message is settled. */
  #report(stored: Stored, result: Result): void {
    const { events, clock } = this.#reading.parts;
    if (!events.isObserved && result.event !== 'dropped') return;
    const { reason, target, targetKind, copyId } = result;
    const { source, parentId: id } = tracedAs(this.#reading.parts, stored);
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

function unsubscribe(partition: Partition): void {
  partition.subscription?.close();
  partition.subscription = undefined;
  partition.unfinished = [];
}

/** A time also covers the logs and partitions that are created later. */
function startOf({ createdAt, definition: { start = 'new' } }: RouteRecord): StartPosition {
  if (start === 'first') return { from: 'first' };
  return { from: 'time', time: start === 'new' ? createdAt : Date.parse(start) };
}
