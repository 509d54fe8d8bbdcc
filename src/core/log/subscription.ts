import type { Holder } from '../../base/memory/holder.ts';
import { BrokerError } from '../errors.ts';
import type { EventLog } from './event-log.ts';
import type { LogEvent, LogSubscription, SubscribeRequest, SubscriberLag } from '../log-types.ts';
import type { SubscriberSample } from '../progress-types.ts';

/** What a subscription needs of the service. */
export interface SubscriptionHost {
  readonly request: Pick<SubscribeRequest, 'consumer' | 'connection' | 'unacknowledged'>;
  /** Who is charged for the events. */
  memory(): Holder;
  read(log: EventLog, from: number, limits: { max: number; maxBytes: number }): Promise<readonly LogEvent[]>;
  /** Called with the events that `next` returns. */
  delivered(events: readonly LogEvent[]): void;
  saveCursor(log: EventLog, name: string, sequence: number): void;
  /** False while leadership is in doubt. No events are returned then. */
  mayAnswer(): boolean;
  /** Calls `wake` when `mayAnswer` should be checked again. */
  askAgain(wake: () => void): void;
}

/** Most bytes that one `next` returns. The first event is always allowed. */
const NEXT_BYTES_MAX = 8 * 1024 * 1024;

export class Subscription implements LogSubscription {
  readonly #log: EventLog;
  readonly #host: SubscriptionHost;
  readonly durable: string | undefined;
  /** 0 until the start has been looked up. */
  #next = 0;
  #missed = 0;
  /** Set if the start has to be looked up in the store. */
  readonly #started: Promise<unknown> | undefined;
  #wake: (() => void) | undefined;
  #closed = false;

  constructor(
    log: EventLog,
    host: SubscriptionHost,
    start: { next: number | Promise<number>; durable: string | undefined },
  ) {
    this.#log = log;
    this.#host = host;
    if (typeof start.next === 'number') this.#next = start.next;
    else this.#started = start.next.then((next) => (this.#next = next));
    // `next` reports the failure.
    this.#started?.catch(() => undefined);
    this.durable = start.durable;
    log.subscriptions.add(this);
  }

  /** Undefined for the broker's own readers. */
  get lag(): SubscriberLag | undefined {
    const { consumer, unacknowledged } = this.#host.request;
    if (consumer === undefined) return undefined;
    const unread = this.#log.lastSequence + 1 - Math.max(this.#next, this.#log.firstSequence);
    return { consumer, events: Math.max(unread, 0) + (unacknowledged?.() ?? 0) };
  }

  /** Undefined for the broker's own readers, and until its start is known. */
  get sample(): SubscriberSample | undefined {
    const { consumer, connection } = this.#host.request;
    if (consumer === undefined || this.#next === 0) return undefined;
    const nextSequence = Math.max(this.#next, this.#log.firstSequence);
    const missed = this.#missed + nextSequence - this.#next;
    return { identity: this, consumer, connection, nextSequence, missed };
  }

  get nextSequence(): number {
    return this.#next;
  }

  async next(max: number): Promise<readonly LogEvent[]> {
    if (this.#started !== undefined) await this.#started;
    if (this.#wake !== undefined)
      throw new BrokerError(
        'precondition',
        'The subscription is already being read; it allows one reader at a time',
      );
    for (;;) {
      await this.#untilReadable(max > 0);
      if (this.#log.deleted) throw new BrokerError('not-found', `Log '${this.#log.name}' was deleted`);
      if (this.#closed) return [];
      // Skip the events that retention has dropped meanwhile.
      const from = Math.max(this.#next, this.#log.firstSequence);
      if (max === 0) return [];
      const end = this.#log.lastSequence + 1;
      const memory = this.#host.memory();
      const events = await memory.readWithin(NEXT_BYTES_MAX, (maxBytes) =>
        this.#host.read(this.#log, from, { max, maxBytes }),
      );
      memory.dispatched(events.reduce((bytes, { message }) => bytes + message.body.length, 0));
      // This leader may have been fenced during the read, or the log paused.
      if (!this.#host.mayAnswer() || this.#log.settings.pausedAt !== undefined) continue;
      this.#missed += from - this.#next;
      const last = events[events.length - 1];
      this.#next = last === undefined ? Math.max(from, end) : last.sequence + 1;
      // All unread events were damaged, aborted or dropped. Keep waiting, because [] would mean closed.
      if (last === undefined) continue;
      this.#host.delivered(events);
      return events;
    }
  }

  /** Waits until an event may be returned, the subscription closes, or the log is deleted. */
  async #untilReadable(isDelivery: boolean): Promise<void> {
    for (;;) {
      if (this.#closed || this.#log.deleted) return;
      const mayAnswer = this.#host.mayAnswer();
      const isPaused = isDelivery && this.#log.settings.pausedAt !== undefined;
      if (mayAnswer && !isPaused && this.#log.lastSequence >= this.#next) return;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        if (!mayAnswer) this.#host.askAgain(resolve);
      });
      this.#wake = undefined;
    }
  }

  /** New events are durable, or the log has new settings or is gone. */
  wake(): void {
    this.#wake?.();
  }

  advance(sequence: number): void {
    if (this.durable === undefined || this.#log.deleted) return;
    if (sequence <= (this.#log.cursors.get(this.durable) ?? -1)) return;
    this.#host.saveCursor(this.#log, this.durable, sequence);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#log.subscriptions.delete(this);
    this.wake();
  }
}
