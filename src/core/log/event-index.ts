/** A full chunk holds 2 ** CHUNK_BITS events. */
const CHUNK_BITS = 12;
const CHUNK_EVENTS = 1 << CHUNK_BITS;
const IN_CHUNK = CHUNK_EVENTS - 1;
const FIRST_CAPACITY = 32;
const NO_COLUMN = new Float64Array(0);
/** A short index moves into a new, small chunk after this many events were trimmed. */
const SHRINK_AFTER_EVENTS = 64;

/** The memory that an event is counted with. */
export const EVENT_MEMORY_BYTES = 36;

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

  /** A new chunk that begins with the events `[from, to)` of this one. */
  copy(from: number, to: number, capacity: number): IndexChunk {
    const copy = new IndexChunk(capacity, this.endOffsets !== NO_COLUMN);
    copy.endOffsets.set(this.endOffsets.subarray(from, to));
    copy.maxTimes.set(this.maxTimes.subarray(from, to));
    copy.positions.set(this.positions.subarray(from, to));
    copy.storedAt.set(this.storedAt.subarray(from, to));
    copy.lengths.set(this.lengths.subarray(from, to));
    return copy;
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
  /** Rises when an event is moved, replaced or cleared. */
  revision = 0;
  /** Counts the events of all indexes that share it. */
  total = { events: 0 };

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

  get capacity(): number {
    return this.#chunks.reduce((sum, chunk) => sum + chunk.capacity, 0);
  }

  /** Begins an empty index at `sequence`. */
  startAt(sequence: number): void {
    this.revision++;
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
      chunk = chunk.copy(0, i, Math.min(CHUNK_EVENTS, chunk.capacity * 4));
      this.#chunks[at] = chunk;
    }
    chunk.positions[i] = position;
    chunk.storedAt[i] = storedAt;
    chunk.lengths[i] = length;
    if (length === 0) this.cleared++;
    this.#end++;
    this.total.events++;
  }

  pushFrom(other: EventIndex, sequence: number): void {
    this.push(other.position(sequence), other.length(sequence), other.storedAt(sequence));
    if (this.#hasOffsets) this.setOffsets(this.#end - 1, other.endOffset(sequence), other.maxTime(sequence));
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
    this.revision++;
    this.#chunk(sequence).positions[(sequence - this.#base) & IN_CHUNK] = position;
  }

  /** One past the event's last offset. Without offsets, one past its sequence. */
  endOffset(sequence: number): number {
    if (!this.#hasOffsets) return sequence + 1;
    return this.#chunk(sequence).endOffsets[(sequence - this.#base) & IN_CHUNK] ?? 0;
  }

  /** In a batch log: the latest timestamp of the event's records. */
  maxTime(sequence: number): number {
    if (!this.#hasOffsets) return 0;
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
    this.revision++;
    this.#chunk(sequence).lengths[(sequence - this.#base) & IN_CHUNK] = 0;
    this.cleared++;
  }

  /**
   * Removes the gaps that cleared events leave up to `last`, by giving the other events higher sequences. Only a batch log
   * may do this, because its readers use offsets instead of sequences.
   */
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
    this.total.events -= first - this.#first;
    this.#first = first;
    while (this.#first - this.#base >= CHUNK_EVENTS) {
      this.#chunks.shift();
      this.#base += CHUNK_EVENTS;
    }
    const trimmed = first - this.#base;
    if (this.#chunks.length !== 1 || trimmed < Math.max(SHRINK_AFTER_EVENTS, this.size * 4)) return;
    const capacity = Math.max(FIRST_CAPACITY, this.size);
    this.#chunks = [(this.#chunks[0] as IndexChunk).copy(trimmed, trimmed + this.size, capacity)];
    this.#base = first;
  }

  /** Undoes the pushes from `sequence` on. */
  truncate(sequence: number): void {
    const end = Math.max(this.#first, Math.min(sequence, this.#end));
    this.total.events -= this.#end - end;
    this.#end = end;
  }

  /** The first event that ends after `offset`; `end` when there is none. */
  atOffset(offset: number): number {
    if (!this.#hasOffsets) return Math.min(Math.max(offset, this.#first), this.#end);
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
