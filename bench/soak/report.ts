import type { Load } from './load.ts';
import type { Minute, Sample } from './recorder.ts';
import { MINUTES_MIN, TOLERANCES, trend, type Tolerance } from './verdict.ts';

/** Most of it is Node.js and the compiled code of all protocols, which no drain returns. */
const DRAINED_MIB_MAX = 200;

export interface Check {
  readonly name: string;
  readonly result: 'met' | 'NOT MET' | 'not measured';
  readonly detail: string;
}

export function minuteLine(number: number, minute: Minute): string {
  const p99 = Object.entries(minute.p99Ms).map(([name, ms]) => `${name} ${ms.toFixed(1)}`);
  return [
    `minute ${number}: memory ${minute.memoryMiB.toFixed(0)} MiB, disk ${minute.diskMiB.toFixed(0)} MiB`,
    `received ${minute.received}, segments ${minute.segments}, errors ${minute.errors}`,
    `cores: broker ${minute.brokerCores.toFixed(2)}, generator ${minute.generatorCores.toFixed(2)}`,
    `p99 ms: ${p99.join(', ')}`,
  ].join(' | ');
}

/** The verdict on a run. `drained` is the sample from a minute after the queues were drained. */
export function checks(load: Load, minutes: readonly Minute[], drained: Sample): Check[] {
  const flat = (name: string, tolerance: Tolerance, figure: (minute: Minute) => number): Check => {
    const found = trend(minutes.map(figure), tolerance);
    if (found === undefined) return { name, result: 'not measured', detail: `needs ${MINUTES_MIN} minutes` };
    const { early, late, limit, isFlat } = found;
    return check(name, isFlat, `from ${early.toFixed(1)} to ${late.toFixed(1)}, limit ${limit.toFixed(1)}`);
  };
  const lost = load.missing();
  return [
    check('no confirmed message is lost', lost === 0, `${lost} lost`),
    check(
      'no call fails',
      load.errors.count + load.skipped === 0,
      `${load.errors.count} failed, ${load.skipped} skipped`,
    ),
    check(
      'the broker reports no problem',
      load.problems.size === 0,
      [...load.problems].map(([what, message]) => `${what}: ${message}`).join(' ') || 'none',
    ),
    flat('memory is flat (MiB)', TOLERANCES.memoryMiB, ({ memoryMiB }) => memoryMiB),
    flat('disk use is flat (MiB)', TOLERANCES.diskMiB, ({ diskMiB }) => diskMiB),
    ...[...load.flows.keys()].map((name) =>
      flat(`p99 of ${name} is flat (ms)`, TOLERANCES.p99Ms, ({ p99Ms }) => p99Ms[name] ?? Number.NaN),
    ),
    check(
      `memory is under ${DRAINED_MIB_MAX} MiB a minute after the drain`,
      drained.memoryMiB > 0 && drained.memoryMiB < DRAINED_MIB_MAX,
      `${drained.memoryMiB.toFixed(0)} MiB, with ${drained.diskMiB.toFixed(0)} MiB on disk`,
    ),
  ];
}

function check(name: string, isMet: boolean, detail: string): Check {
  return { name, result: isMet ? 'met' : 'NOT MET', detail };
}
