import type { Clock } from '../../base/clock.ts';
import type { IdSource } from '../../base/ids.ts';
import type { Log } from '../../base/log.ts';
import { BrokerError } from '../../core/errors.ts';
import { exportState, importState, type PortableStats } from '../../core/recovery/portable.ts';
import type { StoppedParts } from '../../core/recovery/stopped-state.ts';
import { storeExists } from '../../journal/disk/index.ts';
import { openJournal } from './journal.ts';
import type { Config } from '../settings.ts';
import { readStoreFile, writeStoreFile } from './store-file.ts';

export interface StoppedStoreParts {
  readonly config: Config;
  readonly clock: Clock;
  readonly ids: IdSource;
  readonly log: Log;
}

/** Writes the configured store into a new file. Rejects while a broker runs on it. */
export async function exportStore(parts: StoppedStoreParts, file: string): Promise<PortableStats> {
  const { engine, path } = parts.config.store;
  if (engine === 'nats') return (await import('../cluster/stopped.ts')).exportFromNats(parts, file);
  // Without this check, a mistyped path would look like an empty store.
  if (engine === 'disk' && !(await storeExists(path)))
    throw new BrokerError('not-found', `STORE_PATH: there is no store in ${path}`);
  return withJournal(parts, (store) => writeStoreFile(file, exportState(store)));
}

/** Creates the configured store and fills it from a file. Rejects while a broker runs on it. */
export async function importStore(parts: StoppedStoreParts, file: string): Promise<PortableStats> {
  if (parts.config.store.engine === 'nats')
    return (await import('../cluster/stopped.ts')).importIntoNats(parts, file);
  return withJournal(parts, (store) => importState(store, readStoreFile(file)));
}

async function withJournal<T>(
  { config, clock, log }: StoppedStoreParts,
  use: (store: StoppedParts) => Promise<T>,
): Promise<T> {
  if (config.store.engine === 'memory')
    throw new BrokerError(
      'invalid-argument',
      'Cannot export or import an in-memory store: it holds no data once the broker exits. Set STORE_ENGINE to disk or nats',
    );
  const journal = await openJournal({ config: config.store, clock, log });
  try {
    return await use({ journal, clock, log });
  } finally {
    await journal.close();
  }
}
