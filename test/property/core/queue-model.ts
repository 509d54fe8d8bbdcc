import type { DeadLetterReason, QueueSettings } from '../../../src/core/queue-types.ts';
import { DEFAULT_QUEUE_SETTINGS } from '../../../src/core/queue-types.ts';

/** One message as the rules say it should be. Times are Unix ms; 0 = none. */
export interface ModelMessage {
  readonly text: string;
  channel: string;
  state: 'arriving' | 'ready' | 'delayed' | 'inFlight';
  /** Deliveries that count. */
  count: number;
  /** All deliveries so far. It identifies the lease. */
  attempt: number;
  priority: number;
  enqueuedAt: number;
  expiresAt: number;
  delayedTo: number;
  leaseEndsAt: number;
  max: number;
  maxQueue: string;
  reRoutedFrom: string;
  /** Learnt from the broker, because the rules say only that sequences rise. 0 means not seen yet. */
  sequence: number;
  /** The message was delivered before, so its message group is blocked while it is delayed. */
  wasOut: boolean;
  /** Its lease began before a restart, and no client has extended it since. */
  hasUnknownHolder?: boolean;
  /** It was delivered but is not durable yet. */
  early?: boolean;
  readonly bodyBytes: number;
}

export interface ModelSend {
  readonly text: string;
  readonly channel: string;
  readonly bodyBytes: number;
  readonly delayMs: number;
  readonly expirationMs: number;
  readonly priority: number;
  readonly maxReceiveCount: number;
  readonly maxReceiveQueue: string;
  readonly dedupId: string | undefined;
}

export type ModelOutcome = 'stored' | 'duplicate' | 'not-found' | 'limit';

/** What counts against a queue's limits, and how many more messages its waiting receivers will take. */
interface Load {
  messages: number;
  bytes: number;
  demand: number;
}

/** The queue that a channel belongs to: itself, or the queue of a message group. */
export function baseOf(channel: string): string {
  const at = channel.indexOf('.g.');
  return at < 0 ? channel : channel.slice(0, at);
}

export function isGroup(channel: string): boolean {
  return channel.includes('.g.');
}

/** The next time at which a message changes state without a call. */
function dueAt(m: ModelMessage): number {
  if (m.state === 'delayed') return m.delayedTo;
  if (m.state === 'inFlight') return m.leaseEndsAt > 0 ? m.leaseEndsAt : Infinity;
  return m.state === 'ready' && m.expiresAt > 0 ? m.expiresAt : Infinity;
}

function bodyBytesOf(one: ModelSend): number {
  return Math.max(one.bodyBytes, one.text.length + 1);
}

function bytesOf(messages: readonly ModelMessage[]): number {
  return messages.reduce((sum, { bodyBytes }) => sum + bodyBytes, 0);
}

/** A model of queues that applies their rules directly and synchronously, without a journal, lists or counters. */
export class QueueModel {
  now: number;
  /** Commits are held back: what needs the journal stays `arriving`. */
  held = false;
  readonly queues = new Map<string, QueueSettings>();
  readonly messages = new Map<string, ModelMessage>();
  /** In order of arrival. */
  arriving: ModelMessage[] = [];
  /** Channels that got messages, and so may be over their limits. */
  readonly #grown = new Set<string>();
  /** The texts of the messages that have been ready in bounded channels since `startStep`, in dispatch order. */
  readonly #lines = new Map<string, string[]>();
  /** When each deduplication id was first accepted, by grouped queue and id. */
  readonly dedup = new Map<string, Map<string, { at: number; text: string }>>();
  /** The texts of a channel's ready messages in dispatch order, as last seen in the broker. Overflow drops from the front. */
  order: (channel: string) => readonly string[] = () => [];
  /** How many messages the receivers that wait at a channel would take now. */
  demand: (channel: string) => number = () => 0;

  constructor(now: number) {
    this.now = now;
  }

  create(name: string, settings: Partial<QueueSettings>): void {
    this.queues.set(name, { ...DEFAULT_QUEUE_SETTINGS, ...settings });
    this.dedup.set(name, new Map());
  }

  drop(name: string): void {
    for (const m of [...this.messages.values()]) if (baseOf(m.channel) === name) this.remove(m);
    this.queues.delete(name);
    this.dedup.delete(name);
  }

  settings(channel: string): QueueSettings {
    return this.queues.get(baseOf(channel))!;
  }

  exists(channel: string): boolean {
    const base = this.queues.get(baseOf(channel));
    return base !== undefined && (!isGroup(channel) || base.subChannelMarks.includes('.g.'));
  }

  in(channel: string): ModelMessage[] {
    return [...this.messages.values()].filter((m) => m.channel === channel);
  }

  inGroupedQueue(base: string): ModelMessage[] {
    return [...this.messages.values()].filter((m) => baseOf(m.channel) === base);
  }

  remove(m: ModelMessage): void {
    this.messages.delete(m.text);
    this.arriving = this.arriving.filter((other) => other !== m);
  }

  send(batch: readonly ModelSend[], allOrNothing: boolean): ModelOutcome[] {
    const loads = new Map<string, Load>();
    const outcomes = batch.map((one): ModelOutcome => {
      if (!this.exists(one.channel)) return 'not-found';
      const base = baseOf(one.channel);
      const load = loads.get(base) ?? this.#loadOf(base);
      loads.set(base, load);
      if (this.#full(one, load)) {
        this.#refuse(one);
        return 'limit';
      }
      if (load.demand > 0) load.demand--;
      else {
        load.messages++;
        load.bytes += bodyBytesOf(one);
      }
      return 'stored';
    });
    if (allOrNothing && outcomes.some((o) => o !== 'stored'))
      return outcomes.map((o) => (o === 'stored' ? 'limit' : o));
    batch.forEach((one, i) => {
      if (outcomes[i] !== 'stored') return;
      const known = this.#known(one);
      if (known) outcomes[i] = 'duplicate';
      else this.#accept(one);
    });
    return outcomes;
  }

  /** A message refused on arrival may be copied to the dead-letter target. */
  #refuse(one: ModelSend): void {
    const { overflow, deadLetter } = this.settings(one.channel);
    if (overflow !== 'reject-dead-letter' || deadLetter?.reasons.includes('overflow') !== true) return;
    this.moveToDeadLetter(this.#accept(one), 'overflow');
  }

  /** Messages that waiting receivers will take need no room. They count with the average size. */
  #loadOf(channel: string): Load {
    const waiting = this.in(channel).filter((m) => m.state === 'ready' || m.state === 'arriving');
    const demand = this.settings(channel).pausedAt === undefined ? this.demand(channel) : 0;
    const messages = Math.max(waiting.length - demand, 0);
    const bytes = messages > 0 ? (bytesOf(waiting) * messages) / waiting.length : 0;
    return { messages, bytes, demand: Math.max(demand - waiting.length, 0) };
  }

  #full(one: ModelSend, load: Load): boolean {
    const { overflow, maxLength, maxLengthBytes } = this.settings(one.channel);
    if (overflow === 'drop-head') return false;
    const isFull = maxLength > 0 && load.messages >= maxLength;
    return isFull || (maxLengthBytes > 0 && load.bytes + bodyBytesOf(one) > maxLengthBytes);
  }

  #known(one: ModelSend): boolean {
    const { dedupWindowMs } = this.settings(one.channel);
    if (one.dedupId === undefined || dedupWindowMs === 0) return false;
    const known = this.dedup.get(baseOf(one.channel))?.get(one.dedupId);
    return known !== undefined && known.at + dedupWindowMs > this.now;
  }

  #accept(one: ModelSend): ModelMessage {
    const settings = this.settings(one.channel);
    const { messageTtlMs: ttl, maxPriority, dedupWindowMs } = settings;
    const own = one.expirationMs;
    const life = own > 0 && ttl > 0 ? Math.min(own, ttl) : Math.max(own, ttl);
    const m: ModelMessage = {
      text: one.text,
      channel: one.channel,
      state: 'arriving',
      count: 0,
      attempt: 0,
      priority: Math.min(one.priority, maxPriority),
      enqueuedAt: this.now,
      expiresAt: life > 0 ? this.now + one.delayMs + life : 0,
      delayedTo: one.delayMs > 0 ? this.now + one.delayMs : 0,
      leaseEndsAt: 0,
      max: one.maxReceiveCount,
      maxQueue: one.maxReceiveQueue,
      reRoutedFrom: '',
      sequence: 0,
      wasOut: false,
      bodyBytes: bodyBytesOf(one),
    };
    this.messages.set(m.text, m);
    this.arriving.push(m);
    if (one.dedupId !== undefined && dedupWindowMs > 0) {
      this.dedup.get(baseOf(one.channel))!.set(one.dedupId, { at: this.now, text: one.text });
    }
    return m;
  }

  /**
   * Completes the uncommitted enqueues. Called after each step unless commits are held. With `memoryOnly`, only those
   * that need no disk.
   */
  land(memoryOnly = false): void {
    const landed = this.arriving.filter((m) => !memoryOnly || !this.settings(m.channel).durable);
    this.arriving = this.arriving.filter((m) => !landed.includes(m));
    for (const m of landed) {
      if (m.delayedTo > this.now) {
        m.state = 'delayed';
        continue;
      }
      this.#makeReady(m, false);
    }
  }

  /** Marks a message as ready because it was dispatched while it was still being enqueued. */
  landEarly(text: string): void {
    const m = this.messages.get(text);
    if (m?.state !== 'arriving') return;
    this.arriving = this.arriving.filter((other) => other !== m);
    m.state = 'ready';
    m.early = true;
  }

  /** From now on, `order` decides which messages are ready in each channel. */
  startStep(): void {
    this.#lines.clear();
  }

  /** After a start, any queue may be over its limits. */
  lookAtAll(): void {
    this.startStep();
    for (const m of this.messages.values()) if (this.#dropsHead(m.channel)) this.#grown.add(m.channel);
  }

  #dropsHead(channel: string): boolean {
    const { overflow, maxLength, maxLengthBytes } = this.settings(channel);
    return overflow === 'drop-head' && maxLength + maxLengthBytes > 0;
  }

  /** Makes a message ready, at the tail of its queue or before the first one with a higher sequence. */
  #makeReady(m: ModelMessage, oldPlace: boolean): void {
    if (this.#dropsHead(m.channel)) {
      const line = this.#line(m.channel);
      const numberOf = (text: string): number => this.messages.get(text)?.sequence || Infinity;
      const before = oldPlace ? line.findIndex((text) => numberOf(text) > m.sequence) : -1;
      const isLast = before < 0 || numberOf(line.at(-1)!) < m.sequence;
      line.splice(isLast ? line.length : before, 0, m.text);
      this.#grown.add(m.channel);
    }
    m.state = 'ready';
  }

  /** A channel's dispatch order, without the messages that have left it. */
  #line(channel: string): string[] {
    const line = this.#lines.get(channel) ?? [...this.order(channel)];
    const left = line.filter((text) => {
      const m = this.messages.get(text);
      return m?.channel === channel && m.state === 'ready';
    });
    this.#lines.set(channel, left);
    return left;
  }

  /** Drops the overflow that remains after the waiting receivers were served. Returns true if it dropped any. */
  trim(): boolean {
    const grown = [...this.#grown];
    this.#grown.clear();
    let dropped = false;
    for (const channel of grown) if (this.#trim(channel)) dropped = true;
    return dropped;
  }

  #trim(channel: string): boolean {
    if (!this.exists(channel) || !this.#dropsHead(channel)) return false;
    const { maxLength, maxLengthBytes } = this.settings(channel);
    const line = this.#line(channel).map((text) => this.messages.get(text)!);
    let dropped = false;
    for (;;) {
      const over =
        (maxLength > 0 && line.length > maxLength) || (maxLengthBytes > 0 && bytesOf(line) > maxLengthBytes);
      const head = over ? line.shift() : undefined;
      if (head === undefined) return dropped;
      dropped = true;
      this.moveToDeadLetter(head, 'overflow');
    }
  }

  /** Removes the enqueues of a failed commit. Moved messages stay in their new queue. */
  lose(texts: ReadonlySet<string>): void {
    for (const text of texts) {
      const m = this.messages.get(text);
      if (m?.state === 'arriving') this.remove(m);
      for (const ids of this.dedup.values())
        for (const [id, known] of ids) if (known.text === text) ids.delete(id);
    }
  }

  overLimit(m: ModelMessage): boolean {
    const limit = m.max > 0 ? m.max : (this.settings(m.channel).deadLetter?.maxReceiveCount ?? 0);
    return limit > 0 && m.count >= limit;
  }

  moveToDeadLetter(m: ModelMessage, reason: DeadLetterReason): void {
    const { deadLetter } = this.settings(m.channel);
    if (reason === 'max-receives' && m.max > 0) {
      if (m.maxQueue === '') this.remove(m);
      else this.move(m, m.maxQueue, reason);
      return;
    }
    const target = deadLetter?.reasons.includes(reason) === true ? deadLetter.target : undefined;
    if (target === undefined) this.remove(m);
    else if ('channel' in target) this.move(m, target.channel, reason);
    else if (target.route === 'test:nowhere') this.remove(m);
    else this.move(m, target.route.slice('test:'.length), 'expired');
  }

  move(m: ModelMessage, to: string, reason: DeadLetterReason | 'moved'): void {
    if (!this.queues.has(baseOf(to))) this.create(to, {});
    const target = this.settings(to);
    const from = m.channel;
    const suffix =
      isGroup(from) && target.subChannelMarks.includes('.g.') ? from.slice(baseOf(from).length) : '';
    m.channel = to + suffix;
    m.reRoutedFrom = from;
    m.count = 0;
    m.attempt = 0;
    if (reason !== 'moved') {
      m.max = 0;
      m.maxQueue = '';
    }
    m.delayedTo = 0;
    m.enqueuedAt = this.now;
    const latest = target.messageTtlMs > 0 ? this.now + target.messageTtlMs : 0;
    if (reason === 'expired' || m.expiresAt === 0) m.expiresAt = latest;
    else if (latest > 0) m.expiresAt = Math.min(m.expiresAt, latest);
    m.priority = Math.min(m.priority, target.maxPriority);
    m.leaseEndsAt = 0;
    m.wasOut = false;
    m.sequence = 0;
    m.state = 'arriving';
    if (target.durable) this.arriving.push(m);
    else this.#makeReady(m, false);
  }

  /** Advances time, and applies each deadline when it is due. */
  tick(ms: number): void {
    const end = this.now + ms;
    for (;;) {
      const next = Math.min(...[...this.messages.values()].map(dueAt));
      if (next > end) break;
      this.now = Math.max(this.now, next);
      this.#sweep();
    }
    this.now = end;
  }

  #sweep(): void {
    const expired = new Map<string, ModelMessage[]>();
    for (const m of [...this.messages.values()]) {
      if (m.state === 'delayed' && m.delayedTo <= this.now) {
        const keepsPlace = isGroup(m.channel) || m.wasOut;
        // A message that joins a queue at that time gets the next sequence number.
        if (!keepsPlace) m.sequence = 0;
        this.#makeReady(m, keepsPlace);
      } else if (m.state === 'inFlight' && m.leaseEndsAt > 0 && m.leaseEndsAt <= this.now) {
        const base = baseOf(m.channel);
        expired.set(base, [...(expired.get(base) ?? []), m]);
      }
      if (m.state === 'ready' && m.expiresAt > 0 && m.expiresAt <= this.now)
        this.moveToDeadLetter(m, 'expired');
    }
    for (const [base, messages] of expired)
      this.requeue(messages, {
        to: this.settings(base).expiredLeaseTo,
        delayMs: 0,
        uncounted: false,
        // A restart never takes the last delivery, also when the lease ends after it.
        spared: messages.filter((m) => m.hasUnknownHolder === true && this.overLimit(m)),
      });
  }

  /** Requeues messages of one grouped queue together. The overflow is dropped before any receiver is served. */
  requeue(
    messages: readonly ModelMessage[],
    how: { to: 'origin' | 'tail'; delayMs: number; uncounted: boolean; spared?: readonly ModelMessage[] },
  ): void {
    const counts = (m: ModelMessage): boolean => !how.uncounted && how.spared?.includes(m) !== true;
    const back: ModelMessage[] = [];
    for (const m of [...messages].sort((a, b) => a.sequence - b.sequence)) {
      if (m.expiresAt > 0 && m.expiresAt <= this.now) this.moveToDeadLetter(m, 'expired');
      else if (counts(m) && this.overLimit(m)) this.moveToDeadLetter(m, 'max-receives');
      else back.push(m);
    }
    for (const m of back) {
      if (!counts(m)) m.count = Math.max(0, m.count - 1);
      m.leaseEndsAt = 0;
      if (how.delayMs === 0) continue;
      m.delayedTo = this.now + how.delayMs;
      m.state = 'delayed';
    }
    if (how.delayMs > 0) return;
    const toTail = (m: ModelMessage): boolean => how.to === 'tail' && !isGroup(m.channel);
    // Requeued to their old places, the last one first.
    for (const m of back.filter((one) => !toTail(one)).reverse()) this.#makeReady(m, true);
    for (const m of back.filter(toTail)) {
      m.sequence = 0;
      this.#makeReady(m, false);
    }
    for (const channel of new Set(back.map((m) => m.channel))) this.#trim(channel);
  }

  /** Applies a restart: in-memory messages are gone, and leases without expiry have lost their holder. */
  restart(): void {
    for (const [name, settings] of [...this.queues]) if (!settings.durable) this.drop(name);
    this.startStep();
    const endless = [...this.messages.values()].filter((m) => m.state === 'inFlight' && m.leaseEndsAt === 0);
    for (const m of endless.sort((a, b) => a.sequence - b.sequence)) {
      // Messages leave their queue at the first sweep, once the routers are registered.
      if (m.expiresAt > 0 && m.expiresAt <= this.now) m.leaseEndsAt = this.now;
      else {
        // A restart never takes the last delivery.
        if (this.overLimit(m)) m.count--;
        this.#makeReady(m, true);
      }
    }
    // The requeued messages may exceed a limit.
    this.trim();
  }

  /** Whether a channel is blocked: an ordered message group dispatches nothing while one of its messages is outstanding, and a paused queue nothing at all. */
  locked(channel: string): boolean {
    if (this.exists(channel) && this.settings(channel).pausedAt !== undefined) return true;
    if (!isGroup(channel)) return false;
    return this.in(channel).some((m) => m.state === 'inFlight' || (m.state === 'delayed' && m.wasOut));
  }
}
