import type { Position } from '../../../core/ports/journal.ts';
import type { RecentBytes } from '../../recent/recent-bytes.ts';
import type { EntryKind } from '../entry.ts';
import type { Segment } from '../segments.ts';

/** Entries that follow each other in one segment and are written together. */
export class Batch {
  readonly segment: Segment;
  readonly start: Position;
  end: Position;
  /** Its synced entries, for each of which a caller waits. */
  callers = 0;
  entries = 0;
  state: 'gathering' | 'writing' | 'written' | 'failed' = 'gathering';
  /** This is the last batch of its segment. */
  last = false;
  durable = false;
  startedAt = 0;
  /** The first entry. Its header is written when the write begins, so that it has the latest durable position. */
  first: { readonly entry: Uint8Array; readonly kind: EntryKind } | undefined;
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

  get needsSync(): boolean {
    return this.callers > 0;
  }

  get bytes(): number {
    return this.end - this.start;
  }

  add(entry: Uint8Array, kind: EntryKind): void {
    if (this.#recent.add(this.end, entry) || this.runs === 0) this.runs += 1;
    this.first ??= { entry, kind };
    this.end += entry.length;
    this.entries += 1;
  }

  /** Its contiguous buffers, in write order. */
  buffers(): Uint8Array[] {
    return this.#recent.buffers(this.start, this.end);
  }
}
