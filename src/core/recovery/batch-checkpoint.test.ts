import { expect, it, vi } from 'vitest';
import { batchOf, createBatchLog, readAll } from '../../../test/support/core/batches.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { openBroker } from '../broker.ts';

it('restores the index of a batch log from a checkpoint', async () => {
  const clock = new ManualClock();
  clock.advance(2 ** 40);
  const journal = new MemoryJournal({});
  const broker = await openBroker({ journal, clock, log: silentLog });
  await createBatchLog(broker);
  for (const maxTime of [-1, 2 ** 41 + 7, 5]) await broker.batches.append(batchOf('a,b', { maxTime }));
  const before = await readAll(broker, 2);
  const checkpoints = vi.spyOn(journal, 'writeCheckpoint');
  await broker.close();
  expect(checkpoints).toHaveBeenCalled();

  const reopened = await openBroker({
    journal: new MemoryJournal({ image: journal.crash() }),
    clock,
    log: silentLog,
  });
  expect(await readAll(reopened, 2)).toMatchObject({ batches: before.batches, offsets: before.offsets });
  await reopened.close();
});
