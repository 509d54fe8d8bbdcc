import { crc32 } from 'node:zlib';
import { ENTRY_HEADER_BYTES } from '../../../core/ports/journal.ts';
import type { Position } from '../../../core/ports/journal.ts';
import {
  CHECKSUM_BYTES,
  CHECKSUM_SEED,
  claimedLength,
  FILLER,
  inspectEntry,
  isHeader,
  kindOf,
  searchPattern,
} from '../entry.ts';
import { STEP_BYTES } from '../files/files.ts';

/**
 * A CRC-32 mismatch identifies one changed byte, but wider damage can produce the same mismatch by chance. An explanation is
 * accepted only while that chance is below 1 in 256: any byte in an entry of up to 64 KiB, a single bit in one of up to 2 MiB.
 */
const LOCATED_BYTE_ENTRY_BYTES_MAX = 64 << 10;
const LOCATED_BIT_ENTRY_BYTES_MAX = 2 << 20;
const POLYNOMIAL = 0xedb88320;

/** The bytes of one segment. */
export interface SegmentBytes {
  readonly epoch: number;
  readonly start: Position;
  readonly end: Position;
  /** Returns a new buffer of exactly `length` bytes. */
  read(position: Position, length: number): Promise<Buffer>;
}

export interface Span {
  readonly start: Position;
  readonly end: Position;
}

/** A byte that differs from what was written, and the bits in which it differs. */
export interface Flip {
  readonly position: Position;
  readonly mask: number;
}

/**
 * - `intact`: the checksum matches.
 * - `dropped`: a repair has replaced the entry with a filler.
 * - `located`: one of `flips` (nearly always there is just one) explains the mismatch; the rest of `bytes` is good.
 * - `damaged`: no byte of the span can be trusted.
 */
export type Diagnosis = Span &
  (
    | { readonly state: 'intact' | 'dropped' | 'damaged' }
    | { readonly state: 'located'; readonly flips: readonly Flip[]; readonly bytes: Buffer }
  );

/** Examines the entry that must begin at `start`. If it is damaged, its header is not trusted for its length. */
export async function diagnoseEntry(segment: SegmentBytes, start: Position): Promise<Diagnosis> {
  if (start + ENTRY_HEADER_BYTES > segment.end) return { start, end: segment.end, state: 'damaged' };
  const header = await segment.read(start, ENTRY_HEADER_BYTES);
  const claimed = start + claimedLength(header, 0);
  if (claimed <= segment.end && isHeader(header, 0, start, segment.epoch)) {
    if ((await checksumOf(segment, { start, end: claimed })) === header.readUInt32LE(0))
      return { start, end: claimed, state: kindOf(header, 0) === FILLER ? 'dropped' : 'intact' };
  }
  const next = await nextHeader(segment, start + ENTRY_HEADER_BYTES);
  for (const end of new Set([claimed, next])) {
    if (end > segment.end || end - start > LOCATED_BIT_ENTRY_BYTES_MAX) continue;
    const bytes = await segment.read(start, end - start);
    const flips = locateFlips(bytes, start, segment.epoch);
    if (flips.length === 0) continue;
    const restored = withFlip(bytes, start, flips[0] as Flip);
    if (kindOf(restored, 0) !== FILLER) return { start, end, state: 'located', flips, bytes };
  }
  return { start, end: next, state: 'damaged' };
}

/** A copy of the entry at `start` with the flip undone. */
export function withFlip(entry: Buffer, start: Position, { position, mask }: Flip): Buffer {
  const copy = Buffer.from(entry);
  copy.writeUInt8(copy.readUInt8(position - start) ^ mask, position - start);
  return copy;
}

async function checksumOf(segment: SegmentBytes, { start, end }: Span): Promise<number> {
  let sum = CHECKSUM_SEED;
  for (let at = start + CHECKSUM_BYTES; at < end; at += STEP_BYTES)
    sum = crc32(await segment.read(at, Math.min(STEP_BYTES, end - at)), sum);
  return sum;
}

/** The position of the first header at or after `from`, or the end of the segment. */
async function nextHeader(segment: SegmentBytes, from: Position): Promise<Position> {
  const { pattern, headerOffset } = searchPattern(segment.epoch);
  for (let start = from; start < segment.end; start += STEP_BYTES) {
    const bytes = await segment.read(start, Math.min(STEP_BYTES + ENTRY_HEADER_BYTES, segment.end - start));
    for (let hit = bytes.indexOf(pattern, headerOffset); hit >= 0; hit = bytes.indexOf(pattern, hit + 1)) {
      const at = hit - headerOffset;
      if (isHeader(bytes, at, start + at, segment.epoch)) return start + at;
    }
  }
  return segment.end;
}

/**
 * Finds every single-byte change that turns `entry` into a valid entry. CRC is linear, so the difference between the stored
 * and the computed checksum is the checksum of the error alone. Running the register backwards from the end of the entry
 * leaves just the error's bits when it reaches the changed byte.
 */
function locateFlips(entry: Buffer, start: Position, epoch: number): Flip[] {
  const difference = crc32(entry.subarray(CHECKSUM_BYTES), CHECKSUM_SEED) ^ entry.readInt32LE(0);
  if (difference === 0) return [];
  const flips: Flip[] = [];
  for (let at = 0; at < CHECKSUM_BYTES; at++) {
    const mask = (difference >>> (at * 8)) & 0xff;
    if (mask << (at * 8) === difference) flips.push({ position: start + at, mask });
  }
  let register = difference;
  for (let at = entry.length - 1; at >= CHECKSUM_BYTES; at--) {
    for (let bit = 0; bit < 8; bit++) {
      const carry = register >>> 31;
      register = ((register ^ (-carry & POLYNOMIAL)) << 1) | carry;
    }
    if (register >>> 8 === 0) flips.push({ position: start + at, mask: register });
  }
  return flips
    .filter(({ mask }) => entry.length <= LOCATED_BYTE_ENTRY_BYTES_MAX || (mask & (mask - 1)) === 0)
    .filter((flip) => inspectEntry(withFlip(entry, start, flip), 0, start, epoch) === entry.length);
}
