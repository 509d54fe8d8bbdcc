import { expect, it } from 'vitest';
import { SortedKeys } from './sorted-keys.ts';

it('keeps keys sorted while chunks are split and emptied', () => {
  const keys = new SortedKeys();
  const model = new Set<string>();
  for (let step = 0; step < 6000; step++) {
    const key = String((step * 7919) % 5003);
    keys.add(key);
    model.add(key);
  }
  for (const key of [...model, 'missing'].filter((one) => /^[23m]|7$/.test(one))) {
    keys.delete(key);
    model.delete(key);
  }
  const sorted = [...model].sort();
  for (const first of ['', '1500', '25', '999', 'z'])
    expect([...keys.from(first)]).toEqual(sorted.filter((key) => key >= first));
  for (const key of sorted) keys.delete(key);
  expect(keys.isEmpty).toBe(true);
});
