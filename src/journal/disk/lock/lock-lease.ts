import type { Clock, Timer } from '../../../base/clock.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { LockLease } from '../files/file-layer.ts';

/** How often the holder of a lock writes a heartbeat. */
export const HEARTBEAT_MS = 1000;
/** How long after a heartbeat the holder may assume that it still has the lock. */
const LEASE_MS = 3000;
/** How long a contender must see no heartbeat. It is longer than the lease by what a shared file system may cache. */
export const SILENCE_MS = 5000;

export interface LeaseParts {
  readonly directory: string;
  readonly clock: Clock;
  /** Writes a heartbeat that other machines can see. */
  readonly beat: () => Promise<void>;
  /** Whether this process's lock file is still the one that counts. */
  readonly isNewest: () => Promise<boolean>;
}

/** Proves to other machines that the holder of a lock is alive, and tells the holder when it may have been taken for dead. */
export class Lease implements LockLease {
  readonly lost: Promise<string>;
  readonly #parts: LeaseParts;
  #renewedAt = -Infinity;
  #loss: BrokerError | undefined;
  #announceLoss: (reason: string) => void = () => undefined;
  #timer: Timer | undefined;
  #isStopped = false;
  #renewal: Promise<void> = Promise.resolve();

  constructor(parts: LeaseParts) {
    this.#parts = parts;
    this.lost = new Promise((resolve) => (this.#announceLoss = resolve));
    this.#renewRegularly();
  }

  isValid(): boolean {
    const age = this.#parts.clock.now() - this.#renewedAt;
    return age >= 0 && age < LEASE_MS && this.#loss === undefined;
  }

  async confirm(): Promise<void> {
    if (this.#loss === undefined && (await this.#parts.isNewest())) return;
    this.#loss ??= new BrokerError(
      'precondition',
      `the store in ${this.#parts.directory} was taken over by another process, or its lock file was deleted`,
    );
    this.#announceLoss(this.#loss.message);
    throw this.#loss;
  }

  /** Resolves when no heartbeat is being written any more. */
  stop(): Promise<void> {
    this.#isStopped = true;
    this.#timer?.cancel();
    return this.#renewal;
  }

  #renewRegularly(): void {
    this.#renewal = this.#renew()
      // The lease then runs out, and every write calls `confirm`, which reports the error.
      .catch(() => undefined)
      .then(() => {
        if (this.#isStopped || this.#loss !== undefined) return;
        this.#timer = this.#parts.clock.after(HEARTBEAT_MS, () => this.#renewRegularly());
      });
  }

  /** The order matters: a contender first creates its lock file and then reads the heartbeat, so one of the two sees the other. */
  async #renew(): Promise<void> {
    const began = this.#parts.clock.now();
    const hasBeaten = await this.#parts.beat().then(
      () => true,
      () => false,
    );
    await this.confirm();
    if (hasBeaten) this.#renewedAt = began;
  }
}
