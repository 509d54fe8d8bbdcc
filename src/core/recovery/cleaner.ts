import { setAsideEvent } from '../log/damaged-events.ts';
import { DamagedBytes, ENTRY_HEADER_BYTES } from '../ports/journal.ts';
import { State } from '../queue/state/message-table.ts';
import { setAsideWaiting } from '../queue/dead-letter/damaged-bodies.ts';
import { readOrDamage } from '../queue/state/stored-bytes.ts';
import { ARENA_BYTES, EntryWriter } from '../records/entry-writer.ts';
import { RecordType } from '../records/records.ts';
import { SparseExtents } from './sparse-extents.ts';
import type { PartitionState } from './checkpoint.ts';
import { cleanPages } from './page-cleaner.ts';
import { Survivors, type Survivor } from './survivors.ts';

/** One entry of copies fills an arena at most, unless a single body is larger. */
const ENTRY_BYTES_MAX = ARENA_BYTES - ENTRY_HEADER_BYTES;
/** Other work runs between entries, so this bounds a step. */
const ENTRY_BODIES_MAX = 4096;
/** The type, the former position and the length. */
const RECORD_HEAD_BYTES = 13;
/** The most of the journal that is read at once. */
const SCAN_BYTES_MAX = 1024 * 1024;

/**
 * Compacts sparse extents by copying their live bodies forward. The next checkpoint discards those extents. It reuses its memory,
 * because the garbage of one round would otherwise cause several full collections in a row.
 */
export class Cleaner {
  readonly #state: PartitionState;
  readonly #sparse: SparseExtents;
  readonly #writer: EntryWriter;
  isEnabled = true;
  cleanedBytes = 0;

  constructor(state: PartitionState) {
    const { journal } = state.core;
    this.#state = state;
    this.#sparse = new SparseExtents(state);
    this.#writer = new EntryWriter(undefined, journal.arena?.bind(journal));
  }

  /** Copies up to `bytesMax` out of the extents below `boundary`. */
  async clean(boundary: number, bytesMax: number): Promise<void> {
    const extents = this.#sparse.choose(boundary, bytesMax);
    if (extents.size === 0) return;
    const survivors = new Survivors(this.#state, extents);
    await survivors.search();
    const arePagesDone = await cleanPages(this.#state, {
      extents,
      bytesMax,
      mayGoOn: () => this.isEnabled,
      copied: (bytes) => (this.cleanedBytes += bytes),
      takeSharers: (position) => {
        const survivor = survivors.take(position);
        return survivor && ((place) => this.#place(survivor, place, 1));
      },
    });
    // Stop until the index pages are done, because the other messages may share their bodies with the remaining pages.
    if (!arePagesDone) return;
    for (const entry of inEntries(survivors)) {
      if (!this.isEnabled) return;
      await this.#copy(entry);
    }
  }

  /** Copies the bodies in one entry, and resolves when that is committed. */
  async #copy(survivors: readonly Survivor[]): Promise<void> {
    const w = this.#writer;
    const copies: { readonly survivor: Survivor; readonly offset: number }[] = [];
    w.begin(survivors.reduce((sum, { length }) => sum + RECORD_HEAD_BYTES + length, 0));
    try {
      await this.#read(survivors, (survivor, body) => {
        w.u8(RecordType.relocate);
        w.u64(survivor.position);
        w.u32(body.length);
        copies.push({ survivor, offset: w.offset });
        w.bytes(body);
      });
    } catch (caught) {
      w.abandon();
      throw caught;
    }
    if (copies.length === 0) {
      w.abandon();
      return;
    }
    await new Promise<void>((resolve, reject) => {
      // Synced, because we await it: an unsynced entry waits for a timer that keeps no process alive.
      const base = this.#state.core.pipeline.append(w, true, {
        position: -1,
        commit: () => {
          for (const { survivor, offset } of copies) {
            this.#place(survivor, base + offset);
            this.cleanedBytes += survivor.length;
          }
          resolve();
        },
        lose: reject,
      });
    });
  }

  /** Calls `use` for each intact body. The bytes are valid only during that call. It stops early if compaction is turned off. */
  async #read(
    survivors: readonly Survivor[],
    use: (survivor: Survivor, body: Uint8Array) => void,
  ): Promise<void> {
    const { core } = this.#state;
    const { journal } = core;
    let scanned = { start: 0, end: 0, bytes: new Uint8Array(0) as Uint8Array };
    for (const [at, survivor] of survivors.entries()) {
      const { position, length } = survivor;
      if (at > 0 && !this.isEnabled) return;
      if (journal.scan !== undefined && position + length > scanned.end && length <= SCAN_BYTES_MAX) {
        const end = endOfScan(survivors, at, journal.extentBytes);
        scanned = { start: position, end, bytes: await journal.scan(position, end - position) };
      }
      const offset = position - scanned.start;
      const body =
        offset + length <= scanned.bytes.length
          ? scanned.bytes.subarray(offset, offset + length)
          : (journal.peek(position, length) ?? (await readOrDamage(core, position, length)));
      // A copy would give the damaged bytes a valid checksum.
      if (body instanceof DamagedBytes) this.#setAside(survivor, body);
      else use(survivor, body);
    }
  }

  /**
   * Sets aside the messages and events that refer to a damaged body. A message in flight stays, because its consumer has the
   * body already.
   */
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

function* inEntries(survivors: Iterable<Survivor>): Generator<Survivor[]> {
  let entry: Survivor[] = [];
  let bytes = 0;
  for (const survivor of survivors) {
    const recordBytes = RECORD_HEAD_BYTES + survivor.length;
    if (entry.length === ENTRY_BODIES_MAX || (bytes > 0 && bytes + recordBytes > ENTRY_BYTES_MAX)) {
      yield entry;
      [entry, bytes] = [[], 0];
    }
    entry.push(survivor);
    bytes += recordBytes;
  }
  if (entry.length > 0) yield entry;
}

/** The end of the last body that can be read together with the one at `from`. */
function endOfScan(survivors: readonly Survivor[], from: number, extentBytes: number): number {
  const { position: start, length: firstLength } = survivors[from] as Survivor;
  const limit = Math.min(start + SCAN_BYTES_MAX, (Math.floor(start / extentBytes) + 1) * extentBytes);
  let end = start + firstLength;
  for (let at = from + 1; at < survivors.length; at++) {
    const { position, length } = survivors[at] as Survivor;
    if (position + length > limit) break;
    end = Math.max(end, position + length);
  }
  return end;
}
