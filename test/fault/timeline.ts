/**
 * Tracks what confirmed sends prove. All protocols share one ordered journal. So once a durable send that began at time
 * t is confirmed, everything that the broker had accepted before t is on disk too, including what it answers without
 * waiting for the disk.
 */
export class Timeline {
  #provenUntil = 0;

  now(): number {
    return performance.now();
  }

  /** A durable send that began at `startedAt` was confirmed. */
  confirmed(startedAt: number): void {
    if (startedAt > this.#provenUntil) this.#provenUntil = startedAt;
  }

  /** Whether everything that the broker had accepted by time `at` is known to be on disk. */
  proves(at: number): boolean {
    return at < this.#provenUntil;
  }
}
