import { describe, expect, it, vi } from 'vitest';
import { HandOvers } from './hand-overs.ts';

describe("a node's hand-overs", () => {
  it('take turns, until the successor serves, takes too long, or the node is in a hurry', () => {
    let now = 0;
    const handOvers = new HandOvers({ partitions: 16, pollMs: 100, monotonicMs: () => now });
    const begun: number[] = [];
    const leaders = [1, 2, 3, 4, 5].map((partition) => ({
      partition,
      leadership: { epoch: 7 },
      handOver: () => void begun.push(partition),
    }));
    const poll = (epochOfFirst: number): number[] => {
      const owns = [{ partition: 1, epoch: epochOfFirst, leaseAgeMs: 0, letters: 0, isLarge: false }];
      handOvers.update([{ takes: 16, owns, follows: [] }]);
      for (const leader of leaders) handOvers.begin(leader);
      return begun.splice(0);
    };
    expect([poll(7), poll(7), poll(8), poll(8)]).toEqual([[1], [], [2], []]);
    now += 1_000;
    expect(poll(8)).toEqual([3]);
    handOvers.hurry();
    expect(poll(8)).toEqual([4, 5]);
    expect(handOvers.areDone).toBe(false);
  });

  it.each([
    ['are served', 0, 0],
    ['take too long', 1, 1_000],
  ])("wait until other nodes' hand-overs to the same successor %s", (_until, ahead, laterMs) => {
    let now = 0;
    const handOvers = new HandOvers({ partitions: 16, pollMs: 100, monotonicMs: () => now });
    const leader = { partition: 5, leadership: { epoch: 7 }, handOver: vi.fn() };
    handOvers.begin(leader, 2);
    now += 1_500;
    handOvers.begin(leader, 1);
    expect(leader.handOver).not.toHaveBeenCalled();
    now += laterMs;
    handOvers.begin(leader, ahead);
    expect(leader.handOver).toHaveBeenCalledOnce();
  });
});
