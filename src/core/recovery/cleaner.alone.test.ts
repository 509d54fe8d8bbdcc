import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { temporaryFolder } from '../../../test/support/harness/folder.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { openDiskJournal } from '../../journal/disk/index.ts';
import { openBroker, type OpenBroker } from '../broker.ts';
import type { ChannelName } from '../channel-name.ts';

const KEPT = 'kept' as ChannelName;
const PASSING = 'passing' as ChannelName;
const MiB = 2 ** 20;
const BATCH = 1000;

afterEach(() => vi.restoreAllMocks());

function heapNow(): number {
  setFlagsFromString('--expose-gc');
  (runInNewContext('gc') as () => void)();
  return process.memoryUsage().heapUsed;
}

const take = (broker: OpenBroker, channel: ChannelName) =>
  broker.receive({ channel, max: BATCH, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs: 1e9 } });

/** A restarted broker with a backlog that is spread thinly over the journal. Each body begins with its number. */
async function withThinBacklog(count: number, bodyBytes: number) {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const open = async () => {
    const clock = new ManualClock();
    const options = { directory: folder.path, extentBytes: 4 * MiB, minFreeBytes: 0 };
    const journal = await openDiskJournal({ ...options, clock, log: silentLog });
    const broker = await openBroker({ journal, clock, log: silentLog, lastCheckpoint: () => false });
    onTestFinished(() => broker.close());
    return { journal, broker };
  };
  const { broker } = await open();
  const bodyOf = (index: number) => Buffer.from(String(index).padEnd(bodyBytes));
  for (let first = 0; first < count; first += BATCH) {
    const kept = Array.from({ length: BATCH }, (_, at) => ({ channel: KEPT, body: bodyOf(first + at) }));
    await broker.send(kept, { form: 'send', createMissing: true });
    const passing = { channel: PASSING, body: Buffer.alloc(2 * BATCH * (bodyBytes + 50)) };
    await broker.send([passing], { form: 'send', createMissing: true });
    await broker.purge(PASSING, { ready: true, delayed: true, inFlight: true });
  }
  await broker.close();
  const expectWhole = async (reader: OpenBroker) => {
    const bodies: number[] = [];
    for (let got; (got = await take(reader, KEPT)).length > 0;)
      bodies.push(...got.map(({ message }) => Number(Buffer.from(message.body).toString())));
    expect(bodies.length).toBe(count);
    expect(bodies.findIndex((body, index) => body !== index)).toBe(-1);
  };
  return { ...(await open()), open, expectWhole };
}

it('compacting many small messages takes little memory for each', async () => {
  const count = 100_000;
  const { broker, journal, expectWhole } = await withThinBacklog(count, 8);
  const before = heapNow();
  let during: number | undefined;
  const append = journal.append.bind(journal);
  vi.spyOn(journal, 'append').mockImplementation((entry, synced) => {
    if (entry.length > 10_000) during ??= heapNow();
    return append(entry, synced);
  });
  await broker.checkpoint();
  expect(broker.stats().cleanedBytes).toBeGreaterThan(count * 8);
  expect(((during ?? Infinity) - before) / count).toBeLessThan(100);
  await expectWhole(broker);
});

it("compaction leaves the consumers' cache alone, and its copies survive a restart", async () => {
  const { broker, journal, open, expectWhole } = await withThinBacklog(6000, 1000);
  const read = vi.spyOn(journal, 'read');
  await broker.checkpoint();
  expect(broker.stats().cleanedBytes).toBeGreaterThan(3 * MiB);
  expect(read).not.toHaveBeenCalled();
  await broker.close();
  await expectWhole((await open()).broker);
});
