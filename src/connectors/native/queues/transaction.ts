import { unpinDeliveries } from '../../../core/unpin-deliveries.ts';
import { HELD_MESSAGE_BYTES, type Holder } from '../../../base/memory/holder.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import type { OutputPosition } from '../../../base/memory/output-progress.ts';

const NONE: readonly Delivery[] = [];

/**
 * The unsettled messages of one Get. Sequences identify them, because a grouped queue has one
 * sequence counter for all its message groups.
 */
export class Transaction {
  readonly id: string;
  /** That of the Get's response, which is written right after the transaction is created. */
  readonly position: OutputPosition;
  readonly #memory: Holder;
  #whole: readonly Delivery[];
  /** Built only when individual messages are settled. Usually all are settled at once. */
  #bySequence: Map<number, Delivery> | undefined;

  constructor(id: string, deliveries: readonly Delivery[], memory: Holder) {
    unpinDeliveries(deliveries);
    this.#memory = memory;
    memory.charge('unsettled', countBytes(deliveries));
    this.id = id;
    this.position = memory.output.next();
    this.#whole = deliveries;
  }

  get isComplete(): boolean {
    return (this.#bySequence?.size ?? this.#whole.length) === 0;
  }

  sequences(): readonly number[] {
    return this.#bySequence === undefined
      ? this.#whole.map(({ sequence }) => sequence)
      : [...this.#bySequence.keys()];
  }

  /**
   * Removes messages in order to settle them: all, or each one in `range` once. Also returns the
   * unknown sequences.
   */
  take(range?: readonly number[]): Taken {
    if (range === undefined && this.#bySequence === undefined) {
      const taken = { deliveries: this.#whole, unknown: [] };
      this.#whole = NONE;
      this.#memory.release('unsettled', countBytes(taken.deliveries));
      return taken;
    }
    const open = this.#open();
    const deliveries: Delivery[] = [];
    const unknown: number[] = [];
    for (const sequence of range === undefined ? [...open.keys()] : new Set(range)) {
      const delivery = open.get(sequence);
      if (delivery === undefined) unknown.push(sequence);
      else {
        open.delete(sequence);
        deliveries.push(delivery);
      }
    }
    this.#memory.release('unsettled', countBytes(deliveries));
    return { deliveries, unknown };
  }

  /** Puts back what could not be settled. */
  putBack({ deliveries }: Taken): void {
    this.#memory.charge('unsettled', countBytes(deliveries));
    const open = this.#open();
    for (const delivery of deliveries) open.set(delivery.sequence, delivery);
  }

  #open(): Map<number, Delivery> {
    if (this.#bySequence === undefined) {
      this.#bySequence = new Map(this.#whole.map((delivery) => [delivery.sequence, delivery]));
      this.#whole = NONE;
    }
    return this.#bySequence;
  }
}

function countBytes(deliveries: readonly Delivery[]): number {
  return deliveries.reduce((bytes, { message }) => bytes + message.body.length + HELD_MESSAGE_BYTES, 0);
}

export interface Taken {
  readonly deliveries: readonly Delivery[];
  readonly unknown: readonly number[];
}
