import { ByteReader, type ByteWriter } from '../../../base/bytes.ts';
import type { AbortedTransaction } from '../../batch-types.ts';
import type { Position } from '../../ports/journal.ts';
import { EventIndex } from '../event-index.ts';

/** What an index page holds. The sequences of `index` mean nothing: an event is known by its `endOffset`. */
export interface PageContent {
  readonly index: EventIndex;
  /** The aborted transactions that overlap the page, in the order of their markers. */
  readonly aborted: readonly AbortedTransaction[];
}

/** A larger difference would lose its sign bit in a double. Only a producer's timestamps can be that far apart. */
const DIFFERENCE_MAX = 2 ** 51;

/** Writes the difference with its sign in the lowest bit, plus one. 0 announces the value itself, plus one. */
function writeNext(w: ByteWriter, previous: number, value: number): number {
  const difference = value - previous;
  if (Math.abs(difference) < DIFFERENCE_MAX) {
    w.varint(difference < 0 ? -2 * difference : 2 * difference + 1);
  } else {
    w.varint(0);
    w.varint(value + 1);
  }
  return value;
}

function readNext(r: ByteReader, previous: number): number {
  const code = r.varint();
  if (code === 0) return r.varint() - 1;
  return (code & 1) === 0 ? previous - code / 2 : previous + (code - 1) / 2;
}

/** Leaves out cleared events. A negative position is relative to the page, for a body in the same entry. src/journal/README.md has the layout. */
export function encodePage(w: ByteWriter, { index, aborted }: PageContent): void {
  let end = 0;
  let position = 0;
  let storedAt = 0;
  let maxTime = 0;
  w.varint(index.size - index.cleared);
  for (let s = index.first; s < index.end; s++) {
    if (index.length(s) === 0) continue;
    end = writeNext(w, end, index.endOffset(s));
    position = writeNext(w, position, index.position(s));
    storedAt = writeNext(w, storedAt, Math.floor(index.storedAt(s)));
    maxTime = writeNext(w, maxTime, Math.floor(index.maxTime(s)));
    w.varint(index.length(s));
  }
  w.varint(aborted.length);
  for (const { producerId, firstOffset, markerOffset } of aborted) {
    w.varint(producerId);
    w.varint(firstOffset);
    w.varint(markerOffset);
  }
}

export function decodePage(bytes: Uint8Array, pagePosition: Position): PageContent {
  const r = new ByteReader(bytes);
  const index = new EventIndex(true);
  let end = 0;
  let position = 0;
  let storedAt = 0;
  let maxTime = 0;
  for (let left = r.varint(); left > 0; left--) {
    end = readNext(r, end);
    position = readNext(r, position);
    storedAt = readNext(r, storedAt);
    maxTime = readNext(r, maxTime);
    index.push(position < 0 ? pagePosition + position : position, r.varint(), storedAt);
    index.setOffsets(index.end - 1, end, maxTime);
  }
  const aborted = Array.from({ length: r.varint() }, () => ({
    producerId: r.varint(),
    firstOffset: r.varint(),
    markerOffset: r.varint(),
  }));
  return { index, aborted };
}
