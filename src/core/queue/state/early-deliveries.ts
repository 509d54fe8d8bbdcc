import { NumberMap } from '../../../base/number-map.ts';

/** The send that an early delivery belongs to, which may still be waiting for its answer. */
export interface EarlySender {
  /** A consumer has acknowledged one of its messages. */
  acknowledged(): void;
  /** An operation is waiting for one of its messages to become durable. */
  awaited(): void;
}

/** A message that was dispatched before it is durable, or acknowledged in an entry that is not durable. */
export class EarlyDelivery {
  readonly #waits: (() => void)[] = [];
  #acknowledged = false;
  #sender: EarlySender | undefined;

  /** Reports earlier and future events to `sender`. */
  tell(sender: EarlySender): void {
    this.#sender = sender;
    if (this.#acknowledged) sender.acknowledged();
    else if (this.#waits.length > 0) sender.awaited();
  }

  acknowledge(): void {
    this.#acknowledged = true;
    this.#sender?.acknowledged();
  }

  /** Runs `then` once the message is durable or removed, or its write has been refused. */
  wait(then: () => void): void {
    this.#waits.push(then);
    this.#sender?.awaited();
  }

  end(): void {
    for (const then of this.#waits.splice(0)) then();
  }
}

/**
 * Tracks by slot the messages dispatched before they are durable (ADR-0015), and those acknowledged in a
 * pending entry. They can be acknowledged at once, but anything that could redeliver them must wait.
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

  /** Whether `delivery` belongs to the message now in the slot, which may have been reused. */
  isOf(slot: number, delivery: EarlyDelivery): boolean {
    return this.#bySlot.get(slot) === delivery;
  }

  at(slot: number): EarlyDelivery | undefined {
    return this.#bySlot.get(slot) ?? this.#leaving.get(slot);
  }

  isLeaving(slot: number): boolean {
    return this.#leaving.get(slot) !== undefined;
  }

  /** Marks the message as acknowledged in an entry that is being written. */
  leave(slot: number): EarlyDelivery {
    const delivery = this.#leaving.get(slot) ?? new EarlyDelivery();
    this.#leaving.set(slot, delivery);
    return delivery;
  }

  /** Undoes `leave` after the write failed. */
  stay(slot: number, delivery: EarlyDelivery): void {
    if (this.#leaving.get(slot) !== delivery) return;
    this.#leaving.delete(slot);
    delivery.end();
  }

  /** Call when the slot is freed. */
  forget(slot: number): void {
    this.end(slot);
    const leaving = this.#leaving.get(slot);
    if (leaving !== undefined) this.stay(slot, leaving);
  }

  /** Call when the message in the slot is durable. */
  end(slot: number): void {
    const delivery = this.#bySlot.get(slot);
    if (delivery === undefined) return;
    this.#bySlot.delete(slot);
    delivery.end();
  }
}
