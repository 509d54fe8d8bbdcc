import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { MemoryContents } from './memory-contents.ts';

const FIXED_BYTES = 9 * 64 * 1024;

function pinnedBytes(contents: MemoryContents): number {
  const buffers = new Set(Array.from(contents.slots(), (slot) => contents.get(slot)!.buffer));
  return [...buffers].reduce((sum, { byteLength }) => sum + byteLength, 0);
}

it.each([1_000, 16_000])('does not keep consumed messages of %i bytes alive for those that wait', (size) => {
  const contents = new MemoryContents();
  const busy = Buffer.alloc(size);
  for (let slot = 1; slot <= 1_000; slot++) {
    contents.keep(slot, Buffer.alloc(50, slot));
    for (let sent = 0; sent < 64_000; sent += size) {
      contents.keep(0, busy);
      contents.forget(0);
    }
  }
  expect(contents.bytes).toBe(50_000);
  expect(pinnedBytes(contents)).toBeLessThanOrEqual(50_000 + FIXED_BYTES);
});

it('keeps every content, and charges what they keep alive, in any order of sends, copies and removals', async () => {
  const step = fc.record({
    action: fc.constantFrom('keep', 'keep', 'share', 'forget'),
    size: fc.integer({ min: 1, max: 4_500 }),
    pick: fc.nat(),
  });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 3_000, maxLength: 6_000 }), (steps) => {
      const contents = new MemoryContents();
      const model = new Map<number, Buffer>();
      const used: number[] = [];
      const free: number[] = [];
      const forget = (pick: number): void => {
        const [slot] = used.splice(pick % used.length, 1) as [number];
        expect(model.get(slot)!.equals(contents.get(slot)!)).toBe(true);
        contents.forget(slot);
        model.delete(slot);
        free.push(slot);
      };
      for (const { action, size, pick } of steps) {
        if (action === 'forget' && used.length > 0) forget(pick);
        else {
          const slot = free.pop() ?? used.length;
          const original = action === 'share' ? used[pick % used.length] : undefined;
          model.set(slot, original === undefined ? Buffer.alloc(size, `${pick}`) : model.get(original)!);
          if (original === undefined) contents.keep(slot, model.get(slot)!);
          else contents.share(slot, original);
          used.push(slot);
        }
      }
      for (let i = 0; used.length > 0; i++) {
        if (i % 200 === 0) {
          const liveBytes = [...new Set(model.values())].reduce((sum, { length }) => sum + length, 0);
          expect(contents.bytes).toBeGreaterThanOrEqual(
            Math.max(liveBytes, pinnedBytes(contents) - FIXED_BYTES),
          );
          expect(contents.bytes).toBeLessThanOrEqual((liveBytes * 4) / 3);
        }
        forget(i * 7919);
      }
      expect([contents.size, contents.bytes]).toEqual([0, 0]);
    }),
    { seed: 1, numRuns: 5 },
  );
});
