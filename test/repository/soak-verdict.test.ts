import { describe, expect, it } from 'vitest';
import { Flow } from '../../bench/soak/flow.ts';
import { MINUTES_MIN, TOLERANCES, trend } from '../../bench/soak/verdict.ts';

const hour = (figure: (minute: number) => number): number[] =>
  Array.from({ length: 60 }, (_, at) => figure(at));
const { memoryMiB, diskMiB, p99Ms } = TOLERANCES;

describe("the soak test's verdict", () => {
  it.each([
    ['growth during the warm-up', hour((at) => Math.min(at, 9) * 10 + 80), memoryMiB],
    ['a saw-tooth of journal segments', hour((at) => 256 + (at % 4) * 64), diskMiB],
    ['one more segment at the end', hour((at) => (at < 40 ? 256 : 320)), diskMiB],
    ['a few noisy minutes', hour((at) => (at === 50 || at === 59 ? 900 : 8)), p99Ms],
    ['a figure that falls', hour((at) => 300 - at), memoryMiB],
  ])('accepts %s', (_, minutes, tolerance) => {
    expect(trend(minutes, tolerance)?.isFlat).toBe(true);
  });

  it.each([
    ['a leak of 1 MiB a minute', hour((at) => 150 + at), memoryMiB],
    ['a saw-tooth that climbs', hour((at) => 256 + (at % 4) * 64 + at * 4), diskMiB],
    ['a latency that doubles', hour((at) => (at < 35 ? 10 : 20)), p99Ms],
    ['a flow that stops delivering', hour((at) => (at < 45 ? 10 : Number.NaN)), p99Ms],
    ['a flow that never delivers', hour(() => Number.NaN), p99Ms],
  ])('rejects %s', (_, minutes, tolerance) => {
    expect(trend(minutes, tolerance)?.isFlat).toBe(false);
  });

  it('is withheld when the run is too short', () => {
    const steady = hour(() => 100);
    expect(trend(steady.slice(0, MINUTES_MIN - 1), memoryMiB)).toBeUndefined();
    expect(trend(steady.slice(0, MINUTES_MIN), memoryMiB)).toMatchObject({
      early: 100,
      late: 100,
      isFlat: true,
    });
  });

  it('counts a message as lost only if it was confirmed and did not arrive', async () => {
    const flow = new Flow('orders');
    await flow.send(3, async ([first]) => {
      flow.history.consume(first!);
      flow.history.consume({ body: Buffer.from(first!.body) });
    });
    await expect(flow.send(5, () => Promise.reject(new Error('refused')))).rejects.toThrow('refused');
    expect(flow.history.missing).toEqual([1, 2]);
    expect(flow.counts).toMatchObject({ sent: 8, received: 1, duplicated: 1 });
  });
});
