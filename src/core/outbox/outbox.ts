import type { CoreContext } from '../core-context.ts';
import type { PeerPartitions } from '../ports/peer-partitions.ts';
import { notLeader } from '../ports/leadership.ts';
import { Bodies } from '../queue/state/bodies.ts';
import { Effects } from '../queue/state/effects.ts';
import type { Queue } from '../queue/state/queue.ts';
import { Senders } from './senders.ts';
import { encodeBatch, type OutboxMessage } from './outbox-messages.ts';

/** Limits per batch: messages, and bytes of contents and envelopes. A single message always fits. */
export const BATCH_MESSAGES_MAX = 1000;
export const BATCH_BYTES_MAX = 512 * 1024;

/** The pause after a failed batch. It doubles each time, up to the longest. */
const FIRST_PAUSE_MS = 20;
export const LONGEST_PAUSE_MS = 500;

interface Parts {
  readonly peerPartitions: PeerPartitions;
  readonly target: number;
  readonly queue: Queue;
  /** Called after a batch was delivered and removed. */
  readonly delivered: () => void;
}

/**
 * The outbox messages for one partition, and the loop that delivers them in order, one batch at a time. They
 * are not leased, because there is no other consumer, so a restart finds them in order. The target
 * deduplicates by number, so a message is sent only once it and all lower numbers are durable.
 */
export class Outbox {
  readonly #core: CoreContext;
  readonly #parts: Parts;
  readonly #bodies: Bodies;
  readonly #effects: Effects;
  readonly queue: Queue;
  readonly senders = new Senders();
  /** The value of `Outboxes.written` when this outbox last received a message. */
  writtenAt = 0;
  /** Some of its messages may not be durable yet. */
  doubtful = false;
  /** A batch is being delivered, or the pause after a failed one is running. */
  #busy = false;
  #stopped = false;
  #pauseMs = 0;
  /** The last number at the start, or when a delivery last failed. */
  #overdueUpTo: number;

  constructor(core: CoreContext, parts: Parts) {
    this.#core = core;
    this.#parts = parts;
    this.queue = parts.queue;
    this.#overdueUpTo = this.lastNumber;
    this.#bodies = new Bodies(core);
    this.#effects = new Effects(core.pipeline);
  }

  get lastNumber(): number {
    return this.queue.groupedQueue.nextSequence - 1;
  }

  /**
   * Whether the outbox holds messages from before the start or before a failed delivery. Their senders may believe that they
   * have arrived.
   */
  get isOverdue(): boolean {
    return this.queue.ready > 0 && !this.isPast(this.#overdueUpTo);
  }

  /** Whether no message up to this number is still waiting or being enqueued. */
  isPast(number: number): boolean {
    const { front, arriving } = this.queue;
    return front < 0 ? arriving === 0 : this.#core.queues.table.sequence(front) > number;
  }

  /** Starts delivering, if messages are waiting and no batch is in progress. */
  wake(): void {
    if (this.#busy || this.#stopped || this.queue.ready === 0) return;
    this.#busy = true;
    this.#deliverFront().then(
      () => {
        this.#pauseMs = 0;
        this.#goOn();
      },
      (caught: unknown) => {
        if (this.senders.refuse(caught)) this.#goOn();
        else this.#pause(caught);
      },
    );
  }

  stop(): void {
    this.#stopped = true;
  }

  #goOn(): void {
    this.#busy = false;
    this.wake();
  }

  #pause(caught: unknown): void {
    if (this.#stopped) return;
    const { timeouts, clock, scheduler, log } = this.#core;
    this.#overdueUpTo = this.lastNumber;
    const before = this.#pauseMs;
    this.#pauseMs = Math.min(Math.max(before * 2, FIRST_PAUSE_MS), LONGEST_PAUSE_MS);
    // Warn once, and not for the brief failures while a partition moves or creates a queue.
    if (before < LONGEST_PAUSE_MS && this.#pauseMs === LONGEST_PAUSE_MS)
      log.warn('Failed to forward outbox messages to their partition; retrying', {
        target: this.#parts.target,
        error: String(caught),
      });
    timeouts.set(clock.now() + this.#pauseMs, () => this.#goOn());
    scheduler.poke();
  }

  async #deliverFront(): Promise<void> {
    const { peerPartitions, target } = this.#parts;
    this.#requireLeadership();
    while (this.doubtful) await this.#durable();
    const slots = this.#front();
    const outboxMessages = await this.#read(slots);
    this.#requireLeadership();
    await peerPartitions.deliver(target, encodeBatch({ source: peerPartitions.partition, outboxMessages }));
    // If leadership was lost, the next leader delivers them again and the target drops the duplicates.
    this.#requireLeadership();
    this.#effects.remove(
      this.queue.groupedQueue,
      outboxMessages.map(({ number }) => number),
    );
    for (const slot of slots) this.#core.queues.remove(this.queue, slot);
    this.senders.delivered(outboxMessages.at(-1)?.number ?? 0);
    this.#parts.delivered();
  }

  #requireLeadership(): void {
    if (this.#stopped || !this.#core.leadership.held) throw notLeader();
  }

  #durable(): Promise<void> {
    this.doubtful = false;
    return new Promise((resolve, reject) => {
      const lose = (error: Error): void => {
        this.doubtful = true;
        reject(error);
      };
      this.#core.pipeline.whenDurable({ position: -1, commit: resolve, lose });
    });
  }

  #front(): number[] {
    const { table } = this.#core.queues;
    const slots: number[] = [];
    const positions = new Set<number>();
    let bytes = 0;
    for (let slot = this.queue.front; slot >= 0; slot = table.next(slot)) {
      bytes += table.extrasOf(slot).reRoutedFrom.length;
      if (!positions.has(table.position(slot))) bytes += table.length(slot);
      if (slots.length === BATCH_MESSAGES_MAX || (slots.length > 0 && bytes > BATCH_BYTES_MAX)) break;
      positions.add(table.position(slot));
      slots.push(slot);
    }
    return slots;
  }

  async #read(slots: readonly number[]): Promise<OutboxMessage[]> {
    const { table } = this.#core.queues;
    const contents = new Map<number, Uint8Array>();
    const outboxMessages: OutboxMessage[] = [];
    for (const slot of slots) {
      const position = table.position(slot);
      // Copy it, because peeked bytes may be reused while the next body is read.
      const content =
        contents.get(position) ?? Buffer.from(this.#bodies.peek(slot) ?? (await this.#bodies.read(slot)));
      contents.set(position, content);
      const number = table.sequence(slot);
      const envelope = this.senders.envelopeOf(number, table.extrasOf(slot).reRoutedFrom);
      outboxMessages.push({ number, at: table.enqueuedAt(slot), envelope, content });
    }
    return outboxMessages;
  }
}
