import { describe, expect, it } from 'vitest';
import { EMPTY_SAMPLE, Series } from './series.ts';

const withReady = (ready: number) => ({ ...EMPTY_SAMPLE, ready });

describe('Series', () => {
  it('keeps one sample for an idle backlog, and none for a queue that has been empty for long', () => {
    const series = new Series();
    for (let at = 1; at <= 50; at++) series.record(at, withReady(7), at - 10, true);
    expect([series.size, series.sampleAt(45).ready]).toEqual([1, 7]);
    for (let at = 51; at <= 61; at++) series.record(at, EMPTY_SAMPLE, at - 10, true);
    expect(series.size).toBe(0);
  });

  it('forgets what is too old, and does not grow when it must not', () => {
    const series = new Series();
    for (let at = 1; at <= 50; at++) series.record(at, withReady(at), at - 10, true);
    expect([series.size, series.sampleAt(40).ready]).toEqual([11, 40]);
    for (let at = 51; at <= 60; at++) series.record(at, withReady(at), 0, false);
    expect([series.size, series.knownSince, series.sampleAt(60).ready]).toEqual([11, 50, 60]);
  });
});
