import { join } from 'node:path';
import { ENTRY_HEADER_BYTES, type Position } from '../../../core/ports/journal.ts';
import {
  ABSENT,
  BEGIN,
  BEGIN_BYTES,
  claimedLength,
  inspectEntry,
  isHeader,
  kindOf,
  logEndOf,
  searchPattern,
  SHORT,
  syncedBelowOf,
} from '../entry.ts';
import type { SegmentBytes } from './entry-diagnosis.ts';
import type { FileLayer, StoreFile } from '../files/file-layer.ts';
import { readChunk, withFile } from '../files/files.ts';
import { parseSegmentName, segmentName } from '../layout.ts';
import { CHUNK_BYTES, ReadAhead } from '../read/read-ahead.ts';

/** A segment file as found on disk. */
export interface FoundSegment {
  readonly extent: number;
  readonly epoch: number;
  readonly path: string;
  readonly start: Position;
  /** Bytes in the file, valid or not. */
  readonly size: number;
  /** Where the preceding log ends, or undefined if the segment's first entry is not intact. */
  readonly logEnd: Position | undefined;
}

/** Why a walk through a segment stopped: it reached the given end, found no entry, or found a broken one. */
export type Stop = 'end' | 'absent' | 'damaged';

export interface WalkOptions {
  readonly segment: FoundSegment;
  readonly from: Position;
  readonly to: Position | undefined;
  /** Called for each intact entry. The bytes stay valid afterwards. */
  readonly visit: (bytes: Buffer, at: number, position: Position, length: number) => void;
}

/** All segment files of a store, by extent. */
export async function findSegments(
  files: FileLayer,
  directory: string,
  extentBytes: number,
): Promise<FoundSegment[]> {
  const found: FoundSegment[] = [];
  for (const name of await files.list(directory)) {
    const parsed = parseSegmentName(name);
    if (parsed === undefined) continue;
    const path = join(directory, segmentName(parsed.extent, parsed.epoch));
    const start = parsed.extent * extentBytes;
    const { size, logEnd } = await withFile(files, path, async (file) => {
      const first = Buffer.alloc(BEGIN_BYTES);
      const bytes = await file.size();
      const count = await file.read(first, 0);
      const whole =
        count === BEGIN_BYTES &&
        inspectEntry(first, 0, start, parsed.epoch) === BEGIN_BYTES &&
        kindOf(first, 0) === BEGIN;
      return { size: bytes, logEnd: whole ? logEndOf(first, 0) : undefined };
    });
    found.push({ ...parsed, path, start, size, logEnd });
  }
  return found.sort((a, b) => a.extent - b.extent || a.epoch - b.epoch);
}

/** Gives `use` the bytes of a segment up to `end`. Bytes beyond the end of the file read as zeros. */
export function withSegmentBytes<T>(
  files: FileLayer,
  segment: FoundSegment,
  end: Position,
  use: (bytes: SegmentBytes) => Promise<T>,
): Promise<T> {
  const { epoch, start, path } = segment;
  return withFile(files, path, (file) =>
    use({
      epoch,
      start,
      end,
      read: async (position, length) => {
        const bytes = Buffer.alloc(length);
        await file.read(bytes, position - start);
        return bytes;
      },
    }),
  );
}

interface Walked {
  readonly end: Position;
  readonly stop: Stop;
}

/** Visits a segment's intact entries in order, up to the first gap or damage. */
export function walkSegment(files: FileLayer, options: WalkOptions): Promise<Walked> {
  return withFile(files, options.segment.path, (file) => {
    const chunks = new ReadAhead(file, options.segment.size);
    return walk(chunks, options).finally(() => chunks.idle());
  });
}

async function walk(chunks: ReadAhead, { segment, from, to, visit }: WalkOptions): Promise<Walked> {
  let position = from;
  let wanted = ENTRY_HEADER_BYTES;
  for (;;) {
    if (to !== undefined && position >= to) return { end: position, stop: 'end' };
    const offset = position - segment.start;
    const chunk = await chunks.from(offset, wanted);
    const atEnd = offset + chunk.length >= segment.size;
    wanted = ENTRY_HEADER_BYTES;
    let at = 0;
    while (to === undefined || position < to) {
      const length = inspectEntry(chunk, at, position, segment.epoch);
      if (length > 0) {
        visit(chunk, at, position, length);
        at += length;
        position += length;
        continue;
      }
      if (length === SHORT && !atEnd) {
        // Continue in the next chunk, which must be larger if this entry already began the chunk.
        if (at === 0) wanted = claimedLength(chunk, 0);
        break;
      }
      const nothing =
        length === ABSENT || (length === SHORT && !isHeader(chunk, at, position, segment.epoch));
      return { end: position, stop: nothing ? 'absent' : 'damaged' };
    }
  }
}

/** The intact entries found after the position where a walk stopped. */
export interface Remains {
  /** The highest durable position that any of the entries records, or 0 if there are none. */
  readonly syncedBelow: Position;
  readonly entries: number;
  /** Where the first entry begins; undefined when there is none. */
  readonly first: Position | undefined;
  /** End of the last entry. */
  readonly end: Position;
}

/** Searches the segment from `from` on for intact entries, at any offset. */
export async function searchSegment(
  files: FileLayer,
  segment: FoundSegment,
  from: Position,
): Promise<Remains> {
  const { pattern, headerOffset } = searchPattern(segment.epoch);
  return withFile(files, segment.path, async (file) => {
    let syncedBelow = 0;
    let entries = 0;
    let first: Position | undefined;
    let end = from;
    let offset = Math.max(0, from - segment.start);
    while (offset < segment.size) {
      const chunk = await readChunk(file, offset, Math.min(CHUNK_BYTES, segment.size - offset));
      if (chunk.length === 0) break;
      let next = offset + chunk.length;
      if (next < segment.size) next -= headerOffset + pattern.length - 1;
      for (let hit = chunk.indexOf(pattern); hit >= 0; hit = chunk.indexOf(pattern, hit + 1)) {
        const at = hit - headerOffset;
        if (at < 0) continue;
        const position = segment.start + offset + at;
        const length = await lengthAt(file, segment, chunk, at, position);
        if (length <= 0) continue;
        entries += 1;
        first ??= position;
        end = position + length;
        syncedBelow = Math.max(syncedBelow, syncedBelowOf(chunk, at, position));
      }
      offset = next;
    }
    return { syncedBelow, entries, first, end };
  });
}

async function lengthAt(
  file: StoreFile,
  segment: FoundSegment,
  chunk: Buffer,
  ...[at, position]: [number, Position]
): Promise<number> {
  const length = inspectEntry(chunk, at, position, segment.epoch);
  if (length !== SHORT || !isHeader(chunk, at, position, segment.epoch)) return length;
  const whole = claimedLength(chunk, at);
  const offset = position - segment.start;
  if (offset + whole > segment.size) return SHORT;
  return inspectEntry(await readChunk(file, offset, whole), 0, position, segment.epoch);
}
