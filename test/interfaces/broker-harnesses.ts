import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ManualClock, SystemClock } from '../../src/base/clock.ts';
import { silentLog } from '../../src/base/log.ts';
import type { OpenBroker } from '../../src/core/broker.ts';
import { openBroker } from '../../src/core/broker.ts';
import type { Journal } from '../../src/core/ports/journal.ts';
import { openDiskJournal } from '../../src/journal/disk/index.ts';
import { WatchedJournal } from '../support/core/watched-journal.ts';
import type { BrokerHarness } from './broker-fixture.ts';

const EXTENT_BYTES = 4096;
const limits = { checkpointEveryBytes: 64 * 1024 };

export async function memory(): Promise<BrokerHarness> {
  let clock = new ManualClock();
  let journal = new WatchedJournal({ extentBytes: EXTENT_BYTES });
  const open = (): Promise<OpenBroker> => openBroker({ journal, clock, log: silentLog, limits });
  return {
    get clock() {
      return clock;
    },
    open,
    crash: () => {
      journal = new WatchedJournal({ image: journal.crash(0) });
      clock = new ManualClock(clock.now());
      return open();
    },
    dispose: () => Promise.resolve(),
  };
}

/** A store that outlives its brokers. A crashed broker keeps running, disconnected, until the test ends. */
export function lasting(store: {
  readonly open: (life: number) => Promise<Journal>;
  readonly crash?: () => Promise<void>;
  readonly remove?: () => Promise<void>;
}): BrokerHarness {
  let clock = new ManualClock();
  const opened: OpenBroker[] = [];
  const open = async (): Promise<OpenBroker> => {
    const journal = await store.open(opened.length + 1);
    const broker = await openBroker({ journal, clock, log: silentLog, limits });
    opened.push(broker);
    return broker;
  };
  return {
    get clock() {
      return clock;
    },
    open,
    crash: async () => {
      await store.crash?.();
      clock = new ManualClock(clock.now());
      return open();
    },
    dispose: async () => {
      for (const broker of opened) await broker.close();
      await store.remove?.();
    },
  };
}

export const JOURNAL = {
  extentBytes: EXTENT_BYTES,
  minFreeBytes: 0,
  clock: new SystemClock(),
  log: silentLog,
};

export async function disk(): Promise<BrokerHarness> {
  const root = await mkdtemp(join(tmpdir(), 'polymq-broker-'));
  let copies = 0;
  let directory = join(root, 'store-0');
  return lasting({
    open: () => openDiskJournal({ ...JOURNAL, directory }),
    crash: async () => {
      // As a killed process leaves it: the operating system still has everything that was written.
      const next = join(root, `store-${++copies}`);
      await cp(directory, next, { recursive: true, filter: (source) => !source.includes('lock') });
      directory = next;
    },
    remove: () => rm(root, { recursive: true }),
  });
}
