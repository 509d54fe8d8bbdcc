import type { Clock, Timer } from '../../base/clock.js';
import { MOVE_FLOOR_SHARE } from '../../core/ports/journal.js';
import type { FencedStream } from './stream.js';

const POLL_MS = 5_000;

interface StreamSpaceParts {
  readonly stream: FencedStream;
  /** Space is low below this many free bytes. */
  readonly minFreeBytes: number;
  readonly clock: Clock;
}

/** The bytes that this leader has appended so far, and how many of them are not committed yet. */
interface Written {
  readonly bytes: number;
  readonly pendingBytes: number;
}

/**
 * Tracks the stream's free space. NATS is polled every 5 s, and much can be written in that time, so the bytes written
 * since the last poll are subtracted.
 */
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

  /** See `Journal.moveRoomBytes`. */
  get moveRoomBytes(): number {
    return this.freeBytes - this.#parts.minFreeBytes * MOVE_FLOOR_SHARE;
  }

  /** `lacksSpace` is called after each poll that finds the space low. */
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
      // The next poll tries again.
    }
    if (this.#isStopped) return;
    this.#timer = this.#parts.clock.after(POLL_MS, () => void this.#ask(lacksSpace));
    if (this.isLow) lacksSpace();
  }
}
