import type { Clock, Timer } from '../../base/clock.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Change, RegistryView } from '../../core/registry/types.ts';
import type { Coordinator, MemberAbout } from '../contract.ts';
import { FIRST_CHANNEL_ID } from './records.ts';
import { aboutRevoked, leaseName, leaseReportOf, type CatalogLeaseId } from './term-scoped-lease.ts';

/** The leases are stored under this registry kind, because every release leaves it out of an export. */
const { kind } = FIRST_CHANNEL_ID;
const KEY_PREFIX = 'lease.';
/**
 * Waiting time is counted in polls, not by the clock, so that a leader that was itself frozen does not revoke other nodes'
 * leases.
 */
const POLLS_PER_LEASE = 40;
/** A change waits one node lease for a holder before its lease is revoked, or this many while the holder is loading the catalog. */
const LOADING_LEASES = 5;

export interface LeaseHoldersParts {
  readonly coordinator: Coordinator;
  readonly leaseMs: number;
  readonly clock: Clock;
  /** Writes to the controller's journal, without waiting for any follower. */
  readonly write: (change: Change) => Promise<unknown>;
  readonly isLoading: (id: string) => boolean;
}

interface Holder {
  readonly lease: CatalogLeaseId;
  /** The number of the last batch that it has applied. 0 is the catalog with which this leader began. */
  applied: number;
  /** Resolves when the journal lists the holder. */
  stored?: Promise<unknown> | undefined;
  isRevoked?: boolean;
  isBeingChecked?: boolean;
}

interface Waiter {
  readonly batch: number;
  readonly sincePoll: number;
  readonly done: PromiseWithResolvers<void>;
}

/**
 * The catalog leader's list of the nodes that may hold a term-scoped lease. A change waits for each of them until it has applied the
 * change, has given its lease up, or its term has ended. The passing of time alone never confirms a change.
 */
export class LeaseHolders {
  /** The number of the last published batch. */
  batch = 0;
  readonly #parts: LeaseHoldersParts;
  readonly #holders = new Map<string, Holder>();
  /** In the order of their batches. */
  readonly #waiters: Waiter[] = [];
  #polls = 0;
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(parts: LeaseHoldersParts) {
    this.#parts = parts;
  }

  /**
   * Takes over the leases that earlier leaders granted. The journal lists them all, unless it was lost or restored, so the
   * members' heartbeats are read too.
   */
  inherit(registry: RegistryView): void {
    for (const { serial, term } of this.#parts.coordinator.members().map(leaseReportOf))
      if (term !== undefined) this.#add({ serial, term }, -1);
    for (const { key, value } of registry.list<CatalogLeaseId>(kind))
      if (key.startsWith(KEY_PREFIX)) this.#add(value, -1).stored = Promise.resolve();
    queueMicrotask(() => this.#poll());
  }

  /**
   * Stores the lease, and resolves when every later leader will know of it. The caller must send the grant after all batches
   * so far on the node's stream.
   */
  async enrol(lease: CatalogLeaseId): Promise<void> {
    const holder = this.#add(lease, this.batch);
    for (const other of this.#heldBy(lease.term.id))
      if (other.lease.serial < lease.serial) this.#remove(other);
    // Store the lease even during a resource alarm. Without its lease, a node could not serve the consumers that would end a
    // memory alarm.
    const record = { do: 'put', kind, key: keyOf(lease), value: lease, passesAlarm: true } as const;
    try {
      await (holder.stored ??= this.#parts.write(record));
    } catch (error) {
      holder.stored = undefined;
      throw error;
    }
  }

  applied(id: string, batch: number): void {
    for (const holder of this.#heldBy(id)) holder.applied = Math.max(holder.applied, batch);
    this.#release();
  }

  /** Resolves when no holder lacks a batch that was published so far. Undefined if already so. Rejects if this leader ends first. */
  confirmed(): Promise<void> | undefined {
    if (this.#appliedByAll >= this.batch) return undefined;
    if (this.#isClosed) return Promise.reject(unconfirmed());
    const last = this.#waiters.at(-1);
    if (last?.batch === this.batch) return last.done.promise;
    const done: PromiseWithResolvers<void> = Promise.withResolvers();
    this.#waiters.push({ batch: this.batch, sincePoll: this.#polls, done });
    this.#pollLater();
    return done.promise;
  }

  about(): MemberAbout {
    return aboutRevoked(
      [...this.#holders.values()].flatMap((one) => (one.isRevoked === true ? one.lease : [])),
    );
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
    for (const { done } of this.#waiters.splice(0)) done.reject(unconfirmed());
  }

  get #appliedByAll(): number {
    return Math.min(...Array.from(this.#holders.values(), ({ applied }) => applied));
  }

  #heldBy(id: string): readonly Holder[] {
    return [...this.#holders.values()].filter(({ lease }) => lease.term.id === id);
  }

  #add(lease: CatalogLeaseId, applied: number): Holder {
    return this.#holders.getOrInsertComputed(keyOf(lease), () => ({ lease, applied }));
  }

  #remove({ lease }: Holder): void {
    if (this.#isClosed || !this.#holders.delete(keyOf(lease))) return;
    this.#release();
    // If this fails, the next leader finds that the lease has ended.
    this.#parts.write({ do: 'remove', kind, key: keyOf(lease) }).catch(() => undefined);
  }

  #release(): void {
    const applied = this.#appliedByAll;
    while (this.#waiters[0] !== undefined && this.#waiters[0].batch <= applied)
      this.#waiters.shift()?.done.resolve();
  }

  #pollLater(): void {
    const { clock, leaseMs } = this.#parts;
    this.#timer ??= clock.after(leaseMs / POLLS_PER_LEASE, () => {
      this.#timer = undefined;
      this.#poll();
    });
  }

  #poll(): void {
    if (this.#isClosed) return;
    const { coordinator } = this.#parts;
    if (coordinator.hasLease !== false) this.#polls++;
    const members = coordinator.members();
    for (const holder of [...this.#holders.values()].filter(({ applied }) => applied < this.batch)) {
      const member = members.find(({ id }) => id === holder.lease.term.id);
      if (member !== undefined && leaseReportOf(member).serial > holder.lease.serial) this.#remove(holder);
      else {
        this.#revokeIfOverdue(holder);
        void this.#removeIfTermEnded(holder);
      }
    }
    if (this.#waiters.length > 0) this.#pollLater();
  }

  #revokeIfOverdue(holder: Holder): void {
    const { coordinator, isLoading } = this.#parts;
    const oldest = this.#waiters.find(({ batch }) => batch > holder.applied);
    const pollsMax = POLLS_PER_LEASE * (isLoading(holder.lease.term.id) ? LOADING_LEASES : 1);
    if (holder.isRevoked === true || oldest === undefined || this.#polls - oldest.sincePoll < pollsMax)
      return;
    holder.isRevoked = true;
    coordinator.announce();
  }

  /**
   * Removes the holder if the coordinator confirms that its term has ended. The member list cannot show that, because a node
   * that is missing from it may just have joined. Never rejects.
   */
  async #removeIfTermEnded(holder: Holder): Promise<void> {
    if (holder.isBeingChecked === true) return;
    holder.isBeingChecked = true;
    if (await this.#parts.coordinator.hasEnded(holder.lease.term).catch(() => false)) this.#remove(holder);
    holder.isBeingChecked = false;
  }
}

function keyOf(lease: CatalogLeaseId): string {
  return KEY_PREFIX + leaseName(lease);
}

function unconfirmed(): BrokerError {
  return new BrokerError(
    'unavailable',
    "The controller's leader stopped before every node had the change. Try again",
  );
}
