import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { shortenSlices } from '../../../test/support/core/short-slices.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { Slice } from '../../base/slices.ts';
import { nextTurn } from '../../base/turn.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { openBroker } from '../broker.ts';
import { channelName } from '../channel-name.ts';
import { PURGE_STEP_MESSAGES } from './settle/purger.ts';
import { MessageTable } from './state/message-table.ts';
import { DELETION_STEP_MESSAGES } from './state/orphans.ts';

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
      { form: 'send' },
    );
  return { broker, clock, journal, ready: () => broker.queueStats(channel)?.ready };
}

describe('a deleted queue with a large backlog', () => {
  const COUNT = 2 * DELETION_STEP_MESSAGES + 5000;

  it.each([
    ['ready', 0],
    ['delayed', 1000],
  ])('is gone at once, and releases its %s messages over several turns', async (_, delayMs) => {
    const { broker, clock } = await withBacklog(COUNT / 1000, { delayMs });
    shortenSlices(0);
    const released = vi.spyOn(MessageTable.prototype, 'release').mock.calls;
    await broker.change([{ do: 'delete-queue', channel }]);
    expect([broker.queueStats(channel), broker.stats().messages]).toEqual([undefined, 0]);
    const counts = [released.length];
    clock.advance(2 * delayMs);
    while (released.length < COUNT) {
      await nextTurn();
      if (released.length !== counts.at(-1)) counts.push(released.length);
    }
    expect(counts).toEqual([DELETION_STEP_MESSAGES, 2 * DELETION_STEP_MESSAGES, COUNT]);
    expect(broker.stats()).toMatchObject({ messages: 0, liveBytes: 0 });
  });

  it('leaves nothing to a queue of the same name and groups, or to a checkpoint of that time', async () => {
    const { broker, clock, journal } = await withBacklog(0);
    const grouped = channelName('grouped');
    const group = channelName('grouped/a');
    const create = {
      do: 'create-queue',
      channel: grouped,
      settings: { subChannels: 'ordered', subChannelMarks: ['/'] },
    } as const;
    await broker.change([create]);
    for (let sent = 0; sent < COUNT; sent += 1000)
      await broker.send(
        Array.from({ length: 1000 }, () => ({ channel: group, body })),
        { form: 'send' },
      );
    let resume = (): void => undefined;
    vi.spyOn(Slice.prototype, 'isSpent').mockReturnValue(true);
    const next = vi
      .spyOn(Slice.prototype, 'next')
      .mockReturnValueOnce(new Promise((resolve) => (resume = resolve)));
    await broker.change([{ do: 'delete-queue', channel: grouped }]);
    while (next.mock.calls.length === 0) await nextTurn();
    vi.restoreAllMocks();
    await broker.change([create]);
    await broker.send([{ channel: group, body }], { form: 'send' });
    const { bytes } = broker.queueStats(grouped)!;
    await broker.checkpoint();
    expect(broker.stats().liveBytes).toBeGreaterThan(bytes);
    const image = journal.image();
    const restarted = await openBroker({ journal: new MemoryJournal({ image }), clock, log: silentLog });
    resume();
    while (broker.stats().liveBytes > bytes) await nextTurn();
    for (const one of [broker, restarted]) {
      expect(one.queueStats(grouped)).toMatchObject({ ready: 1, bytes });
      expect(one.stats()).toMatchObject({ messages: 1, liveBytes: bytes });
    }
  });
});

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
    await broker.send([{ channel, body }], { form: 'send' });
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
    await broker.send([{ channel, body }], { form: 'send' });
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
