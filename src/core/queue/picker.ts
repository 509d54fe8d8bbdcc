import type { ChannelName } from '../channel-name.js';
import type { CoreContext } from '../core-context.js';
import type { DeadLetters } from './dead-letters.js';
import type { Family, Queue } from './family.js';
import { orderedBatch, type OrderedBatch } from './ordered-batches.js';

/** How much one look takes, and from where. */
export interface PickLimits {
  readonly only: ChannelName | undefined;
  readonly max: number;
  readonly maxBytes: number;
  readonly perSubChannelMax: number;
  /** Room that the ready ordered groups share equally, as one batch each. A batch may exceed `max`. 0: no such batches. */
  readonly batchRoom: number;
}

/** How many slots a pick may have after this member's turn, when it had `picked` before. */
function mostOf(member: Queue, { max, perSubChannelMax }: PickLimits, picked: number): number {
  return member.isSubChannel ? Math.min(max, picked + perSubChannelMax) : max;
}

/** Chooses what is handed out next: by turns over the members of a family, by priority and place within one. */
export class Picker {
  readonly #core: CoreContext;
  readonly #deadLetters: DeadLetters;

  constructor(core: CoreContext, deadLetters: DeadLetters) {
    this.#core = core;
    this.#deadLetters = deadLetters;
  }

  /** Takes up to `max` messages that are next in turn; dead ones met on the way are buried. */
  pick(family: Family, limits: PickLimits): number[] {
    const slots: number[] = [];
    if (family.paused > 0) return slots;
    let bytes = 0;
    const only = limits.only === undefined ? undefined : this.#core.queues.byName.get(limits.only);
    if (limits.only !== undefined && only?.eligible !== true) return slots;
    while (slots.length < limits.max && bytes < limits.maxBytes) {
      const member = only ?? family.nextMember();
      if (member === undefined) break;
      const before = slots.length;
      const isBatch = limits.batchRoom > 0 && member.isOrdered;
      const most = isBatch
        ? before + Math.ceil((limits.batchRoom - before) / (family.ringSize + 1))
        : mostOf(member, limits, before);
      while (slots.length < most) {
        const slot = this.#takeFront(member);
        if (slot < 0) break;
        const length = this.#core.queues.table.length(slot);
        if (slots.length > 0 && bytes + length > limits.maxBytes) {
          this.#core.queues.putBack(member, slot);
          bytes = Infinity;
          break;
        }
        slots.push(slot);
        bytes += length;
      }
      member.batch = isBatch ? this.#batchOf(slots, before) : undefined;
      family.enroll(member);
      if (only !== undefined || (slots.length === before && member.eligible)) break;
    }
    return slots;
  }

  /** The slots from `start` on as a batch. One message alone needs none. */
  #batchOf(slots: readonly number[], start: number): OrderedBatch | undefined {
    if (slots.length - start < 2) return undefined;
    const { table } = this.#core.queues;
    return orderedBatch(slots.slice(start).map((slot) => table.sequence(slot)));
  }

  /** Picks the front message; -1 when there is none that lives. */
  #takeFront(queue: Queue): number {
    const store = this.#core.queues;
    const { table } = store;
    const { retentionMs } = queue.family.settings;
    for (;;) {
      const slot = queue.front;
      if (slot < 0 || table.sequence(slot) > (queue.leased?.[0] ?? Infinity)) return -1;
      if (table.extras.size > 0 || retentionMs > 0) {
        const now = this.#core.clock.now();
        const expiresAt = table.extras.get(slot)?.expiresAt ?? 0;
        if (expiresAt > 0 && expiresAt <= now && !store.landed.has(slot)) {
          void this.#deadLetters.bury(queue, slot, 'expired');
          continue;
        }
        if (retentionMs > 0 && table.enqueuedAt(slot) + retentionMs <= now) {
          queue.family.expired++;
          this.#deadLetters.drop(queue, slot);
          continue;
        }
      }
      if (queue.buriesInOrder && this.#deadLetters.overLimit(queue, slot)) {
        void this.#deadLetters.bury(queue, slot, 'max-receives');
        continue;
      }
      store.pick(queue, slot);
      return slot;
    }
  }

  /** Picked but not handed out: to their old places, the last first, uncounted. */
  putBack(slots: readonly number[]): void {
    const store = this.#core.queues;
    for (let i = slots.length - 1; i >= 0; i--) {
      const slot = slots[i] as number;
      const queue = store.byId.get(store.table.queue(slot));
      if (queue !== undefined) store.putBack(queue, slot);
      else store.discardPicked(slot);
    }
  }
}
