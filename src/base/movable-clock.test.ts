import { describe, expect, it } from 'vitest';
import { ManualClock, periodOf } from './clock.ts';
import { JUMP_STOPS_MAX, MovableClock } from './movable-clock.ts';
import { Scheduler, Timeouts } from './scheduler.ts';

const settled = async (): Promise<boolean> => true;

function rig() {
  const real = new ManualClock(0);
  return { real, clock: new MovableClock(real), fired: [] as number[] };
}

describe('a movable clock', () => {
  it('runs timers in order at their own time, also those that their effects set', async () => {
    const { real, clock, fired } = rig();
    const note = (): void => void fired.push(clock.now());
    clock.after(30, note);
    clock.after(10, () => void Promise.resolve().then(() => clock.after(10, note)));
    clock.after(25, note).cancel();
    await clock.advance(30, async () => {
      real.advance(1);
      return true;
    });
    expect(fired).toEqual([20, 30]);
    expect(clock.now()).toBe(real.now() + 30);
  });

  it('runs at normal speed after a jump, with its timers brought forward', async () => {
    const { real, clock, fired } = rig();
    clock.after(100, () => fired.push(real.now()));
    await clock.advance(90, settled);
    real.advance(100);
    expect(fired).toEqual([10]);
  });

  it('misses no deadline of a scheduler, however close they are', async () => {
    const { clock, fired } = rig();
    const [scheduler, timeouts] = [new Scheduler(clock), new Timeouts()];
    scheduler.add(timeouts);
    for (const at of [100, 101, 102]) timeouts.set(at, () => fired.push(at));
    scheduler.poke();
    await clock.advance(101, settled);
    expect(fired).toEqual([100, 101]);
  });

  it('runs periodic work at the end of a jump instead of all through it', async () => {
    const { clock, fired } = rig();
    const tick = (): void => {
      fired.push(clock.now());
      clock.after(periodOf(clock, 10), tick);
    };
    clock.after(10, tick);
    await clock.advance(1e9, settled);
    expect(fired).toEqual([10, 1e9]);
  });

  it('gets to the end of a jump although something retries for ever', async () => {
    const { clock, fired } = rig();
    const retry = (): void => void clock.after(1, retry);
    retry();
    clock.after(1e6, () => fired.push(clock.now()));
    let stops = 0;
    await clock.advance(1e9, async () => ++stops > 0);
    expect(fired).toEqual([1e9]);
    expect(stops).toBeLessThanOrEqual(JUMP_STOPS_MAX + 2);
  });
});
