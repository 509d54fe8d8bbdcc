// A witness lets a node keep its lease while the bucket has no leader. It is a subject in a stream that another NATS server leads, and
// the node's heartbeat names it. The node extends its lease there by compare-and-set, and other nodes write there before they end its
// term. See docs/adr/0091.
import { isConflict } from './bucket.ts';

/** A lease ends this many lease lengths after its last renewal in the bucket, however often it was extended. */
export const EXTENDED_LEASES_MAX = 6;
/** The choice of a witness is checked after half a lease length, and less often while it stays the same. */
const CHECK_LEASES_MIN = 0.5;
const CHECK_LEASES_MAX = 4;

export interface WitnessStreams {
  /** Returns the subject prefix of a suitable stream, if there is one. It keeps `current` if it can. */
  choose(current: string | undefined): Promise<string | undefined>;
  /** Appends to the subject, and resolves with the sequence. With `lastSeq` it is a compare-and-set, and 0 expects no message. */
  write(subject: string, lastSeq?: number): Promise<number>;
}

interface SharedParts {
  readonly times: { readonly leaseMs: number };
  readonly monotonicMs: () => number;
}

interface OwnWitnessParts extends SharedParts {
  readonly self: string;
  readonly witnesses: WitnessStreams;
}

interface Witness {
  readonly prefix: string;
  readonly subject: string;
  lastSeq: number;
  /** Whether a heartbeat that names it is known to be stored. */
  isAnnounced: boolean;
  /** Whether it may hold a message. */
  isUsed: boolean;
}

/** The witness of this node's lease. */
export class OwnWitness {
  readonly #parts: OwnWitnessParts;
  #witness: Witness | undefined;
  #serial = 0;
  #chosen: string | undefined;
  /** Infinity while a check runs. */
  #checkedAt = -Infinity;
  #checkLeases = CHECK_LEASES_MIN;
  #isExtending = false;

  constructor(parts: OwnWitnessParts) {
    this.#parts = parts;
  }

  /** What the next heartbeat must name. */
  get subject(): string | undefined {
    return this.#witness?.subject;
  }

  /**
   * Call after each stored heartbeat. Returns true if the witness has changed. The witness changes only between two
   * heartbeats, so every heartbeat that may be in the bucket names the witness that `extend` uses. It is replaced after it
   * was used, and after a late heartbeat, when another node may have written to it.
   */
  heartbeatStored({ isLate }: { isLate: boolean }): boolean {
    const witness = this.#witness;
    const isSpent = witness !== undefined && (isLate || witness.isUsed);
    if (isSpent) this.#checkLeases = CHECK_LEASES_MIN;
    void this.#checkChoice();
    const prefix = this.#chosen;
    if (witness?.prefix === prefix && !isSpent) {
      if (witness !== undefined) witness.isAnnounced = true;
      return false;
    }
    const subject = `${prefix ?? ''}.${this.#parts.self}-${++this.#serial}`;
    this.#witness =
      prefix === undefined ? undefined : { prefix, subject, lastSeq: 0, isAnnounced: false, isUsed: false };
    return true;
  }

  /** Resolves with true if no other node had begun to end this node's term when it was called. Never rejects. */
  async extend(): Promise<boolean> {
    const witness = this.#witness;
    if (witness?.isAnnounced !== true || this.#isExtending) return false;
    this.#isExtending = true;
    witness.isUsed = true;
    try {
      witness.lastSeq = await this.#parts.witnesses.write(witness.subject, witness.lastSeq);
      return true;
    } catch {
      return false;
    } finally {
      this.#isExtending = false;
    }
  }

  async #checkChoice(): Promise<void> {
    const { witnesses, times, monotonicMs } = this.#parts;
    if (monotonicMs() - this.#checkedAt < times.leaseMs * this.#checkLeases) return;
    this.#checkedAt = Infinity;
    const before = this.#chosen;
    this.#chosen = await witnesses.choose(before).catch(() => before);
    this.#checkLeases =
      this.#chosen === before ? Math.min(this.#checkLeases * 2, CHECK_LEASES_MAX) : CHECK_LEASES_MIN;
    this.#checkedAt = monotonicMs();
  }
}

interface FenceParts extends SharedParts {
  readonly witnesses?: WitnessStreams | undefined;
}

interface Fence {
  readonly revision: number;
  /** When every extension of that heartbeat will have expired. */
  overAt: number;
  isWritten: boolean;
  writing?: Promise<void> | undefined;
}

/** Stops other members from extending their expired leases. */
export class WitnessFences {
  readonly #parts: FenceParts;
  readonly #fences = new Map<string, Fence>();

  constructor(parts: FenceParts) {
    this.#parts = parts;
  }

  /** Whether a member can no longer serve under this heartbeat. Call it only once the heartbeat has expired. Never rejects. */
  async isFenced(id: string, revision: number, witness: string | undefined): Promise<boolean> {
    const { times, monotonicMs } = this.#parts;
    if (witness === undefined) return true;
    let fence = this.#fences.get(id);
    if (fence?.revision !== revision) {
      const overAt = monotonicMs() + times.leaseMs * (EXTENDED_LEASES_MAX - 1);
      fence = { revision, overAt, isWritten: false };
      this.#fences.set(id, fence);
    }
    if (!fence.isWritten && monotonicMs() < fence.overAt) {
      await (fence.writing ??= this.#write(fence, witness));
      fence.writing = undefined;
    }
    return monotonicMs() >= fence.overAt;
  }

  forget(id: string): void {
    this.#fences.delete(id);
  }

  /**
   * Writes to a member's witness, so that the member cannot extend its lease again. If the member had written there, its
   * last extension must still expire. If it had not, as after a crash, there is nothing to wait for.
   */
  async #write(fence: Fence, witness: string): Promise<void> {
    const { witnesses, times, monotonicMs } = this.#parts;
    if (witnesses === undefined) return;
    try {
      const waitMs = await witnesses.write(witness, 0).then(
        () => 0,
        async (error: unknown) => {
          if (!isConflict(error)) throw error;
          await witnesses.write(witness);
          return times.leaseMs;
        },
      );
      fence.overAt = Math.min(fence.overAt, monotonicMs() + waitMs);
      fence.isWritten = true;
    } catch {
      // The next call tries again.
    }
  }
}
