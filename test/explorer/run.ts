/* `npm run explore`. README.md in this folder describes it. */
import { randomInt } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { Explorer, formatFailure, type Failure } from './explorer.js';
import { KNOWN_FAULTS } from './known-faults.js';
import { formatScript, MINUTE_MS, type Script } from './script.js';

interface Flags {
  readonly seed?: number;
  readonly minutes?: number;
  readonly cluster?: boolean;
  readonly build?: string;
  readonly replay?: string;
  readonly exceptions: boolean;
  readonly find?: string[];
  readonly keepGoing?: boolean;
  readonly shrinkSeconds?: number;
  readonly patienceSeconds?: number;
}

function parseNumber(text: string): number {
  if (!/^\d{1,9}(\.\d+)?$/.test(text))
    throw new InvalidArgumentError('It must be a number from 0 to 999999999.');
  return Number(text);
}

function parseBuild(folder: string): string {
  if (!existsSync(join(folder, 'dist/app/main.js')))
    throw new InvalidArgumentError('It has no dist/app/main.js.');
  return resolve(folder);
}

const command = new Command('npm run explore --');
const flags = command
  .option('--seed <number>', 'the first seed (default: a random one)', parseNumber)
  .option(
    '--minutes <number>',
    'try the following seeds for this long (default: 1, or only the given seed)',
    parseNumber,
  )
  .option('--cluster', 'use a cluster on NATS, without the test clock')
  .option('--build <folder>', 'test the build of another checkout', parseBuild)
  .option('--replay <file>', 'run a saved script')
  .option('--no-exceptions', 'also look for all known faults')
  .addOption(
    command
      .createOption('--find <faults...>', 'also look for these known faults')
      .choices(KNOWN_FAULTS.map(({ name }) => name)),
  )
  .option('--keep-going', 'go on after a failure')
  .option(
    '--shrink-seconds <number>',
    'the time for shrinking a failure (default: 180, or 0 with --replay)',
    parseNumber,
  )
  .option('--patience-seconds <number>', 'how long to wait for a message (default: 30)', parseNumber)
  .parse()
  .opts<Flags>();

const explorer = new Explorer({
  isCluster: flags.cluster,
  build: flags.build,
  faults: KNOWN_FAULTS.filter(({ name }) => flags.exceptions && !flags.find?.includes(name)),
  patienceMs: flags.patienceSeconds && flags.patienceSeconds * 1000,
});

function* scripts(): Generator<Script> {
  if (flags.replay !== undefined) return yield JSON.parse(readFileSync(flags.replay, 'utf8')) as Script;
  const end = performance.now() + (flags.minutes ?? (flags.seed === undefined ? 1 : 0)) * MINUTE_MS;
  let seed = flags.seed ?? randomInt(900_000_000);
  console.log(`Exploring from seed ${seed}`);
  do yield explorer.generate(seed++);
  while (performance.now() < end);
}

async function report(found: Failure): Promise<void> {
  const seconds = flags.shrinkSeconds ?? (flags.replay === undefined ? 180 : 0);
  if (seconds > 0)
    console.log(`Shrinking seed ${found.script.seed} (${found.verdict}) for up to ${seconds} s`);
  const failure = seconds > 0 ? await explorer.shrink(found, seconds * 1000) : found;
  const folder = join(tmpdir(), 'polymq-explorer');
  const file = join(folder, `${failure.script.seed}.json`);
  mkdirSync(folder, { recursive: true });
  writeFileSync(file, `${formatScript(failure.script)}\n`);
  console.log(`${formatFailure(failure)}\nTo run it again, add: --replay ${file}\n`);
}

for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => void explorer.close().finally(() => process.exit(130)));

const counts = { passed: 0, failed: 0, steps: 0 };
try {
  for (const script of scripts()) {
    const failure = await explorer.run(script);
    counts[failure ? 'failed' : 'passed']++;
    counts.steps += (failure?.script ?? script).steps.length;
    if (failure) await report(failure);
    if (failure && !flags.keepGoing) break;
  }
} finally {
  await explorer.close();
}
console.log(`${counts.steps} steps\n${counts.passed} passed, ${counts.failed} failed`);
// The clients of a killed broker may still have timers.
process.stdout.write('', () => process.exit(counts.failed > 0 ? 1 : 0));
