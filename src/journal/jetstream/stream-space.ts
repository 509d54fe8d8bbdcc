import type { Clock, Timer } from '../../base/clock.js';
import type { FencedStream } from './stream.js';

const POLL_MS = 5_000;

interface StreamSpaceParts {
  readonly stream: FencedStream;
  /** Below this many free bytes space is short. */
  readonly minFreeBytes: number;
  readonly clock: Clock;
}

/** Bytes that this owner handed in so far, and those of them that the stream may not have yet. */
interface Written {
  readonly bytes: number;
  readonly pendingBytes: number;
}

/** Watches what the stream may still take. Between two answers what was written since counts: much goes out in that time. */
export class StreamSpace {
  readonly #parts: StreamSpaceParts;
  #written: Written = { bytes: 0, pendingBytes: 0 };
  #answer = { freeBytes: Number.MAX_SAFE_INTEGER, writtenBytes: 0 };
  #timer: Timer | undefined;
  #isStopped = false;

  constructor(parts: StreamSpaceParts) {
    this.#parts = parts;
  }

  get freeBytes(): number {
    const { freeBytes, writtenBytes } = this.#answer;
    return Math.max(0, freeBytes - (this.#written.bytes - writtenBytes));
  }

  get isLow(): boolean {
    return this.freeBytes < this.#parts.minFreeBytes;
  }

  /** `lacksSpace` is told each time it is found low. */
  start(written: Written, lacksSpace: () => void): void {
    this.#written = written;
    void this.#ask(lacksSpace);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  async #ask(lacksSpace: () => void): Promise<void> {
    const writtenBytes = this.#written.bytes - this.#written.pendingBytes;
    try {
      const freeBytes = (await this.#parts.stream.freeBytes()) ?? Number.MAX_SAFE_INTEGER;
      this.#answer = { freeBytes, writtenBytes };
    } catch {
      // Asked again with the next poll.
    }
    if (this.#isStopped) return;
    this.#timer = this.#parts.clock.after(POLL_MS, () => void this.#ask(lacksSpace));
    if (this.isLow) lacksSpace();
  }
}
