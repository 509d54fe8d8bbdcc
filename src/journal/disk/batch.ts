import type { Position } from '../../core/ports/journal.js';
import type { RecentBytes } from '../recent/recent-bytes.js';
import type { Segment } from './segments.js';

/** Entries that follow each other in one segment and are written together. */
export class Batch {
  readonly segment: Segment;
  readonly start: Position;
  end: Position;
  forced = false;
  entries = 0;
  state: 'gathering' | 'writing' | 'written' | 'failed' = 'gathering';
  /** Nothing follows in its segment. */
  last = false;
  durable = false;
  startedAt = 0;
  /** The first entry, to be stamped again with what is known when the write begins. */
  first: Uint8Array | undefined;
  /** Pieces of memory that its entries lie in. */
  runs = 0;
  readonly #recent: RecentBytes;

  /** `recent` holds its bytes. */
  constructor(segment: Segment, start: Position, recent: RecentBytes) {
    this.#recent = recent;
    this.segment = segment;
    this.start = start;
    this.end = start;
  }

  get bytes(): number {
    return this.end - this.start;
  }

  add(entry: Uint8Array): void {
    if (this.#recent.add(this.end, entry) || this.runs === 0) this.runs += 1;
    this.first ??= entry;
    this.end += entry.length;
    this.entries += 1;
  }

  /** Its runs, ready to be written one after the other. */
  buffers(): Uint8Array[] {
    return this.#recent.buffers(this.start, this.end);
  }
}
