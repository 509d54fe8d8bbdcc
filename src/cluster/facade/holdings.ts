import type { Clock, Timer } from '../../base/clock.js';
import { NumberMap } from '../../base/number-map.js';
import type { ChannelName } from '../../core/channel-name.js';
import { isOutage } from '../../core/errors.js';
import type { Delivery, LeaseToken, SettleRequest, SettleResult } from '../../core/queue-types.js';
import type { Catalog } from '../catalog/catalog.js';
import type { Claim, Partition } from '../partitions/partition.js';
import type { TrackedLocks } from '../partitions/tracked-locks.js';
import type { Routes } from './route.js';

/** How long a node waits before it asks a leader to confirm that its settlements are stored, or attaches again after a broken link. */
const CONFIRM_AFTER_MS = 250;

export interface HoldingsParts {
  /** This node's id. */
  readonly node: string;
  readonly catalog: Catalog;
  readonly routes: Routes;
  readonly locks: TrackedLocks;
  readonly clock: Clock;
}

/** The leases of one queue and its message groups. */
interface HeldQueue {
  readonly name: ChannelName;
  readonly partition: number;
  /** The delivery attempt of each message, by its sequence. */
  readonly attempts: NumberMap<number>;
}

/** A settlement that a crash of the leader could still undo. */
interface Unconfirmed {
  readonly queue: ChannelName;
  readonly request: SettleRequest;
  /** Whether the present leader has applied it. */
  readonly isApplied: boolean;
}

const NOTHING_REFUSED: SettleResult = { refused: [] };

/**
 * What this node's clients hold: their leases without a deadline, their locks, and their settlements until these are stored. The node claims
 * all that each time it attaches to a partition's leader, so its clients do not notice a new leader or a broken link. See docs/adr/0090.
 */
export class Holdings {
  readonly #parts: HoldingsParts;
  readonly #queues = new Map<ChannelName, HeldQueue>();
  /** By partition, in the order in which they were made. */
  readonly #unconfirmed = new Map<number, Set<Unconfirmed>>();
  readonly #timers = new Map<number, Timer>();
  #claims = 0;
  #isClosed = false;

  constructor(parts: HoldingsParts) {
    this.#parts = parts;
    // A queue that is created again may use the same sequences.
    parts.catalog.watchChannels(({ kind, name, was, is }) => {
      if (kind !== 'queue' || was === undefined || is?.incarnation === was.incarnation) return;
      this.#queues.delete(name);
      const unconfirmed = this.#unconfirmed.get(was.partition);
      for (const one of unconfirmed ?? []) if (one.queue === name) unconfirmed?.delete(one);
    });
    parts.routes.onConnect = (number, partition) => this.#claimAt(number, partition);
  }

  /** Call before a client gets these deliveries, which are of one queue. */
  received(deliveries: readonly Delivery[], isRemote: boolean): void {
    const [first] = deliveries;
    // Another node's leader removes a message without a lease only when this node has acknowledged it.
    const isAcknowledged = isRemote && first?.leaseEndsAt === undefined;
    if (first === undefined || (first.leaseEndsAt !== 0 && !isAcknowledged)) return;
    const { catalog } = this.#parts;
    const name = catalog.baseOf(first.channel) ?? first.channel;
    const partition = catalog.queueAt(name)?.partition;
    if (partition === undefined) return;
    if (isAcknowledged) {
      const tokens = deliveries.map(({ sequence, attempt }) => ({ channel: name, sequence, attempt }));
      this.#remember(partition, {
        queue: name,
        request: { tokens, settlement: { kind: 'ack' } },
        isApplied: true,
      });
      return;
    }
    let queue = this.#queues.get(name);
    if (queue === undefined) this.#queues.set(name, (queue = { name, partition, attempts: new NumberMap() }));
    for (const { sequence, attempt } of deliveries) queue.attempts.set(sequence, attempt);
  }

  /**
   * Follows a settlement to its end. If no leader answers, this node keeps it for the next one. Its caller then gets the error only if it
   * has asked for a durable settlement, or for more than this node holds.
   */
  settling(request: SettleRequest, answer: Promise<SettleResult>): Promise<SettleResult> {
    const { settlement, durable } = request;
    if (this.#queues.size === 0 || (settlement.kind === 'extend' && !(settlement.leaseMs > 0))) return answer;
    const claims = this.#claims;
    return answer.then(
      (result) => {
        if (durable === true) this.forget(request.tokens);
        // If a claim was made meanwhile, a former leader may have given the answer.
        else this.#settled(request, claims === this.#claims);
        return result;
      },
      (caught: unknown) => {
        if (!isOutage(caught)) throw caught;
        const kept = this.#settled(request, false);
        if (kept < request.tokens.length || durable === true || this.#isClosed) throw caught;
        return NOTHING_REFUSED;
      },
    );
  }

  /** Stops tracking leases. Returns those that this node held, by queue. */
  forget(tokens: readonly LeaseToken[]): ReadonlyMap<HeldQueue, readonly LeaseToken[]> {
    const forgotten = new Map<HeldQueue, LeaseToken[]>();
    let last: ChannelName | undefined;
    let queue: HeldQueue | undefined;
    for (const { channel, sequence, attempt } of tokens) {
      if (channel !== last) queue = this.#queues.get(this.#parts.catalog.baseOf(channel) ?? channel);
      last = channel;
      if (queue?.attempts.get(sequence) !== attempt) continue;
      queue.attempts.delete(sequence);
      if (queue.attempts.size === 0) this.#queues.delete(queue.name);
      if (!forgotten.has(queue)) forgotten.set(queue, []);
      forgotten.get(queue)?.push({ channel: queue.name, sequence, attempt });
    }
    return forgotten;
  }

  holdsAny(partition: number): boolean {
    if (this.#unconfirmed.has(partition) || this.#locksIn(partition).length > 0) return true;
    return [...this.#queues.values()].some((queue) => queue.partition === partition);
  }

  /** Resolves when the partition's leader has stored the settlements so far. Never rejects: after a failure it tries again later. */
  async confirm(number: number): Promise<void> {
    const { routes, node } = this.#parts;
    const call = async (partition: Partition): Promise<void> => {
      const unconfirmed = this.#unconfirmed.get(number);
      const asked = [...(unconfirmed ?? [])];
      const settled = asked.flatMap(({ request, isApplied }) => (isApplied ? [] : request));
      await partition.reclaim({ node, held: [], settled, locks: [] });
      for (const one of asked) unconfirmed?.delete(one);
      if (this.#unconfirmed.get(number)?.size === 0) this.#unconfirmed.delete(number);
    };
    await routes.run(number, call).catch(() => this.#confirmIfHeld(number));
  }

  close(): void {
    this.#isClosed = true;
    for (const timer of this.#timers.values()) timer.cancel();
  }

  /** Returns how many of its leases this node held. */
  #settled({ tokens: all, settlement, report }: SettleRequest, isApplied: boolean): number {
    let count = 0;
    for (const [{ name, partition }, tokens] of this.forget(all)) {
      this.#remember(partition, { queue: name, request: { tokens, settlement, report }, isApplied });
      count += tokens.length;
    }
    return count;
  }

  #remember(partition: number, settlement: Unconfirmed): void {
    const unconfirmed = this.#unconfirmed.get(partition) ?? new Set();
    this.#unconfirmed.set(partition, unconfirmed.add(settlement));
    this.#confirmSoon(partition);
  }

  #confirmIfHeld(partition: number): void {
    if (this.holdsAny(partition)) this.#confirmSoon(partition);
  }

  #confirmSoon(partition: number): void {
    if (this.#isClosed || this.#timers.has(partition)) return;
    const timer = this.#parts.clock.after(CONFIRM_AFTER_MS, () => {
      this.#timers.delete(partition);
      void this.confirm(partition);
    });
    this.#timers.set(partition, timer);
  }

  /** The first call on a connection to a leader. If it fails, the connection has ended, or the next confirmation repeats its settlements. */
  #claimAt(number: number, partition: Partition): void {
    this.#claims++;
    partition.reclaim(this.#claimOf(number)).catch(() => undefined);
    void partition.ended.then(() => this.#confirmIfHeld(number));
  }

  #claimOf(partition: number): Claim {
    const held: LeaseToken[] = [];
    for (const queue of this.#queues.values())
      if (queue.partition === partition)
        for (const [sequence, attempt] of queue.attempts)
          held.push({ channel: queue.name, sequence, attempt });
    const settled = Array.from(this.#unconfirmed.get(partition) ?? [], ({ request }) => request);
    return { node: this.#parts.node, held, settled, locks: this.#locksIn(partition) };
  }

  #locksIn(partition: number): Claim['locks'] {
    const { locks, catalog } = this.#parts;
    return locks.held().filter(({ queue }) => catalog.queueAt(queue)?.partition === partition);
  }
}
