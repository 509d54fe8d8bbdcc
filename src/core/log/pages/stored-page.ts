import type { ByteReader, ByteWriter } from '../../../base/bytes.ts';
import type { Position } from '../../ports/journal.ts';
import type { EventIndex } from '../event-index.ts';

const NONE: readonly Position[] = [];

/** The fields that a checkpoint stores, in this order. None is below -1. */
const SAVED_FIELDS = [
  'position',
  'copyPosition',
  'length',
  'start',
  'end',
  'count',
  'bytes',
  'lengthMin',
  'firstStoredAt',
  'lastStoredAt',
  'maxTime',
] as const;

/** Measured memory of a summary, and of each number in its `extents`. */
const SUMMARY_BYTES = 256;
const NUMBER_BYTES = 8;

/** The summary of an index page, which is all of it that stays in memory. It is enough to find the page, to skip it and to drop it. */
export class StoredPage {
  position: Position = 0;
  /** A second copy in an entry of its own, or -1. */
  copyPosition: Position = -1;
  length = 0;
  /** The summary counts the events with keys in `[start, end)`. After a trim, `start` catches up when the page is next loaded. */
  start = 0;
  end = 0;
  count = 0;
  bytes = 0;
  lengthMin = 0;
  firstStoredAt = 0;
  lastStoredAt = 0;
  /** Too high if the event that had it was trimmed or damaged. */
  maxTime = -1;
  /** Pairs of a journal extent and the bytes of the events in it. */
  extents: number[] = [];
  /** The bodies that were set aside since the page was written. */
  damaged = NONE;
  /** It was replaced or dropped. */
  isGone = false;

  get memoryBytes(): number {
    return SUMMARY_BYTES + this.extents.length * NUMBER_BYTES;
  }

  /** Fills a new summary with the events from `key` on. */
  summarize(index: EventIndex, key: number, extentBytes: number): void {
    const extents = new Map<number, number>();
    const first = index.atOffset(key);
    for (let s = first; s < index.end; s++) {
      const length = index.length(s);
      const extent = Math.floor(index.position(s) / extentBytes);
      extents.set(extent, (extents.get(extent) ?? 0) + length);
      this.lengthMin = this.count++ === 0 ? length : Math.min(this.lengthMin, length);
      this.bytes += length;
      this.lastStoredAt = index.storedAt(s);
      this.maxTime = Math.max(this.maxTime, index.maxTime(s));
    }
    // Copy the array with `slice`, because the copy has no spare capacity and so takes less memory.
    this.extents = [...extents].flat().slice();
    this.startWith(index, first);
  }

  startWith(index: EventIndex, sequence: number): void {
    if (sequence >= index.end) return;
    this.start = index.endOffset(sequence) - 1;
    this.firstStoredAt = index.storedAt(sequence);
  }

  subtractEvent(extent: number, length: number): void {
    const { extents } = this;
    let at = 0;
    while (at < extents.length && extents[at] !== extent) at += 2;
    extents[at + 1] = (extents[at + 1] as number) - length;
    this.bytes -= length;
    this.count--;
  }

  /** Visits the bytes that the page keeps alive in the journal: its events' and its own. An extent may come more than once. */
  eachExtent(extentBytes: number, visit: (extent: number, bytes: number) => void): void {
    const { extents } = this;
    for (let at = 0; at < extents.length; at += 2)
      if (extents[at + 1] !== 0) visit(extents[at] as number, extents[at + 1] as number);
    visit(Math.floor(this.position / extentBytes), this.length);
    if (this.copyPosition >= 0) visit(Math.floor(this.copyPosition / extentBytes), this.length);
  }

  usesAny(extents: ReadonlySet<number>, extentBytes: number): boolean {
    let uses = false;
    this.eachExtent(extentBytes, (extent) => (uses ||= extents.has(extent)));
    return uses;
  }

  save(w: ByteWriter): void {
    for (const field of SAVED_FIELDS) w.varint(this[field] + 1);
    for (const list of [this.extents, this.damaged]) {
      w.varint(list.length);
      for (const value of list) w.varint(value);
    }
  }

  static restore(r: ByteReader): StoredPage {
    const page = new StoredPage();
    for (const field of SAVED_FIELDS) page[field] = r.varint() - 1;
    page.extents = Array.from({ length: r.varint() }, () => r.varint());
    for (let left = r.varint(); left > 0; left--) page.damaged = [...page.damaged, r.varint()];
    return page;
  }
}
