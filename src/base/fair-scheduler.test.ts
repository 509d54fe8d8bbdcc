import { beforeEach, describe, expect, it } from 'vitest';
import { FairScheduler, type Share } from './fair-scheduler.ts';

let now: number;
let afterPoll: (() => void)[];
let afterPromises: (() => void)[];
let scheduler: FairScheduler;
/** One letter for each step that has run. */
let trace: string;

beforeEach(() => {
  now = 0;
  afterPoll = [];
  afterPromises = [];
  trace = '';
  scheduler = new FairScheduler({
    now: () => now,
    afterPoll: (callback) => void afterPoll.push(callback),
    afterPromises: (callback) => void afterPromises.push(callback),
  });
});

function runTask(task: () => void): void {
  task();
  while (afterPromises.length > 0) afterPromises.shift()?.();
}

/** Returns the steps that were resumed in each turn. */
function runTurns(count: number): string[] {
  return Array.from({ length: count }, () => {
    const from = trace.length;
    afterPoll.splice(0).forEach(runTask);
    return trace.slice(from);
  });
}

function start(
  letter: string,
  { steps = Infinity, stepMs = 1, share = scheduler.createShare() } = {},
): Share {
  let left = steps;
  const work = (): void => {
    for (; left > 0 && scheduler.tryStep(share); left--) {
      now += stepMs;
      trace += letter;
    }
    if (left > 0) scheduler.wait(share, work);
  };
  runTask(work);
  return share;
}

const countSteps = (letter: string): number => trace.split(letter).length - 1;

describe('the fair scheduler', () => {
  it('gives a single job 5 ms at a time, and lets the event loop sleep afterwards', () => {
    start('a', { steps: 12 });
    expect(trace).toBe('aaaaa');
    expect(runTurns(3)).toEqual(['aaaaa', 'aa', '']);
    expect(afterPoll).toEqual([]);
  });

  it('resumes the job that has used least, for one quantum in each turn', () => {
    for (const letter of 'abc') start(letter);
    expect(trace).toBe('aaaaabbcc');
    expect(runTurns(8)).toEqual(['bb', 'cc', 'bb', 'cc', 'aa', 'bb', 'cc', 'aa']);
  });

  it('gives equal time to jobs with long and short steps', () => {
    start('a', { stepMs: 20 });
    start('b');
    runTurns(109);
    expect([countSteps('a'), countSteps('b')]).toEqual([10, 200]);
  });

  it('serves short requests in their order of arrival, for 15 ms in each phase', () => {
    for (const letter of 'abcdefghijklmnopqrstuvwxyz') start(letter, { steps: 1, stepMs: 1.5 });
    expect(trace).toBe('abcdefghij');
    expect(runTurns(2)).toEqual(['klmnopqrst', 'uvwxyz']);
  });

  it('serves a client that needs little at once, between the long steps of others', () => {
    const share = scheduler.createShare();
    for (const letter of 'abc') start(letter, { stepMs: 20 });
    for (let turn = 0; turn < 20; turn++) {
      runTurns(1);
      start('x', { steps: 1, stepMs: 0.25, share });
      expect(trace.at(-1)).toBe('x');
    }
  });

  it('resumes such a client before the new jobs that have filled the turn', () => {
    const share = start('x', { steps: 1 });
    runTurns(1);
    for (const letter of 'abc') start(letter, { stepMs: 20 });
    start('x', { steps: 1, share });
    expect(runTurns(1)).toEqual(['xb']);
  });

  it.each([
    { stepMs: 20, turns: 5 },
    { stepMs: 30, turns: 10 },
    { stepMs: 5000, turns: 10 },
  ])('delays the request after one of $stepMs ms by $turns turns of another job', ({ stepMs, turns }) => {
    start('a');
    const share = start('x', { steps: 1, stepMs });
    runTurns(1);
    start('x', { steps: 1, share });
    expect(runTurns(20).findIndex((steps) => steps.includes('x'))).toBe(turns);
  });

  it('forgets the time that a client used while nobody waited', () => {
    const share = start('x', { steps: 1, stepMs: 30 });
    runTurns(1);
    start('a');
    start('x', { steps: 1, share });
    expect(trace).toBe('xaaaaax');
  });

  it('limits the credit of a client that was idle', () => {
    const share = scheduler.createShare();
    start('a');
    runTurns(100);
    start('x', { share });
    expect(runTurns(20).indexOf('aa')).toBe(7);
  });

  it('does not let a stream of new jobs starve an old one', () => {
    const startNext = (): void =>
      scheduler.wait(scheduler.createShare(), () => {
        now += 2;
        startNext();
      });
    start('a');
    startNext();
    expect(runTurns(20).indexOf('aa')).toBe(5);
  });

  it('polls for I/O before it resumes a share again', () => {
    const share = scheduler.createShare();
    const step = (): void => {
      trace += 'a';
      scheduler.wait(share, step);
    };
    step();
    expect(runTurns(2)).toEqual(['a', 'a']);
  });
});
