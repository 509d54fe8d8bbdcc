import type { KvEntry } from '@nats-io/kv';
import type { Member } from '../contract.ts';
import {
  isConflict,
  memberKey,
  MEMBERS,
  heartbeatOf,
  writeAt,
  type LeaseBucket,
  type Heartbeat,
} from './bucket.ts';
import { LeaseWatch } from './lease-watch.ts';
import type { CoordinatorTimes } from './own-lease.ts';
import { WitnessFences, type WitnessStreams } from './witness.ts';

/**
 * A node is out of contact when it has had no update for this many heartbeat intervals, not even of its own heartbeats.
 */
export const OUT_OF_CONTACT_BEATS = 4;
/** A node whose heartbeat was seen within this many intervals counts as alive without a read from the bucket. */
export const FRESH_BEATS = 2;

export interface MembersParts {
  readonly self: string;
  readonly kv: LeaseBucket;
  readonly witnesses?: WitnessStreams | undefined;
  readonly times: CoordinatorTimes;
  readonly monotonicMs: () => number;
}

/** The node and lease term that a leadership record names. `revision` is the revision of that record. */
export interface Holder {
  readonly id: string;
  readonly term: number;
  readonly revision: number;
}

/** This node's view of the other members and their leases. */
export class Members {
  readonly watchers = new Set<(members: readonly Member[]) => void>();
  readonly reportWatchers = new Set<(member: Member) => void>();
  readonly #parts: MembersParts;
  readonly #watch: LeaseWatch;
  readonly #fences: WitnessFences;
  readonly #heartbeats = new Map<string, Heartbeat & { readonly revision: number }>();
  #ids: readonly string[];

  constructor(parts: MembersParts) {
    this.#parts = parts;
    this.#watch = new LeaseWatch(parts.times.leaseMs, parts.times.beatMs * OUT_OF_CONTACT_BEATS);
    this.#fences = new WitnessFences(parts);
    this.#ids = [parts.self];
  }

  /** All members, sorted by id. This node is included, but without its report. */
  list(): readonly Member[] {
    return this.#ids.map((id) => {
      const about = this.#heartbeats.get(id)?.about;
      return about === undefined ? { id } : { id, about };
    });
  }

  /**
   * Records that an update or a reply has arrived from the bucket. Stale data does no harm, because a compare-and-set
   * based on it fails.
   */
  noteContact(): void {
    this.#watch.noteContact(this.#parts.monotonicMs());
  }

  /** Handles a watch update for a member's key. */
  onUpdate(entry: KvEntry): void {
    const id = entry.key.slice(MEMBERS.length);
    if (id === this.#parts.self) return;
    const heartbeat = heartbeatOf(entry);
    if (heartbeat === undefined) {
      this.#forget(id);
      return;
    }
    this.#watch.see(id, entry.revision, this.#parts.monotonicMs());
    // A restarted watch repeats the last heartbeat, which must not look like a new one.
    if (this.#heartbeats.get(id)?.revision === entry.revision) return;
    this.#heartbeats.set(id, { ...heartbeat, revision: entry.revision });
    this.#notify();
    for (const seen of this.reportWatchers) seen({ id, about: heartbeat.about ?? {} });
  }

  /** Whether another member's heartbeat is late. */
  get isAnyOverdue(): boolean {
    return [...this.#heartbeats].some(([id, { term }]) => !this.#isFresh({ id, term }));
  }

  /** The time until another member's lease expires, or 0 if its last heartbeat is not of this term. */
  leaseLeftMs(id: string, term: number): number {
    return this.#heartbeats.get(id)?.term === term ? this.#watch.leftMs(id, this.#parts.monotonicMs()) : 0;
  }

  /** Reads the known members' keys, in place of a watch that delivers nothing. Never rejects. */
  async refresh(): Promise<void> {
    const refreshOne = async (id: string): Promise<void> => {
      const entry = await this.#read(id);
      if (entry !== null && entry.revision > (this.#heartbeats.get(id)?.revision ?? Infinity))
        this.onUpdate(entry);
    };
    await Promise.allSettled([...this.#heartbeats.keys()].map(refreshOne));
  }

  /** Ends the leases that have expired. A node that is in fact alive rejoins with a new term. Never rejects. */
  async endExpiredLeases(): Promise<void> {
    for (const [id, { revision, witness }] of [...this.#heartbeats]) {
      if (!this.#watch.ended(id, revision, this.#parts.monotonicMs())) continue;
      if (!(await this.#fences.isFenced(id, revision, witness))) continue;
      try {
        if (await this.#endLease(id, revision)) continue;
        // The delete found another revision, and the watch may never report it. Either the node left and its key was
        // removed while this node was out of contact, or the watched replica numbers revisions differently from the
        // stream's leader (docs/adr/0024). So read the key.
        const entry = await this.#read(id);
        if (this.#heartbeats.get(id)?.revision !== revision) continue;
        if (entry === null) this.#forget(id);
        else this.onUpdate(entry);
      } catch {
        // The next tick tries again.
      }
    }
  }

  /**
   * Whether the holder's lease term appears to be valid. That is enough for finding a leader, but not for replacing it.
   */
  async seemsValid(holder: Holder): Promise<boolean> {
    if (this.#isFresh(holder)) return true;
    const entry = await this.#read(holder.id);
    return (
      entry !== null &&
      !isAfterTerm(entry, holder) &&
      heartbeatOf(entry) !== undefined &&
      !this.#hasExpired(entry)
    );
  }

  /** Ends the holder's lease term if it has expired. Returns true if the term is over and can never be renewed. */
  async end(holder: Holder): Promise<boolean> {
    if (this.#isFresh(holder)) return false;
    const { id } = holder;
    const entry = await this.#read(id);
    if (entry !== null && isAfterTerm(entry, holder)) return true;
    const heartbeat = heartbeatOf(entry);
    if (entry !== null && heartbeat !== undefined)
      return (
        this.#hasExpired(entry) &&
        (await this.#fences.isFenced(id, entry.revision, heartbeat.witness)) &&
        this.#endLease(id, entry.revision)
      );
    // A server that is behind may wrongly report the key as missing. Only a successful compare-and-set proves it.
    const place = { key: memberKey(id), revision: entry?.revision ?? 0 };
    return this.#endLease(id, await writeAt(this.#parts.kv, place, { term: 0 }));
  }

  #isFresh({ id, term }: Omit<Holder, 'revision'>): boolean {
    const { times, monotonicMs } = this.#parts;
    return (
      this.#heartbeats.get(id)?.term === term &&
      this.#watch.isFresh(id, times.beatMs * FRESH_BEATS, monotonicMs())
    );
  }

  async #read(id: string): Promise<KvEntry | null> {
    const entry = await this.#parts.kv.get(memberKey(id));
    this.noteContact();
    if (entry?.operation === 'PUT') this.#watch.see(id, entry.revision, this.#parts.monotonicMs());
    return entry;
  }

  #hasExpired({ key, revision }: KvEntry): boolean {
    return this.#watch.ended(key.slice(MEMBERS.length), revision, this.#parts.monotonicMs());
  }

  /**
   * Deletes the node's key. Returns false if the node has renewed its lease, or another node has deleted the key first.
   */
  async #endLease(id: string, revision: number): Promise<boolean> {
    try {
      await this.#parts.kv.delete(memberKey(id), { previousSeq: revision });
    } catch (error) {
      if (isConflict(error)) return false;
      throw error;
    }
    if ((this.#heartbeats.get(id)?.revision ?? 0) <= revision) this.#forget(id);
    return true;
  }

  #forget(id: string): void {
    this.#heartbeats.delete(id);
    this.#watch.forget(id);
    this.#fences.forget(id);
    this.#notify();
  }

  #notify(): void {
    const ids = this.#ids;
    if (
      ids.length === this.#heartbeats.size + 1 &&
      ids.every((id) => id === this.#parts.self || this.#heartbeats.has(id))
    )
      return;
    this.#ids = [...this.#heartbeats.keys(), this.#parts.self].sort();
    const members = this.#ids.map((id) => ({ id }));
    for (const seen of [...this.watchers]) seen(members);
  }
}

/** Whether this entry of a member was stored after the holder's term had ended. */
function isAfterTerm(entry: KvEntry, { term, revision }: Holder): boolean {
  const heartbeat = heartbeatOf(entry);
  return heartbeat === undefined ? entry.revision > revision : heartbeat.term > term;
}
