import { NumberMap } from '../../base/number-map.js';

/** Whose message it is; may be waiting to be told that it is safe. */
export interface EarlySender {
  /** A holder is done with one of its messages. */
  acknowledged(): void;
  /** Others want one of its messages, and may have it when it is durable. */
  awaited(): void;
}

/** One message that somebody has before it is durable, or that is to leave with an entry that is not. */
export class EarlyDelivery {
  readonly #waits: (() => void)[] = [];
  #acknowledged = false;
  #sender: EarlySender | undefined;

  /** `sender` is told from here on, and of what was before. */
  tell(sender: EarlySender): void {
    this.#sender = sender;
    if (this.#acknowledged) sender.acknowledged();
    else if (this.#waits.length > 0) sender.awaited();
  }

  acknowledge(): void {
    this.#acknowledged = true;
    this.#sender?.acknowledged();
  }

  /** Runs `then` once the message is durable, or gone. */
  wait(then: () => void): void {
    this.#waits.push(then);
    this.#sender?.awaited();
  }

  end(): void {
    for (const then of this.#waits.splice(0)) then();
  }
}

/**
 * Messages handed out before they are durable, by slot (ADR-0015), and those acknowledged in an entry that is not durable. Their holders
 * may acknowledge them at once; whatever would let others have them waits.
 */
export class EarlyDeliveries {
  readonly #bySlot = new NumberMap<EarlyDelivery>();
  readonly #leaving = new NumberMap<EarlyDelivery>();

  get size(): number {
    return this.#bySlot.size + this.#leaving.size;
  }

  begin(slot: number): EarlyDelivery {
    const delivery = new EarlyDelivery();
    this.#bySlot.set(slot, delivery);
    return delivery;
  }

  /** Whether `delivery` is of the message that has the slot now: the one it was made for may be gone. */
  isOf(slot: number, delivery: EarlyDelivery): boolean {
    return this.#bySlot.get(slot) === delivery;
  }

  at(slot: number): EarlyDelivery | undefined {
    return this.#bySlot.get(slot) ?? this.#leaving.get(slot);
  }

  /** The message in the slot goes when an entry is durable that is being written. */
  leave(slot: number): EarlyDelivery {
    const delivery = this.#leaving.get(slot) ?? new EarlyDelivery();
    this.#leaving.set(slot, delivery);
    return delivery;
  }

  /** That entry was lost. */
  stay(slot: number, delivery: EarlyDelivery): void {
    if (this.#leaving.get(slot) !== delivery) return;
    this.#leaving.delete(slot);
    delivery.end();
  }

  /** The slot is free. */
  forget(slot: number): void {
    this.end(slot);
    const leaving = this.#leaving.get(slot);
    if (leaving !== undefined) this.stay(slot, leaving);
  }

  /** The message in the slot is durable. */
  end(slot: number): void {
    const delivery = this.#bySlot.get(slot);
    if (delivery === undefined) return;
    this.#bySlot.delete(slot);
    delivery.end();
  }
}
