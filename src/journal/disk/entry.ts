import { crc32 } from '../../base/crc/crc32.ts';
import { ENTRY_HEADER_BYTES, type Position } from '../../core/ports/journal.ts';

/**
 * The header in front of every entry, little endian:
 *
 * | at | bytes | field |
 * | -- | ----- | ----- |
 * | 0  | 4 | CRC-32 of the whole entry, this field taken as zero |
 * | 4  | 4 | bytes of payload |
 * | 8  | 4 | distance back to the position that was durable at the time; all ones = unknown |
 * | 12 | 7 | this header's own position (53 bits), then 3 bits of kind |
 * | 19 | 1 | magic |
 * | 20 | 4 | epoch of the writer |
 *
 * Position and epoch bind an entry to its place: stale bytes in a recycled file are never valid.
 */
export type EntryKind = 0 | 1 | 2 | 3;
export const DATA: EntryKind = 0;
/** The first entry of a segment. Its 8-byte payload is the position where the preceding log ends. */
export const BEGIN: EntryKind = 1;
/** The last entry of a clean shutdown. It has no payload. */
export const END: EntryKind = 2;

/** Replaces bytes that a repair dropped. Its payload is ignored. */
export const FILLER: EntryKind = 3;

export const BEGIN_BYTES = ENTRY_HEADER_BYTES + 8;
export const END_BYTES = ENTRY_HEADER_BYTES;

/** An entry's checksum covers the bytes after its first field, continuing from the checksum of that field as zeros. */
export const CHECKSUM_BYTES = 4;
export const CHECKSUM_SEED = crc32(new Uint8Array(CHECKSUM_BYTES));

const MAGIC = 0xb7;
const UNKNOWN = 0xffffffff;
const TWO_32 = 0x1_0000_0000;

/** Result of `inspectEntry`: there is no entry of this epoch at this position. */
export const ABSENT = -1;
/** Result of `inspectEntry`: the header matches, but the checksum does not. */
export const DAMAGED = -2;
/** Result of `inspectEntry`: more bytes are needed to decide. */
export const SHORT = -3;

/** The header fields that the writer chooses. */
export interface EntryStamp {
  readonly position: Position;
  readonly epoch: number;
  readonly syncedBelow: Position;
  readonly kind: EntryKind;
}

/** Writes the header of `entry`. Nothing is allocated for a small one: this runs for every entry. */
export function stampEntry(
  entry: Uint8Array,
  position: Position,
  epoch: number,
  syncedBelow: Position,
): void {
  put32(entry, 20, epoch);
  seal(entry, position, position - syncedBelow, DATA);
}

export function stampKind(entry: Uint8Array, { position, epoch, syncedBelow, kind }: EntryStamp): void {
  put32(entry, 20, epoch);
  seal(entry, position, position - syncedBelow, kind);
}

function seal(entry: Uint8Array, position: Position, behind: number, kind: EntryKind): void {
  const high = Math.floor(position / TWO_32);
  put32(entry, 0, 0);
  put32(entry, 4, entry.length - ENTRY_HEADER_BYTES);
  put32(entry, 8, behind >= UNKNOWN ? UNKNOWN : behind);
  put32(entry, 12, position >>> 0);
  put32(entry, 16, high | (kind << 21) | (MAGIC << 24));
  put32(entry, 0, crc32(entry));
}

/** Checks the bytes at `at` for the entry of `position`. Returns its total length or a negative code. */
export function inspectEntry(bytes: Buffer, at: number, position: Position, epoch: number): number {
  const available = bytes.length - at;
  if (available < ENTRY_HEADER_BYTES) return SHORT;
  if (!isHeader(bytes, at, position, epoch)) return ABSENT;
  const length = ENTRY_HEADER_BYTES + bytes.readUInt32LE(at + 4);
  if (length > available) return SHORT;
  const content = new Uint8Array(
    bytes.buffer,
    bytes.byteOffset + at + CHECKSUM_BYTES,
    length - CHECKSUM_BYTES,
  );
  return crc32(content, CHECKSUM_SEED) === bytes.readUInt32LE(at) ? length : DAMAGED;
}

/** Whether the bytes at `at` are a header that belongs at `position`, whatever follows it. */
export function isHeader(bytes: Buffer, at: number, position: Position, epoch: number): boolean {
  if (bytes.length - at < ENTRY_HEADER_BYTES) return false;
  if (bytes.readUInt32LE(at + 12) !== position >>> 0 || bytes.readUInt32LE(at + 20) !== epoch) return false;
  const high = bytes.readUInt32LE(at + 16);
  return high >>> 24 === MAGIC && (high & 0x1fffff) === Math.floor(position / TWO_32);
}

/**
 * Verifies consecutive entries with one checksum call, which for small entries costs a fraction of a call each. Takes the entries
 * from offset `from` on that end at or before `to`, up to the first filler or missing header. `base` is the position of offset
 * 0. Returns the offset at which they end, or `from` if any of them is damaged.
 *
 * Each checksum field is replaced with the previous entry's for the duration of the call. After an intact entry, that returns
 * the CRC register to its initial state, so the whole run has the checksum of its last entry.
 */
export function verifyRun(
  bytes: Buffer,
  { from, to }: { from: number; to: number },
  base: Position,
  epoch: number,
): number {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let previous = 0;
  let end = from;
  while (end + ENTRY_HEADER_BYTES <= to) {
    const position = base + end;
    const high = view.getInt32(end + 16, true);
    const next = end + ENTRY_HEADER_BYTES + view.getUint32(end + 4, true);
    const isPlaced =
      view.getInt32(end + 12, true) === (position | 0) &&
      (high & 0x1fffff) === Math.floor(position / TWO_32) &&
      view.getUint32(end + 20, true) === epoch;
    if (!isPlaced || high >>> 24 !== MAGIC || ((high >>> 21) & 7) === FILLER || next > to) break;
    const stored = view.getInt32(end, true);
    view.setInt32(end, previous, true);
    previous = stored;
    end = next;
  }
  const isIntact = (crc32(bytes.subarray(from, end)) | 0) === previous;
  for (let at = from; at < end;) {
    const next = at + ENTRY_HEADER_BYTES + view.getUint32(at + 4, true);
    view.setInt32(at, next < end ? view.getInt32(next, true) : previous, true);
    at = next;
  }
  return isIntact ? end : from;
}

/** The total entry length according to the header at `at`. */
export function claimedLength(bytes: Buffer, at: number): number {
  return ENTRY_HEADER_BYTES + bytes.readUInt32LE(at + 4);
}

export function kindOf(bytes: Buffer, at: number): EntryKind {
  return ((bytes.readUInt32LE(at + 16) >>> 21) & 7) as EntryKind;
}

/** Everything below the result was durable when this entry was stamped. */
export function syncedBelowOf(bytes: Buffer, at: number, position: Position): Position {
  const behind = bytes.readUInt32LE(at + 8);
  return behind === UNKNOWN ? 0 : position - behind;
}

export function beginEntry(stamp: Omit<EntryStamp, 'kind'>, logEnd: Position): Buffer {
  const entry = Buffer.alloc(BEGIN_BYTES);
  entry.writeBigUInt64LE(BigInt(logEnd), ENTRY_HEADER_BYTES);
  stampKind(entry, { ...stamp, kind: BEGIN });
  return entry;
}

/** Reads from a segment's first entry where the preceding log ends. */
export function logEndOf(bytes: Buffer, at: number): Position {
  return Number(bytes.readBigUInt64LE(at + ENTRY_HEADER_BYTES));
}

/** The bytes that every header of this epoch contains, and their offset in it, for finding entries. */
export function searchPattern(epoch: number): { readonly pattern: Buffer; readonly headerOffset: number } {
  const pattern = Buffer.alloc(5);
  pattern[0] = MAGIC;
  pattern.writeUInt32LE(epoch, 1);
  return { pattern, headerOffset: 19 };
}

function put32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value;
  bytes[at + 1] = value >>> 8;
  bytes[at + 2] = value >>> 16;
  bytes[at + 3] = value >>> 24;
}
