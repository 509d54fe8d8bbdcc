import type { BodyBudget } from '../../base/body-budget.ts';
import type { StoredMessage } from '../../core/message.ts';
import { MOVE_BATCH } from '../../connectors/kit/delivery/move-loop.ts';

/** The part of the memory for requests that the batches of all routes can take. */
const ROUTES_PART = 1 / 4;
/** What a message in a batch counts for besides its body and its protocol's own form. */
const MESSAGE_OVERHEAD_BYTES = 256;
/** What decoding and the target's transforms may add to one batch. The remaining messages come with the next. */
const GROWTH_BYTES_MAX = 8 * 2 ** 20;
/** A batch may always grow by this much. Otherwise routes that are short of memory would read a whole batch to move one message. */
const GROWTH_BYTES_MIN = 256 * 1024;

/** What a batch takes beyond the messages that were read. */
export interface Growth {
  /** Returns whether the batch may go on with another message. */
  add(bytes: number): boolean;
  release(): void;
}

export interface Reservation {
  /** Replaces the estimate with what was read. */
  resize(bytes: number): void;
  /** Idempotent. */
  release(): void;
}

/** The memory of the routes' batches. Routes get it in turn, and a single batch always fits. */
export class BatchMemory {
  readonly #budget: BodyBudget;
  /** Oldest first. */
  readonly #waiting = new Set<{ readonly bytes: number; readonly admit: () => void }>();
  #heldBytes = 0;

  constructor(budget: BodyBudget) {
    this.#budget = budget;
  }

  /** Undefined if the caller would have to wait. */
  tryReserve(bytes: number): Reservation | undefined {
    return this.#waiting.size === 0 && this.#fits(bytes) ? this.#hold(bytes) : undefined;
  }

  /** Undefined if the signal has fired. */
  async reserve(bytes: number, signal: AbortSignal): Promise<Reservation | undefined> {
    if (signal.aborted) return undefined;
    return this.tryReserve(bytes) ?? this.#wait(bytes, signal);
  }

  trackGrowth(): Growth {
    const reservation = this.#hold(0);
    let total = 0;
    return {
      add: (bytes) => {
        if (bytes <= 0) return true;
        total += bytes;
        reservation.resize(total);
        return total <= GROWTH_BYTES_MAX && (total <= GROWTH_BYTES_MIN || this.#fits(0));
      },
      release: () => reservation.release(),
    };
  }

  #wait(bytes: number, signal: AbortSignal): Promise<Reservation | undefined> {
    return new Promise((resolve) => {
      const abort = (): void => {
        this.#waiting.delete(waiter);
        resolve(undefined);
        this.#admit();
      };
      const admit = (): void => {
        signal.removeEventListener('abort', abort);
        resolve(this.#hold(bytes));
      };
      const waiter = { bytes, admit };
      this.#waiting.add(waiter);
      signal.addEventListener('abort', abort, { once: true });
    });
  }

  #fits(bytes: number): boolean {
    const { heldBytes, limitBytes } = this.#budget;
    if (this.#heldBytes === 0) return true;
    return this.#heldBytes + bytes <= limitBytes * ROUTES_PART && heldBytes + bytes <= limitBytes;
  }

  #hold(estimate: number): Reservation {
    let held = 0;
    const charge = (bytes: number): void => {
      this.#heldBytes += bytes - held;
      this.#budget.charge(bytes - held);
      held = bytes;
    };
    const resize = (bytes: number): void => {
      charge(bytes);
      this.#admit();
    };
    charge(estimate);
    return { resize, release: () => resize(0) };
  }

  #admit(): void {
    for (const waiter of this.#waiting) {
      if (!this.#fits(waiter.bytes)) return;
      this.#waiting.delete(waiter);
      waiter.admit();
    }
  }
}

/** What to reserve for a batch from a source that holds this much. It has one message, however large that is. */
export function estimateBatch(bytes = 0, messages = 0): number {
  return Math.max(MOVE_BATCH.bytesMax, Math.ceil(bytes / Math.max(messages, 1)));
}

export function measureBatch(read: readonly { readonly message: StoredMessage }[]): number {
  let bytes = read.length * MESSAGE_OVERHEAD_BYTES;
  for (const { message } of read) bytes += message.body.length + (message.origin?.bytes.length ?? 0);
  return bytes;
}
