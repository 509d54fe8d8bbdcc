import { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { Position } from '../../core/ports/journal.ts';

/** The range of log positions that one stream message holds, or a run of messages. */
export interface Place {
  readonly seq: number;
  readonly start: Position;
  readonly end: Position;
  /** Present for a run: how many messages, with consecutive sequences from `seq` on. */
  readonly count?: number;
}

interface Extent {
  // The start position and the sequence of each message, as parallel arrays in ascending order.
  starts: number[];
  seqs: number[];
  /** Present in a thinned extent, whose arrays describe runs of this many messages. */
  counts?: number[];
  end: Position;
  bytes: number;
}

/** A run takes no further message once it has this many bytes. */
const RUN_BYTES = 1 << 20;

/** Maps log positions to the stream messages that hold them. It takes 16 bytes of memory for each message, until it is thinned. */
export class ExtentIndex {
  readonly #extentBytes: number;
  readonly #extents = new Map<number, Extent>();
  /** For each entry that is larger than an extent, maps its first extent to its last. */
  readonly #spans = new Map<number, number>();
  /** The extents that are not thinned, oldest first. */
  readonly #detailed = new Set<Extent>();
  bytes = 0;

  constructor(extentBytes: number) {
    this.#extentBytes = extentBytes;
  }

  /** Messages must be added in log order. `subject` is the number of the extent whose subject holds the message. */
  add(place: Place, subject: number): void {
    const number = Math.floor(place.start / this.#extentBytes);
    let extent = this.#extents.get(number);
    if (extent === undefined) {
      extent = { starts: [], seqs: [], end: 0, bytes: 0 };
      this.#extents.set(number, extent);
      this.#detailed.add(extent);
    }
    extent.starts.push(place.start);
    extent.seqs.push(place.seq);
    extent.end = place.end;
    extent.bytes += place.end - place.start;
    this.bytes += place.end - place.start;
    const last = Math.floor((place.end - 1) / this.#extentBytes);
    if (last > subject) this.#spans.set(subject, Math.max(last, this.#spans.get(subject) ?? 0));
  }

  /** Keeps only runs of messages for the extents that end before the message `seq`. */
  thinBefore(seq: number): void {
    for (const extent of this.#detailed) {
      if ((extent.seqs.at(-1) as number) >= seq) return;
      this.#detailed.delete(extent);
      thin(extent);
    }
  }

  /** The message or run that holds the byte at `position`. */
  find(position: Position): Place | undefined {
    const containing = Math.floor(position / this.#extentBytes);
    // A part of a large entry may begin in an earlier extent.
    for (let number = containing; number >= Math.max(0, containing - this.#reach); number--) {
      const extent = this.#extents.get(number);
      if (extent === undefined) continue;
      const at = lastAtOrBelow(extent.starts, position);
      if (at < 0) continue;
      const end = extent.starts[at + 1] ?? extent.end;
      const place = { seq: extent.seqs[at] as number, start: extent.starts[at] as number, end };
      if (position >= end) return undefined;
      const count = extent.counts?.[at] ?? 1;
      return count === 1 ? place : { ...place, count };
    }
    return undefined;
  }

  /** How many extents a search must go back. No message is larger than the largest entry. */
  get #reach(): number {
    let reach = 0;
    for (const [first, last] of this.#spans) reach = Math.max(reach, last - first);
    return reach;
  }

  /** All extents that hold data, in ascending order. */
  extents(): number[] {
    const all = new Set(this.#extents.keys());
    for (const [first, last] of this.#spans) for (let n = first; n <= last; n++) all.add(n);
    return [...all].sort((a, b) => a - b);
  }

  /** The extents that must be removed together with `extent`. All their messages are in the subject of the first. */
  spanOf(extent: number): { readonly first: number; readonly last: number } {
    for (const [first, last] of this.#spans) if (extent >= first && extent <= last) return { first, last };
    return { first: extent, last: extent };
  }

  /** Removes the extents `first` to `last` inclusive from the index. */
  drop(first: number, last: number): void {
    for (let number = first; number <= last; number++) {
      const extent = this.#extents.get(number);
      if (extent === undefined) continue;
      this.bytes -= extent.bytes;
      this.#detailed.delete(extent);
      this.#extents.delete(number);
    }
    this.#spans.delete(first);
  }

  encode(): Uint8Array {
    const w = new ByteWriter(4096);
    w.varint(this.#spans.size);
    for (const [first, last] of this.#spans) {
      w.varint(first);
      w.varint(last);
    }
    const numbers = [...this.#extents.keys()].sort((a, b) => a - b);
    w.varint(numbers.length);
    for (const number of numbers) {
      const { starts, seqs, end } = this.#extents.get(number) as Extent;
      w.varint(number);
      w.varint(starts.length);
      let start = number * this.#extentBytes;
      let seq = 0;
      for (let i = 0; i < starts.length; i++) {
        w.varint((starts[i] as number) - start);
        w.varint((seqs[i] as number) - seq);
        start = starts[i] as number;
        seq = seqs[i] as number;
      }
      w.varint(end - start);
    }
    for (const [number, { counts }] of this.#extents) {
      if (counts === undefined) continue;
      w.varint(number);
      for (const count of counts) w.varint(count);
    }
    return w.buffer.subarray(0, w.length);
  }

  /** Adds the messages from the output of `encode` whose sequence is below `beforeSeq`, as those of thinned extents must be. */
  decode(bytes: Uint8Array, beforeSeq: number): void {
    const r = new ByteReader(bytes);
    const spans = new Map<number, number>();
    for (let left = r.varint(); left > 0; left--) spans.set(r.varint(), r.varint());
    for (let left = r.varint(); left > 0; left--) {
      const number = r.varint();
      const count = r.varint();
      const starts: number[] = [];
      const seqs: number[] = [];
      let start = number * this.#extentBytes;
      let seq = 0;
      for (let i = 0; i < count; i++) {
        start += r.varint();
        seq += r.varint();
        starts.push(start);
        seqs.push(seq);
      }
      starts.push(start + r.varint());
      for (let i = 0; i < count && (seqs[i] as number) < beforeSeq; i++) {
        const place = { seq: seqs[i] as number, start: starts[i] as number, end: starts[i + 1] as number };
        this.add(place, firstOf(spans, number));
      }
    }
    while (!r.done) {
      const extent = this.#extents.get(r.varint()) as Extent;
      extent.counts = extent.seqs.map(() => r.varint());
      this.#detailed.delete(extent);
    }
  }
}

/** An extent's first message stays by itself, because two leaders may have begun at its position (see `readPlace`). */
function thin(extent: Extent): void {
  const { starts, seqs } = extent;
  const firsts: number[] = [];
  let runStart = 0;
  starts.forEach((start, i) => {
    if (i > 1 && seqs[i] === (seqs[i - 1] as number) + 1 && start - runStart < RUN_BYTES) return;
    firsts.push(i);
    runStart = start;
  });
  extent.starts = firsts.map((i) => starts[i] as number);
  extent.seqs = firsts.map((i) => seqs[i] as number);
  extent.counts = firsts.map((first, i) => (firsts[i + 1] ?? seqs.length) - first);
}

function firstOf(spans: ReadonlyMap<number, number>, number: number): number {
  for (const [first, last] of spans) if (number >= first && number <= last) return first;
  return number;
}

/** Index of the last value at or below `wanted`, -1 when there is none. */
function lastAtOrBelow(values: readonly number[], wanted: number): number {
  let low = 0;
  let high = values.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if ((values[middle] as number) <= wanted) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
