import { realTime } from '../../base/clock.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { BrokerError } from '../../core/errors.ts';
import {
  FORGET_POSITION,
  type LogEvent,
  type LogSubscription,
  type StartPosition,
} from '../../core/log-types.ts';
import { estimateBatch } from './batch-memory.ts';
import type { RouteParts } from './parts.ts';
import { positionName, startTimeOf, type RouteRecord } from './records.ts';

/** How long memory stays reserved for an event from another node, which may have only transaction markers left. */
const PROBE_MS = 250;

/** A route's position in one log. It learns that events are waiting without reading them, and keeps none. */
export class LogPosition {
  readonly log: ChannelName;
  /** Events may be waiting. */
  isReadable = false;
  readonly #parts: RouteParts;
  readonly #record: RouteRecord;
  readonly #onChange: (error?: BrokerError) => void;
  /** The stored position cannot exclude what a log stores before a `start` in the future. */
  readonly #notBefore: number;
  readonly #closing = new AbortController();
  /** Undefined after an error, until the next `open`. */
  #subscription: LogSubscription | undefined;
  /** The sequence to read next; 0 until it is known. */
  #next = 0;

  constructor(
    parts: RouteParts,
    record: RouteRecord,
    log: ChannelName,
    onChange: (error?: BrokerError) => void,
  ) {
    this.log = log;
    this.#parts = parts;
    this.#record = record;
    this.#onChange = onChange;
    const { start } = record.definition;
    this.#notBefore = Math.min(startTimeOf(start), startTimeOf(record.passedStart ?? start));
  }

  get backlog(): number {
    const { broker, clock } = this.#parts;
    const stats = this.isReadable && clock.now() >= this.#notBefore ? broker.logStats(this.log) : undefined;
    return stats === undefined
      ? 0
      : Math.max(0, stats.lastSequence + 1 - Math.max(this.#next, stats.firstSequence));
  }

  get estimatedBytes(): number {
    const stats = this.#parts.broker.logStats(this.log);
    return estimateBatch(stats?.bytes, stats?.events);
  }

  /** Subscribes at the stored position, unless it has already. */
  open(): void {
    if (this.#subscription === undefined) void this.#watch();
  }

  /** The next events, which come again until `advance` passes them. */
  async read(max: number, maxBytes: number): Promise<readonly LogEvent[]> {
    const { broker } = this.#parts;
    const request = { channel: this.log, fromSequence: this.#next, max, maxBytes };
    const end = this.#lastSequence;
    const page = await broker.readLog(request);
    const due = page.filter(({ storedAt }) => storedAt >= this.#notBefore);
    if (due.length > 0) return due;
    // Only early events, markers or aborted records were left.
    const skipped = page.at(-1)?.sequence ?? end;
    if (skipped >= this.#next) {
      this.advance(skipped);
      return [];
    }
    // Another node's log may be longer than was known, or be a new one.
    await broker.refresh([this.log]);
    if (this.#lastSequence < this.#next) {
      this.reset();
      this.open();
    }
    return [];
  }

  /** After a transfer, the log has this position already. */
  advance(sequence: number): void {
    this.#subscription?.advance(sequence);
    this.#next = Math.max(this.#next, sequence + 1);
    if (this.#next <= this.#lastSequence) return;
    this.#unsubscribe();
    this.open();
  }

  /** After this, the stored position says where to go on. */
  reset(): void {
    this.#unsubscribe();
    this.#next = 0;
  }

  close(isRemoved: boolean): void {
    if (isRemoved) {
      this.open();
      this.#subscription?.advance(FORGET_POSITION);
    }
    this.#closing.abort();
    this.reset();
  }

  get #lastSequence(): number {
    return this.#parts.broker.logStats(this.log)?.lastSequence ?? 0;
  }

  #unsubscribe(): void {
    this.#subscription?.close();
    this.#subscription = undefined;
    this.isReadable = false;
  }

  /** Never rejects. */
  async #watch(): Promise<void> {
    let subscription: LogSubscription | undefined;
    try {
      subscription = this.#subscription = this.#parts.broker.subscribe({
        channel: this.log,
        start: startOf(this.#record),
        durable: positionName(this.#record),
      });
      await subscription.next(0);
      const next = subscription.nextSequence ?? (this.#next || (await this.#probe(subscription)));
      if (this.#subscription !== subscription) return;
      this.#next = next;
      this.isReadable = true;
      this.#onChange();
    } catch (error) {
      if (this.#subscription !== subscription) return;
      this.reset();
      this.#onChange(BrokerError.from(error));
    }
  }

  /** Another node tells a position only by sending its event. */
  async #probe(subscription: LogSubscription): Promise<number> {
    const { batchMemory, clock } = this.#parts;
    const reservation = await batchMemory.reserve(this.estimatedBytes, this.#closing.signal);
    const timer = realTime(clock).after(PROBE_MS, () => reservation?.release());
    try {
      const [event] = await subscription.next(1);
      if (event === undefined) throw new BrokerError('unavailable', 'Its log has closed.');
      return event.sequence;
    } finally {
      timer.cancel();
      reservation?.release();
    }
  }
}

/** A time also covers the logs and partitions that are created later. */
function startOf({ createdAt, definition: { start = 'new' } }: RouteRecord): StartPosition {
  if (start === 'first') return { from: 'first' };
  return { from: 'time', time: start === 'new' ? createdAt : startTimeOf(start) };
}
