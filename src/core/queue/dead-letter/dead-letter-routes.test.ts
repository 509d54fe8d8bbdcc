import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../../base/clock.js';
import { silentLog, type Log } from '../../../base/log.js';
import { createMemoryJournal } from '../../../journal/memory/index.js';
import { openBroker } from '../../broker.js';
import type { ChannelName } from '../../channel-name.js';

it('warns of a missing dead-letter router only after the connectors have had time to start', async () => {
  const clock = new ManualClock();
  const warn = vi.fn();
  const log: Log = { ...silentLog, warn, child: () => log };
  const broker = await openBroker({ journal: createMemoryJournal(), clock, log });
  const channel = 'retry' as ChannelName;
  const settings = { deadLetter: { target: { route: 'late:x' }, reasons: ['expired'] } } as const;
  await broker.change([{ do: 'create-queue', channel, settings }]);
  await broker.send([{ channel, body: Buffer.from('1'), policy: { expirationMs: 100 } }]);
  clock.advance(5_000);
  expect(warn).not.toHaveBeenCalled();
  clock.advance(30_000);
  expect(warn).toHaveBeenCalledWith(expect.stringContaining('No connector is registered'), {
    route: 'late:x',
  });
  await broker.close();
});
