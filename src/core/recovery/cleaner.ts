import type { EventLog } from '../log/event-log.js';
import { setAsideEvent } from '../log/damaged-events.js';
import { DamagedBytes } from '../ports/journal.js';
import { State } from '../queue/state/message-table.js';
import { readOrDamage, setAsideWaiting } from '../queue/state/damaged-bodies.js';
import { EntryWriter } from '../records/entry-writer.js';
import { RecordType } from '../records/records.js';
import { SparseExtents } from './sparse-extents.js';
import type { PartitionState } from './checkpoint.js';
import { cleanPages } from './page-cleaner.js';
import type { IndexPart } from '../log/pages/index-pages.js';

/** Bytes of live bodies that compaction puts into one entry. */
const CLEAN_ENTRY_BYTES = 1024 * 1024;

/** A live body that compaction copies, with the messages and events that refer to it. */
interface Survivor {
  readonly position: number;
  readonly length: number;
  readonly slots: number[];
  /** See `EventLog.keyOf`. */
  readonly events: { readonly log: EventLog; readonly key: number }[];
}

/** Compacts sparse extents by copying their live bodies forward. The next checkpoint discards those extents. */
export class Cleaner {
  readonly #state: PartitionState;
  readonly #sparse: SparseExtents;
  readonly #writer = new EntryWriter(CLEAN_ENTRY_BYTES + 64 * 1024);
  isEnabled = true;
  cleanedBytes = 0;

  constructor(state: PartitionState) {
    this.#state = state;
    this.#sparse = new SparseExtents(state);
  }

  /** Copies up to `bytesMax` out of the extents below `boundary`. */
  async clean(boundary: number, bytesMax: number): Promise<void> {
    const extents = this.#sparse.choose(boundary, bytesMax);
    if (extents.size === 0) return;
    const found = await this.#survivors(extents);
    const arePagesDone = await cleanPages(this.#state, {
      extents,
      bytesMax,
      mayGoOn: () => this.isEnabled,
      copied: (bytes) => (this.cleanedBytes += bytes),
      takeSharers: (position) => {
        const survivor = found.get(position);
        found.delete(position);
        return survivor && ((place) => this.#place(survivor, place, 1));
      },
    });
    // The other messages may share their bodies with the remaining pages.
    if (!arePagesDone) return;
    const survivors = [...found.values()].sort((a, b) => a.position - b.position);
    for (let i = 0; i < survivors.length && this.isEnabled;) i = await this.#copy(survivors, i);
  }

  /** By position, without the events of pages. */
  async #survivors(extents: ReadonlySet<number>): Promise<Map<number, Survivor>> {
    const { journal, queues } = this.#state.core;
    const { table } = queues;
    const found = new Map<number, Survivor>();
    const poll = (position: number, length: number): Survivor | undefined => {
      if (position < 0 || length === 0 || !extents.has(Math.floor(position / journal.extentBytes)))
        return undefined;
      let survivor = found.get(position);
      if (survivor === undefined) {
        survivor = { position, length, slots: [], events: [] };
        found.set(position, survivor);
      }
      return survivor;
    };
    for (let slot = 0; slot < table.end; slot++) {
      if (table.state(slot) !== State.free) poll(table.position(slot), table.length(slot))?.slots.push(slot);
    }
    const { byId, pages } = this.#state.logs;
    for (const log of [...byId.values()]) {
      const visit = ({ index, first, last }: IndexPart): boolean => {
        for (let s = first; s <= last; s++)
          poll(index.position(s), index.length(s))?.events.push({ log, key: log.keyOf(s) });
        return true;
      };
      if (log.index.size > 0) await pages.scan(log, 0, { skips: () => true, visit });
    }
    return found;
  }

  /** Copies about one entry's worth of bodies, starting at `from`. Resolves to the next index on commit. */
  async #copy(survivors: readonly Survivor[], from: number): Promise<number> {
    const { journal, pipeline } = this.#state.core;
    const copied: Survivor[] = [];
    const payloads: Uint8Array[] = [];
    let bytes = 0;
    let next = from;
    while (next < survivors.length && (bytes === 0 || (bytes < CLEAN_ENTRY_BYTES && this.isEnabled))) {
      const survivor = survivors[next++] as Survivor;
      const { position, length } = survivor;
      const payload =
        journal.peek(position, length) ?? (await readOrDamage(this.#state.core, position, length));
      // A copy would give the damaged bytes a valid checksum.
      if (payload instanceof DamagedBytes) {
        this.#setAside(survivor, payload);
        continue;
      }
      copied.push(survivor);
      payloads.push(payload);
      bytes += length;
    }
    if (copied.length === 0) return next;
    const w = this.#writer;
    w.begin(bytes + payloads.length * 16);
    const offsets = payloads.map((payload, i) => {
      w.u8(RecordType.relocate);
      w.u64((copied[i] as Survivor).position);
      w.u32(payload.length);
      const offset = w.offset;
      w.bytes(payload);
      return offset;
    });
    await new Promise<void>((resolve, reject) => {
      // Synced, because we await it: an unsynced entry waits for a timer that keeps no process alive.
      const base = pipeline.append(w, true, {
        position: -1,
        commit: () => {
          offsets.forEach((offset, i) => {
            this.#place(copied[i] as Survivor, base + offset);
          });
          this.cleanedBytes += bytes;
          resolve();
        },
        lose: reject,
      });
    });
    return next;
  }

  /** A message that is in flight stays where it is: its consumer has the body already. */
  #setAside({ slots, events, position }: Survivor, damage: DamagedBytes): void {
    const { core } = this.#state;
    for (const slot of slots) setAsideWaiting(core, slot, position, damage);
    for (const { log, key } of events)
      setAsideEvent(core, { log, sequence: log.sequenceOf(key), position }, damage);
  }

  /** Points the messages and events that still refer to a body at its new position. */
  #place(survivor: Survivor, place: number, pagedEvents = 0): void {
    const { table, live } = this.#state.core.queues;
    const { position, length } = survivor;
    let moved = pagedEvents;
    for (const slot of survivor.slots) {
      // The message was removed, or its slot now belongs to another message.
      if (table.state(slot) === State.free || table.position(slot) !== position) continue;
      table.chunk(slot).position[table.index(slot)] = place;
      live.remove(position, length);
      live.add(place, length);
      moved++;
    }
    for (const { log, key } of survivor.events) {
      const sequence = log.sequenceOf(key);
      if (log.deleted || sequence < log.index.first || sequence >= log.index.end) continue;
      // The event was set aside as damaged, replaced or removed in the meantime.
      if (log.index.length(sequence) === 0 || log.index.position(sequence) !== position) continue;
      log.index.setPosition(sequence, place);
      live.remove(position, length);
      live.add(place, length);
      moved++;
    }
    if (moved > 1) live.share(place);
  }
}
