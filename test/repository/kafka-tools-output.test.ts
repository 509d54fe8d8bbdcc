import { describe, expect, it } from 'vitest';
import { consumedPerSecond, producedPerSecond } from '../../bench/kafka/tools-output.ts';

const PRODUCED = `120953 records sent, 24180.9 records/sec (2.31 MB/sec), 50.7 ms avg latency, 451.0 ms max latency.
300000 records sent, 6431.971185 records/sec (6.28 MB/sec), 1202.95 ms avg latency, 6481.00 ms max latency, 1380 ms 50th.
299000 steady state records sent, 7437.070938 records/sec (7.26 MB/sec), 1205.13 ms avg latency, 3437.00 ms max latency, 1383 ms 50th.
`;
const CONSUMED = `start.time, end.time, data.consumed.in.MB, MB.sec, data.consumed.in.nMsg, nMsg.sec, rebalance.time.ms, fetch.time.ms, fetch.MB.sec, fetch.nMsg.sec
2026-12-27 11:17:00:159, 2026-12-27 11:17:22:520, 292.9688, 13.1018, 300000, 13416.2157, 2288, 20073, 14.5952, 14945.4491
`;

describe("the output of Kafka's performance tools", () => {
  it('gives the rates without the warm-up and the rebalance', () => {
    expect(producedPerSecond(PRODUCED)).toBe(7437.070938);
    expect(consumedPerSecond(CONSUMED, 300_000)).toBe(14945.4491);
  });

  it('gives no rate when records or the summary are missing', () => {
    expect(() => consumedPerSecond(CONSUMED, 300_001)).toThrow('300000 of 300001 records arrived');
    expect(() => consumedPerSecond('Exception', 1)).toThrow('printed no summary');
    expect(() => producedPerSecond('Exception')).toThrow('printed no summary');
  });
});
