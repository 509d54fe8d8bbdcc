import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { openBroker, type OpenBroker } from '../broker.ts';
import type { ChannelName } from '../channel-name.ts';

const QUEUE = 'q' as ChannelName;

function open(journal: MemoryJournal, checkpointEveryCommits: number): Promise<OpenBroker> {
  const limits = { checkpointEveryCommits };
  return openBroker({ journal, clock: new ManualClock(), log: silentLog, limits });
}

async function sendOneByOne(broker: OpenBroker, count: number): Promise<void> {
  for (let i = 0; i < count; i++)
    await broker.send([{ channel: QUEUE, body: Buffer.from('x') }], { form: 'send', createMissing: true });
}

it('a checkpoint is written after a fixed number of commits, however small they are', async () => {
  const broker = await open(new MemoryJournal(), 100);
  await sendOneByOne(broker, 90);
  expect(broker.stats().checkpoints).toBe(0);
  await sendOneByOne(broker, 30);
  expect(broker.stats().checkpoints).toBe(1);
});

it('the commits of earlier leaders since the last checkpoint count too', async () => {
  const journal = new MemoryJournal();
  await sendOneByOne(await open(journal, 100), 90);
  const next = await open(new MemoryJournal({ image: journal.crash() }), 100);
  await sendOneByOne(next, 20);
  // Not while the previous leader's clients are reconnecting.
  expect(next.stats().checkpoints).toBe(0);
  await sendOneByOne(next, 10);
  expect(next.stats().checkpoints).toBe(1);
});

it('no checkpoint begins after `rest` was called', async () => {
  const broker = await open(new MemoryJournal(), 100);
  await broker.rest();
  await sendOneByOne(broker, 120);
  expect(broker.stats().checkpoints).toBe(0);
});
