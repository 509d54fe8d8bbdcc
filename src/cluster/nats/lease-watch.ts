/**
 * The share of a lease that a holder gets to renew after the bucket was unreachable. A renewal that was dropped times out after 0.4
 * leases. Safety does not depend on this.
 */
const GRACE_SHARE = 0.75;

interface SeenRevision {
  readonly revision: number;
  readonly seenAt: number;
  /**
   * When the first short outage of the bucket after `seenAt` ended. Later outages do not count, because with a slow bucket
   * no lease would ever end.
   */
  resumedAt?: number;
}

/**
 * Decides when the leases of other nodes have expired, using only this node's clock. A lease has expired when no
 * renewal was seen for its whole length, counted from when this node saw the last one. After this node was
 * out of contact with the bucket, every holder first gets time to renew. The clocks of different machines are never compared.
 */
export class LeaseWatch {
  readonly #leaseMs: number;
  readonly #outOfContactMs: number;
  readonly #seen = new Map<string, SeenRevision>();
  /**
   * Revisions below the highest one seen. They come from a server that is behind, or the servers have lost the newer
   * ones.
   */
  readonly #older = new Map<string, SeenRevision>();
  #contactAt = -Infinity;
  /** Since when this node has been in contact with the bucket without a gap. */
  #contactSince = Infinity;

  /** After `outOfContactMs` without any update or reply, this node assumes that it may be missing renewals. */
  constructor(leaseMs: number, outOfContactMs: number) {
    this.#leaseMs = leaseMs;
    this.#outOfContactMs = outOfContactMs;
  }

  /** Records that an update or a reply has arrived from the bucket. */
  noteContact(now: number): void {
    if (now - this.#contactAt > this.#outOfContactMs) this.#contactSince = now;
    // Also give the holders time to renew after a gap of half that length, which is enough to drop both renewals that a
    // holder can attempt within its lease.
    if (now - this.#contactAt > this.#outOfContactMs / 2)
      for (const seen of this.#seen.values()) seen.resumedAt ??= now;
    this.#contactAt = now;
  }

  /** Records that the lease of `name` was seen at `revision`. */
  see(name: string, revision: number, now: number): void {
    const known = this.#seen.get(name);
    if (known === undefined || revision > known.revision) this.#seen.set(name, { revision, seenAt: now });
    else if (revision < known.revision && this.#older.get(name)?.revision !== revision)
      this.#older.set(name, { revision, seenAt: now });
  }

  forget(name: string): void {
    this.#seen.delete(name);
    this.#older.delete(name);
  }

  /** Whether `name` was seen at a new revision within the last `ms`. */
  isFresh(name: string, ms: number, now: number): boolean {
    return now - (this.#seen.get(name)?.seenAt ?? -Infinity) < ms;
  }

  /** The time until the lease of `name` expires, unless it is renewed. */
  leftMs(name: string, now: number): number {
    return Math.max(0, Math.ceil((this.#seen.get(name)?.seenAt ?? -Infinity) + this.#leaseMs - now));
  }

  /** Whether the lease that `name` had at `revision` has expired. */
  ended(name: string, revision: number, now: number): boolean {
    const known = [this.#seen.get(name), this.#older.get(name)].find((one) => one?.revision === revision);
    if (known === undefined || now - this.#contactAt > this.#outOfContactMs) return false;
    const resumedAt = Math.max(this.#contactSince, known.resumedAt ?? -Infinity);
    return now - known.seenAt >= this.#leaseMs && now - resumedAt >= this.#leaseMs * GRACE_SHARE;
  }
}
