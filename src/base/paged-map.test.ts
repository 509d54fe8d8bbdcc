import { expect, it } from 'vitest';
import { SeededIds } from './ids.ts';
import { PagedMap } from './paged-map.ts';

it('agrees with a Map while its pages fill and empty', () => {
  const random = new SeededIds(1);
  const paged = new PagedMap<string>();
  const model = new Map<number, string>();
  const keys = Array.from({ length: 200 }, (_, key) => key);
  for (let round = 0; round < 300; round++) {
    const first = random.below(keys.length);
    const run = keys.slice(first, first + random.below(80));
    for (const map of [paged, model])
      for (const key of run) {
        if (round % 2 === 0) map.delete(key);
        else map.set(key, key % 7 === 0 ? '' : `${round} ${key}`);
      }
    expect(keys.map((key) => paged.get(key))).toEqual(keys.map((key) => model.get(key)));
    expect(paged.size).toBe(model.size);
  }
});
