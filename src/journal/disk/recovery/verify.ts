import { join } from 'node:path';
import { ENTRY_HEADER_BYTES, type Position } from '../../../core/ports/journal.ts';
import { listCheckpoints, readCheckpoint } from '../checkpoints.ts';
import { claimedLength, DATA, isHeader, kindOf } from '../entry.ts';
import { diagnoseEntry } from './entry-diagnosis.ts';
import type { FileLayer } from '../files/file-layer.ts';
import { readFormat, type StoreFormat } from '../format.ts';
import { checkpointName } from '../layout.ts';
import { nodeFiles } from '../files/node-files.ts';
import { scanLog, type Damage, type LogScan, type Visit } from './recovery.ts';
import { findSegments, searchSegment, walkSegment, withSegmentBytes, type FoundSegment } from './scan.ts';

export interface CheckpointReport {
  readonly path: string;
  readonly position: Position;
  readonly bytes: number;
  readonly whole: boolean;
}

export interface SegmentReport {
  readonly path: string;
  readonly extent: number;
  readonly epoch: number;
  /** How many bytes of the log it holds. */
  readonly bytes: number;
  readonly entries: number;
}

/** What a store directory holds and what is wrong with it. */
export interface StoreReport {
  readonly directory: string;
  /** Undefined when there is no store. */
  readonly format: StoreFormat | undefined;
  readonly checkpoints: readonly CheckpointReport[];
  readonly segments: readonly SegmentReport[];
  /** Position from which the next start replays. */
  readonly replayFrom: Position;
  readonly entriesToReplay: number;
  readonly logEnd: Position;
  /** The store was closed cleanly. False means that the process was interrupted, which is not damage. */
  readonly closed: boolean;
  /** Incomplete writes at the end of the log. The next start moves them to a `torn-*` file. */
  readonly torn:
    | { readonly position: Position; readonly entries: number; readonly bytes: number }
    | undefined;
  /** Places that were durable and are now broken. One in the replayed part keeps the store from opening. */
  readonly damages: readonly Damage[];
}

/** Reads all of a store and reports on it. Changes nothing. The store should not be in use meanwhile. `visit` sees the entries to replay. */
export async function verifyStore(
  directory: string,
  files: FileLayer = nodeFiles,
  visit: Visit = () => undefined,
): Promise<StoreReport> {
  const format = await readFormat(files, directory);
  const checkpoints = await reportCheckpoints(files, directory);
  const segments = await findSegments(files, directory, format?.extentBytes ?? 1);
  const replayFrom = checkpoints.filter((checkpoint) => checkpoint.whole).at(-1)?.position ?? 0;
  const scan = await scanLog(files, segments, replayFrom, visit);
  const old = new OldSegments(files, segments, { scan, replayFrom, extentBytes: format?.extentBytes ?? 1 });
  for (const segment of segments) await old.walk(segment);
  return {
    directory,
    format,
    checkpoints,
    segments: old.reports,
    replayFrom,
    entriesToReplay: scan.entries,
    logEnd: scan.logEnd,
    closed: scan.clean,
    torn: scan.torn,
    damages: scan.damage === undefined ? old.damages : [...old.damages, scan.damage],
  };
}

async function reportCheckpoints(files: FileLayer, directory: string): Promise<CheckpointReport[]> {
  const reports: CheckpointReport[] = [];
  for (const position of await listCheckpoints(files, directory)) {
    const path = join(directory, checkpointName(position));
    const data = await readCheckpoint(files, path, position);
    reports.push({ path, position, bytes: data?.byteLength ?? 0, whole: data !== undefined });
  }
  return reports;
}

/** Walks each segment separately. This is the only check of the log before the replayed part. */
class OldSegments {
  readonly reports: SegmentReport[] = [];
  readonly damages: Damage[] = [];
  readonly #files: FileLayer;
  readonly #segments: readonly FoundSegment[];
  readonly #scan: LogScan;
  readonly #replayFrom: Position;
  readonly #extentBytes: number;

  constructor(
    files: FileLayer,
    segments: readonly FoundSegment[],
    { scan, replayFrom, extentBytes }: { scan: LogScan; replayFrom: Position; extentBytes: number },
  ) {
    this.#extentBytes = extentBytes;
    this.#files = files;
    this.#segments = segments;
    this.#scan = scan;
    this.#replayFrom = replayFrom;
  }

  async walk(segment: FoundSegment): Promise<void> {
    // The log does not need this segment, and the next start removes it.
    if (this.#scan.empty.includes(segment) && this.#scan.damage === undefined) return;
    let entries = 0;
    let position = segment.start;
    const to = this.#endOf(segment);
    for (;;) {
      const walked = await walkSegment(this.#files, {
        segment,
        from: position,
        to,
        visit: (bytes, at) => {
          if (kindOf(bytes, at) === DATA) entries += 1;
        },
      });
      position = walked.end;
      if (walked.stop === 'end') break;
      const { first } = await searchSegment(this.#files, segment, position + 1);
      const next = first !== undefined && (to === undefined || first < to) ? first : undefined;
      // The scan has already checked everything from `#replayFrom` on.
      if (position < this.#replayFrom) {
        const end = next ?? to ?? (await this.#endOfLastEntry(segment, position));
        const offset = position - segment.start;
        if (end !== undefined)
          this.damages.push({ path: segment.path, offset, position, end, what: 'a damaged entry' });
      }
      if (next === undefined) break;
      position = next;
    }
    const bytes = position - segment.start;
    this.reports.push({ path: segment.path, extent: segment.extent, epoch: segment.epoch, bytes, entries });
  }

  /** Where the segment's part of the log ends, when the next segment is there to say so. */
  #endOf(segment: FoundSegment): Position | undefined {
    const next = this.#segments.find((other) => other.extent > segment.extent && other.logEnd !== undefined);
    const end = next?.logEnd;
    if (end === undefined || end <= segment.start) return undefined;
    // If segments between the two were freed, the recorded end belongs to one of those.
    return this.#covers(segment, end) ? end : undefined;
  }

  #covers(segment: FoundSegment, end: Position): boolean {
    return end <= segment.start + Math.max(segment.size, this.#extentBytes);
  }

  /**
   * No valid entry follows `position`, and no other segment says where this one ends. Returns the end of the damaged entry
   * there, or undefined if the bytes look like unused space or like the start of a write that failed.
   */
  async #endOfLastEntry(segment: FoundSegment, position: Position): Promise<Position | undefined> {
    if (this.#covers(segment, this.#replayFrom)) return this.#replayFrom;
    return withSegmentBytes(this.#files, segment, segment.start + segment.size, async (bytes) => {
      const diagnosis = await diagnoseEntry(bytes, position);
      if (diagnosis.state === 'located') return diagnosis.end;
      const header = await bytes.read(position, ENTRY_HEADER_BYTES);
      if (!isHeader(header, 0, position, segment.epoch)) return undefined;
      const end = position + claimedLength(header, 0);
      return (await bytes.read(end - 1, 1))[0] === 0 ? undefined : end;
    });
  }
}
