import { describe, expect, it } from 'vitest';
import { Patience } from './patience.ts';
import { StallWatch } from './stall-watch.ts';

describe('patience', () => {
  it('does not count the time in which the machine stalled', () => {
    let now = 0;
    const patience = new Patience(10_000, () => now);
    // A machine that stood still for an hour.
    now += 3_600_000;
    expect(patience.isOver).toBe(false);
    for (let poll = 0; poll < 80; poll++) {
      now += 100;
      expect(patience.isOver).toBe(false);
    }
    now += 1_000;
    expect(patience.isOver).toBe(true);
  });
});

describe('StallWatch', () => {
  it('tells a stall from a late tick', () => {
    let now = 0;
    const watch = new StallWatch(() => now);
    watch.stop();
    now += 900;
    expect(watch.totalMs).toBe(0);
    now += 27_000;
    expect(watch.totalMs).toBe(27_000);
    now += 500;
    expect(watch.totalMs).toBe(27_000);
  });
});
