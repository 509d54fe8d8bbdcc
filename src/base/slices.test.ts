import { beforeEach, describe, expect, it, vi } from 'vitest';
import { runInSlices, Slice, type Steps } from './slices.ts';
import { nextTurn } from './turn.ts';

let now = 0;
beforeEach(async () => {
  await new Slice().next();
  await nextTurn();
  now = Math.ceil(performance.now());
  vi.spyOn(performance, 'now').mockImplementation(() => now);
  return nextTurn;
});

function* work(count: number, stepMs: number): Steps<string> {
  for (let i = 0; i < count; i++) {
    now += stepMs;
    yield;
  }
  return 'done';
}

describe('slices', () => {
  it('run short work without a pause', () => {
    expect(new Slice().run(work(4, 1))).toBe('done');
  });

  it('keep every turn short, however many jobs there are', async () => {
    const end = now + 500 * 10;
    const turns: number[] = [];
    let last = now;
    const jobs = Array.from({ length: 500 }, () => runInSlices(work(10, 1)));
    while (last < end) {
      turns.push(now - last);
      last = now;
      await nextTurn();
    }
    await Promise.all(jobs);
    expect(Math.max(...turns)).toBeLessThanOrEqual(30);
  });

  it('let a light user overtake those that have used much', async () => {
    const light = new Slice();
    const heavy = Array.from({ length: 10 }, () => runInSlices(work(10, 20)));
    const allHaveRunAt = now + 300;
    while (now < allHaveRunAt) await nextTurn();
    const askedAt = now;
    await light.next();
    expect(now - askedAt).toBeLessThanOrEqual(20);
    await Promise.all(heavy);
  });

  it('do not keep a user waiting for long behind a few that need less', async () => {
    const user = new Slice();
    const useOnce = async (slice: Slice, ms: number): Promise<void> => {
      await slice.next();
      now += ms;
    };
    for (let i = 0; i < 2; i++) await useOnce(user, 6);
    let isOver = false;
    const others = Array.from({ length: 4 }, async () => {
      while (!isOver) await useOnce(new Slice(), 1.6);
    });
    const askedAt = now;
    await user.next();
    isOver = true;
    expect(now - askedAt).toBeLessThan(100);
    await Promise.all(others);
  });

  it('do not charge a user for what the event loop does after its step', async () => {
    const light = new Slice();
    await new Promise((resolve) => {
      setImmediate(() => light.isSpent());
      setImmediate(() => (now += 10));
      setImmediate(() => resolve(light.isSpent()));
    }).then((isSpent) => expect(isSpent).toBe(false));
  });

  it('keep the order of the steps that queue for one slice', async () => {
    const slice = new Slice();
    const order: number[] = [];
    const step = async (index: number): Promise<void> => {
      if (slice.mustQueue()) await slice.next();
      now += 3;
      order.push(index);
    };
    const early = [0, 1, 2, 3, 4, 5].map(step);
    await nextTurn();
    await Promise.all([...early, step(6)]);
    expect(order).toEqual([0, 1, 2, 3, 4, 5, 6]);
  });

  it('reject with the error of a step that had waited, and go on with the others', async () => {
    function* failing(): Steps {
      yield* work(3, 6);
      throw new Error('failed');
    }
    const other = runInSlices(work(9, 6));
    await expect(runInSlices(failing())).rejects.toThrow('failed');
    expect(await other).toBe('done');
  });
});
