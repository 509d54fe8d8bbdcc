import type { Position } from '../../../core/ports/journal.js';
import type { RecentBytes } from '../../recent/recent-bytes.js';
import type { Segment } from '../segments.js';

/** Entries that follow each other in one segment and are written together. */
export class Batch {
  readonly segment: Segment;
  readonly start: Position;
  end: Position;
  needsSync = false;
  entries = 0;
  state: 'gathering' | 'writing' | 'written' | 'failed' = 'gathering';
  /** This is the last batch of its segment. */
  last = false;
  durable = false;
  startedAt = 0;
  /** The first entry, whose header is updated with the durable position when the write begins. */
  first: Uint8Array | undefined;
  /** The number of contiguous buffers that hold its entries. */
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

  /** Its contiguous buffers, in write order. */
  buffers(): Uint8Array[] {
    return this.#recent.buffers(this.start, this.end);
  }
}
