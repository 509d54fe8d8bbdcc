import { HELD_MESSAGE_BYTES, type Holder } from '../../../base/memory/holder.ts';

/** A connection stops reading while this much of its input is being stored. */
const PENDING_MAX = { count: 4096, bytes: 16 * 1024 * 1024, extraCopies: 4096 };

export interface Reply {
  readonly bytes: number;
  send: (() => void) | undefined;
}

/** Answers a client's packets in the order of their arrival [MQTT-4.6.0-2], however long the work for each takes. */
export class Replies {
  #pending: Reply[] = [];
  #first = 0;
  #extraCopies = 0;
  #onEmpty: (() => void) | undefined;
  readonly #memory: Holder;

  constructor(memory: Holder) {
    this.#memory = memory;
  }

  get isEmpty(): boolean {
    return this.#first === this.#pending.length;
  }

  get isFull(): boolean {
    return (
      this.#pending.length >= PENDING_MAX.count ||
      this.#extraCopies >= PENDING_MAX.extraCopies ||
      this.#memory.charges.unstored >= this.#memory.bufferBytes(PENDING_MAX.bytes)
    );
  }

  /** Reserves the next place. `bytes` is the memory that the packet holds until then. */
  begin(bytes: number): Reply {
    const reply = { bytes, send: undefined };
    this.#pending.push(reply);
    this.#memory.charge('unstored', bytes + HELD_MESSAGE_BYTES);
    return reply;
  }

  /** Counts the copies of a message that is being stored. The publishes of all other clients wait behind them. */
  countCopies(copies: number): void {
    if (copies > 1 && !this.isEmpty) this.#extraCopies += copies - 1;
  }

  /** Calls `send` as soon as all earlier replies have been sent. */
  finish(reply: Reply, send: () => void): void {
    reply.send = send;
    for (let next = this.#pending[this.#first]; next?.send !== undefined; next = this.#pending[this.#first]) {
      this.#first++;
      this.#memory.release('unstored', next.bytes + HELD_MESSAGE_BYTES);
      next.send();
    }
    if (this.#first * 2 < this.#pending.length) return;
    this.#pending = this.#pending.slice(this.#first);
    this.#first = 0;
    if (!this.isEmpty) return;
    this.#extraCopies = 0;
    const onEmpty = this.#onEmpty;
    this.#onEmpty = undefined;
    onEmpty?.();
  }

  /** Only one caller may wait at a time. */
  whenEmpty(): Promise<void> {
    return this.isEmpty ? Promise.resolve() : new Promise((resolve) => (this.#onEmpty = resolve));
  }
}
