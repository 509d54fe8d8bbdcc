import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { createMemoryJournal } from '../../journal/memory/index.ts';
import { openBroker } from '../broker.ts';
import type { ChannelName } from '../channel-name.ts';

const channel = 'orders' as ChannelName;

it('a transient message does not wait for the disk, and is lost in a power failure unless a durable one followed it', async () => {
  let journal = createMemoryJournal();
  const open = async (): ReturnType<typeof openBroker> =>
    openBroker({ journal, clock: new ManualClock(), log: silentLog });
  let broker = await open();
  const send = async (text: string, transient: boolean): Promise<number> => {
    const before = journal.stats().syncs;
    const [outcome] = await broker.send([{ channel, body: Buffer.from(text), transient }], {
      form: 'send',
      createMissing: true,
    });
    expect(outcome?.ok).toBe(true);
    return journal.stats().syncs - before;
  };
  const afterPowerLoss = async (): Promise<string[]> => {
    journal = createMemoryJournal({ image: journal.crash() });
    broker = await open();
    return (await broker.peek(channel, 10)).map(({ message }) => Buffer.from(message.body).toString());
  };

  expect(await send('lasting', false)).toBe(1);
  expect(await send('transient', true)).toBe(0);
  expect(await afterPowerLoss()).toEqual(['lasting']);
  await send('transient', true);
  await send('behind it', false);
  expect(await afterPowerLoss()).toEqual(['lasting', 'transient', 'behind it']);
});

it('a send to a queue in memory does not overtake an earlier one that waits for the disk', async () => {
  const journal = createMemoryJournal();
  const broker = await openBroker({ journal, clock: new ManualClock(), log: silentLog });
  const inMemory = 'in-memory' as ChannelName;
  await broker.change([
    { do: 'create-queue', channel, settings: {} },
    { do: 'create-queue', channel: inMemory, settings: { durable: false } },
  ]);
  const ids: string[] = [];
  broker.consume({
    channel: inMemory,
    dispatchMode: { kind: 'auto' },
    credit: 9,
    onDeliveries: (deliveries) => void ids.push(...deliveries.map(({ message }) => message.id)),
    onCancel: () => undefined,
  });
  const send = (id: string, ...channels: ChannelName[]): Promise<unknown> =>
    broker.send(
      channels.map((to) => ({ channel: to, id, body: Buffer.from(id) })),
      { form: 'send' },
    );

  await Promise.all([send('1', inMemory, channel), send('2', inMemory), send('3', inMemory)]);
  expect(ids).toEqual(['1', '2', '3']);
  // With nothing on its way, a send waits for no other queue's write.
  journal.faults.holdCommits = true;
  void send('durable', channel);
  await send('4', inMemory);
  expect(ids.at(-1)).toBe('4');
  journal.faults.holdCommits = false;
  journal.commit();
  await broker.close();
});
