import { performance } from 'node:perf_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import { hasWaitingSlices, Slice } from '../slices.ts';

export const BULK_LIMITS = {
  /** With this much waiting for one journal, bulk input waits. It is enough to keep a disk busy. */
  unwrittenBytesMax: 1536 * 1024,
  /** The same with this many slices waiting for the event loop. */
  waitingSlicesMax: 4,
  pollMs: 1,
  /** Input goes on this often even if the store is stuck, so that heartbeats are read and refusals are sent. */
  stuckMs: 25,
} as const;

/**
 * Decides when connections that send much may be read. The journal writes in order, so whatever they add to its backlog delays every other
 * client's commit. While the journal or the event loop is behind, they wait in their sockets, and go on one at a time (ADR-0065).
 */
export class BulkInput {
  readonly #unwrittenBytes: () => number;
  readonly #slice = new Slice();
  /** The groups take turns, and so do the connections of each. */
  readonly #waiting = new Map<string, (() => void)[]>();

  constructor(unwrittenBytes: () => number) {
    this.#unwrittenBytes = unwrittenBytes;
  }

  get mustWait(): boolean {
    return this.#waiting.size > 0 || this.#isBehind();
  }

  wait(group: string, resume: () => void): void {
    const isFirst = this.#waiting.size === 0;
    const waiters = this.#waiting.get(group);
    if (waiters === undefined) this.#waiting.set(group, [resume]);
    else waiters.push(resume);
    if (isFirst) void this.#resumeInTurn();
  }

  #isBehind(): boolean {
    return (
      hasWaitingSlices(BULK_LIMITS.waitingSlicesMax) ||
      this.#unwrittenBytes() >= BULK_LIMITS.unwrittenBytesMax
    );
  }

  async #resumeInTurn(): Promise<void> {
    for (const [group, waiters] of this.#waiting) {
      const stuckAt = performance.now() + BULK_LIMITS.stuckMs;
      while (this.#isBehind() && performance.now() < stuckAt) await sleep(BULK_LIMITS.pollMs);
      await this.#slice.next();
      waiters.shift()?.();
      this.#waiting.delete(group);
      if (waiters.length > 0) this.#waiting.set(group, waiters);
    }
  }
}
