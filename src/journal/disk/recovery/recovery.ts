import { basename, join } from 'node:path';
import type { Log } from '../../../base/log.ts';
import { BrokerError } from '../../../core/errors.ts';
import { ENTRY_HEADER_BYTES, type Position } from '../../../core/ports/journal.ts';
import { DATA, END, kindOf, syncedBelowOf } from '../entry.ts';
import type { FileLayer } from '../files/file-layer.ts';
import { STEP_BYTES, syncFile, writeAt, writeWhole } from '../files/files.ts';
import { tornName } from '../layout.ts';
import { evenWhenFull, isFull } from '../write/reserve.ts';
import { searchSegment, walkSegment, type FoundSegment } from './scan.ts';

export type Visit = (position: Position, payload: Uint8Array) => void;

/** A broken part of the log that is known to have been durable. */
export interface Damage {
  readonly path: string;
  readonly offset: number;
  readonly position: Position;
  /** Where this segment's part of the log ends, or undefined if no later segment says so. */
  readonly end: Position | undefined;
  /** A short description of the damage. */
  readonly what: string;
}

/** A broken end of the log that was never known to be durable. It is cut off as if never written. */
export interface TornTail {
  readonly position: Position;
  /** The segment that contains it, or undefined if the segment's first entry is missing too. */
  readonly segment: FoundSegment | undefined;
  /** Intact entries after the first broken one. They are cut off too, because of the gap before them. */
  readonly entries: number;
  readonly bytes: number;
}

/** The result of scanning the log from a position. */
export interface LogScan {
  readonly logEnd: Position;
  readonly entries: number;
  /** The log ends with the entry of a clean shutdown. */
  readonly clean: boolean;
  /** Everything below is known to be durable. */
  readonly syncedBelow: Position;
  readonly damage: Damage | undefined;
  readonly torn: TornTail | undefined;
  /** Segments that hold part of the log. */
  readonly live: readonly FoundSegment[];
  /** Segments with no part of the log: failed commits, unused files, and everything after a torn write. */
  readonly empty: readonly FoundSegment[];
}

interface ChainLink {
  readonly segment: FoundSegment;
  /** Where its part of the log ends according to the next segment, if that exists and is readable. */
  readonly end: Position | undefined;
  readonly isLast: boolean;
}

/**
 * Reads the log from `from` on. Each entry records what was durable when it was written, so a broken entry is
 * damage if a later entry says it was durable, and a torn tail otherwise.
 */
export async function scanLog(
  files: FileLayer,
  segments: readonly FoundSegment[],
  from: Position,
  visit: Visit,
): Promise<LogScan> {
  const { chain, missing } = chainOf(segments, from);
  const scan = new Scan(files, segments, from);
  if (missing !== undefined) {
    await scan.judgeMissing(missing);
    return scan.finish(chain);
  }
  for (const link of chain) {
    if (!(await scan.walk(link, visit))) break;
  }
  return scan.finish(chain);
}

class Scan {
  readonly #files: FileLayer;
  readonly #segments: readonly FoundSegment[];
  #logEnd: Position;
  #syncedBelow: Position;
  #entries = 0;
  #clean = false;
  #live: FoundSegment[] = [];
  #damage: Damage | undefined;
  #torn: TornTail | undefined;

  constructor(files: FileLayer, segments: readonly FoundSegment[], from: Position) {
    this.#files = files;
    this.#segments = segments;
    this.#logEnd = from;
    this.#syncedBelow = from;
  }

  /** Visits one segment's part of the log. Returns false if the log ends in it. */
  async walk(link: ChainLink, visit: Visit): Promise<boolean> {
    const { segment, end } = link;
    const walked = await walkSegment(this.#files, {
      segment,
      from: Math.max(segment.start, this.#logEnd),
      to: end,
      visit: (bytes, at, position, length) => {
        const kind = kindOf(bytes, at);
        this.#clean = kind === END;
        const known = syncedBelowOf(bytes, at, position);
        if (known > this.#syncedBelow) this.#syncedBelow = known;
        if (kind !== DATA) return;
        this.#entries += 1;
        visit(position + ENTRY_HEADER_BYTES, bytes.subarray(at + ENTRY_HEADER_BYTES, at + length));
      },
    });
    const holdsSome = walked.end > segment.start;
    if (holdsSome) {
      this.#live.push(segment);
      this.#logEnd = walked.end;
    }
    if (walked.stop === 'end') return true;
    if (end === undefined && holdsSome && walked.stop === 'absent') {
      if (link.isLast && this.#clean) return false;
      // The next segment does not say where this one ends. That is fine if no entries follow in this one.
      const behind = link.isLast ? undefined : await searchSegment(this.#files, segment, walked.end);
      if (behind?.entries === 0) return true;
    }
    await this.#judge(link, walked.end, walked.stop === 'damaged' || end !== undefined);
    return false;
  }

  /** Decides between damage and a torn tail, using the entries that follow the hole. */
  async #judge({ segment, end }: ChainLink, hole: Position, broken: boolean): Promise<void> {
    let entries = 0;
    let bytes = 0;
    let knownBelow = 0;
    for (const behind of this.#segments) {
      if (behind.extent < segment.extent) continue;
      const from = behind === segment ? hole : behind.start;
      const remains = await searchSegment(this.#files, behind, from);
      entries += remains.entries;
      bytes += remains.end - from;
      knownBelow = Math.max(knownBelow, remains.syncedBelow);
    }
    const offset = hole - segment.start;
    if (knownBelow > hole) {
      const what = offset === 0 ? 'its first entry is damaged' : 'an entry is damaged';
      this.#damage = { path: segment.path, offset, position: hole, end, what };
    } else if (broken || entries > 0) {
      const position = offset === 0 ? this.#logEnd : hole;
      this.#torn = { position, segment: offset === 0 ? undefined : segment, entries, bytes };
    }
  }

  /** The start of the log to replay is missing. That is damage if a later entry says it was durable. */
  async judgeMissing(missing: Damage): Promise<void> {
    const hole = this.#logEnd;
    let entries = 0;
    let bytes = 0;
    for (const segment of this.#segments) {
      if (segment.start < hole) continue;
      const remains = await searchSegment(this.#files, segment, segment.start);
      if (remains.syncedBelow > hole) this.#damage = missing;
      entries += remains.entries;
      bytes += remains.end - segment.start;
    }
    if (this.#damage === undefined && entries > 0) {
      this.#torn = { position: hole, segment: undefined, entries, bytes };
    }
  }

  finish(chain: readonly ChainLink[]): LogScan {
    const first = chain[0]?.segment.start ?? this.#logEnd;
    return {
      logEnd: this.#logEnd,
      entries: this.#entries,
      clean: this.#clean && this.#torn === undefined,
      syncedBelow: Math.min(this.#syncedBelow, this.#logEnd),
      damage: this.#damage,
      torn: this.#torn,
      live: this.#live,
      empty: this.#segments.filter((segment) => segment.start >= first && !this.#live.includes(segment)),
    };
  }
}

/** The segments that hold the log from `from` on. Each one's end is recorded in the segment after it. */
function chainOf(
  segments: readonly FoundSegment[],
  from: Position,
): { readonly chain: readonly ChainLink[]; readonly missing: Damage | undefined } {
  const chain: ChainLink[] = [];
  let end: Position | undefined;
  for (const segment of [...segments].reverse()) {
    // No earlier segment is needed.
    if (end !== undefined && end <= from) break;
    // This segment never became part of the log: the next one continues from an earlier one.
    if (end !== undefined && segment.start >= end) continue;
    chain.unshift({ segment, end, isLast: chain.length === 0 });
    if (segment.start <= from) return { chain, missing: undefined };
    end = segment.logEnd;
  }
  const first = chain[0]?.segment;
  if (first === undefined || end === undefined || end <= from) return { chain, missing: undefined };
  const what = `the previous segment, which ends at position ${end}, is missing`;
  const damage = { path: first.path, offset: 0, position: first.start, end: undefined, what };
  return { chain, missing: damage };
}

/** The error that refuses a damaged store, with the location and the remedy. */
export function damageError(directory: string, damage: Damage): BrokerError {
  return new BrokerError(
    'precondition',
    `The store is damaged: ${damage.path} at offset ${damage.offset}: ${damage.what}. Nothing was changed. ` +
      `Restore it from a backup, or see what can be recovered with: polymq store repair ${directory}`,
  );
}

/** Ends the log where the scan did: sets a torn tail aside and rewrites what may not be on disk. */
export async function settleLog(files: FileLayer, directory: string, scan: LogScan, log: Log): Promise<void> {
  if (scan.torn !== undefined) {
    const { torn } = scan;
    const { segment } = torn;
    const isKept = segment === undefined || (await setAside(files, directory, torn.position, segment));
    log.warn('Truncated incomplete writes at the end of the journal', {
      ...(segment === undefined
        ? {}
        : { file: basename(segment.path), offset: torn.position - segment.start }),
      position: torn.position,
      wholeEntriesBehind: torn.entries,
      keptIn: isKept ? tornName(torn.position) : 'not saved: the disk is full',
    });
  }
  for (const segment of scan.empty) {
    const aside = join(directory, tornName(segment.start));
    if (scan.torn !== undefined && segment.start >= scan.torn.position)
      await files.rename(segment.path, aside);
    else await files.remove(segment.path);
  }
  await rewriteTail(files, scan);
  await files.syncDirectory(directory);
}

/** Copies a torn tail. Returns false on a full disk: unconfirmed bytes must not block the start. */
async function setAside(
  files: FileLayer,
  directory: string,
  from: Position,
  segment: FoundSegment,
): Promise<boolean> {
  const name = tornName(from);
  const file = await files.open(segment.path, 'read');
  try {
    const offset = from - segment.start;
    const bytes = Buffer.allocUnsafeSlow(Math.max(0, segment.size - offset));
    const count = await file.read(bytes, offset);
    await evenWhenFull(files, directory, () =>
      writeWhole(files, directory, name, [bytes.subarray(0, count)]),
    );
    return true;
  } catch (error) {
    if (!isFull(error)) throw error;
    return false;
  } finally {
    await file.close();
  }
}

/**
 * Rewrites and syncs the bytes that are not known to be durable. A sync alone is not enough, because after a
 * failed sync the kernel may treat cached pages as written.
 */
async function rewriteTail(files: FileLayer, scan: LogScan): Promise<void> {
  for (const segment of scan.live) {
    const end = Math.min(segment.size, scan.logEnd - segment.start);
    if (segment.start + end <= scan.syncedBelow && segment.size === end) continue;
    const file = await files.open(segment.path, 'write');
    try {
      if (segment === scan.live.at(-1) && segment.size > end) await file.truncate(end);
      for (let at = Math.max(0, scan.syncedBelow - segment.start); at < end; at += STEP_BYTES) {
        const step = Buffer.allocUnsafeSlow(Math.min(STEP_BYTES, end - at));
        await file.read(step, at);
        await writeAt(file, step, at);
      }
      await syncFile(file);
    } finally {
      await file.close();
    }
  }
}
