import { describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { createMemoryJournal } from '../../../journal/memory/index.ts';
import { openBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';

const SOURCE = 'source' as ChannelName;
const MOVE = { form: 'move', allOrNothing: false, onlyAsLeader: false } as const;
const TARGET = 'target' as ChannelName;
const LOG = 'log' as ChannelName;
const REFUSED = { kind: 'unavailable' };
const to = (channel: ChannelName, bytes = 100) => [{ channel, body: Buffer.alloc(bytes) }];

async function opened() {
  const journal = createMemoryJournal();
  const limits = { memoryBytesMax: 100_000 };
  const broker = await openBroker({ journal, clock: new ManualClock(), log: silentLog, limits });
  onTestFinished(() => broker.close());
  await broker.change([
    { do: 'create-queue', channel: SOURCE, settings: {} },
    { do: 'create-queue', channel: TARGET, settings: { durable: false } },
    { do: 'create-log', channel: LOG, settings: {} },
  ]);
  for (let i = 0; i < 4; i++) await broker.send(to(SOURCE), { form: 'send' });
  const take = () =>
    broker.receive({ channel: SOURCE, max: 1, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs: 1000 } });
  return { broker, journal, take };
}

describe('a move', () => {
  it('passes a disk alarm if it fits into the remaining room', async () => {
    const { broker, journal, take } = await opened();
    journal.faults.lowSpace = true;
    journal.faults.moveRoomBytes = 1000;
    await expect(broker.send(to(TARGET), { form: 'send' })).rejects.toMatchObject(REFUSED);
    await expect(broker.send([], { form: 'send', append: to(LOG) })).rejects.toMatchObject(REFUSED);
    await broker.send(to(TARGET), { ...MOVE, acks: await take() });
    await broker.send([], { ...MOVE, append: to(LOG), acks: await take() });
    const acks = await take();
    await expect(broker.send(to(TARGET, 2000), { ...MOVE, acks })).rejects.toMatchObject(REFUSED);
    await expect(broker.send([], { ...MOVE, append: to(LOG, 2000), acks })).rejects.toMatchObject(REFUSED);
    expect(broker.stats().messages).toBe(3);
    expect(broker.logStats(LOG)?.lastSequence).toBe(1);
  });

  it('passes a memory alarm until memory is a quarter over the limit', async () => {
    const { broker, take } = await opened();
    await broker.send(to(TARGET, 100_000), { form: 'send' });
    await expect(broker.send(to(TARGET), { form: 'send' })).rejects.toMatchObject(REFUSED);
    expect(await broker.send(to(TARGET, 25_000), { ...MOVE, acks: await take() })).toMatchObject([
      { ok: true },
    ]);
    await expect(broker.send(to(TARGET), { ...MOVE, acks: await take() })).rejects.toMatchObject(REFUSED);
  });
});
