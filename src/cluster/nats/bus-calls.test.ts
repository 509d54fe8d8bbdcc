import { expect, it, vi } from 'vitest';
import { ManualClock } from '../../base/clock.ts';
import { BUS_LIMITS } from './bus-limits.ts';
import { BusCalls } from './bus-calls.ts';
import { FrameSender } from './frame-sender.ts';
import { decodeFrame } from './frames.ts';
import type { Subjects } from './subjects.ts';

it('lets no request overtake a large one for the same node and service', async () => {
  const completed: number[] = [];
  const publish = (_subject: string, head: Uint8Array, payload: Uint8Array): void => {
    const { call, last } = decodeFrame(Buffer.concat([head, payload]))!;
    if (last) completed.push(call);
  };
  const subjects = { publish, flush: () => Promise.resolve(), payloadBytesMax: 1 << 20 } as Subjects;
  const calls = new BusCalls(new FrameSender(subjects, 'a', 'p'), () => undefined, new ManualClock());
  const request = (call: number, service: string, bytes: number): void =>
    void calls.request({ id: 'b' }, service, new Uint8Array(bytes), { call, timeoutMs: 1_000 });
  request(1, 'same', 2 * BUS_LIMITS.unflushedBytesMax);
  request(2, 'same', 0);
  request(3, 'other', 0);
  await vi.waitUntil(() => completed.length === 3);
  expect(completed).toEqual([3, 1, 2]);
});
