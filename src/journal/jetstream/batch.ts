import type { Position } from '../../core/ports/journal.ts';
import type { RecentBytes } from '../recent/recent-bytes.ts';
import { GROUP_HEADER_BYTES, GroupKind } from './group.ts';
import type { ExtentIndex } from './extent-index.ts';

/**
 * The entries that are published as one stream message. Their bytes stay in `RecentBytes` at least until they are
 * committed.
 */
export class Batch {
  readonly start: Position;
  /** The position at which the log ends before this batch. */
  readonly prev: Position;
  /** The number of the extent whose subject the batch is published to. */
  readonly subject: number;
  readonly kind: GroupKind;
  end: Position;
  entries = 0;
  synced = false;
  /** The stream sequence: the expected one while the batch is in flight, then the one at which it was stored. */
  seq = 0;
  state: 'gathering' | 'sent' | 'stored' | 'conflict' | 'full' | 'unknown' = 'gathering';
  sentAt = 0;
  readonly #recent: RecentBytes;

  constructor(
    place: { start: Position; prev: Position; subject: number; kind: GroupKind },
    recent: RecentBytes,
  ) {
    this.#recent = recent;
    this.start = place.start;
    this.prev = place.prev;
    this.subject = place.subject;
    this.kind = place.kind;
    this.end = place.start;
  }

  get bytes(): number {
    return this.end - this.start;
  }

  /** Whether this batch ends with a complete entry. The first and middle parts of a large entry do not. */
  get whole(): boolean {
    return this.kind === GroupKind.entries || this.kind === GroupKind.last;
  }

  /**
   * Copies the entries into a new buffer that begins with room for the header. The buffer is not kept after publishing.
   */
  message(): Buffer {
    const message = Buffer.allocUnsafeSlow(GROUP_HEADER_BYTES + this.bytes);
    let at = GROUP_HEADER_BYTES;
    for (const part of this.#recent.buffers(this.start, this.end)) {
      message.set(part, at);
      at += part.byteLength;
    }
    return message;
  }

  place(index: ExtentIndex): void {
    index.add({ seq: this.seq, start: this.start, end: this.end }, this.subject);
  }
}
