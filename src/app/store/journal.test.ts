import { expect, it, onTestFinished } from 'vitest';
import { OpenStore } from '../../../test/support/core/disk-store.ts';
import { temporaryFolder } from '../../../test/support/harness/folder.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { configFrom } from '../read-config.ts';
import { openJournal } from './journal.ts';

it('with STORE_SYNC=interval, commits an entry first and syncs it after STORE_SYNC_INTERVAL_MS', async () => {
  const folder = temporaryFolder();
  const clock = new ManualClock();
  const { store: config } = configFrom({
    store: { path: folder.path, sync: 'interval', syncIntervalMs: 5_000 },
  });
  const journal = await openJournal({ config, clock, log: silentLog });
  onTestFinished(() => journal.close().finally(() => folder.remove()));
  const store = new OpenStore(journal, clock);
  await journal.checkpoint();
  await journal.replay(0, () => undefined);
  journal.start({
    committed: (below) => (store.committedBelow = below),
    lost: (from) => store.lost.push(from),
    lacksSpace: () => undefined,
  });
  await store.put('first');
  clock.advance(4_999);
  // A sync that had begun would end before this entry's commit.
  await store.put('second');
  expect(journal.stats().syncs).toBe(0);
  clock.advance(1);
  await expect.poll(() => journal.stats().syncs).toBe(1);
});
