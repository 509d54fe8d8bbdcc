import { Slice } from '../../base/slices.ts';
import type { ConnectionInput, PauseReason } from './connection-input.ts';

/** This much is still read while input waits, so that a client's last frames are not lost if it then resets the connection. */
const READ_AHEAD_BYTES = 64 * 1024;

/** Handles frames until `slice.mustQueue()`, and returns how many bytes it has taken. It must not throw. */
type Parse = (chunk: Buffer) => number;

/** Passes a connection's input to its parser, and keeps what the connection's slice has no time for. */
export class SlicedInput {
  readonly slice = new Slice();
  readonly #input: ConnectionInput;
  readonly #parse: Parse;
  readonly #held: Buffer[] = [];
  #heldBytes = 0;
  #pause: Promise<void> | undefined;
  #last: (() => void) | undefined;
  /** The call of `handled` that waits, with the bytes that are left of its input. */
  #awaited: { bytes: number; readonly resolve: () => void } | undefined;

  constructor(input: ConnectionInput, parse: Parse) {
    this.#input = input;
    this.#parse = parse;
  }

  push(chunk: Buffer): void {
    const taken = this.#held.length === 0 ? this.#parse(chunk) : 0;
    if (taken === chunk.length) return;
    this.#count(chunk.length - taken);
    if (this.#held.push(chunk.subarray(taken)) === 1) void this.#parseHeld();
  }

  /** For a parser that is about to stop for a reason of its own. A connection that has ended is not held. */
  holdDuring(reason: PauseReason, pause: Promise<void>): void {
    if (this.#last !== undefined) return;
    this.#input.set(reason, true);
    this.#pause = pause.then(() => this.#input.set(reason, false));
  }

  /** Resolves when the input that now waits for its time slice has been handled, whatever arrives meanwhile. Call it only once. */
  handled(): Promise<void> {
    if (this.#heldBytes === 0 || this.#pause !== undefined) return Promise.resolve();
    return new Promise((resolve) => (this.#awaited = { bytes: this.#heldBytes, resolve }));
  }

  /** Calls `last` once all input has been handled. A client may close its connection right behind its last frames. */
  end(last: () => void): void {
    if (this.#held.length > 0) this.#last = last;
    else if (this.slice.mustQueue()) void this.slice.next().then(() => this.end(last));
    else last();
  }

  /** Like `end`, and resolves when `last` has run. */
  ended(last: () => void): Promise<void> {
    return new Promise((resolve) =>
      this.end(() => {
        last();
        resolve();
      }),
    );
  }

  async #parseHeld(): Promise<void> {
    const held = this.#held;
    await this.#wait();
    for (let chunk = held[0]; chunk !== undefined; chunk = held[0]) {
      const taken = this.#pause === undefined ? this.#parse(chunk) : 0;
      this.#count(-taken);
      const awaited = this.#awaited;
      if (awaited !== undefined && ((awaited.bytes -= taken) <= 0 || this.#pause !== undefined))
        awaited.resolve();
      if (taken === chunk.length) held.shift();
      else {
        held[0] = chunk.subarray(taken);
        await this.#wait();
      }
    }
    if (this.#last !== undefined) this.end(this.#last);
  }

  #wait(): Promise<void> {
    return this.#pause === undefined ? this.slice.next() : this.#waitAfterPause();
  }

  async #waitAfterPause(): Promise<void> {
    await this.#pause;
    this.#pause = undefined;
    await this.slice.next();
  }

  #count(bytes: number): void {
    this.#heldBytes += bytes;
    this.#input.set('time-slice', this.#heldBytes > READ_AHEAD_BYTES);
  }
}
