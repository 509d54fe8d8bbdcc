/** A limit for the bytes that some channels keep together. */
export interface StorageQuota {
  readonly name: string;
  readonly bytesMax: number;
  /** The sum of all tallies, those of other nodes included. */
  usedBytes: number;
  covers(channel: string): boolean;
}

/**
 * A move may fill a quota to this multiple of its limit. Moves need extra room because their source may be what fills the
 * quota, and they need a bound because a move may multiply messages.
 */
const MOVE_FACTOR_MAX = 2;

export function refusesMoves({ usedBytes, bytesMax }: StorageQuota): boolean {
  return usedBytes >= bytesMax * MOVE_FACTOR_MAX;
}

/** What one holder, such as a partition, keeps under each quota. */
export class Tally {
  readonly bytes = new Map<StorageQuota, number>();
  /** False once this node no longer counts for the holder. The last numbers stay in the sums until another tally replaces them. */
  isOpen = true;

  add(quotas: readonly StorageQuota[], bytes: number): void {
    if (!this.isOpen) return;
    for (const quota of quotas) {
      this.bytes.set(quota, (this.bytes.get(quota) ?? 0) + bytes);
      quota.usedBytes += bytes;
    }
  }

  /** Takes its numbers out of the sums. */
  discard(): void {
    this.isOpen = false;
    for (const [quota, bytes] of this.bytes) quota.usedBytes -= bytes;
    this.bytes.clear();
  }
}

interface Meter {
  readonly tally: Tally;
  readonly quotas: readonly StorageQuota[];
}

/** A queue or a log. Every change of its size reaches its quotas, so no code that stores or removes a message has to know of them. */
export class MeteredChannel {
  #bytes = 0;
  #stateBytes = 0;
  #meter: Meter | undefined;

  /** The stored size of its messages. */
  get bytes(): number {
    return this.#bytes;
  }

  set bytes(bytes: number) {
    this.#meter?.tally.add(this.#meter.quotas, bytes - this.#bytes);
    this.#bytes = bytes;
  }

  /** Counts what it keeps beside its messages. */
  addStateBytes(bytes: number): void {
    this.#meter?.tally.add(this.#meter.quotas, bytes);
    this.#stateBytes += bytes;
  }

  /** Moves its bytes to other quotas, or to none. */
  setMeter(meter: Meter | undefined): void {
    const bytes = this.#bytes + this.#stateBytes;
    this.#meter?.tally.add(this.#meter.quotas, -bytes);
    this.#meter = meter?.quotas.length === 0 ? undefined : meter;
    meter?.tally.add(meter.quotas, bytes);
  }
}
