import { expect, it } from 'vitest';
import { SeededIds } from './ids.ts';
import { NumberMap } from './number-map.ts';

it.each([20, 20_000])('behaves like a Map while up to %i keys are added and deleted', (keys) => {
  const random = new SeededIds(keys);
  const [ours, model] = [new NumberMap<number>(), new Map<number, number>()];
  for (const addsInHundred of [90, 50, 1, 70, 0]) {
    for (let step = 0; step < 100_000; step++) {
      // Keys that differ only above 2^32 hash to the same cell.
      const key = random.below(keys / 2) * 7 + random.below(2) * 2 ** 40;
      if (ours.get(key) !== model.get(key)) expect.fail(`key ${key} at step ${step}`);
      const adds = random.below(100) < addsInHundred;
      for (const map of [ours, model]) {
        if (adds) map.set(key, step);
        else map.delete(key);
      }
    }
    expect(ours.size).toBe(model.size);
    expect(ours.values()).toEqual([...model].sort(([a], [b]) => a - b).map(([, value]) => value));
  }
});

it('finds nothing for an invalid key, or after it was cleared', () => {
  const map = new NumberMap<number>();
  map.set(0, 5);
  expect([0, -1, 0.5, Number.NaN].map((key) => map.has(key))).toEqual([true, false, false, false]);
  map.clear();
  expect([map.size, map.get(0), map.values()]).toEqual([0, undefined, []]);
});

it('skips what is deleted during an iteration', () => {
  const map = new NumberMap<string>();
  for (const key of [30, 4, 200]) map.set(key, `v${key}`);
  const seen: string[] = [];
  for (const [, value] of map) {
    seen.push(value);
    map.delete(30);
  }
  expect(seen).toEqual(['v4', 'v200']);
});
