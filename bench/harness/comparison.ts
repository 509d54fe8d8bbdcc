// The method of every repeated comparison: the servers take turns until the confidence intervals of their ratios are narrow.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Run } from '../load/job.ts';
import { processSeconds } from './cpu.ts';
import { describeRuns, FIGURES, type Figure } from './figures.ts';
import { headlineRowOf } from './headline.ts';
import type { BenchOptions } from './options.ts';
import { withSpareCoreForCompiler } from './process.ts';
import { BASELINE, reasonOf, type Measurement, type Row } from './report.ts';
import { confidenceInterval, geometricMean, sum } from './stats.ts';

/** A ratio is precise when both ends of its confidence interval are within this factor of it. */
const PRECISION = 1.1;
const BASELINE_RATE_MIN = 0.9;
/** A server is idle when it uses at most one clock tick (10 ms) in a sample. */
const IDLE = { sampleMs: 80, cpuSecondsMax: 0.015, samplesMax: 25 };

/** A server with its client. */
export interface Side {
  readonly name: string;
  /** The server's process, if it shares its core with the other servers. */
  readonly pid?: number | undefined;
  /** Untimed turns are repeated for this long. There is at least one. */
  readonly warmUpSeconds: number;
  takeTurn(): Promise<Run>;
}

/** A figure of one phase. It gets a row for each peer that takes part, and for the build of `--baseline`. */
export interface Column {
  readonly measure: string;
  readonly phase: number;
  readonly figure: Figure;
  /** The target for Polymq's figure divided by that of each peer, or undefined for a peer without one. */
  readonly against: Readonly<Record<string, number | undefined>>;
  /** Default: the first side. */
  readonly ours?: string;
}

export interface Comparison {
  readonly id: string;
  readonly columns: readonly Column[];
  readonly sides: readonly Side[];
}

/** The timed runs of a side, one for each round. */
interface Outcome {
  readonly name: string;
  readonly runs: Run[];
  failure?: string;
}

/** Runs `work` unless the side has failed before. Resolves with whether it succeeded. */
type Attempt = (side: Side, work: (outcome: Outcome) => Promise<unknown>) => Promise<boolean>;

/** The side cannot run on this machine. That is reported, and is no failure. */
export class Skipped extends Error {}

/** In each round every side takes one turn, in an order that is reversed each time, so that a drift in the machine's speed affects all alike. */
export async function compare(
  { id, columns, sides }: Comparison,
  options: BenchOptions,
  now: () => number = () => performance.now(),
): Promise<Measurement> {
  const outcomes = new Map(sides.map((side): [Side, Outcome] => [side, { name: side.name, runs: [] }]));
  const attempt: Attempt = async (side, work) => {
    const outcome = outcomes.get(side)!;
    if (outcome.failure !== undefined) return false;
    await untilIdle(sides);
    try {
      await work(outcome);
      return true;
    } catch (error) {
      outcome.failure = `${error instanceof Skipped ? 'skipped' : 'FAILED'}: ${reasonOf(error)}`;
      return false;
    }
  };
  await warmUp(sides, attempt, now);

  const order = [...sides];
  const details = [...outcomes.values()];
  const end = now() + options.timeLimit * 1000;
  for (let rounds = 1; ; rounds++) {
    for (const side of order) await attempt(side, async ({ runs }) => runs.push(await side.takeTurn()));
    order.reverse();
    const rows = columns.flatMap((column) => rowsOf(id, column, details));
    const awaited = rows.filter((row) => !options.headline || headlineRowOf(row) !== undefined);
    if (rounds >= options.runs && (awaited.every(isPrecise) || now() >= end)) return { rows, details };
  }
}

/**
 * The side with the most time left goes next, so that all finish together: an idle Node.js process soon shrinks its heap and slows down
 * again. Whole turns are repeated, because a compiler discards optimized code when it first sees a queue deleted or a connection closed.
 */
async function warmUp(sides: readonly Side[], attempt: Attempt, now: () => number): Promise<void> {
  const leftMs = new Map(sides.map((side) => [side, side.warmUpSeconds * 1000]));
  while (leftMs.size > 0) {
    const [side, ms] = [...leftMs].reduce((most, one) => (one[1] > most[1] ? one : most));
    const turn = (): Promise<Run> => side.takeTurn();
    const start = now();
    const hasRun = await attempt(side, () =>
      side.pid === undefined ? turn() : withSpareCoreForCompiler(side.pid, turn),
    );
    const left = ms - (now() - start);
    if (hasRun && left > 0) leftMs.set(side, left);
    else leftMs.delete(side);
  }
}

/** A server that still compiles or collects garbage after its turn would slow the next one on its core. */
async function untilIdle(sides: readonly Side[]): Promise<void> {
  const pids = sides.flatMap(({ pid }) => pid ?? []);
  for (let sample = 0; pids.length > 0 && sample < IDLE.samplesMax; sample++) {
    const before = sum(pids.map(processSeconds));
    await sleep(IDLE.sampleMs);
    if (sum(pids.map(processSeconds)) - before <= IDLE.cpuSecondsMax) return;
  }
}

function isPrecise({ interval }: Row): boolean {
  return interval === undefined || interval[1] / interval[0] <= PRECISION ** 2;
}

function rowsOf(id: string, column: Column, outcomes: readonly Outcome[]): Row[] {
  const { measure, phase, figure } = column;
  const isFirstSide = column.ours === undefined;
  const ours = outcomes.find(({ name }) => isFirstSide || name === column.ours)!;
  const against = isFirstSide
    ? { [BASELINE]: figure === 'rate' ? BASELINE_RATE_MIN : undefined, ...column.against }
    : column.against;
  const peers: (Outcome | undefined)[] = outcomes.filter(({ name }) => name in against);
  const valuesOf = (side: Outcome | undefined, which: Figure): number[] =>
    side === undefined || side.failure !== undefined
      ? []
      : side.runs.map((run) => FIGURES[which].of(run.phases[phase]!));
  const meanOf = (side: Outcome | undefined, which: Figure): number | undefined =>
    valuesOf(side, which).length === 0 ? undefined : geometricMean(valuesOf(side, which));

  return (peers.length === 0 ? [undefined] : peers).map((peer): Row => {
    const theirs = valuesOf(peer, figure);
    const ratios = valuesOf(ours, figure).map((value, round) => value / (theirs[round] ?? Number.NaN));
    const target = peer && against[peer.name];
    return {
      id,
      measure,
      unit: FIGURES[figure].unit,
      ours: meanOf(ours, figure),
      against: peer?.name ?? '',
      other: meanOf(peer, figure),
      interval: confidenceInterval(ratios),
      rounds: ours.runs.length,
      cpuMicros: figure === 'rate' ? { ours: meanOf(ours, 'cpu'), other: meanOf(peer, 'cpu') } : undefined,
      target:
        target === undefined
          ? undefined
          : { kind: figure === 'rate' ? 'at-least' : 'at-most', value: target },
      note: [ours, peer].flatMap((side) => (side ? noteOf(side, phase) : [])).join('; '),
    };
  });
}

function noteOf({ name, runs, failure }: Outcome, phase: number): string {
  if (failure !== undefined) return `${name}: ${failure}`;
  return `${name}, ${runs[0]?.phases[phase]?.name ?? ''}: ${describeRuns(runs, phase)}`;
}
