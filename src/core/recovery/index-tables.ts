import { setU64, type ByteWriter } from '../../base/bytes.ts';
import { Slice } from '../../base/slices.ts';
import type { EventIndex } from '../log/event-index.ts';
import type { LogService } from '../log/log-service.ts';

/** A table of a checkpoint with one row for each event in the tail of an index. */
export interface Table {
  readonly rowBytes: number;
  writeRow(view: DataView, at: number, index: EventIndex, sequence: number): void;
}

export const EVENT_TABLE: Table = {
  rowBytes: 20,
  writeRow(view, at, index, sequence) {
    setU64(view, at, index.position(sequence));
    view.setUint32(at + 8, index.length(sequence), true);
    setU64(view, at + 12, index.storedAt(sequence));
  },
};

export const BATCH_TABLE: Table = {
  rowBytes: 16,
  writeRow(view, at, index, sequence) {
    setU64(view, at, index.endOffset(sequence));
    setU64(view, at + 8, index.maxTime(sequence) + 1);
  },
};

/** The rows that are encoded in one step. */
const SLICE_EVENTS = 65_536;
/** A shorter tail, and fewer bytes, are not worth a part of their own in the checkpoint. */
const PREPARED_EVENTS_MIN = 256;
const INSERTED_BYTES_MIN = 4096;

interface Rows {
  readonly table: Table;
  readonly first: number;
  readonly end: number;
  readonly revision: number;
  readonly bytes: Uint8Array;
}

function fill(view: DataView, table: Table, index: EventIndex, first: number): void {
  for (let s = first, at = 0; at < view.byteLength; s++, at += table.rowBytes)
    table.writeRow(view, at, index, s);
}

/** The index tables of one checkpoint. Long tails, as in a store without pages, are encoded in slices before the checkpoint's own tick. */
export class IndexTables {
  readonly #prepared = new Map<EventIndex, Rows[]>();
  /** Prepared rows, each with its offset in the description. */
  readonly #inserts: { readonly at: number; readonly bytes: Uint8Array }[] = [];

  static areLong(logs: LogService): boolean {
    return logs.pages.tails.events > SLICE_EVENTS;
  }

  /** Writes a table that is too short for `prepare`. Returns false for a longer one. */
  static writeIfShort(w: ByteWriter, table: Table, index: EventIndex): boolean {
    if (index.size >= PREPARED_EVENTS_MIN) return false;
    if (index.size > 0) fill(w.table(index.size * table.rowBytes), table, index, index.first);
    return true;
  }

  async prepare(logs: LogService): Promise<void> {
    const slice = new Slice();
    for (const log of [...logs.byId.values()]) {
      const { index, committed } = log;
      if (index.size < PREPARED_EVENTS_MIN) continue;
      const all: Rows[] = [];
      this.#prepared.set(index, all);
      for (let first = index.first; first <= committed && !log.deleted;) {
        const end = Math.min(first + SLICE_EVENTS, committed + 1);
        for (const table of log.batches === undefined ? [EVENT_TABLE] : [EVENT_TABLE, BATCH_TABLE]) {
          const bytes = new Uint8Array((end - first) * table.rowBytes);
          fill(new DataView(bytes.buffer), table, index, first);
          all.push({ table, first, end, revision: index.revision, bytes });
        }
        if (slice.isSpent()) await slice.next();
        first = Math.max(end, index.first);
      }
    }
  }

  write(w: ByteWriter, table: Table, index: EventIndex): void {
    let next = index.first;
    const writeUpTo = (end: number): void => {
      if (end > next) fill(w.table((end - next) * table.rowBytes), table, index, next);
    };
    for (const rows of this.#prepared.get(index) ?? []) {
      if (rows.table !== table || rows.revision !== index.revision || rows.first < next) continue;
      writeUpTo(rows.first);
      this.insert(w, rows.bytes);
      next = rows.end;
    }
    writeUpTo(index.end);
  }

  /** Puts prepared bytes at the writer's current place, without copying many. */
  insert(w: ByteWriter, bytes: Uint8Array): void {
    if (bytes.length < INSERTED_BYTES_MIN) w.bytes(bytes);
    else this.#inserts.push({ at: w.length, bytes });
  }

  /** The bytes of `w`, with the prepared rows in their places. */
  partsOf(w: ByteWriter): Uint8Array[] {
    const parts: Uint8Array[] = [];
    let from = 0;
    for (const { at, bytes } of this.#inserts) {
      if (at > from) parts.push(w.buffer.subarray(from, at));
      parts.push(bytes);
      from = at;
    }
    parts.push(w.buffer.subarray(from, w.length));
    return parts;
  }
}
