import { CLUSTER_MEASURES } from './cluster/measures.ts';
import { agreement } from './harness/agreement.ts';
import { CORE_MEASURES, measureCore } from './harness/core.ts';
import { HEADLINE_ROWS, headlineTable } from './harness/headline.ts';
import { IDLE_MEASURES, measureIdle } from './harness/idle-connections.ts';
import { FLOOD_MEASURES, LATENCY_MEASURES } from './harness/latency.ts';
import { MEMORY_MEASURES, measureMemory } from './harness/memory.ts';
import { HELP, parseOptions, selected, type BenchOptions } from './harness/options.ts';
import { productMain } from './harness/paths.ts';
import { sharingServers } from './harness/pool.ts';
import { canPin, killChildrenOnExit } from './harness/process.ts';
import { publish } from './harness/publish.ts';
import {
  BASELINE,
  formatNumber,
  formatRatio,
  table,
  verdict,
  hasFailed,
  readResults,
  writeResults,
  type Measurement,
  type Row,
} from './harness/report.ts';
import { measureStart, START_MEASURES } from './harness/start.ts';
import { recordVersion } from './harness/versions.ts';
import { MAIN_MEASURES, WIRE_MEASURES } from './harness/wire-measures.ts';
import { measureWire } from './harness/wires.ts';
import { KAFKA_MEASURES } from './kafka/measures.ts';
import { PRODUCTION_MEASURES } from './production/measures.ts';
import { LIBRARY_MEASURES } from './real/libraries.ts';
import { measureReal, REAL_MEASURES } from './real/measures.ts';
import { buildVersion } from './server/polymq.ts';

interface Step {
  readonly id: string;
  /** `--quick` leaves a slow step out unless `--only` names it. */
  readonly slow: boolean;
  run(options: BenchOptions): Promise<Measurement>;
}

function steps<M extends { readonly id: string; readonly slow?: boolean }>(
  measures: readonly M[],
  run: (measure: M, options: BenchOptions) => Promise<Measurement>,
): Step[] {
  return measures.map((measure) => ({
    id: measure.id,
    slow: measure.slow === true,
    run: (options) => run(measure, options),
  }));
}

/** The main comparisons, from which `--quick` chooses. */
const MAIN = [
  ...steps(START_MEASURES, measureStart),
  ...steps(MAIN_MEASURES, measureWire),
  ...steps(FLOOD_MEASURES, measureWire),
  ...steps(LIBRARY_MEASURES, measureWire),
  ...steps(REAL_MEASURES, measureReal),
  ...steps(KAFKA_MEASURES, measureReal),
  ...steps(PRODUCTION_MEASURES, measureReal),
];
const OTHERS = [
  ...steps(CORE_MEASURES, measureCore),
  ...steps(CLUSTER_MEASURES, measureReal),
  ...steps(WIRE_MEASURES, measureWire),
  ...steps(MEMORY_MEASURES, measureMemory),
  ...steps(IDLE_MEASURES, measureIdle),
  ...steps(LATENCY_MEASURES, measureWire),
];

async function main(): Promise<void> {
  const options = parseOptions(process.argv.slice(2));
  if (options.help) {
    console.log(HELP);
    return;
  }
  if (options.agree.length > 0) {
    const { text, agrees } = agreement(options.agree.map(readResults));
    console.log(text);
    if (!agrees) process.exitCode = 1;
    return;
  }
  const files = options.publishFrom.length > 0 ? options.publishFrom : [await measureAll(options)];
  if (!options.publish && options.publishFrom.length === 0) return;
  await publish(files);
  console.log('Updated README.md, docs/performance* and bench/published.json');
}

/** Returns the path of the results file. */
async function measureAll(options: BenchOptions): Promise<string> {
  const candidates =
    options.quick && options.only.length === 0 ? MAIN.filter(({ slow }) => !slow) : [...MAIN, ...OTHERS];
  const chosen = candidates.filter(({ id }) =>
    options.headline ? HEADLINE_ROWS.some((row) => row.id === id) : selected(options, id),
  );
  if (chosen.length === 0)
    throw new Error(
      `--only matches no measurement. The ids are: ${candidates.map(({ id }) => id).join(', ')}`,
    );
  if (options.build !== undefined) process.env['POLYMQ_BENCH_BUILD'] = options.build;
  recordVersion('Polymq', buildVersion(productMain()));
  if (options.baseline !== undefined) recordVersion(BASELINE, buildVersion(productMain(options.baseline)));
  if (!canPin())
    console.log('taskset is missing, so no process is pinned to a core and figures will vary more.');
  killChildrenOnExit();

  const measuredRows: Row[] = [];
  const details: unknown[] = [];
  const runSteps = async (): Promise<void> => {
    for (const step of chosen) {
      const start = performance.now();
      const measured = await step.run(options);
      measuredRows.push(...measured.rows);
      details.push(measured.details);
      console.log(`${step.id}: done in ${String(Math.round((performance.now() - start) / 1000))} s`);
      for (const row of measured.rows) console.log(`  ${progressLine(row)}`);
    }
  };
  await (options.quick ? sharingServers(runSteps) : runSteps());
  const rows = options.headline ? headlineTable(measuredRows) : measuredRows;
  const file = writeResults(options, rows, details);
  console.log(`\n${table(rows)}\n\nWritten to ${file}`);
  if (rows.some((row) => verdict(row) === 'NOT MET' || hasFailed(row))) process.exitCode = 1;
  return file;
}

function progressLine(row: Row): string {
  const { measure, unit, ours, against, other, note } = row;
  if (ours === undefined && note !== undefined) return `${measure}: ${note}`;
  return `${measure}: ${formatNumber(ours)} ${unit}${against === '' ? '' : `, ${against} ${formatNumber(other)}, ratio ${formatRatio(row)}`}`;
}

await main().catch((error: unknown) => {
  console.error(error instanceof Error ? error.message : error);
  process.exit(2);
});
