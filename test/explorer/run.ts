/* `npm run explore`. README.md in this folder describes it. */
import { readFileSync } from 'node:fs';
import { Command, InvalidArgumentError } from 'commander';
import { parseBuild, parseNumber, randomSeed, saveScript } from '../support/harness/scripts.ts';
import { Explorer, formatFailure, type Failure } from './explorer.ts';
import { conversationSeeds, hasShape } from './generate/compose.ts';
import { SEEDS_PER_SETUP } from './generate/scripts.ts';
import { SHAPES } from './generate/shapes/index.ts';
import { KNOWN_FAULTS } from './known-faults.ts';
import { MINUTE_MS, type Script } from './script.ts';
import { Effects } from './variations/effects.ts';
import { varyOption, type Choice } from './variations/table.ts';

interface Flags {
  readonly seed?: number;
  readonly minutes?: number;
  readonly cluster?: boolean;
  readonly build?: string;
  readonly shape?: string;
  readonly vary?: Choice;
  readonly replay?: string;
  readonly exceptions: boolean;
  readonly find?: string[];
  readonly keepGoing?: boolean;
  readonly shrinkSeconds?: number;
  readonly patienceSeconds?: number;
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
  .option('--shape <name>', 'skip the scripts whose shape does not begin with this', (name) => {
    if (SHAPES.some((shape) => shape.name.startsWith(name))) return name;
    throw new InvalidArgumentError('No shape begins with that.');
  })
  .addOption(varyOption())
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

const effects = new Effects();
const options = {
  vary: flags.vary,
  effects,
  isCluster: flags.cluster,
  build: flags.build,
  faults: KNOWN_FAULTS.filter(({ name }) => flags.exceptions && !flags.find?.includes(name)),
  patienceMs: flags.patienceSeconds && flags.patienceSeconds * 1000,
};
const minutes = flags.replay === undefined ? (flags.minutes ?? (flags.seed === undefined ? 1 : 0)) : 0;
// A broker and its clients take turns, so a second broker uses the time in which the first one waits.
const explorers = Array.from({ length: minutes === 0 || flags.cluster ? 1 : 2 }, () => new Explorer(options));
const counts = { passed: 0, failed: 0, steps: 0 };
const end = performance.now() + minutes * MINUTE_MS;
let nextSeed = flags.seed ?? randomSeed();
// Conversations check the most for their time, so a timed run takes them out of turn.
const early = explorers.length > 1 && flags.shape === undefined ? conversationSeeds(nextSeed) : [];
const waiting = [...early];

/** Each explorer takes all the seeds that share a broker. */
async function* scripts(explorer: Explorer): AsyncGenerator<Script> {
  if (flags.replay !== undefined) return yield JSON.parse(readFileSync(flags.replay, 'utf8')) as Script;
  for (;;) {
    const first = nextSeed;
    const limit = (nextSeed += SEEDS_PER_SETUP - (first % SEEDS_PER_SETUP));
    for (let seed = first; seed < limit; seed++) {
      if (early.includes(seed) || (flags.shape !== undefined && !hasShape(seed, flags.shape))) continue;
      const script = await explorer.generate(seed);
      yield script;
      while (waiting.length > 0) {
        const { seed: own, shapes = [], steps, settings } = await explorer.generate(waiting.shift()!);
        yield explorer.varied({ ...script, seed: own, shapes, steps, settings }, seed);
      }
    }
  }
}

async function report(explorer: Explorer, found: Failure): Promise<void> {
  const seconds = flags.shrinkSeconds ?? (flags.replay === undefined ? 180 : 0);
  if (seconds > 0)
    console.log(`Shrinking seed ${found.script.seed} (${found.verdict}) for up to ${seconds} s`);
  const failure = seconds > 0 ? await explorer.shrink(found, seconds * 1000) : found;
  console.log(`${formatFailure(failure)}\n${saveScript('polymq-explorer', failure.script)}\n`);
}

async function explore(explorer: Explorer): Promise<void> {
  for await (const script of scripts(explorer)) {
    const failure = await explorer.run(script);
    if (counts.failed > 0 && !flags.keepGoing) return;
    counts[failure ? 'failed' : 'passed']++;
    counts.steps += (failure?.script ?? script).steps.length;
    if (failure) await report(explorer, failure);
    if (performance.now() >= end || (counts.failed > 0 && !flags.keepGoing)) return;
  }
}

const closeAll = (): Promise<unknown> => Promise.all(explorers.map((explorer) => explorer.close()));

for (const signal of ['SIGINT', 'SIGTERM'])
  process.once(signal, () => void closeAll().finally(() => process.exit(130)));

if (flags.replay === undefined) console.log(`Exploring from seed ${nextSeed}`);
await Promise.all(explorers.map(explore)).finally(closeAll);
for (const line of effects.format()) console.log(line);
console.log(`${counts.steps} steps\n${counts.passed} passed, ${counts.failed} failed`);
// The clients of a killed broker may still have timers.
process.stdout.write('', () => process.exit(counts.failed + effects.idle().length > 0 ? 1 : 0));
