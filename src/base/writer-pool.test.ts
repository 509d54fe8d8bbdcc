import { expect, it } from 'vitest';
import { WriterPool } from './writer-pool.ts';

it('a pool reuses a few of the writers that stayed small, and empties them first', () => {
  const pool = new WriterPool(8, 16);
  const take = () => Array.from({ length: 10 }, () => pool.take());
  const first = take();
  for (const [i, w] of first.entries()) {
    w.bytes(new Uint8Array(i === 0 ? 17 : 16));
    pool.release(w);
  }
  const second = take();
  expect(second.map((w) => first.indexOf(w)).filter((at) => at >= 0)).toEqual([4, 3, 2, 1]);
  expect(second.every((w) => w.length === 0)).toBe(true);
});
