// Runs consecutive seeds of some simulations, and goes on after a failure. run.ts starts this program.
import { randomInt } from 'node:crypto';
import { parseArgs } from 'node:util';
import { report, type Counts } from '../../scripts/counts.ts';
import { silentLog } from '../../src/base/log.ts';
import { checkInternalErrors, takeInternalErrors, watchError } from '../support/harness/internal-errors.ts';
import type { BaseWorldOptions } from './base-world.ts';
import { StartAndStop } from './partitioned/amqp/start-and-stop.ts';
import { AmqpWorld } from './partitioned/amqp/world.ts';
import { ShareWorld } from './partitioned/kafka/share/world.ts';
import { WindowWorld } from './partitioned/kafka/window-world.ts';
import { KafkaWorld } from './partitioned/kafka/world.ts';
import { loadOutbox, PartitionedWorld } from './partitioned/world.ts';
import { World } from './world.ts';

const SIMULATIONS: Readonly<Record<string, (options: BaseWorldOptions) => { run(): Promise<unknown> }>> = {
  'one-partition': (options) => new World(options),
  partitions: (options) => new PartitionedWorld(options),
  'locked-groups': (options) => new PartitionedWorld({ ...options, withLocks: true }),
  'wrong-clock': (options) => new PartitionedWorld({ ...options, withWrongClock: true }),
  outage: (options) => new PartitionedWorld({ ...options, withOutage: true }),
  coordinators: (options) => new KafkaWorld(options),
  'share-windows': (options) => new WindowWorld(options),
  'share-groups': (options) => new ShareWorld(options),
  amqp: (options) => new AmqpWorld(options),
  'start-and-stop': (options) => new StartAndStop(options),
};

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string', default: String(randomInt(10 ** 9)) },
    seeds: { type: 'string' },
    minutes: { type: 'string' },
  },
});
const names = positionals.length > 0 ? positionals : Object.keys(SIMULATIONS);
const firstSeed = Number(values.seed);
const seeds = Number(values.seeds ?? (values.minutes === undefined ? 1 : Infinity));
const minutes = Number(values.minutes ?? Infinity);
const isValid = Number.isInteger(firstSeed) && seeds >= 1 && minutes > 0;
if (!isValid || !names.every((name) => Object.hasOwn(SIMULATIONS, name))) {
  const choices = Object.keys(SIMULATIONS).join('|');
  console.error(`Usage: npm run fault -- simulation [${choices}]... [--seed N] [--seeds N] [--minutes N]`);
  process.exit(2);
}

/** A seed that runs alone prints its events. */
const tell = seeds === 1 ? (line: string): void => console.log(line) : undefined;

async function passes(name: string, seed: number): Promise<boolean> {
  try {
    await SIMULATIONS[name]!({ seed, tell }).run();
    checkInternalErrors();
    return true;
  } catch (error) {
    console.log(
      `Failed: npm run fault -- simulation ${name} --seed ${seed}\n `,
      error,
      ...takeInternalErrors(),
    );
    return false;
  }
}

/** The simulations share the time equally. The clock of the day is the only one that none of them replaces. */
async function search(name: string): Promise<Counts> {
  const startedAt = Date.now();
  const endsAt = startedAt + (minutes * 60_000) / names.length;
  const failing: number[] = [];
  let seed = firstSeed;
  console.log(`${name}: starting at seed ${seed}`);
  do if (!(await passes(name, seed))) failing.push(seed);
  while (++seed < firstSeed + seeds && Date.now() < endsAt);
  const seconds = Math.round((Date.now() - startedAt) / 1000);
  console.log(
    `${name}: seeds ${firstSeed} to ${seed - 1} in ${seconds} s, failing: ${failing.join(' ') || 'none'}`,
  );
  return { passed: seed - firstSeed - failing.length, failed: failing.length, skipped: 0 };
}

silentLog.error = watchError;
// Capturing the stacks of errors takes a fifth of the time.
if (seeds > 1) Error.stackTraceLimit = 0;
await loadOutbox();
const results: Counts[] = [];
for (const name of names) results.push(await search(name));
report(results);
