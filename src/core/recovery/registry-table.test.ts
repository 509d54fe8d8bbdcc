import { expect, it, vi } from 'vitest';
import { shortenSlices } from '../../../test/support/core/short-slices.ts';
import { ManualClock } from '../../base/clock.ts';
import { silentLog } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { MemoryJournal } from '../../journal/memory/index.ts';
import { openBroker } from '../broker.ts';

const ENTRIES = 10_000;

const open = (journal: MemoryJournal) => openBroker({ journal, clock: new ManualClock(), log: silentLog });
const put = (key: number, text: string) =>
  ({ do: 'put', kind: 'k', key: String(key), value: { text } }) as const;
const remove = (key: number) => ({ do: 'remove', kind: 'k', key: String(key) }) as const;

it('a checkpoint encodes a large registry over many turns, and has the changes of that time', async () => {
  const journal = new MemoryJournal();
  const broker = await open(journal);
  for (let first = 0; first < ENTRIES; first += 500)
    await broker.change(Array.from({ length: 500 }, (_, index) => put(first + index, 'old')));
  shortenSlices(0);
  const stringify = vi.spyOn(JSON, 'stringify');
  const written = broker.checkpoint();
  while (stringify.mock.calls.length < ENTRIES / 4) await nextTurn();
  expect(stringify.mock.calls.length).toBeLessThan(ENTRIES / 2);
  await broker.change([
    remove(0),
    put(5, 'new'),
    remove(7),
    put(9000, 'new'),
    remove(9999),
    put(ENTRIES, 'new'),
  ]);
  expect(broker.stats().checkpoints).toBe(0);
  await written;
  expect(broker.stats().checkpoints).toBe(1);
  expect(stringify.mock.calls.length).toBeLessThan(ENTRIES + 100);

  const next = await open(new MemoryJournal({ image: journal.crash() }));
  expect(next.registry.count('k')).toBe(ENTRIES - 2);
  expect(next.registry.list('k')).toEqual(broker.registry.list('k'));
});
