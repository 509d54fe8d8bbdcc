import { describe, expect, it, vi } from 'vitest';
import { BATCH_LOG, batchOf, createBatchLog, readAll } from '../../../../test/support/core/batches.ts';
import { ManualClock } from '../../../base/clock.ts';
import { silentLog } from '../../../base/log.ts';
import { MemoryJournal } from '../../../journal/memory/index.ts';
import { openBroker } from '../../broker.ts';
import type { ChannelName } from '../../channel-name.ts';
import type { Journal } from '../../ports/journal.ts';

const OTHER_LOG = 'other' as ChannelName;
const KIB = 1024;

describe('a page of batches that are not in memory', () => {
  it.each([
    { name: 'is streamed if it has a third of the journal', between: 32 * KIB, isStreaming: true },
    { name: 'is not streamed if its batches are far apart', between: 256 * KIB, isStreaming: false },
  ])('$name', async ({ between, isStreaming }) => {
    const journal: Journal = new MemoryJournal({});
    const broker = await openBroker({ journal, clock: new ManualClock(), log: silentLog });
    for (const channel of [BATCH_LOG, OTHER_LOG]) await createBatchLog(broker, channel);
    for (let round = 0; round < 12; round++) {
      await broker.batches.append(batchOf('a'.repeat(16 * KIB)));
      await broker.batches.append(batchOf('b'.repeat(between), { channel: OTHER_LOG }));
    }
    vi.spyOn(journal, 'peek').mockReturnValueOnce(undefined);
    const read = vi.spyOn(journal, 'read');
    expect((await readAll(broker)).batches).toHaveLength(12);
    expect(read.mock.calls.map((call) => call[2])).toEqual([isStreaming]);
    await broker.close();
  });
});
