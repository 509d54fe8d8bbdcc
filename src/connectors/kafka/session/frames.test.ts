import { expect, it } from 'vitest';
import { BodyBudget } from '../../../base/body-budget.ts';
import { ManualClock } from '../../../base/clock.ts';
import { APIS, encodeRequest } from '../wire/codec.ts';
import { MalformedRequest } from '../wire/errors.ts';
import { FrameReader } from './frames.ts';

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
    const read: unknown[] = [];
    for (let at = 0; at < bytes.length; at += size) {
      reader.push(bytes.subarray(at, at + size));
      for (let frame; (frame = reader.next(20_000)) !== undefined;) read.push(frame);
      reader.hold();
    }
    expect(read.map((one) => (one as Buffer).toString('hex'))).toEqual(
      bodies.map((one) => one.toString('hex')),
    );
    expect(budget.heldBytes).toBe(0);
  },
);

const oversized = (): Buffer =>
  Buffer.concat(
    encodeRequest(APIS.Produce, 9, 7, {
      acks: 1,
      topicData: [{ name: 'a', partitionData: [{ index: 2, records: Buffer.alloc(900) }] }],
    }),
  );

function readInPieces(bytes: Buffer, size: number): unknown[] {
  const budget = new BodyBudget(2 ** 20, new ManualClock());
  const reader = new FrameReader(budget.claim({ isPaused: false, evict: () => undefined }));
  const read: unknown[] = [];
  for (let at = 0; at < bytes.length; at += size) {
    reader.push(bytes.subarray(at, at + size));
    for (let frame; (frame = reader.next(100, true)) !== undefined;) read.push(frame);
    expect(reader.bytes).toBeLessThan(100);
  }
  return read;
}

it.each([1, 3, 500, 2000])(
  'discards an oversized Produce request that arrives in pieces of %i bytes',
  (size) => {
    expect(readInPieces(Buffer.concat([oversized(), Buffer.from([0, 0, 0, 1, 5])]), size)).toMatchObject([
      { version: 9, correlationId: 7, acks: 1, topics: [{ name: 'a', partitions: [2] }] },
      Buffer.from([5]),
    ]);
  },
);

it('either outlines an oversized request with a damaged byte, or calls it malformed', () => {
  for (let at = 4; at < 40; at++)
    for (const byte of [0, 1, 0x7f, 0x80, 0xff]) {
      let outcome: unknown;
      try {
        outcome = readInPieces(oversized().fill(byte, at, at + 1), 500).length;
      } catch (caught) {
        outcome = caught instanceof MalformedRequest ? 1 : caught;
      }
      expect(outcome, `${byte} at ${at}`).toBe(1);
    }
});
