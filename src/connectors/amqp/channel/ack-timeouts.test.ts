import { describe, expect, it } from 'vitest';
import { ManualClock } from '../../../base/clock.ts';
import { AckTimeouts } from './ack-timeouts.ts';

describe('acknowledgement timeouts', () => {
  it('report each late delivery when it is due, in whatever order they were added', () => {
    const clock = new ManualClock();
    const outstanding = new Set<number>();
    const late: string[] = [];
    const timeouts = new AckTimeouts(clock, {
      isOutstanding: (tag) => outstanding.has(tag),
      isHeldUp: () => false,
      onLate: (tag, timeoutMs) => {
        outstanding.delete(tag);
        late.push(`${tag} after ${timeoutMs} at ${clock.now() - began}`);
      },
    });
    const began = clock.now();
    const add = (tag: number, timeoutMs: number): void => {
      outstanding.add(tag);
      timeouts.add(tag, timeoutMs);
    };
    add(1, 1000);
    add(2, 100);
    clock.advance(50);
    add(3, 100);
    add(4, 100);
    outstanding.delete(4);
    for (let i = 0; i < 20; i++) clock.advance(50);
    expect(late).toEqual(['2 after 100 at 100', '3 after 100 at 150', '1 after 1000 at 1000']);
    add(5, 100);
    timeouts.stop();
    clock.advance(1000);
    expect(late).toHaveLength(3);
  });

  it('forget what was acknowledged', () => {
    const clock = new ManualClock();
    let checks = 0;
    const timeouts = new AckTimeouts(clock, {
      isOutstanding: () => {
        checks++;
        return false;
      },
      isHeldUp: () => false,
      onLate: () => undefined,
    });
    for (let tag = 1; tag <= 100_000; tag++) timeouts.add(tag, 60_000);
    const before = checks;
    clock.advance(60_000);
    expect(checks - before).toBeLessThan(2_100);
    // Removing the acknowledged entries was cheap too.
    expect(checks).toBeLessThan(300_000);
  });

  it.each([
    ['until the acknowledgements that wait have been read', 5_000, [[2, 5_100]]],
    [
      'for a minute at most',
      100_000,
      [
        [1, 60_100],
        [2, 60_100],
      ],
    ],
  ])('are held up %s', (_title, heldUpMs, expected) => {
    const clock = new ManualClock(0);
    const outstanding = new Set([1, 2]);
    const late: number[][] = [];
    const timeouts = new AckTimeouts(clock, {
      isOutstanding: (tag) => outstanding.has(tag),
      isHeldUp: () => clock.now() <= heldUpMs,
      onLate: (tag) => late.push([tag, clock.now()]),
    });
    for (const tag of outstanding) timeouts.add(tag, 100);
    clock.advance(heldUpMs);
    outstanding.delete(1);
    clock.advance(1_000);
    expect(late).toEqual(expected);
  });
});
