import type { Comparison, Failure } from './comparison.ts';
import type { Script } from './suite.ts';

const SKIPPED_SEEDS_MAX = 10_000;

export interface SearchOptions {
  /** How many scripts run at once. */
  readonly lanes: number;
  /** Returns whether to go on. */
  onFailure(failure: Failure): Promise<boolean> | boolean;
}

export interface Totals {
  passed: number;
  failed: number;
  steps: number;
  races: number;
  cutShort: number;
  /** For each intended difference, the number of scripts that met it. */
  readonly listed: Map<string, number>;
}

/** With `step`, it skips the seeds whose scripts have no step of that name. */
export function* seededScripts(
  comparison: Comparison,
  first: number,
  count: number,
  step?: string,
): Generator<Script> {
  for (let seed = first, found = 0; found < count; seed++) {
    const script = comparison.generate(seed);
    if (step === undefined || script.steps.some((one) => one.do === step)) {
      found++;
      yield script;
    } else if (found === 0 && seed - first >= SKIPPED_SEEDS_MAX)
      throw new Error(`No script has the step '${step}'.`);
  }
}

/** Runs the scripts in lanes. */
export async function search(
  comparison: Comparison,
  scripts: Iterator<Script>,
  options: SearchOptions,
): Promise<Totals> {
  const totals: Totals = { passed: 0, failed: 0, steps: 0, races: 0, cutShort: 0, listed: new Map() };
  const state = { isStopped: false };
  const lane = async (): Promise<void> => {
    for (let next = scripts.next(); !next.done && !state.isStopped; next = scripts.next()) {
      const { failure, steps, listed, wasRace, isCutShort } = await comparison.run(next.value);
      totals[failure ? 'failed' : 'passed']++;
      totals.steps += steps;
      if (wasRace) totals.races++;
      if (isCutShort) totals.cutShort++;
      for (const name of listed) totals.listed.set(name, (totals.listed.get(name) ?? 0) + 1);
      if (failure && !(await options.onFailure(failure))) state.isStopped = true;
    }
  };
  await Promise.all(Array.from({ length: options.lanes }, lane)).finally(() => (state.isStopped = true));
  return totals;
}

export function formatTotals({ passed, failed, steps, races, cutShort, listed }: Totals): string {
  return [
    ...[...listed].map(([name, count]) => `Listed difference in ${count} scripts: ${name}`),
    `${steps} steps. ${cutShort} scripts ended at a listed difference, and ${races} agreed only in a slower replay.`,
    `${passed} passed, ${failed} failed`,
  ].join('\n');
}
