import { describe, expect, it, onTestFinished } from 'vitest';
import { shortenSlices } from '../../../test/support/core/short-slices.js';
import { ManualClock } from '../../base/clock.js';
import { silentLog } from '../../base/log.js';
import { MemoryJournal } from '../../journal/memory/index.js';
import { openBroker } from '../broker.js';
import { channelName } from '../channel-name.js';

const channel = channelName('q');
const body = Buffer.from('x');

async function withBacklog(thousands: number, { delayMs = 0, retentionMs = 0 } = {}) {
  const clock = new ManualClock();
  const broker = await openBroker({ journal: new MemoryJournal(), clock, log: silentLog });
  onTestFinished(() => broker.close());
  await broker.change([{ do: 'create-queue', channel, settings: { retentionMs } }]);
  for (let i = 0; i < thousands; i++)
    await broker.send(
      Array.from({ length: 1000 }, () => ({ channel, body, policy: { delayMs: delayMs && delayMs + i } })),
    );
  return { broker, clock, ready: () => broker.queueStats(channel)?.ready };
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
