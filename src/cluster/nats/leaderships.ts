import type { KvEntry } from '@nats-io/kv';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import type { AcquiredLeadership } from '../contract.ts';
import {
  leadershipKey,
  nameInLeadershipKey,
  leadershipRecordOf,
  isConflict,
  writeAt,
  type LeadershipRecord,
  type LeaseBucket,
} from './bucket.ts';
import type { Holder, Members } from './members.ts';
import type { OwnLease } from './own-lease.ts';

export interface LeadershipsParts {
  readonly self: string;
  readonly kv: LeaseBucket;
  readonly lease: OwnLease;
  readonly members: Members;
  /** False while this node, in a new term, may not know of nodes that have joined during its absence. */
  readonly knowsMembers: () => boolean;
  /** Called with the keys of all known leaderships when the bucket lacks one of them. */
  readonly onMissing: (keys: readonly string[]) => void;
  readonly log: Log;
}

/** A leadership record with its revision in the bucket. */
interface Stored extends LeadershipRecord {
  readonly revision: number;
}

interface Held {
  readonly leadership: AcquiredLeadership;
  readonly revision: number;
  readonly lose: (reason: string) => void;
}

/**
 * Acquires and releases leaderships in the bucket. Every write is a compare-and-set, so only one of two competing nodes
 * wins.
 */
export class Leaderships {
  /** See `Coordinator.watchLeaderships`. */
  readonly watchers = new Set<() => void>();
  readonly #parts: LeadershipsParts;
  readonly #held = new Map<string, Held>();
  readonly #acquiring = new Set<string>();
  /**
   * The last record seen of each leadership. Records are never deleted from the bucket, so this copy stands in for a record
   * that a damaged replica has lost.
   */
  readonly #seen = new Map<string, LeadershipRecord>();

  constructor(parts: LeadershipsParts) {
    this.#parts = parts;
  }

  /** See `Coordinator.acquire`. */
  async take(name: string): Promise<AcquiredLeadership | undefined> {
    if (this.#held.has(name) || this.#acquiring.has(name)) return undefined;
    this.#acquiring.add(name);
    try {
      return await this.#take(name);
    } catch (error) {
      if (isConflict(error)) return undefined;
      throw error;
    } finally {
      this.#acquiring.delete(name);
    }
  }

  /** See `Coordinator.leaderOf`. */
  async leaderOf(name: string): Promise<string | undefined> {
    const { self, members } = this.#parts;
    const { owner, term, revision } = await this.#read(name);
    if (owner === undefined || owner === self) return owner;
    return (await members.seemsValid(holderOf(owner, term, revision))) ? owner : undefined;
  }

  /** See `Coordinator.ledForMs`. */
  ledForMs(name: string): number {
    const { owner, term = 0 } = this.#seen.get(name) ?? {};
    return owner === undefined ? 0 : this.#parts.members.leaseLeftMs(owner, term);
  }

  /** Handles a watch update for a leadership's key. */
  onUpdate(entry: KvEntry): void {
    const name = nameInLeadershipKey(entry.key);
    const stored = { ...leadershipRecordOf(entry), revision: entry.revision };
    this.#seen.set(name, stored);
    // Another node may take over a leadership that this node holds, because NATS can accept a renewal together with
    // the write that ends the lease.
    const held = this.#held.get(name);
    // This node recognizes its own record by content, because the replica that reports it may number revisions
    // differently (docs/adr/0024).
    const isOwn = stored.owner === this.#parts.self && stored.epoch === held?.leadership.epoch;
    if (held !== undefined && !isOwn && stored.revision > held.revision)
      held.lose(
        `leadership now belongs to ${stored.owner === undefined ? 'no node' : `node ${stored.owner}`}`,
      );
    if (stored.owner === undefined) this.notify();
  }

  notify(): void {
    for (const seen of [...this.watchers]) seen();
  }

  /**
   * Releases the leaderships that the bucket attributes to this node although it does not hold them. That happens when
   * the reply to an acquisition was lost or a release failed, and would block the partition for as long as this node
   * lives. Never rejects.
   */
  async releaseOrphaned(): Promise<void> {
    for (const [name, seen] of [...this.#seen]) {
      if (!this.#isOrphaned(name, seen)) continue;
      try {
        // Read the revision from the stream's leader, because the replica that reported the record may number it
        // differently.
        const stored = await this.#read(name);
        if (this.#isOrphaned(name, stored)) await this.#free(name, stored);
      } catch {
        // The next tick tries again.
      }
    }
  }

  loseAll(reason: string): void {
    for (const { lose } of [...this.#held.values()]) lose(reason);
  }

  async releaseAll(): Promise<void> {
    await Promise.all([...this.#held.values()].map(({ leadership }) => leadership.release()));
  }

  #isOrphaned(name: string, { owner, term }: LeadershipRecord): boolean {
    const { self, lease } = this.#parts;
    return owner === self && term === lease.term && !this.#held.has(name) && !this.#acquiring.has(name);
  }

  async #take(name: string): Promise<AcquiredLeadership | undefined> {
    const { self, kv, lease, members } = this.#parts;
    const { owner, revision, ...before } = await this.#read(name);
    if (!lease.held)
      throw new BrokerError(
        'unavailable',
        'Cannot acquire leadership: this node does not hold its node lease',
      );
    if (!this.#parts.knowsMembers())
      throw new BrokerError(
        'unavailable',
        'Cannot acquire leadership: this node has not read the members since it rejoined',
      );
    const record = { owner: self, term: lease.term, epoch: before.epoch + 1 };
    const isFree = owner === undefined || owner === self;
    if (!isFree && !(await members.end(holderOf(owner, before.term, revision)))) return undefined;
    const stored = { ...record, revision: await writeAt(kv, { key: leadershipKey(name), revision }, record) };
    // NATS may accept two simultaneous writes. Read the key again, so that the earlier writer withdraws before it
    // fences the journal.
    const isLast = (await this.#read(name)).revision <= stored.revision;
    return isLast && stored.term === lease.term ? this.#hold(name, stored) : undefined;
  }

  async #read(name: string): Promise<Stored> {
    const entry = await this.#parts.kv.get(leadershipKey(name));
    this.#parts.members.noteContact();
    if (entry !== null) this.#seen.set(name, leadershipRecordOf(entry));
    else if (this.#seen.has(name)) this.#parts.onMissing([...this.#seen.keys()].map(leadershipKey));
    return { ...(this.#seen.get(name) ?? leadershipRecordOf(null)), revision: entry?.revision ?? 0 };
  }

  #hold(name: string, stored: Stored): AcquiredLeadership {
    const { lease, log } = this.#parts;
    const lost = Promise.withResolvers<string>();
    const state: { isOver: boolean; releasing?: Promise<void> } = { isOver: false };
    const lose = (reason: string): void => {
      // This node's own release also arrives as a watch update, and must not be reported as a loss.
      lost.resolve(state.isOver ? 'released' : reason);
      state.isOver = true;
      if (this.#held.get(name)?.leadership === leadership) this.#held.delete(name);
    };
    const release = async (): Promise<void> => {
      if (state.isOver) return;
      state.isOver = true;
      await this.#free(name, stored).catch((error: unknown) =>
        log.warn('Failed to release leadership immediately', { claim: name, error: String(error) }),
      );
      lose('released');
    };
    const leadership: AcquiredLeadership = {
      name,
      epoch: stored.epoch,
      get held() {
        return !state.isOver && lease.held;
      },
      get leaseLeftMs() {
        return state.isOver ? 0 : lease.leftMs;
      },
      get leaseAgeMs() {
        return lease.ageMs;
      },
      lost: lost.promise,
      release: () => (state.releasing ??= release()),
    };
    this.#held.set(name, { leadership, revision: stored.revision, lose });
    return leadership;
  }

  async #free(name: string, { epoch, revision }: Stored): Promise<void> {
    await writeAt(this.#parts.kv, { key: leadershipKey(name), revision }, { term: 0, epoch });
  }
}

/**
 * The holder that a leadership record names. If the bucket has lost the record, its revision is unknown. Infinity is used
 * then, so that no deletion of the holder's key counts as later than the record.
 */
function holderOf(id: string, term: number, revision: number): Holder {
  return { id, term, revision: revision === 0 ? Infinity : revision };
}
