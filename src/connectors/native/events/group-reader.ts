import { Slice } from '../../../base/slices.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { LogEvent, LogSubscription, StartPosition, SubscribeRequest } from '../../../core/log-types.ts';
import { NATIVE_LIMITS } from '../limits.ts';
import { requireWholeLog, subscribeToWholeLog } from '../../kit/whole-logs.ts';

/** One stream that takes events. */
export interface ReaderMember {
  /** Resolves to true when the member can take more events, or to false if it is gone. */
  ready(): Promise<boolean>;
  /** Resolves to true when all events were taken, or to false if the member left first. */
  deliver(events: readonly LogEvent[]): Promise<boolean>;
  /** Ends the member's stream with an error. */
  fail(caught: unknown): void;
}

export interface ReaderRequest {
  readonly channel: ChannelName;
  /** The name of the durable position. */
  readonly durable: string;
  readonly copiedFrom?: SubscribeRequest['copiedFrom'];
  /** The position is not stored, and its name only identifies the reader. */
  readonly isTransient?: boolean;
  /** The client, or its group, as message events name it. */
  readonly consumer?: string | undefined;
  /** Who is charged for the events. Absent for a group, whose members come and go. */
  readonly connection?: SubscribeRequest['connection'];
  readonly start: StartPosition;
  /** Several members share the position, and each event goes to one of them. Otherwise a second member is refused. */
  readonly isShared: boolean;
  /** The error text for a second member. */
  readonly takenText: string;
}

/**
 * The readers of Events Store channels. There is one for each durable position, with one member or,
 * for a group, several.
 */
export class GroupReaders {
  readonly #broker: Broker;
  readonly #readers = new Map<string, Reader>();

  constructor(broker: Broker) {
    this.#broker = broker;
  }

  /** Resolves when no reader on this node holds the position. */
  whenFree(request: ReaderRequest): Promise<void> {
    return this.#readers.get(this.#keyOf(request))?.closed ?? Promise.resolve();
  }

  /**
   * Adds a member and returns the function that removes it. Throws `already-exists` if the position
   * is not shared and has a member.
   */
  join(request: ReaderRequest, member: ReaderMember): () => void {
    const key = this.#keyOf(request);
    let reader = this.#readers.get(key);
    if (reader === undefined) {
      reader = new Reader(this.#subscribe(request), () => void this.#readers.delete(key));
      this.#readers.set(key, reader);
    } else if (request.isShared) requireWholeLog(this.#broker, request.channel);
    else throw new BrokerError('already-exists', request.takenText);
    return reader.add(member);
  }

  #keyOf(request: ReaderRequest): string {
    return `${this.#broker.resolve(request.channel)} ${request.durable}`;
  }

  #subscribe(request: ReaderRequest): LogSubscription {
    try {
      return subscribeToWholeLog(this.#broker, {
        channel: request.channel,
        start: request.start,
        durable: request.isTransient === true ? undefined : request.durable,
        copiedFrom: request.copiedFrom,
        consumer: request.consumer,
        connection: request.connection,
        createMissing: true,
      });
    } catch (caught) {
      const error = BrokerError.from(caught);
      throw error.kind === 'already-exists' ? new BrokerError('already-exists', request.takenText) : error;
    }
  }
}

interface Part {
  readonly events: readonly LogEvent[];
  isTaken: boolean;
}

/**
 * Reads one subscription in parts for its members. A part goes to the next idle member, and to
 * another one if that member leaves first. The position never passes the oldest part that has not
 * been taken, so no event is skipped.
 */
class Reader {
  readonly closed: Promise<void>;
  readonly #subscription: LogSubscription;
  readonly #onClosed: () => void;
  #resolveClosed: () => void = () => undefined;
  /** Members without a pending delivery, longest idle first. */
  readonly #idle: ReaderMember[] = [];
  readonly #members = new Set<ReaderMember>();
  /** The parts that the position has not passed yet, oldest first. */
  #parts: Part[] = [];
  /** Parts that wait for a member: new ones, and those whose member left. */
  readonly #waiting: Part[] = [];
  readonly #slice = new Slice();
  #isPumping = false;
  #isClosed = false;

  constructor(subscription: LogSubscription, onClosed: () => void) {
    this.#subscription = subscription;
    this.#onClosed = onClosed;
    this.closed = new Promise((resolve) => (this.#resolveClosed = resolve));
  }

  add(member: ReaderMember): () => void {
    this.#members.add(member);
    this.#idle.push(member);
    void this.#pump();
    return () => this.#remove(member);
  }

  #remove(member: ReaderMember): void {
    if (!this.#members.delete(member)) return;
    const place = this.#idle.indexOf(member);
    if (place >= 0) this.#idle.splice(place, 1);
    if (this.#members.size === 0) this.#close();
  }

  #close(): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#subscription.close();
    this.#onClosed();
    this.#resolveClosed();
  }

  async #pump(): Promise<void> {
    if (this.#isPumping) return;
    this.#isPumping = true;
    try {
      while (!this.#isClosed && this.#idle.length > 0) {
        this.#dispatchWaiting();
        if (this.#idle.length === 0) return;
        const part = await this.#next();
        if (part === undefined) return;
        if (this.#slice.isSpent()) await this.#slice.next();
        // The idle members may have left or become busy during the read.
        this.#waiting.push(part);
      }
      this.#dispatchWaiting();
    } catch (caught) {
      for (const member of this.#members) member.fail(caught);
      this.#close();
    } finally {
      this.#isPumping = false;
    }
  }

  #dispatchWaiting(): void {
    while (this.#waiting.length > 0) {
      const member = this.#idle.shift();
      const part = member === undefined ? undefined : this.#waiting.shift();
      if (member === undefined || part === undefined) return;
      void this.#dispatch(part, member);
    }
  }

  async #next(): Promise<Part | undefined> {
    // Parts shrink as members are added, so that the events are spread over all of them.
    const max = Math.max(1, Math.floor(NATIVE_LIMITS.eventsPerRead / Math.max(1, this.#members.size)));
    const events = await this.#subscription.next(max);
    if (events.length === 0) {
      if (this.#isClosed) return undefined;
      throw new BrokerError('unavailable', 'This node no longer serves the channel. Subscribe again');
    }
    const part = { events, isTaken: false };
    this.#parts.push(part);
    return part;
  }

  async #dispatch(part: Part, member: ReaderMember): Promise<void> {
    part.isTaken = await member.deliver(part.events).catch(() => false);
    if (part.isTaken) {
      this.#advance();
      if (this.#members.has(member) && (await member.ready())) this.#idle.push(member);
    } else {
      this.#waiting.unshift(part);
      this.#remove(member);
    }
    // The pump may be waiting for new events, and a returned part must not wait for that.
    if (this.#isPumping) this.#dispatchWaiting();
    else void this.#pump();
  }

  #advance(): void {
    let sequence = 0;
    while (this.#parts[0]?.isTaken === true) {
      sequence = this.#parts.shift()?.events.at(-1)?.sequence ?? sequence;
    }
    if (sequence > 0) this.#subscription.advance(sequence);
  }
}
