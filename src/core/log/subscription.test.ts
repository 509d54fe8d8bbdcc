import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { openBroker } from '../broker.ts';
import type { ChannelName } from '../channel-name.ts';

it('a subscription whose unread events are all past their retention waits for the next one', async () => {
  const clock = new ManualClock();
  const broker = await openBroker({ journal: new MemoryJournal(), clock, log: silentLog });
  const channel = 'log' as ChannelName;
  await broker.change([{ do: 'create-log', channel, settings: { retentionMs: 1000 } }]);
  const subscription = broker.subscribe({ channel, start: { from: 'first' } });
  await broker.append([{ channel, body: Buffer.from('old') }]);
  await vi.waitFor(() => {
    clock.advance(60_000);
    expect(broker.logStats(channel)?.events).toBe(0);
  });
  const next = subscription.next(10);
  await broker.append([{ channel, body: Buffer.from('new') }]);
  expect((await next).map(({ sequence }) => sequence)).toEqual([2]);
  await broker.close();
});
