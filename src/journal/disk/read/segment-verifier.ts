import { crc32 } from '../../../base/crc/crc32.ts';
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
  SHORT,
  verifyRun,
} from '../entry.ts';
import { diagnoseEntry } from '../recovery/entry-diagnosis.ts';
import type { Diagnosis, SegmentBytes, Span } from '../recovery/entry-diagnosis.ts';
import { STEP_BYTES } from '../files/files.ts';

/** The running checksum of a large entry is remembered at every position that is a multiple of this. */
export const PAGE_BYTES = 4096;
/** A smaller entry is cheaper to read again than to remember. */
const REMEMBERED_BYTES_MIN = 4 * PAGE_BYTES;
/** A walk from the start of the segment leaves an anchor about this often, so that no later walk is long. */
const ANCHOR_BYTES = 64 << 10;

/** Bytes that were read from the disk and are not verified yet. */
export interface Window {
  readonly bytes: Buffer;
  readonly start: Position;
}

/** A verified entry with its running checksum at the start of each page that it touches, and at its end. */
interface SummedEntry extends Span {
  readonly sums: Uint32Array;
}

/**
 * Verifies reads from one segment against the checksums of its entries. An entry that lies inside the window is verified in
 * place. One that reaches beyond it is read whole once; later windows are compared with its remembered running checksums.
 */
export class SegmentVerifier {
  readonly #segment: SegmentBytes;
  readonly #summed: SummedEntry[] = [];
  readonly #summing = new Map<Position, Promise<SummedEntry | undefined>>();
  /** Positions at which an entry is known to begin, ascending. */
  readonly #anchors: Position[];

  constructor(segment: SegmentBytes) {
    this.#segment = segment;
    this.#anchors = [segment.start];
  }

  /**
   * Verifies the entries that overlap `wanted`, up to the first that fails, and returns the part of the window that is good.
   * The window must reach a page beyond `wanted` on both sides, where the segment does. `first` is where the first entry begins.
   */
  async verify(window: Window, wanted: Span, first?: Position): Promise<Span> {
    const { bytes, start: base } = window;
    const { epoch } = this.#segment;
    let position = first ?? (await this.#entryAt(window, wanted.start));
    if (position === undefined) return { start: wanted.start, end: wanted.start };
    let isRunTried = false;
    while (position < wanted.end) {
      if (!isRunTried && position >= base) {
        // If the run fails, the entries are verified one by one below.
        isRunTried = true;
        position = base + verifyRun(bytes, { from: position - base, to: wanted.end - base }, base, epoch);
        continue;
      }
      const at: number = position - base;
      const length: number =
        at < 0 || isLargeAndCrosses(window, position, wanted.end)
          ? SHORT
          : inspectEntry(bytes, at, position, epoch);
      if (length > 0 && kindOf(bytes, at) !== FILLER) {
        position += length;
        continue;
      }
      if (length !== SHORT) break;
      const end: Position | undefined = await this.#verifyPart(window, position, wanted.start);
      if (end === undefined) break;
      position = end;
    }
    return { start: wanted.start, end: Math.max(wanted.start, position) };
  }

  /**
   * Finds the entry at `position` by walking from a known entry, and examines it. `verify` searches for headers, which a message
   * body can imitate, so only this walk may declare damage.
   */
  async diagnose(position: Position): Promise<Diagnosis> {
    const segment = this.#segment;
    let next = this.#anchors.findLast((anchor) => anchor <= position) ?? segment.start;
    for (;;) {
      const base = next;
      const bytes = await segment.read(base, Math.min(STEP_BYTES, position - base));
      for (;;) {
        this.#anchor(next);
        const length = inspectEntry(bytes, next - base, next, segment.epoch);
        if (length < 0) break;
        next += length;
      }
      const diagnosis = await diagnoseEntry(segment, next);
      if (diagnosis.end > position) return diagnosis;
      next = diagnosis.end;
    }
  }

  #anchor(position: Position): void {
    if (position >= (this.#anchors.at(-1) ?? 0) + ANCHOR_BYTES) this.#anchors.push(position);
  }

  /** Where the entry that contains `position` appears to begin. */
  async #entryAt(window: Window, position: Position): Promise<Position | undefined> {
    const known = this.#summed.find(({ start, end }) => start <= position && position < end);
    if (known !== undefined) return known.start;
    const segment = this.#segment;
    const { pattern, headerOffset } = searchPattern(segment.epoch);
    let { bytes, start } = window;
    for (let step = REMEMBERED_BYTES_MIN; ; step = Math.min(step * 4, STEP_BYTES)) {
      let hit = bytes.lastIndexOf(pattern, position - start + headerOffset);
      for (; hit >= headerOffset; hit = bytes.lastIndexOf(pattern, hit - 1)) {
        const at = hit - headerOffset;
        if (isHeader(bytes, at, start + at, segment.epoch)) return start + at;
      }
      if (start <= segment.start) return undefined;
      const end = Math.min(start + ENTRY_HEADER_BYTES, segment.end);
      start = Math.max(segment.start, start - step);
      bytes = await segment.read(start, end - start);
    }
  }

  /** Verifies the window's part, from `from` on, of an entry that reaches beyond it. Returns where the good bytes end. */
  async #verifyPart(window: Window, start: Position, from: Position): Promise<Position | undefined> {
    const windowEnd = window.start + window.bytes.length;
    const running = this.#summing.get(start);
    const entry = running === undefined ? this.#summed.find((one) => one.start === start) : await running;
    if (entry === undefined) {
      const summing = this.#sum(window, start).finally(() => this.#summing.delete(start));
      this.#summing.set(start, summing);
      const summed = await summing;
      return summed === undefined ? undefined : Math.min(summed.end, windowEnd);
    }
    const content = start + CHECKSUM_BYTES;
    const first = Math.max(content, pageOf(from) * PAGE_BYTES);
    const last = entry.end <= windowEnd ? entry.end : pageOf(windowEnd) * PAGE_BYTES;
    if (first < window.start || last <= first) return undefined;
    const before = entry.sums[pageOf(first) - pageOf(content)];
    const after = last === entry.end ? entry.sums.at(-1) : entry.sums[pageOf(last) - pageOf(content)];
    const part = window.bytes.subarray(first - window.start, last - window.start);
    return crc32(part, before) === after ? last : undefined;
  }

  /** Verifies a whole entry, taking its bytes from the window where that has them. */
  async #sum(window: Window, start: Position): Promise<SummedEntry | undefined> {
    const segment = this.#segment;
    const windowEnd = window.start + window.bytes.length;
    if (start + ENTRY_HEADER_BYTES > segment.end) return undefined;
    const header =
      start >= window.start && start + ENTRY_HEADER_BYTES <= windowEnd
        ? window.bytes.subarray(start - window.start)
        : await segment.read(start, ENTRY_HEADER_BYTES);
    const end = start + claimedLength(header, 0);
    if (!isHeader(header, 0, start, segment.epoch) || kindOf(header, 0) === FILLER || end > segment.end)
      return undefined;
    const content = start + CHECKSUM_BYTES;
    const sums = new Uint32Array(pageOf(end - 1) - pageOf(content) + 2);
    let sum = (sums[0] = CHECKSUM_SEED);
    for (let position = content; position < end;) {
      const limit = Math.min(end, position + STEP_BYTES, position < window.start ? window.start : Infinity);
      const bytes =
        position >= window.start && position < windowEnd
          ? window.bytes.subarray(position - window.start, end - window.start)
          : await segment.read(position, limit - position);
      for (let at = 0; at < bytes.length;) {
        const page = pageOf(position);
        const piece = bytes.subarray(at, at + (page + 1) * PAGE_BYTES - position);
        sums[page - pageOf(content) + 1] = sum = crc32(piece, sum);
        at += piece.length;
        position += piece.length;
      }
    }
    if (sum !== header.readUInt32LE(0)) return undefined;
    const entry = { start, end, sums };
    if (end - start >= REMEMBERED_BYTES_MIN) this.#summed.push(entry);
    return entry;
  }
}

/** A large entry that crosses `border` is remembered, because the next window begins inside it. */
function isLargeAndCrosses({ bytes, start }: Window, position: Position, border: Position): boolean {
  if (position - start + ENTRY_HEADER_BYTES > bytes.length) return false;
  const length = claimedLength(bytes, position - start);
  return length >= REMEMBERED_BYTES_MIN && position + length > border;
}

function pageOf(position: Position): number {
  return Math.floor(position / PAGE_BYTES);
}
