import type { Clock } from '../base/clock.js';
import type { Log } from '../base/log.js';
import { BrokerError } from '../core/errors.js';
import type { Journal } from '../core/ports/journal.js';
import type { StoreConfig } from '../ops/config/sections.js';

export interface JournalParts {
  readonly config: StoreConfig;
  readonly clock: Clock;
  readonly log: Log;
}

/** The journal that the configuration asks for; the others are not loaded. Rejects when the directory is in use, damaged or of a newer version. */
export async function openJournal({ config, clock, log }: JournalParts): Promise<Journal> {
  switch (config.engine) {
    case 'memory': {
      const { createMemoryJournal } = await import('../journal/memory/index.js');
      log.warn('The store is in memory: all data is lost when this process exits');
      return createMemoryJournal();
    }
    case 'nats':
      throw new Error('A journal in NATS can be opened only by a cluster node');
    case 'disk': {
      const { openDiskJournal } = await import('../journal/disk/index.js');
      const { path: directory, sync, syncIntervalMs, minFreeBytes } = config;
      try {
        return await openDiskJournal({ directory, sync, syncIntervalMs, minFreeBytes, clock, log });
      } catch (error) {
        // Said of a directory; whoever starts the broker gave a setting.
        if (!(error instanceof BrokerError)) throw error;
        throw new BrokerError(error.kind, `STORE_PATH: ${error.message}`, { cause: error });
      }
    }
  }
}
