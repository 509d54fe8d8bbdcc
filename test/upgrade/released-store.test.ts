import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { startPolymq, type RunningBroker } from '../../src/app/start.ts';
import { configFrom } from '../../src/app/read-config.ts';
import { exportStore, importStore } from '../../src/app/store/stopped-store.ts';
import { SystemIds } from '../../src/base/ids.ts';
import { silentLog } from '../../src/base/log.ts';
import { featuresInUse } from '../../src/core/ports/store-features.ts';
import { verifyStore } from '../../src/journal/disk/index.ts';
import { temporaryFolder } from '../support/harness/folder.ts';
import { NODE_STORE_FEATURES } from '../support/core/store-features.ts';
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

  const formatOfStore = (): unknown => JSON.parse(readFileSync(join(store.path, 'format'), 'utf8')).format;

  beforeAll(async () => {
    const parts = {
      config: configFrom({ store }),
      clock: clockOfRecording(release),
      ids: new SystemIds(),
      log: silentLog,
    };
    if (fixture === 'export' || fixture === 'backup') {
      unpackFolder(`${release.name}/${fixture}`, folder.path);
      await importStore(parts, join(folder.path, 'store.export'));
    } else unpackFolder(`${release.name}/${fixture}`, store.path);
    const format = formatOfStore();
    expect((await verifyStore(store.path)).damages).toEqual([]);
    await exportStore(parts, join(folder.path, 'again.export'));
    expect(formatOfStore(), 'the format after a check and an export').toBe(format);
    const options = releasedStoreOptions(release);
    start = () => startPolymq({ ...options, config: { ...options.config, store } });
    broker = await start();
  });
  afterAll(async () => {
    await broker.stop();
    folder.remove();
  });

  it('has every feature, and the newest format', () => {
    expect(featuresInUse(broker.broker.registry).toSorted()).toEqual(NODE_STORE_FEATURES);
    expect(formatOfStore()).toBe(18);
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
