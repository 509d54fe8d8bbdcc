import { describe, expect, it } from 'vitest';
import { LinkedMap } from './linked-map.ts';

describe('LinkedMap', () => {
  it('holds more entries than one segment, in order of writing', () => {
    const map = new LinkedMap<number, string>(3);
    const model = new Map<number, string>();
    for (let step = 0; step < 500; step++) {
      const key = (step * step + step * 7) % 23;
      if (step % 4 === 3) expect(map.delete(key)).toBe(model.delete(key));
      else {
        model.delete(key);
        model.set(key, `v${step}`);
        map.set(key, `v${step}`);
      }
      expect([...map]).toEqual([...model]);
      expect(map.oldest).toEqual([...model][0]);
      expect(map.size).toBe(model.size);
      expect(map.get(step % 23)).toBe(model.get(step % 23));
    }
  });

  it('trims the oldest entries and allows deleting while iterating', () => {
    const map = new LinkedMap<number, number>(2);
    for (let key = 0; key < 7; key++) map.set(key, key);
    map.trim(4);
    for (const [key] of map) if (key % 2 === 0) map.delete(key);
    expect([...map].map(([key]) => key)).toEqual([3, 5]);
  });
});
