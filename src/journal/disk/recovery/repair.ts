import { basename, join } from 'node:path';
import { BrokerError } from '../../../core/errors.ts';
import type { Position } from '../../../core/ports/journal.ts';
import { listCheckpoints, readCheckpoint } from '../checkpoints.ts';
import { BEGIN_BYTES, beginEntry, FILLER, stampKind } from '../entry.ts';
import { diagnoseEntry, withFlip, type Diagnosis } from './entry-diagnosis.ts';
import type { FileLayer } from '../files/file-layer.ts';
import { syncFile, writable, writeAt, writeWhole } from '../files/files.ts';
import { readFormat } from '../format.ts';
import { checkpointName, tornName } from '../layout.ts';
import { nodeFiles } from '../files/node-files.ts';
import { patchedFiles, type Patch } from '../files/patched-files.ts';
import { scanLog, type Damage, type LogScan } from './recovery.ts';
import { findSegments, searchSegment, withSegmentBytes, type FoundSegment } from './scan.ts';
import { verifyStore } from './verify.ts';

/** The most damaged places that one repair handles. */
const STEPS_MAX = 10_000;
const ENTRY_BYTES_MIN = 24;

/** One thing a repair drops or corrects. */
export interface RepairStep {
  readonly path: string;
  readonly offset: number;
  /** How many bytes from `offset` on are dropped, or 0 if a whole file is missing. */
  readonly bytes: number;
  /** A description for the operator. */
  readonly what: string;
  /** The file that keeps a copy of the bytes. */
  readonly keptIn: string | undefined;
  /** The bytes are restored to what was written, and nothing is lost. */
  readonly corrected?: true;
}

export interface RepairReport {
  readonly directory: string;
  readonly steps: readonly RepairStep[];
  /** Intact entries that a start would replay after the repair. */
  readonly entriesToReplay: number;
  readonly applied: boolean;
}

export interface RepairOptions {
  /** Whether to apply the repair instead of only reporting it. */
  readonly apply: boolean;
  readonly files?: FileLayer;
}

/**
 * Makes a damaged store open again by dropping only what is damaged. Later entries are kept. With `apply`,
 * dropped bytes are first saved in `torn-*` files. A torn tail needs no repair, because a start handles it.
 */
export async function repairStore(directory: string, options: RepairOptions): Promise<RepairReport> {
  const files = options.files ?? nodeFiles;
  const format = await readFormat(files, directory);
  if (format === undefined) throw new BrokerError('not-found', `there is no store in ${directory}`);
  if (!options.apply) return (await planRepair(files, directory, format.extentBytes)).report;
  const lock = await writable(directory, () => files.lock(directory));
  try {
    const plan = await planRepair(files, directory, format.extentBytes);
    await writable(directory, () => plan.apply());
    return { ...plan.report, applied: true };
  } finally {
    await lock.release();
  }
}

interface Plan {
  readonly report: RepairReport;
  apply(): Promise<void>;
}

async function planRepair(files: FileLayer, directory: string, extentBytes: number): Promise<Plan> {
  const steps: RepairStep[] = [];
  const patches: Patch[] = [];
  const gone = new Set<string>();
  const from = await dropCheckpoints({ files, directory, steps, gone });
  for (;;) {
    // Scan the store as it would be after the fixes so far, to find the next damage.
    const view = patchedFiles(files, patches, gone);
    const segments = await findSegments(view, directory, extentBytes);
    const scan = await scanLog(view, segments, from, () => undefined);
    if (scan.damage === undefined) {
      for (const fix of await fixesBeforeCheckpoint(view, directory, segments)) {
        steps.push(fix.step);
        patches.push(...fix.patches);
      }
      const report = { directory, steps, entriesToReplay: scan.entries, applied: false };
      return { report, apply: () => applyPlan(files, directory, { steps, patches, gone }) };
    }
    if (steps.length >= STEPS_MAX) {
      throw new BrokerError(
        'limit',
        `The store is damaged in more than ${STEPS_MAX} places. Restore it from a backup`,
      );
    }
    const fix = await fixFor(view, segments, scan, scan.damage);
    steps.push(fix.step);
    patches.push(...fix.patches);
  }
}

/** Plans the removal of damaged checkpoints. Returns the position where replay then begins. */
async function dropCheckpoints(plan: {
  readonly files: FileLayer;
  readonly directory: string;
  readonly steps: RepairStep[];
  readonly gone: Set<string>;
}): Promise<Position> {
  let from = 0;
  for (const position of await listCheckpoints(plan.files, plan.directory)) {
    const name = checkpointName(position);
    const path = join(plan.directory, name);
    if ((await readCheckpoint(plan.files, path, position)) !== undefined) {
      from = position;
      continue;
    }
    plan.gone.add(name);
    const file = await plan.files.open(path, 'read');
    const bytes = await file.size();
    await file.close();
    const keptIn = join(plan.directory, `torn-${name}`);
    plan.steps.push({ path, offset: 0, bytes, what: 'a damaged checkpoint is dropped', keptIn });
  }
  return from;
}

interface Fix {
  readonly step: RepairStep;
  readonly patches: readonly Patch[];
}

async function fixFor(
  files: FileLayer,
  segments: readonly FoundSegment[],
  scan: LogScan,
  damage: Damage,
): Promise<Fix> {
  const segment = segments.find(({ path }) => path === damage.path);
  if (segment === undefined) throw new BrokerError('internal', `${damage.path} is gone`);
  if (damage.offset > 0) return dropEntries(files, segment, damage);
  return segment.logEnd === undefined
    ? rebuildBegin(files, segment, scan.logEnd)
    : bridge(segment, segment.logEnd, scan.logEnd);
}

/** Fixes for the part of the journal that a start does not replay. The checkpoint refers to message bodies in it. */
async function fixesBeforeCheckpoint(
  files: FileLayer,
  directory: string,
  segments: readonly FoundSegment[],
): Promise<Fix[]> {
  const report = await verifyStore(directory, files);
  const fixes: Fix[] = [];
  let logEnd: Position = 0;
  for (const { path, bytes: validBytes } of report.segments) {
    const segment = segments.find((one) => one.path === path) as FoundSegment;
    for (const damage of report.damages.filter((one) => one.path === path)) {
      const end = Math.min(damage.end ?? Infinity, report.replayFrom);
      await withSegmentBytes(files, segment, end, async (bytes) => {
        for (let position = damage.position; position < end;) {
          const diagnosis = await diagnoseEntry(bytes, position);
          fixes.push(fixOfEntry(segment, diagnosis, logEnd));
          position = diagnosis.end;
        }
      });
    }
    logEnd = segment.start + validBytes;
  }
  return fixes;
}

/** Corrects a single changed byte. Otherwise a filler replaces the entry, and the broker sets its messages aside. */
function fixOfEntry(segment: FoundSegment, diagnosis: Diagnosis, logEnd: Position): Fix {
  const { start, end } = diagnosis;
  const [flip, other] = diagnosis.state === 'located' ? diagnosis.flips : [];
  if (diagnosis.state === 'located' && flip !== undefined && other === undefined) {
    const offset = flip.position - segment.start;
    const at = flip.position - start;
    const bytes = withFlip(diagnosis.bytes, start, flip).subarray(at, at + 1);
    const what = `the checksum identifies one changed byte, at offset ${offset}`;
    return {
      step: { ...dropped(segment, start, end, what), corrected: true },
      patches: [{ path: segment.path, offset, bytes }],
    };
  }
  const first = start === segment.start ? start + BEGIN_BYTES : start;
  const patches = first > start ? [beginPatch(segment, logEnd)] : [];
  if (end <= first) return { step: dropped(segment, start, end, 'the segment header is rewritten'), patches };
  const what =
    'damaged entries are dropped; the broker logs each message that was in them when it reaches it';
  return { step: dropped(segment, start, end, what), patches: [...patches, filler(segment, first, end)] };
}

/** Replaces the damaged bytes with a filler, up to the next intact entry. */
async function dropEntries(files: FileLayer, segment: FoundSegment, damage: Damage): Promise<Fix> {
  const { first } = await searchSegment(files, segment, damage.position + 1);
  const next = first ?? damage.end;
  if (next === undefined)
    throw new BrokerError('internal', `the end of the damage in ${segment.path} is unknown`);
  const step = dropped(segment, damage.position, next, 'damaged entries are dropped');
  return { step, patches: [filler(segment, damage.position, next)] };
}

/** Rebuilds the first entry of a segment, so that the segment continues the log found before it. */
async function rebuildBegin(files: FileLayer, segment: FoundSegment, logEnd: Position): Promise<Fix> {
  const { first } = await searchSegment(files, segment, segment.start + 1);
  const after = segment.start + BEGIN_BYTES;
  const next = first ?? after;
  const patches = [beginPatch(segment, logEnd)];
  if (next > after) patches.push(filler(segment, after, next));
  const what =
    next > after
      ? 'damaged entries at the start of a segment are dropped'
      : 'the segment header is rewritten';
  return { step: dropped(segment, segment.start, next, what), patches };
}

/** Links a segment whose predecessor is missing to the end of the log that remains. */
function bridge(segment: FoundSegment, from: Position, to: Position): Fix {
  const what = `the segments between positions ${to} and ${from} are missing; the messages in them are lost`;
  return {
    step: { path: segment.path, offset: 0, bytes: 0, what, keptIn: undefined },
    patches: [beginPatch(segment, to)],
  };
}

function dropped(segment: FoundSegment, from: Position, to: Position, what: string): RepairStep {
  const keptIn = join(segment.path, '..', tornName(from));
  return { path: segment.path, offset: from - segment.start, bytes: to - from, what, keptIn };
}

function beginPatch(segment: FoundSegment, logEnd: Position): Patch {
  const { start, epoch, path } = segment;
  return { path, offset: 0, bytes: beginEntry({ position: start, epoch, syncedBelow: logEnd }, logEnd) };
}

function filler(segment: FoundSegment, from: Position, to: Position): Patch {
  const length = to - from;
  if (length < ENTRY_BYTES_MIN) {
    throw new BrokerError('internal', `${length} bytes at position ${from} are too few to be an entry`);
  }
  const bytes = Buffer.alloc(length);
  stampKind(bytes, { position: from, epoch: segment.epoch, syncedBelow: from, kind: FILLER });
  return { path: segment.path, offset: from - segment.start, bytes };
}

interface Changes {
  readonly steps: readonly RepairStep[];
  readonly patches: readonly Patch[];
  readonly gone: ReadonlySet<string>;
}

/** Saves durable copies of all dropped bytes before it overwrites any of them. */
async function applyPlan(files: FileLayer, directory: string, changes: Changes): Promise<void> {
  for (const { path, offset, bytes, keptIn } of changes.steps) {
    if (keptIn === undefined) continue;
    const file = await files.open(path, 'read');
    const kept = Buffer.alloc(bytes);
    const count = await file.read(kept, offset);
    await file.close();
    await writeWhole(files, directory, basename(keptIn), [kept.subarray(0, count)]);
  }
  for (const { path, offset, bytes } of changes.patches) {
    const file = await files.open(path, 'write');
    try {
      await writeAt(file, bytes, offset);
      await syncFile(file);
    } finally {
      await file.close();
    }
  }
  for (const name of changes.gone) await files.remove(join(directory, name));
  await files.syncDirectory(directory);
}
