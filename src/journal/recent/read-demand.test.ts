import { expect, it } from 'vitest';
import { CAUGHT_UP_BYTES, LAG_REMEMBERED_BYTES, ReadDemand } from './read-demand.ts';

const MIB = 1 << 20;

it('asks for the whole cache until somebody reads, and again before a reader that has stopped would miss it', () => {
  const demand = new ReadDemand();
  expect(demand.bytesAt(MIB)).toBe(Infinity);
  demand.noteRead(MIB - 1, MIB);
  expect(demand.bytesAt(2 * MIB)).toBe(CAUGHT_UP_BYTES);
  expect(demand.bytesAt(MIB + CAUGHT_UP_BYTES - 1)).toBe(Infinity);
});

it('expects a lagging reader again for a while, although another keeps up', () => {
  const demand = new ReadDemand();
  const bytesAfterNearRead = (end: number): number => {
    demand.noteRead(end - 1, end);
    return demand.bytesAt(end);
  };
  demand.noteRead(0, 10 * MIB);
  expect(bytesAfterNearRead(10 * MIB + LAG_REMEMBERED_BYTES)).toBe(Infinity);
  expect(bytesAfterNearRead(11 * MIB + LAG_REMEMBERED_BYTES)).toBe(CAUGHT_UP_BYTES);
});
