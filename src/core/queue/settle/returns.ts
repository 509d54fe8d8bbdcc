import type { CoreContext } from '../../core-context.js';
import type { GiveBack } from '../../records/records.js';
import { dropsHead } from '../state/bounds.js';
import type { DeadLetters } from '../dead-letter/dead-letters.js';
import type { Effects } from '../state/effects.js';
import type { Family, Queue } from '../state/grouped-queue.js';
import type { LapsedLeases } from './lapsed-leases.js';
import { recallBatches } from '../dispatch/ordered-batches.js';
import type { BackoffSettings, Settlement } from '../../queue-types.js';

/** Where and when requeued messages become ready; see `GiveBack`. */
type Place = Omit<GiveBack, 'queue' | 'sequences'>;

/** Requeues messages that were released or whose lease expired. */
export class Returns {
  readonly #core: CoreContext;
  readonly #effects: Effects;
  readonly #deadLetters: DeadLetters;
  readonly #lapsed: LapsedLeases;

  constructor(
    core: CoreContext,
    parts: { effects: Effects; deadLetters: DeadLetters; lapsed: LapsedLeases },
  ) {
    this.#core = core;
    this.#effects = parts.effects;
    this.#deadLetters = parts.deadLetters;
    this.#lapsed = parts.lapsed;
  }

  /** Requeues leased messages. Those that expired or reached their delivery limit are dead-lettered. */
  giveBack(
    family: Family,
    leases: readonly number[],
    how: Settlement & { kind: 'nack' },
    later: Promise<void>[] = [],
  ): void {
    const store = this.#core.queues;
    const now = this.#core.clock.now();
    const slots = family.members.size > 1 ? this.#recallFollowing(family, leases, now) : leases;
    const back: number[] = [];
    let ordered: Set<Queue> | undefined;
    // Sorted by sequence, so that dead letters reach their target in queue order.
    const inOrder =
      slots.length > 1 ? [...slots].sort((a, b) => store.table.sequence(a) - store.table.sequence(b)) : slots;
    for (const slot of inOrder) {
      const queue = this.#core.queues.queueOf(slot);
      if (this.#deadLetters.endLife(queue, slot, { now, later })) continue;
      if (queue.buriesInOrder) {
        (ordered ??= new Set()).add(queue);
        back.push(slot);
      } else if (how.uncounted !== true && this.#deadLetters.overLimit(queue, slot)) {
        note(later, this.#deadLetters.bury(queue, slot, 'max-receives'));
      } else back.push(slot);
    }
    this.#returnTo(family, back, { how, now });
    if (dropsHead(family.settings) && family.paused === 0) this.#trim(back);
    for (const queue of ordered ?? [])
      if (queue.eligible && family.paused === 0) this.#buryFront(queue, later);
  }

  /** Requeues the messages that follow these in their ordered batches. Returns the leases that are to go back themselves. */
  #recallFollowing(family: Family, slots: readonly number[], now: number): readonly number[] {
    const { returned, following } = recallBatches(this.#core.queues, family, { slots, now });
    this.place(family, following, { newSequence: 0, delayedTo: 0, uncounted: true });
    return returned;
  }

  #buryFront(queue: Queue, later: Promise<void>[]): void {
    while (
      queue.front >= 0 &&
      (queue.inFlight === 0 || queue.frontPrecedesLeases) &&
      this.#deadLetters.overLimit(queue, queue.front)
    )
      note(later, this.#deadLetters.bury(queue, queue.front, 'max-receives'));
  }

  /** As in RabbitMQ, an overfull queue is trimmed before any dispatch, even of just-requeued messages. */
  #trim(returned: readonly number[]): void {
    const queues = new Set(returned.map((slot) => this.#core.queues.queueOf(slot)));
    for (const queue of queues) this.#deadLetters.trim(queue);
  }

  #returnTo(
    family: Family,
    back: readonly number[],
    { how, now }: { how: Settlement & { kind: 'nack' }; now: number },
  ): void {
    if (family.settings.backoff !== undefined && how.delayMs === undefined && how.uncounted !== true) {
      this.#backOff(family, back, family.settings.backoff, now);
      return;
    }
    const delayedTo = (how.delayMs ?? 0) > 0 ? now + (how.delayMs ?? 0) : 0;
    const uncounted = how.uncounted === true;
    const place = { newSequence: 0, delayedTo, uncounted };
    // During a rewind (`paused`), messages keep their sequence, because it identifies them.
    if (how.to === 'origin' || delayedTo > 0 || family.paused > 0) {
      this.place(family, back, place);
      return;
    }
    // Messages of ordered groups keep their position. The others go to the tail.
    const ordered = back.filter((slot) => this.#core.queues.queueOf(slot).isOrdered);
    const others =
      ordered.length === 0 ? back : back.filter((slot) => !this.#core.queues.queueOf(slot).isOrdered);
    this.place(family, ordered, place);
    const newSequence = family.nextSequence;
    family.nextSequence += others.length;
    this.#lapsed.note(family, others, newSequence);
    this.place(family, others, { ...place, newSequence });
  }

  /** Requeues messages at their old positions, each with a delay that grows with its receive count. */
  #backOff(family: Family, slots: readonly number[], backoff: BackoffSettings, now: number): void {
    const byDelay = new Map<number, number[]>();
    for (const slot of slots) {
      const delayMs = backoffMs(backoff, this.#core.queues.table.receives(slot));
      const others = byDelay.get(delayMs);
      if (others === undefined) byDelay.set(delayMs, [slot]);
      else others.push(slot);
    }
    for (const [delayMs, together] of byDelay) {
      const delayedTo = delayMs > 0 ? now + delayMs : 0;
      this.place(family, together, { newSequence: 0, delayedTo, uncounted: false });
    }
  }

  /**
   * Requeues leases without a deadline at startup. Those that must leave their queue wait for the first
   * sweep, because dead-letter routers register after the broker has opened.
   */
  returnEndless(family: Family, slots: readonly number[]): void {
    const now = this.#core.clock.now();
    const back: number[] = [];
    for (const slot of slots) {
      const leaves =
        this.#deadLetters.pastLife(slot, now) ||
        this.#deadLetters.pastRetention(family, slot, now) ||
        this.#deadLetters.overLimit(this.#core.queues.queueOf(slot), slot);
      if (leaves) this.#core.queues.extend(slot, now);
      else back.push(slot);
    }
    this.giveBack(family, back, { kind: 'nack', to: 'origin' });
    this.#core.scheduler.poke();
  }

  place(family: Family, slots: readonly number[], place: Place): void {
    if (slots.length === 0) return;
    const sequences = slots.map((slot) => this.#core.queues.table.sequence(slot));
    this.#effects.giveBack(family, { sequences, ...place });
    placeBack(this.#core, slots, place);
  }
}

function backoffMs({ minMs, maxMs }: BackoffSettings, deliveries: number): number {
  return Math.min(minMs * 2 ** Math.max(deliveries - 1, 0), maxMs);
}

/** Adds `done` to the promises to wait for, if there is one. */
export function note(later: Promise<void>[], done: Promise<void> | undefined): void {
  if (done !== undefined) later.push(done);
}

/** Applies a requeue record in memory, to slots in any state. Replay uses this too. */
export function placeBack(core: Pick<CoreContext, 'queues'>, slots: readonly number[], back: Place): void {
  const store = core.queues;
  const { table } = store;
  // When sequences are kept, insert the highest first, so that each insertion is at the head.
  const order =
    back.newSequence === 0 && slots.length > 1
      ? [...slots].sort((a, b) => table.sequence(b) - table.sequence(a))
      : slots;
  let next = back.newSequence;
  for (const slot of order) {
    const queue = store.byId.get(table.queue(slot));
    if (queue === undefined) continue;
    store.pick(queue, slot);
    if (back.uncounted) store.uncount(slot);
    if (next > 0) store.renumber(slot, next++);
    if (back.delayedTo > 0) store.putDelayed(queue, slot, back.delayedTo);
    else store.putBack(queue, slot);
  }
}
