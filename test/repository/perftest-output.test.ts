import { describe, expect, it } from 'vitest';
import { latencyPercentile, parseInterval } from '../../bench/real/perftest-output.ts';

describe("PerfTest's output", () => {
  it('is read from the line of an interval, and not from the summary', () => {
    const line =
      'id: test-1, time 3.001 s, sent: 900 msg/s, confirmed: 890 msg/s, nacked: 0 msg/s, received: 800 msg/s, ' +
      'min/median/75th/95th/99th consumer latency: 500/2000/3000/4000/9000 µs, confirm latency: 1/2/3/4/5 µs';
    expect(parseInterval(line)).toEqual({
      time: 3.001,
      receivedPerSecond: 800,
      latenciesMs: [0.5, 2, 3, 4, 9],
    });
    expect(parseInterval('id: test-1, receiving rate avg: 800 msg/s')).toBeUndefined();
  });

  it('gives percentiles over all messages, so that one slow second shows in the p99', () => {
    const fast = { time: 1, receivedPerSecond: 900, latenciesMs: [1, 2, 3, 4, 5] };
    const slow = { time: 2, receivedPerSecond: 100, latenciesMs: [100, 200, 300, 400, 500] };
    expect(latencyPercentile([fast], 0.5)).toBeCloseTo(2);
    expect(latencyPercentile([fast], 0.99)).toBeCloseTo(5);
    // The median is at 5/9 of the fast messages, and the p99 at 9/10 of the slow ones.
    expect(latencyPercentile([fast, slow], 0.5)).toBeCloseTo(2.22);
    expect(latencyPercentile([fast, slow], 0.99)).toBeCloseTo(375);
    expect(latencyPercentile([], 0.5)).toBeNaN();
  });
});
