import { setTimeout as sleep } from 'node:timers/promises';
import type { BystanderReport } from './bystander.ts';
import type { Case, Scene } from './case.ts';
import { COUNTED_BYTES_MAX, KEPT_BYTES_MAX, MIB, P99_MS_MAX, RSS_BYTES_MAX, TURN_MS_MAX } from './limits.ts';
import type { ProbeReport, Stage } from './stage.ts';

const REPEAT_MS = 3000;
/** For the compilation of the code that the bystander uses. */
const WARM_UP_MS = 2000;
const SMALL_REPEATS = 2;
const SAMPLE_MS = 1000;
const POLL_MS = 100;
const RELEASE_MS_MAX = 15_000;
const CASE_MS_MAX = 100_000;

export interface Result {
  readonly bystander: BystanderReport;
  /** The longest turn of each step. */
  readonly steps: readonly (ProbeReport & { readonly name: string })[];
  readonly peakCountedBytes: number;
  readonly keptBytes: number;
  /** Why the case itself could not do its work. */
  readonly failures: readonly string[];
}

async function repeat(
  isSmall: boolean,
  loops: number,
  action: (serial: number) => Promise<unknown>,
): Promise<void> {
  const end = performance.now() + REPEAT_MS;
  let serial = 0;
  const loop = async (): Promise<void> => {
    while (isSmall ? serial < loops * SMALL_REPEATS : performance.now() < end) await action(serial++);
  };
  await Promise.all(Array.from({ length: loops }, loop));
}

async function failLate(): Promise<never> {
  await sleep(CASE_MS_MAX, undefined, { ref: false });
  throw new Error(`no end after ${CASE_MS_MAX / 1000} seconds`);
}

/** Runs a case beside the stage's bystander. Its preparation and its clean-up are clients' work too, so they count. */
export async function measure(stage: Stage, { run }: Case): Promise<Result> {
  const { isSmall } = stage.options;
  const steps: Result['steps'][number][] = [];
  const failures: string[] = [];
  const cleanUps: (() => unknown)[] = [];
  let stepName = 'start';
  let peakCountedBytes = 0;
  const sample = async (): Promise<number> => {
    const bytes = await stage.metric('memory_used_bytes');
    peakCountedBytes = Math.max(peakCountedBytes, bytes);
    return bytes;
  };
  const attempt = async (work: () => unknown): Promise<void> => {
    try {
      await stage.broker.whileAlive(Promise.race([work(), failLate()]));
    } catch (error) {
      failures.push(`${stepName}: ${error instanceof Error ? error.message : JSON.stringify(error)}`);
    }
  };
  const scene: Scene = {
    port: stage.broker.port,
    size: (full, small) => (isSmall ? small : full),
    step: async (name) => {
      steps.push({ ...(await stage.askProbe()), name: stepName });
      stepName = name;
    },
    repeat: (loops, action) => repeat(isSmall, loops, action),
    defer: (cleanUp) => void cleanUps.unshift(cleanUp),
    metric: (name) => stage.metric(name),
  };

  if (!isSmall) await sleep(WARM_UP_MS);
  const before = await sample();
  await stage.askProbe();
  if (!isSmall) await stage.askBystander();
  const sampler = setInterval(() => void attempt(sample), SAMPLE_MS);
  await attempt(() => run(scene));
  clearInterval(sampler);
  await attempt(sample);
  await scene.step('clean-up');
  for (const cleanUp of cleanUps) await attempt(cleanUp);
  const bystander = await stage.askBystander();
  const end = performance.now() + RELEASE_MS_MAX;
  let keptBytes;
  while ((keptBytes = (await sample()) - before) > KEPT_BYTES_MAX && performance.now() < end)
    await sleep(POLL_MS);
  await scene.step('end');
  return { bystander, steps, peakCountedBytes, keptBytes, failures };
}

/** The limits that a result misses. A small run is not judged by times or by resident memory. */
export function missedLimits(result: Result, isSmall: boolean): string[] {
  const { bystander, steps, peakCountedBytes, keptBytes, failures } = result;
  const missed = [
    ...failures.map((text) => `the case failed at ${text}`),
    ...bystander.errors.map((text) => `the bystander saw an error: ${text}`),
  ];
  const check = (what: string, value: number, limit: number, unit: string): void => {
    if (value > limit) missed.push(`${what} is ${value.toFixed(1)} ${unit}, above ${limit}`);
  };
  if (bystander.received === 0) missed.push('the bystander received nothing');
  check('counted memory', peakCountedBytes / MIB, COUNTED_BYTES_MAX / MIB, 'MiB');
  check('counted memory that was not released', keptBytes / MIB, KEPT_BYTES_MAX / MIB, 'MiB');
  if (isSmall) return missed;
  check(`the p99 of the bystander's flow "${bystander.slowestFlow}"`, bystander.p99Ms, P99_MS_MAX, 'ms');
  for (const { name, cpuMs } of steps) check(`the longest turn of "${name}"`, cpuMs, TURN_MS_MAX, 'ms');
  check('peak RSS', (steps.at(-1)?.peakRssBytes ?? 0) / MIB, RSS_BYTES_MAX / MIB, 'MiB');
  return missed;
}
