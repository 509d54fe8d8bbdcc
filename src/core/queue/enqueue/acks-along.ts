import type { CoreContext } from '../../core-context.js';
import type { EntryWriter } from '../../records/entry-writer.js';
import { RecordType, writeSequences } from '../../records/records.js';
import type { EarlyDelivery } from '../dispatch/early-deliveries.js';
import type { Family } from '../state/grouped-queue.js';
import type { LeaseToken } from '../../queue-types.js';

/** Acks in the journal entry of a send. Their messages are removed only if that entry becomes durable. */
export class AcksAlong {
  readonly #core: CoreContext;
  readonly #tokens: readonly LeaseToken[];
  /** These messages cannot be redelivered until the outcome of the entry is known. */
  readonly #leaving = new Map<number, EarlyDelivery>();
  #hasBegun = false;

  constructor(core: CoreContext, tokens: readonly LeaseToken[]) {
    this.#core = core;
    this.#tokens = tokens;
  }

  /** Whether any of the messages is in a durable queue, which makes a journal entry necessary. */
  get durable(): boolean {
    for (const family of this.#owned().keys()) if (family.settings.durable) return true;
    return false;
  }

  /** The slots of the tokens that are still valid, by queue. A repeated token counts once. */
  #owned(): Map<Family, Set<number>> {
    const { byName, table } = this.#core.queues;
    const owned = new Map<Family, Set<number>>();
    for (const token of this.#tokens) {
      const family = byName.get(token.channel)?.family;
      const slot = family?.inFlight.get(token.sequence);
      if (family === undefined || slot === undefined || table.count(slot) !== token.attempt) continue;
      // After a crash a token may become valid again, but the entry being written does not include it.
      if (this.#hasBegun && !this.#leaving.has(slot)) continue;
      const slots = owned.get(family);
      if (slots === undefined) owned.set(family, new Set([slot]));
      else slots.add(slot);
    }
    return owned;
  }

  /** Writes the remove records into an open entry. */
  write(w: EntryWriter): void {
    const { table } = this.#core.queues;
    for (const [family, slots] of this.#owned()) {
      if (!family.settings.durable) continue;
      w.u8(RecordType.remove);
      w.u32(family.base.id);
      writeSequences(
        w,
        [...slots].map((slot) => table.sequence(slot)),
      );
    }
  }

  /** Call when the entry is about to be appended. */
  begin(): void {
    const { early } = this.#core.queues;
    for (const slots of this.#owned().values())
      for (const slot of slots) this.#leaving.set(slot, early.leave(slot));
    this.#hasBegun = true;
  }

  /** The write failed, so the messages stay in flight. */
  lose(): void {
    for (const [slot, delivery] of this.#leaving) this.#core.queues.early.stay(slot, delivery);
  }

  /** The entry is durable, so the messages are removed. */
  commit(): void {
    const { queues } = this.#core;
    for (const [family, slots] of this.#owned()) {
      for (const slot of slots) {
        const queue = queues.byId.get(queues.table.queue(slot));
        if (queue !== undefined) queues.remove(queue, slot);
      }
      family.acknowledged += slots.size;
    }
  }
}
