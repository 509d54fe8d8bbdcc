import type { CoreContext } from '../../core-context.ts';
import { readOrDamage, readStored } from './stored-bytes.ts';
import { DamagedBytes } from '../../ports/journal.ts';

const EMPTY = new Uint8Array(0);

/** Some of the messages that were read together are damaged. The others can be read. */
export class DamagedSlots extends Error {
  readonly slots = new Map<number, DamagedBytes>();
}

/** Reads stored messages from memory when they are cached, and otherwise from the journal. */
export class Bodies {
  readonly #core: CoreContext;

  constructor(core: CoreContext) {
    this.#core = core;
  }

  /** The message's bytes, if they are in memory. See `Journal.peek` for `isBorrowed`. */
  peek(slot: number, isBorrowed?: boolean): Uint8Array | undefined {
    const { table, unwritten } = this.#core.queues;
    const position = table.position(slot);
    if (position < 0) return table.memory.get(slot) ?? EMPTY;
    return unwritten.get(slot) ?? this.#core.journal.peek(position, table.length(slot), isBorrowed);
  }

  async read(slot: number): Promise<Uint8Array> {
    const table = this.#core.queues.table;
    return this.peek(slot) ?? readStored(this.#core, table.position(slot), table.length(slot));
  }

  /** For a delivery: the bytes of all these messages, or undefined if any of them is not in memory or is being renumbered. */
  peekAll(slots: readonly number[]): Uint8Array[] | undefined {
    const { renumbering } = this.#core.queues;
    if (renumbering.size > 0 && slots.some((slot) => renumbering.has(slot))) return undefined;
    const out: Uint8Array[] = [];
    for (const slot of slots) {
      const bytes = this.peek(slot);
      if (bytes === undefined) return undefined;
      out.push(bytes);
    }
    return out;
  }

  /** Reads one by one, since the journal's read-ahead serves most. May reject with `DamagedSlots`. */
  async readAll(slots: readonly number[]): Promise<Uint8Array[]> {
    const out: Uint8Array[] = [];
    const { table, renumbering } = this.#core.queues;
    let damaged: DamagedSlots | undefined;
    for (const slot of slots) {
      if (renumbering.has(slot)) await renumbering.get(slot);
      // Bypasses `read`, which would repeat the lookup in memory.
      const body =
        this.peek(slot) ?? (await readOrDamage(this.#core, table.position(slot), table.length(slot)));
      if (body instanceof DamagedBytes) (damaged ??= new DamagedSlots()).slots.set(slot, body);
      else out.push(body);
    }
    if (damaged !== undefined) throw damaged;
    return out;
  }
}
