import type { Position } from '../../core/ports/journal.js';
import type { RecentBytes } from '../recent/recent-bytes.js';
import { GROUP_HEADER_BYTES, GroupKind } from './group.js';
import type { ExtentIndex } from './extent-index.js';

/** Entries that become one message. Their bytes lie among the recent ones until they are committed. */
export class Batch {
  readonly start: Position;
  /** Where the log ends before it. */
  readonly prev: Position;
  /** The extent in whose subject it lies. */
  readonly subject: number;
  readonly kind: GroupKind;
  end: Position;
  entries = 0;
  forced = false;
  /** Its sequence, once it is published: what is expected first, what it is in the end. */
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

  /** Whether the log has a whole entry more once this is stored. */
  get whole(): boolean {
    return this.kind === GroupKind.entries || this.kind === GroupKind.last;
  }

  /** The message with room for its header: a copy, which nobody keeps once it is published. */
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
