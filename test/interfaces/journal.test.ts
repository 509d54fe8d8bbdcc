import { existsSync } from 'node:fs';
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { SystemClock } from '../../src/base/clock.ts';
import { silentLog } from '../../src/base/log.ts';
import { BrokerError } from '../../src/core/errors.ts';
import type { Journal } from '../../src/core/ports/journal.ts';
import { openDiskJournal } from '../../src/journal/disk/index.ts';
import { nodeFiles } from '../../src/journal/disk/files/node-files.ts';
import { createMemoryJournal } from '../../src/journal/memory/index.ts';
import type { MemoryFaults, MemoryImage, MemoryJournal } from '../../src/journal/memory/index.ts';
import { FailingFiles } from '../support/core/failing-files.ts';
import { journalContract } from './journal.contract.ts';
import type { JournalHarness } from './journal.contract.ts';

const EXTENT_BYTES = 4096;

async function memory(): Promise<JournalHarness> {
  let image: MemoryImage | undefined;
  let last: MemoryJournal | undefined;
  const faults: MemoryFaults = {};
  return {
    open: async () => {
      if (last !== undefined) image ??= last.image();
      last = createMemoryJournal({
        extentBytes: EXTENT_BYTES,
        faults,
        ...(image === undefined ? {} : { image }),
      });
      image = undefined;
      return last;
    },
    crash: async () => {
      image = last?.crash(1234567);
    },
    failNextGroup: () => {
      faults.failNextGroup = new BrokerError('unavailable', 'no space');
    },
    dispose: async () => undefined,
  };
}

async function disk(sync: 'always' | 'interval'): Promise<JournalHarness> {
  const root = await mkdtemp(join(tmpdir(), 'polymq-journal-'));
  let copies = 0;
  let directory = join(root, 'store-0');
  const files = new FailingFiles(nodeFiles);
  return {
    open: async (): Promise<Journal> =>
      openDiskJournal({
        directory,
        sync,
        extentBytes: EXTENT_BYTES,
        minFreeBytes: 0,
        clock: new SystemClock(),
        log: silentLog,
        files,
      }),
    crash: async () => {
      // As a killed process leaves it: the operating system has everything that was written. The old journal keeps
      // running.
      copies += 1;
      const next = join(root, `store-${copies}`);
      await copyStore(directory, next);
      directory = next;
    },
    failNextGroup: () => files.failWrites('ENOSPC', 1),
    dispose: () => rm(root, { recursive: true }),
  };
}

journalContract('memory', memory);
journalContract('disk, sync always', () => disk('always'));
journalContract('disk, sync interval', () => disk('interval'));

/** Starts again when the running journal removes a file during the copy. */
async function copyStore(from: string, to: string): Promise<void> {
  try {
    await cp(from, to, { recursive: true, filter: (source) => !source.includes('lock') });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ENOENT' || !existsSync(from)) throw error;
    await rm(to, { recursive: true, force: true });
    await copyStore(from, to);
  }
}
