import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Loan } from '../../../base/memory/loan.ts';
import { BlockCache, view } from './block-cache.ts';
import type { BlockSource } from './block-cache.ts';
import type { Segment } from '../segments.ts';

const BLOCK_BYTES = 16 << 10;
const OVERLAP_BYTES = 1 << 10;
const BLOCKS_MAX = 6;
const SEGMENT_BYTES = 100 * BLOCK_BYTES;
const SEGMENT = { start: 0, end: SEGMENT_BYTES } as Segment;

/** The byte that the segment holds at a position. */
function byteAt(position: number): number {
  return (position * 31 + (position >>> 9)) & 0xff;
}

class Scene {
  readonly memory = new Set<ArrayBufferLike>();
  readonly cache: BlockCache;
  readonly views: { readonly bytes: Uint8Array; readonly position: number }[] = [];

  constructor() {
    const source: BlockSource = {
      at: () => SEGMENT,
      fill: async (_segment, { bytes, start: offset }, wanted) => {
        // The buffer's content is undefined until the read has finished.
        bytes.fill(0xee);
        await Promise.resolve();
        for (let i = 0; i < bytes.byteLength; i++) bytes[i] = byteAt(offset + i);
        this.memory.add(bytes.buffer);
        return { start: wanted.start, end: offset + bytes.length };
      },
    };
    const sizes = { blockBytes: BLOCK_BYTES, overlapBytes: OVERLAP_BYTES, blocksMax: BLOCKS_MAX };
    this.cache = new BlockCache(source, sizes);
  }

  async read(position: number, length: number): Promise<void> {
    const block =
      this.cache.find(position, length) ?? (await this.cache.load(this.cache.numberOf(position), SEGMENT));
    const bytes = view(block, position, length);
    if (bytes !== undefined) this.views.push({ bytes, position });
  }

  /** Checks that every view still has the bytes of its position. */
  check(): void {
    for (const { bytes, position } of this.views) {
      const expected = Uint8Array.from(bytes, (_, i) => byteAt(position + i));
      expect(Buffer.compare(bytes, expected)).toBe(0);
    }
  }
}

const reads = fc.array(
  fc.record({
    position: fc.nat(SEGMENT_BYTES - BLOCK_BYTES),
    length: fc.oneof(fc.integer({ min: 1, max: 2000 }), fc.integer({ min: 4000, max: BLOCK_BYTES })),
  }),
  { minLength: 20, maxLength: 80 },
);

describe("the block cache's reused buffers", () => {
  it('never change while a reader holds a view of them', async () => {
    await fc.assert(
      fc.property(reads, fc.integer({ min: 1, max: 8 }), async (list, atOnce) => {
        const scene = new Scene();
        for (let i = 0; i < list.length; i += atOnce) {
          await Promise.all(
            list.slice(i, i + atOnce).map(({ position, length }) => scene.read(position, length)),
          );
        }
        scene.check();
        expect(scene.views.length).toBeGreaterThan(0);
      }),
      { numRuns: 60 },
    );
  });

  it('stay few, however much is read in small pieces', async () => {
    const scene = new Scene();
    for (let round = 0; round < 4; round++) {
      for (let position = 0; position < SEGMENT_BYTES - 1000; position += 1000) {
        await scene.read(position, 1000);
      }
    }
    expect(scene.memory.size).toBeLessThan(BLOCKS_MAX + 6);
    scene.check();
  });

  it('are not reused after a large read', async () => {
    const scene = new Scene();
    for (let number = 0; number < 90; number++) await scene.read(number * BLOCK_BYTES, 5000);
    expect(scene.memory.size).toBe(90);
    scene.check();
  });

  it('are reused only after every loan has ended', async () => {
    const scene = new Scene();
    const block = await scene.cache.load(0, SEGMENT);
    const [first, second] = [new Loan(Infinity), new Loan(Infinity)];
    for (const loan of [first, first, second]) loan.add(block.memory, 10);
    scene.cache.drop(0);
    first.end();
    first.end();
    expect((await scene.cache.load(1, SEGMENT)).memory.buffer).not.toBe(block.memory.buffer);
    second.end();
    expect((await scene.cache.load(2, SEGMENT)).memory.buffer).toBe(block.memory.buffer);
  });

  it('are lent only within the limit of a loan, and never to one that has ended', async () => {
    const { cache } = new Scene();
    const [one, other] = [(await cache.load(0, SEGMENT)).memory, (await cache.load(1, SEGMENT)).memory];
    const loan = new Loan(1.5 * one.byteLength);
    expect([one, other, one].map((memory) => loan.add(memory, 100))).toEqual([true, false, true]);
    expect(loan.unusedBytes).toBe(one.byteLength - 200);
    loan.end();
    expect([loan.add(one, 100), loan.unusedBytes]).toEqual([false, 0]);
  });

  it('return no bytes after their block is evicted', async () => {
    const scene = new Scene();
    const block = await scene.cache.load(0, SEGMENT);
    expect(view(block, 0, 10)).toBeDefined();
    scene.cache.forget(SEGMENT, SEGMENT_BYTES);
    expect(view(block, 0, 10)).toBeUndefined();
  });
});
