import { THREAD_LIMITS } from './protocol.ts';

/** What all connections of one thread have read beyond their windows. */
export interface Bursts {
  bytes: number;
  readonly bytesMax: number;
}

/** Counts the input of one connection that the main thread has not consumed, and decides whether its thread may read more. */
export class InputWindow {
  readonly #bursts: Bursts;
  #bytes = 0;

  constructor(bursts: Bursts) {
    this.#bursts = bursts;
  }

  get isFull(): boolean {
    const { inputWindowBytes, burstBytesMax } = THREAD_LIMITS;
    if (this.#bytes < inputWindowBytes) return false;
    return this.#bytes >= burstBytesMax || this.#bursts.bytes >= this.#bursts.bytesMax;
  }

  /** Positive for bytes that have been read, and negative for those that have been consumed. */
  add(bytes: number): void {
    this.#bursts.bytes -= this.#burstBytes;
    this.#bytes += bytes;
    this.#bursts.bytes += this.#burstBytes;
  }

  close(): void {
    this.add(-this.#bytes);
  }

  get #burstBytes(): number {
    return Math.max(0, this.#bytes - THREAD_LIMITS.inputWindowBytes);
  }
}
