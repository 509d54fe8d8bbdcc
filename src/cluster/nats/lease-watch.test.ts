import { describe, expect, it } from 'vitest';
import { LeaseWatch } from './lease-watch.ts';

describe('LeaseWatch', () => {
  /** Reports contact with the bucket every 100 ms from `from` to `to`, inclusive. */
  function keepContact(watch: LeaseWatch, from: number, to: number): void {
    for (let now = from; now <= to; now += 100) watch.noteContact(now);
  }

  it('ends a lease that was not renewed for its whole length', () => {
    const watch = new LeaseWatch(1000, 500);
    keepContact(watch, 0, 900);
    watch.see('a', 7, 0);
    expect(watch.ended('a', 7, 999)).toBe(false);
    keepContact(watch, 1000, 1000);
    expect(watch.ended('a', 7, 1000)).toBe(true);
  });

  it('restarts the count at every renewal, but not when an older revision is seen again', () => {
    const watch = new LeaseWatch(1000, 500);
    keepContact(watch, 0, 1500);
    watch.see('a', 7, 0);
    watch.see('a', 8, 800);
    watch.see('a', 7, 1400);
    expect(watch.ended('a', 7, 1500)).toBe(false);
    expect(watch.ended('a', 8, 1500)).toBe(false);
    keepContact(watch, 1600, 1800);
    expect(watch.ended('a', 8, 1800)).toBe(true);
  });

  it('ends a lease whose newer revisions the servers have lost, one lease length after seeing the older one', () => {
    const watch = new LeaseWatch(1000, 500);
    keepContact(watch, 0, 3000);
    watch.see('a', 8, 0);
    for (let now = 1500; now < 2500; now += 100) watch.see('a', 6, now);
    expect(watch.ended('a', 6, 2499)).toBe(false);
    expect(watch.ended('a', 6, 2500)).toBe(true);
    // The holder continues to renew from the older revision.
    watch.see('a', 7, 2600);
    expect(watch.ended('a', 7, 3000)).toBe(false);
  });

  it('never ends a lease that it has not seen', () => {
    const watch = new LeaseWatch(1000, 500);
    keepContact(watch, 0, 5000);
    expect(watch.ended('a', 1, 5000)).toBe(false);
  });

  it('ends no lease while out of contact, and leaves time for a renewal when contact returns', () => {
    const watch = new LeaseWatch(1000, 500);
    keepContact(watch, 0, 300);
    watch.see('a', 7, 300);
    expect(watch.ended('a', 7, 5000)).toBe(false);
    // Contact is back. The holder may have renewed throughout, so it gets time to show that.
    keepContact(watch, 5000, 5700);
    expect(watch.ended('a', 7, 5749)).toBe(false);
    expect(watch.ended('a', 7, 5750)).toBe(true);
  });
});

it('gives a holder time to renew after an outage of half a lease, but only once', () => {
  const watch = new LeaseWatch(2_000, 1_600);
  watch.noteContact(-1_600);
  watch.noteContact(0);
  watch.see('a', 1, 0);
  const hasEndedAt = (now: number) => (watch.noteContact(now), watch.ended('a', 1, now));
  // Its renewals at 400 and 1,250 are dropped, and the next comes at 2,100.
  expect([300, 1_300, 1_700, 2_050, 3_000].map(hasEndedAt)).toEqual([false, false, false, false, true]);
});
