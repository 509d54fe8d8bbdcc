import { expect, it } from 'vitest';
import { BodyBudget } from '../../../base/body-budget.js';
import { ManualClock } from '../../../base/clock.js';
import { FrameReader } from './frames.js';

it.each([1, 3, 4095, 5000])(
  'cuts requests that arrive in pieces of %i bytes, and returns their budget',
  (size) => {
    const budget = new BodyBudget(2 ** 20, new ManualClock());
    const reader = new FrameReader(budget.claim({ isPaused: false, evict: () => undefined }));
    const bodies = [0, 1, 20_000, 4090, 7].map((length) =>
      Buffer.from(Array.from({ length }, (_, i) => i % 251)),
    );
    const bytes = Buffer.concat(
      bodies.flatMap((body) => [Buffer.from([0, 0, body.length >> 8, body.length & 255]), body]),
    );
    const read: Buffer[] = [];
    for (let at = 0; at < bytes.length; at += size) {
      reader.push(bytes.subarray(at, at + size));
      for (let frame; (frame = reader.next(20_000)) !== undefined;) read.push(frame);
      reader.hold();
    }
    expect(read.map((one) => one.toString('hex'))).toEqual(bodies.map((one) => one.toString('hex')));
    expect(budget.heldBytes).toBe(0);
  },
);
