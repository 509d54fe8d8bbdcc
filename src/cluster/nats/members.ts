import type { KvEntry } from '@nats-io/kv';
import type { Member } from '../contract.js';
import { isConflict, memberKey, MEMBERS, signOf, writeAt, type LeaseBucket, type Sign } from './bucket.js';
import { LeaseWatch } from './lease-watch.js';
import type { CoordinatorTimes } from './own-lease.js';

/** Who has had no news for so many beats, not even its own signs, is blind. */
export const BLIND_AFTER_BEATS = 4;
/** A member whose last sign came within so many beats is not asked for. */
const FRESH_BEATS = 2;

export interface MembersParts {
  readonly self: string;
  readonly kv: LeaseBucket;
  readonly times: CoordinatorTimes;
  readonly monotonicMs: () => number;
}

/** A term of a member, as a claim that was stored at `revision` names it. */
export interface Holder {
  readonly id: string;
  readonly term: number;
  readonly revision: number;
}

/** The other members and their leases, as this one sees them. */
export class Members {
  readonly watchers = new Set<(members: readonly Member[]) => void>();
  readonly #parts: MembersParts;
  readonly #watch: LeaseWatch;
  readonly #signs = new Map<string, Sign & { readonly revision: number }>();
  #ids: readonly string[];

  constructor(parts: MembersParts) {
    this.#parts = parts;
    this.#watch = new LeaseWatch(parts.times.leaseMs, parts.times.beatMs * BLIND_AFTER_BEATS);
    this.#ids = [parts.self];
  }

  /** Sorted; this one is among them, without what it says. */
  list(): readonly Member[] {
    return this.#ids.map((id) => {
      const about = this.#signs.get(id)?.about;
      return about === undefined ? { id } : { id, about };
    });
  }

  /** Something came from the bucket: news, or an answer. Should that be old, a write that goes by it fails. */
  sight(): void {
    this.#watch.sight(this.#parts.monotonicMs());
  }

  /** News of a key of a member. */
  hear(entry: KvEntry): void {
    const id = entry.key.slice(MEMBERS.length);
    if (id === this.#parts.self) return;
    const sign = signOf(entry);
    if (sign === undefined) {
      this.#forget(id);
      return;
    }
    this.#watch.see(id, entry.revision, this.#parts.monotonicMs());
    this.#signs.set(id, { ...sign, revision: entry.revision });
    this.#tell();
  }

  /** Ends the leases that have run out. A member that lives after all comes back with a new term. Never rejects. */
  async buryTheSilent(): Promise<void> {
    for (const [id, { revision }] of [...this.#signs]) {
      if (!this.#watch.ended(id, revision, this.#parts.monotonicMs())) continue;
      try {
        if (await this.#bury(id, revision)) continue;
        // No news will come of one that left, and was forgotten, while this member saw nothing; nor of the revision
        // that the leader has of its last sign, where the replica that told of it counts differently (docs/adr/0024).
        const entry = await this.#read(id);
        if (this.#signs.get(id)?.revision !== revision) continue;
        if (entry === null) this.#forget(id);
        else this.hear(entry);
      } catch {
        // Tried again with the next beat.
      }
    }
  }

  /** Whether that term seems to last. Good for finding an owner, not for taking its place. */
  async lasts(holder: Holder): Promise<boolean> {
    if (this.#isFresh(holder)) return true;
    const entry = await this.#read(holder.id);
    return entry !== null && !isBehind(entry, holder) && signOf(entry) !== undefined && !this.#ranOut(entry);
  }

  /** Ends that term if its lease has run out. True: it is over, and its holder can never renew it. */
  async end(holder: Holder): Promise<boolean> {
    if (this.#isFresh(holder)) return false;
    const { id } = holder;
    const entry = await this.#read(id);
    if (entry !== null && isBehind(entry, holder)) return true;
    if (entry !== null && signOf(entry) !== undefined)
      return this.#ranOut(entry) && (await this.#bury(id, entry.revision));
    // That it is not there may be old news of a server that is behind: only a write proves it.
    const place = { key: memberKey(id), revision: entry?.revision ?? 0 };
    return this.#bury(id, await writeAt(this.#parts.kv, place, { term: 0 }));
  }

  #isFresh({ id, term }: Holder): boolean {
    const { times, monotonicMs } = this.#parts;
    return (
      this.#signs.get(id)?.term === term && this.#watch.isFresh(id, times.beatMs * FRESH_BEATS, monotonicMs())
    );
  }

  async #read(id: string): Promise<KvEntry | null> {
    const entry = await this.#parts.kv.get(memberKey(id));
    this.sight();
    if (entry?.operation === 'PUT') this.#watch.see(id, entry.revision, this.#parts.monotonicMs());
    return entry;
  }

  #ranOut({ key, revision }: KvEntry): boolean {
    return this.#watch.ended(key.slice(MEMBERS.length), revision, this.#parts.monotonicMs());
  }

  /** False: it has renewed its lease, or another was quicker. */
  async #bury(id: string, revision: number): Promise<boolean> {
    try {
      await this.#parts.kv.delete(memberKey(id), { previousSeq: revision });
    } catch (error) {
      if (isConflict(error)) return false;
      throw error;
    }
    if ((this.#signs.get(id)?.revision ?? 0) <= revision) this.#forget(id);
    return true;
  }

  #forget(id: string): void {
    this.#signs.delete(id);
    this.#watch.forget(id);
    this.#tell();
  }

  #tell(): void {
    const ids = this.#ids;
    if (
      ids.length === this.#signs.size + 1 &&
      ids.every((id) => id === this.#parts.self || this.#signs.has(id))
    )
      return;
    this.#ids = [...this.#signs.keys(), this.#parts.self].sort();
    const members = this.#ids.map((id) => ({ id }));
    for (const seen of [...this.watchers]) seen(members);
  }
}

/** Whether this entry of a member was stored when that term had ended. */
function isBehind(entry: KvEntry, { term, revision }: Holder): boolean {
  const sign = signOf(entry);
  return sign === undefined ? entry.revision > revision : sign.term > term;
}
