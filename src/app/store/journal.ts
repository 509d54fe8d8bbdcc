import type { Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Journal } from '../../core/ports/journal.ts';
import type { StoreConfig } from '../../ops/config/sections.ts';
import { withinMemory } from '../process/memory-limit.ts';

/** The part of a small container's memory that the cache of the newest messages may take. */
const CACHE_PART = 1 / 16;
const READ_CACHE_PART = 1 / 64;

export interface JournalParts {
  readonly config: StoreConfig;
  readonly clock: Clock;
  readonly log: Log;
  /** The banner says where the data is, so a store in memory needs no warning. */
  readonly hasBanner?: boolean;
  readonly onLockLost?: (reason: string) => void;
}

export const IN_MEMORY_WARNING = 'The store is in memory: all data is lost when this process exits';

/** Whether `openJournal` is going to create the store. One in memory may follow any earlier one, of which it knows nothing. */
export async function isNewStore({ engine, path }: StoreConfig): Promise<boolean> {
  if (engine !== 'disk') return false;
  const { storeExists } = await import('../../journal/disk/index.ts');
  // `openJournal` explains why a folder cannot be read.
  return !(await storeExists(path).catch(() => true));
}

/** Loads and opens the configured journal. Rejects if the directory is in use, damaged or too new. */
export async function openJournal({ config, hasBanner = false, ...parts }: JournalParts): Promise<Journal> {
  switch (config.engine) {
    case 'memory': {
      const { createMemoryJournal } = await import('../../journal/memory/index.ts');
      if (!hasBanner) parts.log.warn(IN_MEMORY_WARNING);
      return createMemoryJournal();
    }
    case 'nats':
      throw new Error('A journal in NATS can be opened only by a cluster node');
    case 'disk': {
      const { DEFAULT_FRESH_BYTES_MAX, openDiskJournal } = await import('../../journal/disk/index.ts');
      const { path: directory, sync, syncIntervalMs, minFreeBytes } = config;
      const freshBytesMax = withinMemory(DEFAULT_FRESH_BYTES_MAX, CACHE_PART);
      try {
        return await openDiskJournal({
          directory,
          sync,
          syncIntervalMs,
          minFreeBytes,
          freshBytesMax,
          readCacheBytesMax: withinMemory(Infinity, READ_CACHE_PART),
          ...parts,
        });
      } catch (error) {
        // The journal's error names a directory, so add the setting that chose it.
        if (!(error instanceof BrokerError)) throw error;
        throw new BrokerError(error.kind, `STORE_PATH: ${error.message}`, { cause: error });
      }
    }
  }
}
