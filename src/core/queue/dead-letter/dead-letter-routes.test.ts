import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog, type Log } from '../../../base/log.ts';
import { createMemoryJournal } from '../../../journal/memory/index.ts';
import { openBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';

it('warns of a missing dead-letter router only after the connectors have had time to start', async () => {
  const clock = new ManualClock();
  const warn = vi.fn();
  const log: Log = { ...silentLog, warn, child: () => log };
  const broker = await openBroker({ journal: createMemoryJournal(), clock, log });
  const channel = 'retry' as ChannelName;
  const settings = { deadLetter: { target: { route: 'late:x' }, reasons: ['expired'] } } as const;
  await broker.change([{ do: 'create-queue', channel, settings }]);
  await broker.send([{ channel, body: Buffer.from('1'), policy: { expirationMs: 100 } }], { form: 'send' });
  clock.advance(5_000);
  expect(warn).not.toHaveBeenCalled();
  clock.advance(30_000);
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('No connector is registered'), {
    route: 'late:x',
  });
  await broker.close();
});

it('trims the same message again if its dead letter could not be moved, and no newer one in its place', async () => {
  const clock = new ManualClock();
  const broker = await openBroker({ journal: createMemoryJournal(), clock, log: silentLog });
  const [channel, dead] = ['bounded', 'dead'] as ChannelName[];
  const deadLetter = { target: { route: 'late:x' }, reasons: ['overflow'] } as const;
  await broker.change([
    { do: 'create-queue', channel, settings: { maxLength: 2, overflow: 'drop-head', deadLetter } },
    { do: 'create-queue', channel: dead, settings: {} },
  ]);
  await broker.send(
    ['1', '2', '3'].map((body) => ({ channel, body: Buffer.from(body) })),
    { form: 'send' },
  );
  broker.registerRouter('late', () => [{ channel: dead }]);
  clock.advance(5_000);
  await vi.waitUntil(() => broker.queueStats(dead)?.ready === 1);
  const bodiesIn = async (one: ChannelName) =>
    (await broker.receive({ channel: one, max: 10, waitMs: 0, dispatchMode: { kind: 'auto' } })).map(
      ({ message }) => Buffer.from(message.body).toString(),
    );
  expect([await bodiesIn(channel), await bodiesIn(dead)]).toEqual([['2', '3'], ['1']]);
  await broker.close();
});
