import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.js';
import { silentLog } from '../../base/log.js';
import { nextTurn } from '../../base/turn.js';
import { createMemoryJournal } from '../../journal/memory/index.js';
import { openBroker } from '../broker.js';
import type { ChannelName } from '../channel-name.js';

const channel = 'q' as ChannelName;
const NOW = 1_700_000_000_000;
const HOURS_MS = 7_200_000;
const LEASE_MS = 30_000;

async function open(now: number, journal = createMemoryJournal({})) {
  const clock = new ManualClock(now);
  const broker = await openBroker({ journal, clock, log: silentLog });
  if (broker.queueStats(channel) === undefined)
    await broker.change([{ do: 'create-queue', channel, settings: {} }]);
  return {
    broker,
    lease: async (leaseMs: number) => {
      await broker.send([{ channel, body: Buffer.from('m') }]);
      return broker.receive({ channel, max: 1, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs } });
    },
    inFlightAfter: (ms: number) => {
      clock.advance(ms);
      return broker.queueStats(channel)?.inFlight;
    },
    copy: async (source: string) => {
      await nextTurn();
      await broker.send([{ channel, body: Buffer.from('syncs the leases') }]);
      if (source === 'checkpoint') await broker.checkpoint();
      return createMemoryJournal({ image: journal.image() });
    },
  };
}

describe.each(['journal', 'checkpoint'])('a lease in the %s, from a clock that was ahead', (source) => {
  it('lasts as long as its receiver asked for', async () => {
    const ahead = await open(NOW + HOURS_MS);
    await ahead.lease(LEASE_MS);
    const tokens = await ahead.lease(LEASE_MS);
    await ahead.broker.settle({ tokens, settlement: { kind: 'extend', leaseMs: 2 * LEASE_MS } });
    const { inFlightAfter } = await open(NOW, await ahead.copy(source));
    expect([LEASE_MS - 1, 1, LEASE_MS - 1, 1].map(inFlightAfter)).toEqual([2, 1, 1, 0]);
  });

  it('is corrected once, and leaves the leases of the next leader alone', async () => {
    const ahead = await open(NOW + HOURS_MS);
    await ahead.lease(LEASE_MS);
    const second = await open(NOW, await ahead.copy(source));
    await second.lease(2 * LEASE_MS);
    const { inFlightAfter } = await open(NOW, await second.copy(source));
    expect([LEASE_MS - 1, 1, LEASE_MS - 1, 1].map(inFlightAfter)).toEqual([2, 1, 1, 0]);
  });

  it('keeps its deadline if the clocks differ by a few seconds', async () => {
    const ahead = await open(NOW + 5_000);
    await ahead.lease(LEASE_MS);
    const { inFlightAfter } = await open(NOW, await ahead.copy(source));
    expect([LEASE_MS + 4_999, 1].map(inFlightAfter)).toEqual([1, 0]);
  });
});
