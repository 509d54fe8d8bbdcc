import type { ByteReader, ByteWriter } from '../../base/bytes.ts';
import type { Position } from '../ports/journal.ts';

/** A page that replaces the keys `[from, to)` of a log's index. In an indexPage record, it follows the log's id. */
export interface PageRecord {
  readonly from: number;
  readonly to: number;
  readonly position: Position;
  /** -1 if it has no copy. */
  readonly copyPosition: Position;
  /** Valid only during the call. */
  readonly payload: Uint8Array;
}

/** The bytes of an indexPage record before its payload. */
export const PAGE_RECORD_BYTES = 33;

export function writePageRecord(w: ByteWriter, page: Omit<PageRecord, 'position'>): void {
  w.u64(page.from);
  w.u64(page.to);
  w.u64(page.copyPosition + 1);
  w.u32(page.payload.length);
  w.bytes(page.payload);
}

export function readPageRecord(entryPosition: Position, r: ByteReader): PageRecord {
  const from = r.u64();
  const to = r.u64();
  const copyPosition = r.u64() - 1;
  const length = r.u32();
  return { from, to, copyPosition, position: entryPosition + r.at, payload: r.bytes(length) };
}
