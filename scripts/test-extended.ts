// `npm run test:extended [-- PART [filters]]`: runs what is too slow for CI. It needs `npm run test:setup -- --extended`.
import { spawn, spawnSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, realpathSync } from 'node:fs';
import { delimiter, dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { root } from './compile.js';
import { formatCounts, parseCounts, report, sum, type Counts } from './counts.ts';
import { PORTABLE_NODE } from './portable-node.ts';
import { isLocalPortable } from './release/node-runtimes.ts';
import { buildForTests, runVitest } from './vitest.ts';

/** How a test takes its size from POLYMQ_TEST_SCALE, itself or through a helper. */
const SCALES = /\b(scaled|sampled|thinned|simulationOfSeeds)\(|\bSCALE >= 1|\/budget\.ts'/;
/** These have no real clients or processes, and need only one core. */
const SIMULATED = /^(src|test.(property|simulation))\b/;
const SCALE = { POLYMQ_TEST_SCALE: process.env['POLYMQ_TEST_SCALE'] ?? '1' };
const NEW_SEEDS_MINUTES = 3;
/** The comparisons take a seed of at most nine digits. */
const SEEDS = 10 ** 9;

function randomizedFiles(): string[] {
  return ['src', 'test']
    .flatMap((folder) =>
      readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((name) =>
        join(folder, name),
      ),
    )
    .filter((path) => path.endsWith('.test.ts') && SCALES.test(readFileSync(join(root, path), 'utf8')));
}

/** Runs another test command, and takes the counts from its last line. */
async function runScript(script: string, args: readonly string[]): Promise<Counts> {
  const command = [join(import.meta.dirname, script), ...args];
  const child = spawn(process.execPath, command, { stdio: ['ignore', 'pipe', 'inherit'] });
  let lastLine = '';
  child.stdout.pipe(process.stdout);
  createInterface(child.stdout).on('line', (line) => (lastLine = line));
  await once(child, 'close');
  return parseCounts(lastLine) ?? { passed: 0, failed: 1, skipped: 0 };
}

function runScaled(isSimulated: boolean, filters: readonly string[]): Promise<Counts> {
  const files = randomizedFiles().filter((path) => SIMULATED.test(path) === isSimulated);
  const workers = isSimulated ? ['--maxWorkers=1'] : [];
  return runVitest([...workers, ...(filters.length > 0 ? filters : files)], { env: SCALE });
}

function compare(protocol: string, seed: string, ...flags: string[]): Promise<Counts> {
  return runScript('../test/compare/run.ts', [protocol, '--seed', seed, '--scripts', '30', ...flags]);
}

function runManual(project: string, pages: readonly string[]): Promise<Counts> {
  return runVitest([`--project=manual:${project}`], { env: { POLYMQ_TEST_PAGES: pages.join(' ') } });
}

function runSeeded(files: readonly string[], seed: string): Promise<Counts> {
  return runVitest(files, { env: { POLYMQ_TEST_SEED: seed, POLYMQ_TEST_SCALE: '0.1' } });
}

/** Each takes about a minute or less. */
const SEARCHES: Readonly<Record<string, (seed: string) => Promise<Counts>>> = {
  explorer: (seed) => runScript('../test/explorer/run.ts', ['--seed', seed, '--minutes', '1']),
  simulations: (seed) => runScript('../test/simulation/run.ts', ['--seed', seed, '--minutes', '1']),
  amqp: (seed) => compare('amqp', seed),
  mqtt: (seed) => compare('mqtt', seed),
  kafka: (seed) => compare('kafka', seed),
  'varied explorer': (seed) =>
    runScript('../test/explorer/run.ts', ['--seed', seed, '--minutes', '1', '--vary']),
  'varied amqp': (seed) => compare('amqp', seed, '--vary'),
  'kills and parsers': (seed) => runSeeded(['test/crash/kill', 'test/fuzz/parsers'], seed),
};

/** The searches take turns, each with a random seed. None begins after the time is up. */
async function tryNewSeeds([minutes = String(NEW_SEEDS_MINUTES)]: readonly string[]): Promise<Counts> {
  if (!(Number(minutes) > 0)) refuse('Usage: npm run test:extended -- new-seeds [MINUTES]');
  const endsAt = performance.now() + Number(minutes) * 60_000;
  const searches = Object.entries(SEARCHES);
  const results: Counts[] = [];
  do {
    const [name, search] = searches[results.length % searches.length]!;
    const seed = String(randomInt(SEEDS));
    console.log(`Searching from seed ${seed}: ${name}`);
    results.push(await search(seed));
  } while (performance.now() < endsAt);
  return sum(results);
}

function refuse(usage: string): never {
  console.error(usage);
  process.exit(2);
}

const PARTS: Readonly<Record<string, (args: readonly string[]) => Promise<Counts>>> = {
  upgrade: (args) => runScript('test-upgrade.ts', args),
  programs: (args) => runScript('test.ts', ['extended', ...args]),
  seeds: (args) => runScaled(false, args),
  cluster: (args) => runScript('test-cluster.ts', ['--short', ...args]),
  threads: (args) => runScript('test-threads.ts', args),
  arm64: (args) => runScript('test-arm64.ts', args),
  azure: (args) => runScript('../test/system/other-languages/service-bus/vendor/run.ts', ['go', ...args]),
  simulations: (args) => runScaled(true, args),
  manual: (pages) => runManual('pages', pages),
  'previous-manual': (pages) => runManual('previous', pages),
  examples: (args) => runScript('test-examples.ts', args),
  'new-seeds': tryNewSeeds,
};

const [chosen, ...args] = process.argv.slice(2);
if (chosen !== undefined && !Object.hasOwn(PARTS, chosen))
  refuse(`Usage: npm run test:extended -- [${Object.keys(PARTS).join('|')}] [filters]`);
if (
  !isLocalPortable() &&
  existsSync(PORTABLE_NODE.path) &&
  process.execPath !== realpathSync(PORTABLE_NODE.path)
) {
  console.log(
    `This Node.js cannot be packaged, so the suite runs on an official build of ${PORTABLE_NODE.version}.`,
  );
  const env = { ...process.env, PATH: [dirname(PORTABLE_NODE.path), process.env['PATH']].join(delimiter) };
  const again = [...process.execArgv, ...process.argv.slice(1)];
  process.exit(spawnSync(PORTABLE_NODE.path, again, { env, stdio: 'inherit' }).status ?? 1);
}
buildForTests();
const results: Counts[] = [];
const summary: string[] = [];
const secondsSince = (ms: number): string => ((performance.now() - ms) / 1000).toFixed(0);

async function inTurn(...names: readonly string[]): Promise<void> {
  for (const name of names.filter((one) => one === (chosen ?? one))) {
    console.log(`== ${name} (after ${secondsSince(0)} s)`);
    const startedAt = performance.now();
    const counts = await PARTS[name]!(args);
    results.push(counts);
    summary.push(`${name.padEnd(12)} ${secondsSince(startedAt).padStart(5)} s (${formatCounts(counts)})`);
  }
}

// The upgrades come first, so that a run that is stopped has their result.
await inTurn('upgrade', 'programs', 'seeds', 'threads');
// These parts often wait, or use only one core.
await Promise.all([
  inTurn('cluster', 'examples'),
  inTurn('arm64', 'azure').then(() =>
    Promise.all([inTurn('simulations'), inTurn('manual', 'previous-manual')]),
  ),
]);
await inTurn('new-seeds');
console.log([`== ${secondsSince(0)} s in all`, ...summary].join('\n'));
report(results);
