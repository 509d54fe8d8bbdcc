// The stores that a crash can leave. A journal keeps a prefix of its entries, so each prefix is one of them.
import { join } from 'node:path';
import { SystemClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import type { Journal } from '../../../src/core/ports/journal.ts';
import { openDiskJournal } from '../../../src/journal/disk/index.ts';
import type { Site } from './rig.ts';

function journalOf({ folder }: Site): Promise<Journal> {
  const options = { extentBytes: 2 ** 24, minFreeBytes: 0, clock: new SystemClock(), log: silentLog };
  return openDiskJournal({ directory: join(folder, 'store'), ...options });
}

/** Starts a new broker, and returns the list to which each entry of its journal is added. */
export async function startRecorded(site: Site): Promise<readonly Uint8Array[]> {
  const journal = await journalOf(site);
  const entries: Uint8Array[] = [];
  const append = journal.append.bind(journal);
  journal.append = (entry, ...rest) => {
    entries.push(Uint8Array.from(entry));
    return append(entry, ...rest);
  };
  await site.start(false, { journal });
  return entries;
}

/** Gives a new site a store with only these entries. */
export async function writeStore(site: Site, entries: readonly Uint8Array[]): Promise<void> {
  const journal = await journalOf(site);
  await journal.checkpoint();
  await journal.replay(0, () => undefined);
  journal.start({ committed: () => undefined, lost: () => undefined });
  for (const entry of entries) journal.append(Uint8Array.from(entry), true);
  await journal.flush();
  await journal.close();
}
