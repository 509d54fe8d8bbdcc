/* `npm run compare`. README.md in this folder describes it. */
import { readFileSync } from 'node:fs';
import { Argument, Command } from 'commander';
import { varyOption, type Choice } from '../explorer/variations/table.ts';
import { clusterMissing } from '../support/deployments/cluster.ts';
import { parseBuild, parseNumber, randomSeed, saveScript } from '../support/harness/scripts.ts';
import { Comparison, type Failure } from './comparison.ts';
import { findMistakes, readMistakes } from './mistakes.ts';
import { formatTotals, search, seededScripts } from './search.ts';
import { loadSuite, PROTOCOLS, type Protocol, type Script } from './suite.ts';

const SCRIPTS = 100;

interface Flags {
  readonly seed?: number;
  readonly scripts?: number;
  readonly with?: string;
  readonly vary?: Choice;
  readonly lanes: number;
  readonly cluster?: boolean;
  readonly build?: string;
  readonly replay?: string;
  readonly keepGoing?: boolean;
  readonly shrinkSeconds?: number;
  readonly mistakes?: boolean;
}

const command: Command = new Command('npm run compare --')
  .description(
    'Runs the same random scripts against a real broker and Polymq, and compares what the clients see.',
  )
  .addArgument(new Argument('<protocol>').choices(PROTOCOLS))
  .option('--seed <number>', 'the first seed (default: a random one)', parseNumber)
  .option('--scripts <number>', `how many seeds to try (default: ${SCRIPTS}, or 1 with --seed)`, parseNumber)
  .option('--with <step>', 'skip the seeds whose scripts lack this step')
  .addOption(varyOption())
  .option('--lanes <number>', 'how many scripts run at once', parseNumber, 4)
  .option('--cluster', 'compare three Polymq nodes with one')
  .option('--build <folder>', 'test the build of another checkout', parseBuild)
  .option('--replay <file>', 'run a saved script')
  .option('--keep-going', 'go on after a difference')
  .option(
    '--shrink-seconds <number>',
    'the time for shrinking (default: 60, or 0 with --replay)',
    parseNumber,
  )
  .option('--mistakes', "plant the protocol's mistakes one at a time, and look for each")
  .parse();
const flags = command.opts<Flags>();
const protocol = command.args[0] as Protocol;
const suite = await loadSuite(protocol);
const saved = flags.replay === undefined ? undefined : readScript(flags.replay);
const isCluster = flags.cluster ?? saved?.isCluster ?? false;
const missing = isCluster ? clusterMissing : suite.missing;
if (missing !== undefined) command.error(`Cannot compare: ${missing}`);
if (flags.lanes < 1 || flags.scripts === 0) command.error('--lanes and --scripts must be at least 1.');
const impossible =
  flags.vary === true ? undefined : flags.vary?.find((one) => !suite.variations.includes(one));
if (impossible !== undefined)
  command.error(`The scripts for ${protocol} do not have the variation ${impossible}.`);
if (flags.mistakes && isCluster) command.error('--mistakes needs the real broker, so it excludes --cluster.');

const comparison = new Comparison(protocol, suite, isCluster, flags.vary);
const seed = flags.seed ?? randomSeed();

function readScript(file: string): Script {
  let script: Partial<Script> | null;
  try {
    script = JSON.parse(readFileSync(file, 'utf8')) as Partial<Script> | null;
  } catch (error) {
    command.error(`Cannot read the script ${file}: ${(error as Error).message}`);
  }
  if (script?.protocol !== protocol || !Array.isArray(script.steps))
    command.error(`${file} is not a script for ${protocol}.`);
  return script as Script;
}

let hasReported = false;

async function onFailure(found: Failure): Promise<boolean> {
  if (hasReported && !flags.keepGoing) return false;
  hasReported = true;
  const seconds = flags.shrinkSeconds ?? (saved ? 0 : 60);
  const failure = seconds > 0 ? await comparison.shrink(found, seconds * 1000) : found;
  console.log(`${comparison.format(failure)}\n${saveScript(`polymq-compare-${protocol}`, failure.script)}\n`);
  return flags.keepGoing ?? false;
}

/** Returns the number of failures. */
async function main(): Promise<number> {
  if (!saved) console.log(`Comparing from seed ${seed}`);
  const { lanes } = flags;
  if (flags.mistakes) {
    const mistakes = readMistakes(protocol);
    const missed = await findMistakes(comparison, mistakes, { seed, scripts: flags.scripts ?? 500, lanes });
    console.log(`${mistakes.length - missed} passed, ${missed} failed`);
    return missed;
  }
  await comparison.start(flags.build);
  const count = flags.scripts ?? (flags.seed === undefined ? SCRIPTS : 1);
  const scripts = saved ? [saved].values() : seededScripts(comparison, seed, count, flags.with);
  const totals = await search(comparison, scripts, { lanes, onFailure });
  await comparison.close();
  console.log([...comparison.effects.format(), formatTotals(totals)].join('\n'));
  return totals.failed + comparison.effects.idle().length;
}

for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => void comparison.close().finally(() => process.exit(130)));

const failed = await main().finally(() => comparison.close());
process.stdout.write('', () => process.exit(failed > 0 ? 1 : 0));
