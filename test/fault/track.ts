import type { Timeline } from './timeline.js';

interface Fate {
  readonly startedAt: number;
  /** Whether it must exist after a restart: it was confirmed, and no acknowledgement was sent. */
  required: boolean;
  /** Whether an acknowledgement was sent. The message may then be gone, or may return. */
  acking: boolean;
  /**
   * The time by which the broker had read an acknowledgement within the lease. The message must not return in this run.
   */
  takenAt: number | undefined;
  /** Whether the broker confirmed a durable deletion. The message must never return, however many kills follow. */
  deleted: boolean;
  /**
   * The earliest end of its lease in this run of the broker, in Unix ms. Undefined if it was not received in this run.
   */
  heldUntil: number | undefined;
  /** Whether it has been received during the current drain. */
  drained: boolean;
}

/** A receiver's lease, during which no other receiver may get the message. */
export interface Hold {
  /** The message was not dispatched before this time, in Unix ms on the broker's clock. */
  readonly since: number;
  /** Infinity means until the connection ends. */
  readonly leaseMs: number;
}

export interface TrackOptions {
  readonly name: string;
  readonly timeline: Timeline;
  /** Unix ms. */
  readonly now?: () => number;
}

/** A guarantee was broken. */
export class Violation extends Error {
  override readonly name = 'Violation';
}

/**
 * Tracks the messages of one queue by number, and checks the broker's guarantees for them.
 *
 * - A received message may be delivered again only after a kill, or once its lease may have ended. Stalls do not excuse
 *   an earlier redelivery.
 * - An acknowledgement counts if the broker read it before the lease could have ended. The message must then not return
 *   in this run, nor in a later run once a send that began afterwards has been confirmed.
 * - A late or possibly unread acknowledgement decides nothing. Such a message, like one whose send was not confirmed,
 *   may or may not exist after the next kill. The next check that empties the queue decides: a message that has not
 *   arrived by then must never arrive.
 */
export class Track {
  readonly name: string;
  readonly #timeline: Timeline;
  readonly #now: () => number;
  readonly #fates = new Map<number, Fate>();
  /** For each message that must never return: why, and after which kill that was decided. */
  readonly #settled = new Map<number, string>();
  #killed = 0;
  #next = 0;
  #draining = false;
  #open = 0;
  /** For the summary. */
  confirmedTotal = 0;
  reappeared = 0;
  lapsed = 0;

  constructor({ name, timeline, now = () => Date.now() }: TrackOptions) {
    this.name = name;
    this.#timeline = timeline;
    this.#now = now;
  }

  /** The number of messages that may still be delivered. */
  get size(): number {
    return this.#fates.size;
  }

  /** Starts a send and returns the message's number. */
  send(): number {
    const sequence = this.#next++;
    this.#fates.set(sequence, {
      startedAt: this.#timeline.now(),
      required: false,
      acking: false,
      takenAt: undefined,
      deleted: false,
      heldUntil: undefined,
      drained: false,
    });
    return sequence;
  }

  confirm(sequence: number): void {
    const fate = this.#fates.get(sequence);
    if (fate === undefined) throw new Violation(`${this.name}: ${sequence} was confirmed and never sent`);
    this.#timeline.confirmed(fate.startedAt);
    fate.required = !fate.acking;
    this.confirmedTotal++;
  }

  /**
   * Records a delivery, and throws if it is not allowed. Returns true if it is a redelivery in this run, after the
   * lease may have ended.
   */
  receive(sequence: number, hold: Hold): boolean {
    const fate = this.#fates.get(sequence);
    if (fate === undefined) {
      const how = this.#settled.get(sequence) ?? 'it was never sent';
      throw new Violation(
        `${this.name}: ${sequence} is gone for good and came back; ${how}, this is after kill ${this.#killed}`,
      );
    }
    if (fate.deleted)
      throw new Violation(`${this.name}: ${sequence} came again after its deletion was confirmed`);
    if (fate.takenAt !== undefined) {
      throw new Violation(`${this.name}: ${sequence} came again after its acknowledgement was taken`);
    }
    const again = fate.heldUntil !== undefined;
    if (fate.heldUntil !== undefined && this.#now() < fate.heldUntil) {
      throw new Violation(`${this.name}: ${sequence} came twice before its lease can have ended`);
    }
    fate.heldUntil = hold.since + hold.leaseMs;
    if (again) this.lapsed++;
    else if (fate.acking) this.reappeared++;
    if (this.#draining && !fate.drained) {
      fate.drained = true;
      if (fate.required) this.#open--;
    }
    return again;
  }

  /** Records that an acknowledgement is about to be sent. From now on the message may be gone, or may return. */
  acking(sequence: number): void {
    const fate = this.#fates.get(sequence);
    if (fate === undefined) return;
    fate.acking = true;
    fate.required = false;
  }

  /** The broker has read the acknowledgement by now. It counts unless the lease may have ended before. */
  acked(sequence: number): void {
    const fate = this.#fates.get(sequence);
    if (fate === undefined) return;
    this.acking(sequence);
    if (fate.heldUntil !== undefined && this.#now() < fate.heldUntil) fate.takenAt = this.#timeline.now();
  }

  /** The broker has confirmed a deletion that it promises to be durable, as on FIFO queues. */
  deleted(sequence: number): void {
    const fate = this.#fates.get(sequence);
    if (fate === undefined) return;
    this.acking(sequence);
    fate.deleted = true;
  }

  /**
   * Records a kill. Messages whose removal is known to be durable must never return, and other acknowledged ones may.
   */
  killed(): void {
    this.#draining = false;
    this.#killed++;
    for (const [sequence, fate] of this.#fates) {
      fate.heldUntil = undefined;
      if (fate.required) continue;
      const isSettled = fate.takenAt !== undefined && this.#timeline.proves(fate.takenAt);
      fate.takenAt = undefined;
      if (fate.deleted) this.#settle(sequence, 'its deletion was confirmed');
      else if (isSettled) this.#settle(sequence, 'its acknowledgement was taken');
    }
  }

  #settle(sequence: number, why: string): void {
    this.#fates.delete(sequence);
    this.#settled.set(sequence, `${why}, which was settled after kill ${this.#killed}`);
  }

  /** Starts a check that receives all messages, until `finishDrain`. */
  beginDrain(): void {
    this.#draining = true;
    this.#open = 0;
    for (const fate of this.#fates.values()) {
      fate.drained = false;
      if (fate.required) this.#open++;
    }
  }

  /** Whether all required messages have arrived. */
  get complete(): boolean {
    return this.#open === 0;
  }

  /**
   * Call this when the broker reports the queue as empty. Throws if a required message has not arrived. Any other
   * message that has not arrived is not in the store, so it must not arrive in a later run either.
   */
  finishDrain(): void {
    const missing = [...this.#fates].filter(([, fate]) => fate.required && !fate.drained).map(([one]) => one);
    if (missing.length > 0) {
      const some = missing.slice(0, 10).join(', ');
      throw new Violation(`${this.name}: ${missing.length} confirmed messages are lost: ${some}`);
    }
    for (const [sequence, { drained }] of this.#fates)
      if (!drained) this.#settle(sequence, 'it did not come when its queue was emptied');
    this.#draining = false;
  }
}

/** Checks that numbers rise within each group: FIFO groups, ordering keys, whole queues. */
export class OrderCheck {
  readonly #name: string;
  readonly #last = new Map<string, number>();

  constructor(name: string) {
    this.#name = name;
  }

  /** `again` means that this is a redelivery after the lease ended, so the group continues from this message. */
  receive(group: string, sequence: number, again = false): void {
    const last = this.#last.get(group) ?? -1;
    if (sequence < last && !again) {
      throw new Violation(`${this.#name} ${group}: ${sequence} came after ${last}`);
    }
    this.#last.set(group, sequence);
  }
}
