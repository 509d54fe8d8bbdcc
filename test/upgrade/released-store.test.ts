import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { startPolymq, type RunningBroker } from '../../src/app/start.ts';
import { configFrom } from '../../src/app/read-config.ts';
import { importStore } from '../../src/app/store/stopped-store.ts';
import { SystemIds } from '../../src/base/ids.ts';
import { silentLog } from '../../src/base/log.ts';
import { verifyStore } from '../../src/journal/disk/index.ts';
import { temporaryFolder } from '../support/harness/folder.ts';
import { SCALE } from '../support/harness/switches.ts';
import { unpackFolder } from './archive.ts';
import {
  clockOfRecording,
  isOfNewestRelease,
  releasedStoreOptions,
  STORES,
  testReleasedContents,
} from './contents.ts';

const FIXTURES = STORES.filter(({ isCluster }) => !isCluster).flatMap((release) =>
  ['killed-store', 'stopped-store', 'export', ...(release.hasBackup ? ['backup'] : [])].map((fixture) => ({
    release,
    fixture,
  })),
);
/** Of the older releases, CI opens only the stores of killed brokers. */
const CHOSEN = FIXTURES.filter(
  ({ release, fixture }) => SCALE >= 1 || isOfNewestRelease(release) || fixture === 'killed-store',
);

describe.each(CHOSEN)('the $fixture of release $release.name', ({ release, fixture }) => {
  const folder = temporaryFolder();
  const store = { path: join(folder.path, 'store') };
  let start: () => Promise<RunningBroker>;
  let broker: RunningBroker;

  beforeAll(async () => {
    if (fixture === 'export' || fixture === 'backup') {
      unpackFolder(`${release.name}/${fixture}`, folder.path);
      const parts = {
        config: configFrom({ store }),
        clock: clockOfRecording(release),
        ids: new SystemIds(),
        log: silentLog,
      };
      await importStore(parts, join(folder.path, 'store.export'));
    } else unpackFolder(`${release.name}/${fixture}`, store.path);
    expect((await verifyStore(store.path)).damages).toEqual([]);
    const options = releasedStoreOptions(release);
    start = () => startPolymq({ ...options, config: { ...options.config, store } });
    broker = await start();
  });
  afterAll(async () => {
    await broker.stop();
    folder.remove();
  });

  testReleasedContents(
    release,
    () => broker,
    async () => {
      await broker.stop();
      broker = await start();
    },
  );
});
