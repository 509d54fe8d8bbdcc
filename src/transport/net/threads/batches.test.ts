import { describe, expect, it, vi } from 'vitest';
import { nextTurn } from '../../../base/turn.ts';
import { BatchWriter, readBatch } from './batches.ts';

async function batchesOf(sizes: readonly number[]): Promise<ArrayBuffer[]> {
  const batches: ArrayBuffer[] = [];
  const writer = new BatchWriter({ post: (batch) => batches.push(batch) });
  for (const [i, size] of sizes.entries()) writer.add(i % 256, 2 ** 32 - 1 - i, [Buffer.alloc(size, i)]);
  await nextTurn();
  return batches;
}

describe('the batches between threads', () => {
  it("carry a turn's small records in one buffer", async () => {
    expect(await batchesOf(Array.from({ length: 100 }, () => 1024))).toHaveLength(1);
  });

  it('keep the order, and give no record a view of much more than its own bytes', async () => {
    const sizes = [0, 1, 5000, 100_000, 300_000, 2, 40_000, 40_000, 40_000, 0];
    let i = 0;
    for (const batch of await batchesOf(sizes)) {
      readBatch(batch, (kind, subject, content) => {
        expect([kind, subject]).toEqual([i, 2 ** 32 - 1 - i]);
        expect(content.equals(Buffer.alloc(sizes[i]!, i))).toBe(true);
        expect(content.buffer.byteLength).toBeLessThanOrEqual(2 * content.length);
        i++;
      });
    }
    expect(i).toBe(sizes.length);
  });

  it("wait for a receiver that is behind, and join a connection's input unless another of its records is in between", async () => {
    const caughtUp = Promise.withResolvers<undefined>();
    const whenReady = vi.fn().mockReturnValueOnce(caughtUp.promise);
    const post = vi.fn();
    const writer = new BatchWriter({ post, whenReady });
    writer.append(0, 1, Buffer.from('a'));
    writer.append(0, 2, Buffer.from('x'));
    await nextTurn();
    writer.append(0, 1, Buffer.from('b'));
    writer.add(1, 2);
    writer.append(0, 2, Buffer.from('y'));
    await nextTurn();
    expect(post).not.toHaveBeenCalled();
    caughtUp.resolve(undefined);
    await nextTurn();
    const records: string[] = [];
    readBatch(post.mock.lastCall![0], (kind, subject, content) =>
      records.push(`${kind} ${subject} ${String(content)}`),
    );
    expect(records).toEqual(['0 1 ab', '0 2 x', '1 2 ', '0 2 y']);
  });

  it('deliver the other records if one throws', async () => {
    const [batch] = await batchesOf([1, 1, 1]);
    const later = vi.spyOn(process, 'nextTick').mockImplementationOnce(() => undefined);
    const kinds: number[] = [];
    readBatch(batch!, (kind) => {
      if (kind === 1) throw new Error('a defect');
      kinds.push(kind);
    });
    expect(kinds).toEqual([0, 2]);
    expect(later.mock.calls[0]![0]).toThrow('a defect');
  });
});
