import { describe, expect, it } from 'vitest';
import { agreement } from '../../bench/harness/agreement.ts';
import { compare, Skipped, type Side } from '../../bench/harness/comparison.ts';
import { timedRun } from '../../bench/harness/figures.ts';
import { parseOptions } from '../../bench/harness/options.ts';
import { ratio, standing, verdict, type Results, type Row } from '../../bench/harness/report.ts';
import { confidenceInterval } from '../../bench/harness/stats.ts';
import { randomFrom } from '../support/harness/random.ts';

/** Compares two servers whose turns each take a second. Their functions give the figure of a turn at that time. */
async function simulate(ours: (second: number) => number, peer: typeof ours, flags: string[] = []) {
  const turns: string[] = [];
  const sideOf = (name: string, figureAt: typeof ours): Side => ({
    name,
    warmUpSeconds: 2,
    takeTurn: async () => timedRun('start', figureAt(turns.push(name))),
  });
  const columns = [{ measure: 'Start', phase: 0, figure: 'time', against: { peer: 0.5 } } as const];
  const comparison = { id: 'start', columns, sides: [sideOf('ours', ours), sideOf('peer', peer)] };
  const { rows } = await compare(comparison, parseOptions(flags), () => turns.length * 1000);
  return { row: rows[0]!, turns };
}

/** Figures around `mean` with a standard deviation of about 20 %. */
function noisy(mean: number, seed: number): () => number {
  const random = randomFrom(seed);
  return () => mean * Math.exp(0.4 * (random.next() + random.next() + random.next() - 1.5));
}

describe('a comparison of the benchmark', () => {
  it("has Student's interval for the geometric mean", () => {
    const [low, high] = confidenceInterval([1, 2, 3, 4, 5].map(Math.exp))!;
    expect([Math.log(low), Math.log(high)]).toEqual([expect.closeTo(1.04, 1), expect.closeTo(4.96, 1)]);
    expect(confidenceInterval([2])).toBeUndefined();
    expect(confidenceInterval([2, Number.NaN])).toBeUndefined();
  });

  it('leaves out the warm-up, and reverses the order in each round', async () => {
    const { row, turns } = await simulate(
      (second) => (second <= 4 ? 900 : 100),
      (second) => (second <= 4 ? 900 : 400),
      ['--runs', '3'],
    );
    expect(turns.join(' ')).toBe('ours peer ours peer ours peer peer ours ours peer');
    expect(row).toMatchObject({ ours: expect.closeTo(100), other: expect.closeTo(400), rounds: 3 });
    expect([standing(row), verdict(row)]).toEqual(['ahead', 'met']);
  });

  it('is not misled by a machine that gets slower', async () => {
    const drifting = (second: number): number => 100 * 1.05 ** second;
    const { row } = await simulate(drifting, drifting);
    expect(ratio(row)).toBeCloseTo(1);
    expect(standing(row)).toBe('level');
  });

  it('repeats until the interval is within 10 %, or the time limit is reached', async () => {
    const { row } = await simulate(noisy(100, 1), noisy(200, 2), ['--time-limit', '1000']);
    expect(row.rounds).toBeGreaterThan(15);
    expect(row.interval![1] / ratio(row)!).toBeLessThanOrEqual(1.1);
    const { row: limited } = await simulate(noisy(100, 1), noisy(200, 2), ['--time-limit', '16']);
    expect(limited.rounds).toBe(8);
    expect(limited.interval![1] / ratio(limited)!).toBeGreaterThan(1.1);
  });

  it('calls equal servers level in at least nine runs of ten, although it stops early', async () => {
    let level = 0;
    for (let seed = 1; seed <= 200; seed++)
      if (standing((await simulate(noisy(100, seed), noisy(100, 1000 + seed))).row) === 'level') level++;
    expect(level).toBeGreaterThanOrEqual(180);
  });

  it.each([
    [new Error('connection refused'), 'peer: FAILED: connection refused'],
    [new Skipped('install Java'), 'peer: skipped: install Java'],
  ])('gives no figure for a server that ends with %s', async (error, note) => {
    const failing = (second: number): number => {
      if (second > 8) throw error;
      return 100;
    };
    const { row } = await simulate(() => 100, failing);
    expect(row).toMatchObject({ other: undefined, interval: undefined, note: expect.stringContaining(note) });
    expect([standing(row), verdict(row)]).toEqual([undefined, 'not measured']);
  });
});

describe('a confidence interval', () => {
  const rowOf = (low: number, high: number): Row => ({
    id: 'sqs',
    measure: 'Send',
    unit: 'msg/s',
    ours: Math.sqrt(low * high),
    against: 'fauxqs',
    other: 1,
    interval: [low, high],
    target: { kind: 'at-least', value: 2 },
  });
  const runOf = (...table: Row[]) => ({ at: '2026-01-02T00:00:00.000Z', table }) as unknown as Results;

  it('meets or misses a target only as a whole', () => {
    expect([rowOf(2, 2.4), rowOf(1.9, 2.4), rowOf(1.6, 1.9)].map(verdict)).toEqual([
      'met',
      'uncertain',
      'NOT MET',
    ]);
  });

  it('must overlap those of all other runs', () => {
    const agrees = (...runs: Results[]): boolean => agreement(runs).agrees;
    expect(agrees(runOf(rowOf(1, 1.2)), runOf(rowOf(1.1, 1.3)), runOf(rowOf(1.15, 1.4)))).toBe(true);
    expect(agrees(runOf(rowOf(1, 1.2)), runOf(rowOf(1.1, 1.3)), runOf(rowOf(1.25, 1.4)))).toBe(false);
    expect(agrees(runOf(rowOf(1, 1.2)), runOf())).toBe(false);
    expect(() => agrees(runOf(), runOf())).toThrow(
      'needs two or more results files with confidence intervals',
    );
  });
});
