import { expect, it } from 'vitest';
import { randomFrom } from '../../../test/support/harness/random.ts';
import { SimulatedConnection, SimulatedStream } from '../../../test/support/simulated/stream.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { ENTRY_HEADER_BYTES } from '../../core/ports/journal.ts';
import { openJetStreamJournal } from './index.ts';
import { journalNames } from './names.ts';

const EXTENT_BYTES = 4096;

it('keeps a discarded extent if the entry that dropped the last reference to it was lost', async () => {
  const clock = new ManualClock();
  const connect = (): SimulatedConnection =>
    new SimulatedConnection({ stream: new SimulatedStream(), clock, random: randomFrom(1) });
  const finish = async <T>(work: Promise<T>): Promise<T> => {
    const state = { isDone: false };
    const watched = work.finally(() => (state.isDone = true));
    watched.catch(() => undefined);
    while (!state.isDone) {
      clock.advance(1);
      await new Promise((resolve) => setImmediate(resolve));
    }
    return watched;
  };
  const stream = connect();
  const parts = {
    stream,
    checkpoints: connect(),
    names: journalNames('sim', 0),
    leaderEpoch: 1,
    log: silentLog,
  };
  const journal = await finish(
    openJetStreamJournal({
      ...parts,
      extentBytes: EXTENT_BYTES,
      clock,
      monotonicMs: () => clock.now(),
    }),
  );
  await finish(journal.replay(0, () => undefined));
  journal.start({ committed: () => undefined, lost: () => undefined });
  const append = (): number => journal.append(Buffer.alloc(ENTRY_HEADER_BYTES + 1000), true);
  const first = append();
  for (let i = 0; i < 10; i++) append();
  for (let i = 0; i < 2; i++) await finish(journal.writeCheckpoint(journal.position, []));

  stream.failNext = true;
  append();
  journal.discard([Math.floor(first / EXTENT_BYTES)]);
  await expect(finish(journal.flush())).rejects.toThrow('full');
  // This entry is refused, and the refusal has not been reported yet.
  append();
  journal.discard([Math.floor(first / EXTENT_BYTES)]);
  while (journal.resourceAlarm !== undefined) await finish(Promise.resolve());
  append();
  await finish(journal.flush());
  expect(journal.extents()).toContain(Math.floor(first / EXTENT_BYTES));

  // A later discard removes the extent.
  append();
  journal.discard([Math.floor(first / EXTENT_BYTES)]);
  await finish(journal.flush());
  expect(journal.extents()).not.toContain(Math.floor(first / EXTENT_BYTES));
  await finish(journal.close());
});
