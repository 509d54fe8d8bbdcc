import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { shortenSlices } from '../../../test/support/core/short-slices.js';
import { ManualClock } from '../../base/clock.js';
import { silentLog } from '../../base/log.js';
import { Slice } from '../../base/slices.js';
import { nextTurn } from '../../base/turn.js';
import { MemoryJournal } from '../../journal/memory/index.js';
import { openBroker } from '../broker.js';
import { channelName } from '../channel-name.js';
import { PURGE_STEP_MESSAGES } from './settle/purger.js';

const channel = channelName('q');
const body = Buffer.from('x');

async function withBacklog(thousands: number, { delayMs = 0, retentionMs = 0 } = {}) {
  const clock = new ManualClock();
  const journal = new MemoryJournal();
  const broker = await openBroker({ journal, clock, log: silentLog });
  onTestFinished(() => broker.close());
  await broker.change([{ do: 'create-queue', channel, settings: { retentionMs } }]);
  for (let i = 0; i < thousands; i++)
    await broker.send(
      Array.from({ length: 1000 }, () => ({ channel, body, policy: { delayMs: delayMs && delayMs + i } })),
    );
  return { broker, clock, journal, ready: () => broker.queueStats(channel)?.ready };
}

describe('a large backlog', () => {
  it('reaches a consumer without a limit over several turns, in order', async () => {
    const { broker, ready } = await withBacklog(12);
    shortenSlices(1);
    const sequences: number[] = [];
    broker.consume({
      channel,
      credit: Infinity,
      dispatchMode: { kind: 'auto' },
      onDeliveries: (deliveries) => sequences.push(...deliveries.map(({ sequence }) => sequence)),
      onCancel: () => undefined,
    });
    await Promise.resolve();
    expect(ready()).toBe(7000);
    await expect.poll(() => sequences.length).toBe(12_000);
    expect(sequences.every((sequence, index) => sequence === index + 1)).toBe(true);
  });

  it('is trimmed to a lowered limit over several turns', async () => {
    const { broker, ready } = await withBacklog(22);
    shortenSlices(2000);
    await broker.change([{ do: 'update-queue', channel, settings: { maxLength: 5, overflow: 'drop-head' } }]);
    await broker.send([{ channel, body }]);
    expect(ready()).toBeGreaterThan(5);
    await expect.poll(ready).toBe(5);
  });

  it('is purged over several turns, oldest first, and a restart agrees at each of them', async () => {
    const count = 2 * PURGE_STEP_MESSAGES + 10_000;
    const { broker, clock, journal, ready } = await withBacklog(count / 1000);
    const restarted = async () => {
      const image = journal.image();
      const next = await openBroker({ journal: new MemoryJournal({ image }), clock, log: silentLog });
      return next.queueStats(channel)?.ready;
    };
    let resume = (): void => undefined;
    vi.spyOn(Slice.prototype, 'isSpent').mockReturnValueOnce(true);
    vi.spyOn(Slice.prototype, 'next').mockReturnValueOnce(new Promise((resolve) => (resume = resolve)));
    const purging = broker.purge(channel, { ready: true, delayed: true, inFlight: true });
    await nextTurn();
    const [first] = await broker.receive({ channel, max: 1, waitMs: 0, dispatchMode: { kind: 'auto' } });
    expect(first?.sequence).toBe(PURGE_STEP_MESSAGES + 1);
    await broker.send([{ channel, body }]);
    expect([ready(), await restarted()]).toEqual(Array(2).fill(count - PURGE_STEP_MESSAGES));
    resume();
    expect(await purging).toEqual({ ready: count, delayed: 0, inFlight: 0 });
    expect([ready(), await restarted()]).toEqual([0, 0]);
  });

  it('ends its delays in several runs of the timer', async () => {
    const { clock, ready } = await withBacklog(9, { delayMs: 1 });
    clock.advance(10);
    expect(ready()).toBe(5000);
    clock.advance(10);
    expect(ready()).toBe(9000);
  });

  it('leaves by retention in several runs of the timer', async () => {
    const { clock, ready } = await withBacklog(5, { retentionMs: 1000 });
    clock.advance(1000);
    expect(ready()).toBe(904);
    clock.advance(10);
    expect(ready()).toBe(0);
  });
});
