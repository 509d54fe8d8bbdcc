import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { NodePauses } from './node-pauses.ts';

function start() {
  const timers = new ManualClock(0);
  const state = { isCurrent: true, frozenMs: 0 };
  const clock = { now: () => timers.now() + state.frozenMs, after: timers.after.bind(timers) };
  const pauses = new NodePauses({ access: state, clock, messageClock: clock });
  const times = () => [pauses.pausedSince, pauses.readsBacklogSince];
  return { timers, state, times };
}

describe('the pauses of a node', () => {
  it('include a freeze, from before the first timer until the node has caught up', () => {
    const { timers, state, times } = start();
    timers.advance(1_000);
    expect(times()).toEqual([undefined, undefined]);
    state.frozenMs = 1_500;
    expect(times()).toEqual([1_000, 1_000]);
    timers.advance(200);
    expect(times()).toEqual([1_000, 1_000]);
    timers.advance(300);
    expect(times()).toEqual([undefined, undefined]);
  });

  it('include a wait for the catalog, whose requests are read when it has ended', () => {
    const { timers, state, times } = start();
    timers.advance(1_000);
    state.isCurrent = false;
    timers.advance(8_000);
    expect(times()).toEqual([1_000, undefined]);
    state.isCurrent = true;
    expect(times()).toEqual([1_000, 1_000]);
    timers.advance(300);
    expect(times()).toEqual([undefined, undefined]);
  });

  it('do not include its start', () => {
    const { timers, state, times } = start();
    state.isCurrent = false;
    timers.advance(5_000);
    expect(times()).toEqual([undefined, undefined]);
    state.isCurrent = true;
    timers.advance(100);
    expect(times()).toEqual([undefined, undefined]);
  });
});
