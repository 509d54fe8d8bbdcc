import { expect, it } from 'vitest';
import { RecordingLog } from '../../../../test/support/core/disk-store.ts';
import { ManualClock } from '../../../base/clock.ts';
import { MemoryAccount } from '../../../base/memory/account.ts';
import { MemoryJournal } from '../../../journal/memory/index.ts';
import { openBroker } from '../../broker.ts';
import { channelName } from '../../channel-name.ts';

it('the memory alarm is logged once a minute while it refuses sends', async () => {
  const [clock, log, channel] = [new ManualClock(), new RecordingLog(), channelName('q')];
  const memory = new MemoryAccount(clock, { stored: 10_000, connections: Infinity, requests: Infinity }, log);
  const limits = { memoryBytesMax: 10_000 };
  const broker = await openBroker({ journal: new MemoryJournal(), clock, log, memory, limits });
  await broker.change([{ do: 'create-queue', channel, settings: { durable: false } }]);
  const send = () => broker.send([{ channel, body: Buffer.alloc(20_000) }], { form: 'send' });
  const alarms = () => log.lines.filter(({ message }) => message.startsWith('Memory alarm'));
  await send();
  for (const [afterMs, count] of [
    [0, 1],
    [59_000, 1],
    [1000, 2],
  ] as const) {
    clock.advance(afterMs);
    await expect(send()).rejects.toThrow('memory is nearly full');
    expect(alarms()).toHaveLength(count);
  }
  expect(alarms()[0]).toMatchObject({ level: 'warn', fields: { limitBytes: 10_000 } });
});
