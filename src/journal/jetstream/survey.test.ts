import { describe, expect, it } from 'vitest';
import { randomFrom } from '../../../test/support/harness/random.ts';
import type { FencedStream, Query } from './stream.ts';
import { firstFrom } from './survey.ts';

/** The sequences that a replica holds. */
type Replica = readonly number[] | 'silent';

/** The first sequence that a reader finds. The first replica leads the stream. */
async function firstOf(replicas: readonly Replica[], seed: number): Promise<number | undefined> {
  const random = randomFrom(seed);
  const ask = (replica: Replica, query: Query) => {
    if (replica === 'silent') return Promise.reject(new Error('timeout'));
    const seq = replica.find((one) => !('seq' in query) || one === query.seq);
    return Promise.resolve(seq === undefined ? undefined : { seq, subject: 's', payload: Buffer.alloc(1) });
  };
  const stream: Partial<FencedStream> = {
    mayDiffer: true,
    next: (from) => ask(replicas[0]!, { from }),
    sample: (query) => ask(replicas[random.below(replicas.length)]!, query),
  };
  return (await firstFrom(stream as FencedStream, 1))?.seq;
}

describe("a gap in the leader's replica", () => {
  it.each<[string, number, ...Replica[]]>([
    ['is filled from the others', 1, [9], [1, 9], [1, 9]],
    ['is filled at the end of the stream', 1, [], [1], [1]],
    ['is filled behind messages that were purged', 5, [9], [5, 9], [5, 9]],
    ['is filled while another replica is silent', 5, [9], [5, 9], 'silent'],
    ['is skipped if a second replica has it too', 9, [9], [9], 'silent'],
  ])('%s', async (_what, first, ...replicas) => {
    for (let seed = 1; seed <= 50; seed++) expect(await firstOf(replicas, seed)).toBe(first);
  });

  it('is not skipped while no other replica answers', async () => {
    for (let seed = 1; seed <= 50; seed++)
      await expect(firstOf([[9], 'silent', 'silent'], seed)).rejects.toMatchObject({ kind: 'unavailable' });
  });
});
