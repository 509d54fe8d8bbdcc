import { join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Journal } from '../../core/ports/journal.ts';
import { fencedFiles } from './lock/fenced-files.ts';
import type { FileLayer } from './files/file-layer.ts';
import { writable } from './files/files.ts';
import { STORE_FORMAT } from '../../core/ports/store-features.ts';
import { readFormat, writeFormat } from './format.ts';
import { DiskJournal } from './journal.ts';
import { FORMAT_FILE, parseSegmentName, TEMPORARY_SUFFIX } from './layout.ts';
import { nodeFiles } from './files/node-files.ts';
import { STREAM_BYTES } from './read/reader.ts';
import { evenWhenFull } from './write/reserve.ts';
import { findSegments } from './recovery/scan.ts';

export type { FileLayer } from './files/file-layer.ts';
export { repairStore } from './recovery/repair.ts';
export type { RepairOptions, RepairReport, RepairStep } from './recovery/repair.ts';
export { verifyStore } from './recovery/verify.ts';
export type { CheckpointReport, SegmentReport, StoreReport } from './recovery/verify.ts';

const DEFAULT_EXTENT_BYTES = 64 << 20;
const EXTENT_BYTES_MIN = 4096;
const DEFAULT_SYNC_INTERVAL_MS = 100;
const DEFAULT_MIN_FREE_BYTES = 256 << 20;
export const DEFAULT_FRESH_BYTES_MAX = 16 << 20;

export interface DiskJournalOptions {
  readonly directory: string;
  /** When a synced entry is on the device: at its commit (`always`), or within `syncIntervalMs` of it. */
  readonly sync?: 'always' | 'interval';
  readonly syncIntervalMs?: number;
  /** Segment size for a new store. An existing store keeps its own. */
  readonly extentBytes?: number;
  /** Free space below this raises a resource alarm. */
  readonly minFreeBytes?: number;
  /** How many of the most recently written bytes are kept in memory. */
  readonly freshBytesMax?: number;
  /** Lowers the size of each of the two caches of blocks that were read. */
  readonly readCacheBytesMax?: number;
  readonly clock: Clock;
  readonly log: Log;
  readonly files?: FileLayer;
  /** Another process has taken over the store, so every write fails from now on. */
  readonly onLockLost?: ((reason: string) => void) | undefined;
}

/**
 * Opens the store in a directory, or creates it. Rejects with `precondition` if another process has locked
 * it, a newer version wrote it, or it is not writable.
 */
export async function openDiskJournal(options: DiskJournalOptions): Promise<Journal> {
  const { directory, files: unlocked = nodeFiles, clock, log } = options;
  const lock = await writable(directory, async () => {
    await unlocked.makeDirectory(directory);
    return evenWhenFull(unlocked, directory, () => unlocked.lock(directory));
  });
  const files = lock.lease === undefined ? unlocked : fencedFiles(unlocked, lock.lease);
  void lock.lease?.lost.then(options.onLockLost);
  try {
    const before = await readFormat(files, directory);
    if (before === undefined) await refuseForeign(files, directory);
    const format = {
      format: before?.format ?? STORE_FORMAT,
      extentBytes: before?.extentBytes ?? wholeExtent(options.extentBytes ?? DEFAULT_EXTENT_BYTES),
      epoch: (before?.epoch ?? 0) + 1,
    };
    await removeLeftovers(files, directory);
    const found = await findSegments(files, directory, format.extentBytes);
    // The new epoch tells new entries from stale ones in recycled files, so it must be durable first.
    await writable(directory, () =>
      evenWhenFull(files, directory, () => writeFormat(files, directory, format)),
    );
    return new DiskJournal({
      directory,
      files,
      lock,
      extentBytes: format.extentBytes,
      epoch: format.epoch,
      found,
      sync: options.sync ?? 'always',
      syncIntervalMs: options.syncIntervalMs ?? DEFAULT_SYNC_INTERVAL_MS,
      minFreeBytes: options.minFreeBytes ?? DEFAULT_MIN_FREE_BYTES,
      freshBytesMax: options.freshBytesMax ?? DEFAULT_FRESH_BYTES_MAX,
      readCacheBytesMax: options.readCacheBytesMax,
      clock,
      log,
    });
  } catch (error) {
    await lock.release();
    throw error;
  }
}

/** Whether there is a store in a directory, which may be missing. */
export async function storeExists(directory: string): Promise<boolean> {
  try {
    return (await nodeFiles.list(directory)).includes(FORMAT_FILE);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return false;
    throw error;
  }
}

/** Rounds an extent size up to a multiple of the read block size, unless it is smaller than a block. */
function wholeExtent(bytes: number): number {
  const whole = bytes > STREAM_BYTES ? Math.ceil(bytes / STREAM_BYTES) * STREAM_BYTES : bytes;
  return Math.max(EXTENT_BYTES_MIN, whole);
}

async function refuseForeign(files: FileLayer, directory: string): Promise<void> {
  const segment = (await files.list(directory)).find((name) => parseSegmentName(name) !== undefined);
  if (segment === undefined) return;
  throw new BrokerError(
    'precondition',
    `${directory} contains ${segment} but no format file. Restore it from a backup or see docs/storage.md`,
  );
}

/** Deletes the temporary files that a crash left behind. */
async function removeLeftovers(files: FileLayer, directory: string): Promise<void> {
  for (const name of await files.list(directory)) {
    // Temporary lock files belong to other processes that are trying to take the lock.
    if (name.startsWith('lock-')) continue;
    if (name.endsWith(TEMPORARY_SUFFIX)) await files.remove(join(directory, name));
  }
}
