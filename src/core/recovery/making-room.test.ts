import { expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { createMemoryJournal } from '../../journal/memory/index.ts';
import { openBroker } from '../broker.ts';
import type { ChannelName } from '../channel-name.ts';
import { quietTurns } from '../../../test/support/harness/turns.ts';

const QUEUE = 'q' as ChannelName;
const EXTENT_BYTES = 64 * 1024;
const MESSAGES = 100;

async function turns(): Promise<void> {
  await quietTurns(20);
}

it('consumed messages are freed when the store is nearly full, however little was written since the last checkpoint', async () => {
  const journal = createMemoryJournal({ extentBytes: EXTENT_BYTES });
  const clock = new ManualClock();
  const broker = await openBroker({ journal, clock, log: silentLog });
  await broker.change([{ do: 'create-queue', channel: QUEUE, settings: {} }]);
  for (let i = 0; i < MESSAGES; i++)
    await broker.send([{ channel: QUEUE, body: Buffer.alloc(10_000, i) }], { form: 'send' });
  journal.reportLackOfSpace();
  await turns();
  // All of it is still unconsumed.
  expect(broker.stats().checkpoints).toBe(0);

  const taken = await broker.receive({
    channel: QUEUE,
    max: MESSAGES - 1,
    waitMs: 0,
    dispatchMode: { kind: 'auto' },
  });
  expect(taken).toHaveLength(MESSAGES - 1);
  await turns();
  expect(journal.space().usedBytes).toBeGreaterThan(10 * EXTENT_BYTES);
  journal.reportLackOfSpace();
  await turns();
  expect(journal.space().usedBytes).toBeLessThan(2 * EXTENT_BYTES);

  // It does not repeat that while other programs fill the disk.
  journal.reportLackOfSpace();
  clock.advance(60_000);
  journal.reportLackOfSpace();
  await turns();
  clock.advance(60_000);
  journal.reportLackOfSpace();
  await turns();
  expect(broker.stats().checkpoints).toBeLessThanOrEqual(2);
  await broker.close();
});
