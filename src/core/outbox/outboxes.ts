import { INTERNAL_PREFIX, type ChannelName } from '../channel-name.ts';
import type { CoreContext } from '../core-context.ts';
import type { EnqueueRecord } from '../records/records.ts';
import type { PeerPartitions } from '../ports/peer-partitions.ts';
import type { Channels } from '../queue/channels.ts';
import type { Queue } from '../queue/state/queue.ts';
import type { Senders } from './senders.ts';
import { Outbox } from './outbox.ts';
import { envelopeStart } from './outbox-messages.ts';

/** An outbox is a queue named with this prefix and the number of its target partition. */
const OUTBOX_PREFIX = `${INTERNAL_PREFIX}outbox.`;

/** The longest wait for delivery, so that an unavailable partition does not hold up callers here. */
export const DELIVERY_WAIT_MS = 2000;

/** Pairs of an outbox and the number of the last message to wait for in it. */
export type Awaited = readonly (readonly [Outbox, number])[];

interface Wait {
  /** Undefined while the messages to wait for are not known yet. */
  outboxMessages: Awaited | undefined;
  readonly end: () => void;
}

/** The outboxes of a partition, and the callers that wait for their messages to be delivered. */
export class Outboxes {
  readonly #core: CoreContext;
  readonly #peerPartitions: PeerPartitions;
  readonly #channels: Channels;
  readonly #byTarget = new Map<number, Outbox>();
  readonly #byQueue = new Map<Queue, Outbox>();
  readonly #waits = new Set<Wait>();
  #stopped = false;
  /** The deferred batch may contain outbox messages. */
  #aside = false;
  /** Outbox messages written since the start. */
  written = 0;
  /** Outbox messages waiting, as of the last commit or delivery. */
  outboxMessages = 0;

  constructor(core: CoreContext, peerPartitions: PeerPartitions, channels: Channels) {
    this.#core = core;
    this.#peerPartitions = peerPartitions;
    this.#channels = channels;
    for (const queue of core.queues.byName.values())
      if (queue.name.startsWith(OUTBOX_PREFIX))
        this.#adopt(Number(queue.name.slice(OUTBOX_PREFIX.length)), queue);
  }

  get size(): number {
    return this.#byTarget.size;
  }

  /** Returns the outbox queue for a partition, and creates it if needed. */
  queueFor(target: number): Queue {
    const known = this.#byTarget.get(target);
    if (known !== undefined) return known.queue;
    const queue = this.#channels.openInternal(`${OUTBOX_PREFIX}${String(target)}` as ChannelName);
    this.#adopt(target, queue);
    return queue;
  }

  #adopt(target: number, queue: Queue): void {
    const delivered = (): void => this.poll();
    const outbox = new Outbox(this.#core, { peerPartitions: this.#peerPartitions, target, queue, delivered });
    if (this.#stopped) outbox.stop();
    this.#byTarget.set(target, outbox);
    this.#byQueue.set(queue, outbox);
  }

  hasOutboxMessagesFor(target: number): boolean {
    return this.#byTarget.get(target)?.queue.empty === false;
  }

  get queues(): readonly Queue[] {
    return [...this.#byQueue.keys()];
  }

  hasMessageFor(channel: ChannelName): boolean {
    const { table } = this.#core.queues;
    const start = envelopeStart(channel);
    for (const queue of this.#byQueue.keys())
      for (let slot = queue.front; slot >= 0; slot = table.next(slot))
        if (table.extrasOf(slot).reRoutedFrom.startsWith(start)) return true;
    return false;
  }

  /** Numbers a message. Numbers must follow journal order, so deferred ones are flushed before others. */
  enter(queue: Queue, outboxMessage: { envelope: string; at: number; aside: boolean }): EnqueueRecord {
    if (this.#aside && !outboxMessage.aside) this.#core.pipeline.flushDeferred();
    this.#aside = outboxMessage.aside;
    (this.#byQueue.get(queue) as Outbox).writtenAt = ++this.written;
    // The terms of its arrival are in the envelope, and do not apply to the outbox.
    return {
      queue: queue.id,
      sequence: queue.groupedQueue.nextSequence++,
      enqueuedAt: outboxMessage.at,
      expiresAt: 0,
      delayedTo: 0,
      priority: 0,
      maxReceiveCount: 0,
      maxReceiveQueue: '',
      dedupId: '',
      reRoutedFrom: outboxMessage.envelope,
    };
  }

  sendersOf(queue: Queue): Senders {
    return (this.#byQueue.get(queue) as Outbox).senders;
  }

  isDelivered(queue: Queue, number: number): boolean {
    return (this.#byQueue.get(queue) as Outbox).isPast(number);
  }

  isOverdue(queue: Queue): boolean {
    return this.#byQueue.get(queue)?.isOverdue === true;
  }

  doubt(queue: Queue): void {
    const outbox = this.#byQueue.get(queue);
    if (outbox !== undefined) outbox.doubtful = true;
  }

  /** Recounts the messages, wakes the outboxes and ends finished waits. Call it after any change. */
  poll(): void {
    this.outboxMessages = 0;
    for (const outbox of this.#byTarget.values()) {
      this.outboxMessages += outbox.queue.ready;
      outbox.wake();
    }
    for (const wait of this.#waits)
      if (wait.outboxMessages !== undefined && arePast(wait.outboxMessages)) wait.end();
  }

  /** The current messages of the outboxes written to since `written` was `since` (default: all). */
  awaited(since = -1): Awaited {
    return [...this.#byTarget.values()]
      .filter((outbox) => outbox.writtenAt > since && !outbox.queue.empty)
      .map((outbox) => [outbox, outbox.lastNumber]);
  }

  /** Resolves on delivery or timeout; undefined if already delivered. A promise argument must not reject. */
  delivered(outboxMessages: Awaited | Promise<Awaited>): Promise<void> | undefined {
    const known = outboxMessages instanceof Promise ? undefined : outboxMessages;
    if (this.#stopped || (known !== undefined && arePast(known))) return undefined;
    const { timeouts, clock, scheduler } = this.#core;
    return new Promise((resolve) => {
      const timer = timeouts.set(clock.now() + DELIVERY_WAIT_MS, () => {
        this.#waits.delete(wait);
        resolve();
      });
      const end = (): void => {
        if (!this.#waits.delete(wait)) return;
        timeouts.cancel(timer);
        resolve();
      };
      const wait: Wait = { outboxMessages: known, end };
      this.#waits.add(wait);
      scheduler.poke();
      if (outboxMessages instanceof Promise)
        void outboxMessages.then((later) => {
          wait.outboxMessages = later;
          if (arePast(later)) end();
        });
    });
  }

  /** Stops delivering. Waiting messages stay in the journal for the next leader. */
  stop(): void {
    this.#stopped = true;
    for (const outbox of this.#byTarget.values()) outbox.stop();
    for (const wait of this.#waits) wait.end();
  }
}

function arePast(outboxMessages: Awaited): boolean {
  return outboxMessages.every(([outbox, number]) => outbox.isPast(number));
}
