import type { CoreContext } from '../../core-context.ts';
import { BrokerError } from '../../errors.ts';
import { setAsidePicked } from '../dead-letter/damaged-bodies.ts';
import { DamagedSlots } from '../state/bodies.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import type { Picker } from './picker.ts';

/** How long a message whose body could not be read is set aside. */
const UNREADABLE_RETRY_MS = 30_000;
const UNANSWERED_RETRY_MS = 1_000;

/** Handles picked messages whose bodies could not be read from the store. */
export class UnreadableBodies {
  readonly #core: CoreContext;
  readonly #picker: Picker;
  readonly #serveDirty: () => void;

  constructor(core: CoreContext, picker: Picker, serveDirty: () => void) {
    this.#core = core;
    this.#picker = picker;
    this.#serveDirty = serveDirty;
  }

  /** Removes the damaged messages, and puts the others back in their places to be picked again. */
  removeDamaged(
    groupedQueue: GroupedQueue,
    slots: readonly number[],
    { slots: damaged }: DamagedSlots,
  ): void {
    this.#picker.putBack(slots.filter((slot) => !damaged.has(slot)));
    for (const [slot, damage] of damaged) setAsidePicked(this.#core, slot, damage);
    this.#core.queues.touch(groupedQueue);
  }

  /** Removes damaged messages. After other errors, retries later, and sooner if the store was unavailable. */
  setAside(groupedQueue: GroupedQueue, slots: readonly number[], caught: unknown): void {
    if (caught instanceof DamagedSlots) {
      this.removeDamaged(groupedQueue, slots, caught);
      this.#serveDirty();
      return;
    }
    this.#core.log.error('Failed to read messages from the store; retrying later', { error: String(caught) });
    const store = this.#core.queues;
    const isSilence = caught instanceof BrokerError && caught.kind === 'unavailable';
    const until = this.#core.clock.now() + (isSilence ? UNANSWERED_RETRY_MS : UNREADABLE_RETRY_MS);
    const ordered: number[] = [];
    for (const slot of slots) {
      const queue = store.byId.get(store.table.queue(slot));
      if (queue === undefined) store.discardPicked(slot);
      else if (queue.isOrdered) ordered.push(slot);
      else store.hideUntilRetry(queue, slot, until);
    }
    if (ordered.length > 0) {
      // They stay picked, which blocks their group so that no later message overtakes them.
      this.#core.timeouts.set(until, () => {
        this.#picker.putBack(ordered);
        this.#serveDirty();
      });
    }
    store.touch(groupedQueue);
    this.#serveDirty();
  }
}
