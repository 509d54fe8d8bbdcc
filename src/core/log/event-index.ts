/** A full chunk holds 2 ** CHUNK_BITS events. */
const CHUNK_BITS = 12;
const CHUNK_EVENTS = 1 << CHUNK_BITS;
const IN_CHUNK = CHUNK_EVENTS - 1;
const FIRST_CAPACITY = 32;
const NO_COLUMN = new Float64Array(0);

class IndexChunk {
  readonly positions: Float64Array;
  readonly storedAt: Float64Array;
  readonly lengths: Uint32Array;
  readonly endOffsets: Float64Array;
  readonly maxTimes: Float64Array;

  constructor(capacity: number, hasOffsets: boolean) {
    this.endOffsets = hasOffsets ? new Float64Array(capacity) : NO_COLUMN;
    this.maxTimes = hasOffsets ? new Float64Array(capacity) : NO_COLUMN;
    this.positions = new Float64Array(capacity);
    this.storedAt = new Float64Array(capacity);
    this.lengths = new Uint32Array(capacity);
  }

  get capacity(): number {
    return this.lengths.length;
  }
}

/** The journal positions of a log's events, by sequence: three columns, 20 bytes per event. A batch log has two more, and 36 bytes. */
export class EventIndex {
  #chunks: IndexChunk[] = [];
  /** The sequence at index 0 of the first chunk. */
  #base = 1;
  #first = 1;
  #end = 1;
  readonly #hasOffsets: boolean;
  /** How many of its events have no message. */
  cleared = 0;

  constructor(hasOffsets = false) {
    this.#hasOffsets = hasOffsets;
  }

  /** First retained sequence. */
  get first(): number {
    return this.#first;
  }

  /** One past the last sequence. */
  get end(): number {
    return this.#end;
  }

  get size(): number {
    return this.#end - this.#first;
  }

  /** Begins an empty index at `sequence`. */
  startAt(sequence: number): void {
    this.#chunks = [];
    this.#base = this.#first = this.#end = sequence;
  }

  push(position: number, length: number, storedAt: number): void {
    const offset = this.#end - this.#base;
    const at = offset >>> CHUNK_BITS;
    const i = offset & IN_CHUNK;
    let chunk = this.#chunks[at];
    if (chunk === undefined) {
      // Many logs hold few events, so the first chunk starts small. Later chunks have their full size.
      chunk = new IndexChunk(at === 0 ? FIRST_CAPACITY : CHUNK_EVENTS, this.#hasOffsets);
      this.#chunks[at] = chunk;
    } else if (i >= chunk.capacity) {
      const grown = new IndexChunk(Math.min(CHUNK_EVENTS, chunk.capacity * 4), this.#hasOffsets);
      grown.endOffsets.set(chunk.endOffsets);
      grown.maxTimes.set(chunk.maxTimes);
      grown.positions.set(chunk.positions);
      grown.storedAt.set(chunk.storedAt);
      grown.lengths.set(chunk.lengths);
      chunk = grown;
      this.#chunks[at] = chunk;
    }
    chunk.positions[i] = position;
    chunk.storedAt[i] = storedAt;
    chunk.lengths[i] = length;
    if (length === 0) this.cleared++;
    this.#end++;
  }

  #chunk(sequence: number): IndexChunk {
    return this.#chunks[(sequence - this.#base) >>> CHUNK_BITS] as IndexChunk;
  }

  position(sequence: number): number {
    return this.#chunk(sequence).positions[(sequence - this.#base) & IN_CHUNK] ?? 0;
  }

  length(sequence: number): number {
    return this.#chunk(sequence).lengths[(sequence - this.#base) & IN_CHUNK] ?? 0;
  }

  storedAt(sequence: number): number {
    return this.#chunk(sequence).storedAt[(sequence - this.#base) & IN_CHUNK] ?? 0;
  }

  setPosition(sequence: number, position: number): void {
    this.#chunk(sequence).positions[(sequence - this.#base) & IN_CHUNK] = position;
  }

  /** In a batch log: one past the event's last offset. */
  endOffset(sequence: number): number {
    return this.#chunk(sequence).endOffsets[(sequence - this.#base) & IN_CHUNK] ?? 0;
  }

  /** In a batch log: the latest timestamp of the event's records. */
  maxTime(sequence: number): number {
    return this.#chunk(sequence).maxTimes[(sequence - this.#base) & IN_CHUNK] ?? 0;
  }

  setOffsets(sequence: number, endOffset: number, maxTime: number): void {
    const chunk = this.#chunk(sequence);
    const i = (sequence - this.#base) & IN_CHUNK;
    chunk.endOffsets[i] = endOffset;
    chunk.maxTimes[i] = maxTime;
  }

  replace(sequence: number, position: number, length: number): void {
    this.setPosition(sequence, position);
    this.#chunk(sequence).lengths[(sequence - this.#base) & IN_CHUNK] = length;
  }

  /** Leaves an event without a message: its length becomes 0, and readers skip it. */
  clear(sequence: number): void {
    this.#chunk(sequence).lengths[(sequence - this.#base) & IN_CHUNK] = 0;
    this.cleared++;
  }

  /** Frees the cleared events up to `last` by giving the others higher sequences. Only a batch log may, because its readers use offsets. */
  closeGaps(last: number): void {
    let to = last;
    for (let from = last; from >= this.#first; from--) {
      if (this.length(from) === 0) continue;
      this.replace(to, this.position(from), this.length(from));
      this.setOffsets(to, this.endOffset(from), this.maxTime(from));
      this.#chunk(to).storedAt[(to - this.#base) & IN_CHUNK] = this.storedAt(from);
      to--;
    }
    this.trim(to + 1);
    this.cleared = 0;
  }

  /** Moves the positions of `[first, end)` by `base`. */
  shift(first: number, end: number, base: number): void {
    for (let s = first; s < end; s++) {
      const { positions } = this.#chunk(s);
      const i = (s - this.#base) & IN_CHUNK;
      positions[i] = (positions[i] ?? 0) + base;
    }
  }

  /** Forgets everything before `sequence`. */
  trim(sequence: number): void {
    const first = Math.min(Math.max(sequence, this.#first), this.#end);
    for (let s = this.#first; this.cleared > 0 && s < first; s++) if (this.length(s) === 0) this.cleared--;
    this.#first = first;
    while (this.#first - this.#base >= CHUNK_EVENTS) {
      this.#chunks.shift();
      this.#base += CHUNK_EVENTS;
    }
  }

  /** Undoes the pushes from `sequence` on. */
  truncate(sequence: number): void {
    this.#end = Math.max(this.#first, Math.min(sequence, this.#end));
  }

  /** In a batch log: the first event that ends after `offset`; `end` when there is none. */
  atOffset(offset: number): number {
    let low = this.#first;
    let high = this.#end;
    while (low < high) {
      const middle = low + Math.floor((high - low) / 2);
      if (this.endOffset(middle) <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** First sequence stored at or after `time`; `end` when there is none. */
  atTime(time: number): number {
    let low = this.#first;
    let high = this.#end;
    while (low < high) {
      const middle = low + Math.floor((high - low) / 2);
      if (this.storedAt(middle) < time) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
