import { expect, it } from 'vitest';
import { CacheCopier, ownedCopy, unpinned } from './owned-bytes.ts';

it('makes a copy that keeps nothing else alive', () => {
  const original = Buffer.from('order');
  const copy = ownedCopy(original);
  original.fill(0);
  expect([copy.toString(), copy.buffer.byteLength]).toEqual(['order', 5]);
});

it('copies only a view that is a small part of its buffer', () => {
  const whole = Buffer.alloc(8_000, 1);
  expect(unpinned(whole.subarray(0, 1_000)).buffer).toBe(whole.buffer);
  expect(unpinned(whole.subarray(0, 999)).buffer.byteLength).toBe(999);
});

it("keeps a cache's earlier copies intact, in buffers of at most 4 KiB or their own size", () => {
  const copier = new CacheCopier();
  const originals = Array.from({ length: 600 }, (_, i) => Buffer.alloc(i % 100 === 99 ? 5_000 : i + 1, i));
  const copies = originals.map((bytes) => copier.copy(bytes));
  expect(copies.every((copy, i) => copy.equals(originals[i]!))).toBe(true);
  expect(copies[0]!.buffer.byteLength).toBe(1);
  expect(copies.filter(({ buffer, length }) => buffer.byteLength > Math.max(length, 4096))).toEqual([]);
});
