import { parseArgs } from 'node:util';
import { caseName, type Case } from './case.ts';
import { CASES } from './cases/index.ts';
import { MIB, TURN_MS_MAX } from './limits.ts';
import { measure, missedLimits, type Result } from './measure.ts';
import { formatCallTree } from './profile.ts';
import { Stage, type StageOptions } from './stage.ts';

const HELP = `npm run bench:isolation -- [options]

Runs misbehaving clients beside a well-behaved bystander, each case against a new broker. Exits with 1 if a limit is missed.

  --only LIST   protocols, kinds or cases, such as mqtt,churns,kafka/costly (default: all)
  --list        print the names of the cases
  --small       use the sizes of the system test, and judge neither times nor RSS
  --profile     print the call tree of turns over ${TURN_MS_MAX / 2} ms (profiling itself delays the bystander)
  --build DIR   run the broker in DIR/dist instead of this checkout's
`;
const COLUMNS = ['errors', 'p99 ms', 'turn CPU ms', 'turn wall ms', 'counted MiB', 'RSS MiB'];
const NAME_WIDTH = Math.max(...CASES.map((each) => caseName(each).length));

function select(only: string | undefined): readonly Case[] {
  if (only === undefined) return CASES;
  const selected = only.split(',').flatMap((part) => {
    const found = CASES.filter((each) => `/${caseName(each)}/`.includes(`/${part}/`));
    if (found.length === 0) throw new Error(`No case matches "${part}". --list prints their names`);
    return found;
  });
  return [...new Set(selected)];
}

function printResult(name: string, { bystander, steps, peakCountedBytes }: Result): void {
  const most = (field: 'cpuMs' | 'wallMs' | 'peakRssBytes'): number =>
    Math.max(...steps.map((step) => step[field]));
  const values = [
    bystander.errors.length,
    bystander.p99Ms,
    most('cpuMs'),
    most('wallMs'),
    peakCountedBytes / MIB,
    most('peakRssBytes') / MIB,
  ];
  const cells = values.map((value, index) => value.toFixed(0).padStart(COLUMNS[index]?.length ?? 0));
  console.log([name.padEnd(NAME_WIDTH), ...cells].join('  '));
  for (const step of steps) {
    if (step.profile === undefined || step.cpuMs <= TURN_MS_MAX / 2) continue;
    console.log(`  ${step.name}: ${step.cpuMs.toFixed(0)} ms`);
    console.log(formatCallTree(step.profile, step.fromMicros, step.toMicros));
  }
}

/** Returns the limits that the case missed. */
async function runCase(each: Case, options: Omit<StageOptions, 'bystanders'>): Promise<string[]> {
  const stage = new Stage({
    ...options,
    bystanders: [each.protocol, each.protocol === 'aws' ? 'amqp' : 'aws'],
  });
  try {
    await stage.start();
    const result = await measure(stage, each);
    printResult(caseName(each), result);
    return missedLimits(result, options.isSmall);
  } catch (error) {
    console.log(caseName(each));
    return [String(error)];
  } finally {
    await stage.stop();
  }
}

async function main(): Promise<boolean> {
  const flag = { type: 'boolean', default: false } as const;
  const { values } = parseArgs({
    options: {
      only: { type: 'string' },
      build: { type: 'string' },
      list: flag,
      small: flag,
      profile: flag,
      help: flag,
    },
  });
  const cases = select(values.only);
  if (values.help || values.list) {
    console.log(values.help ? HELP : cases.map(caseName).join('\n'));
    return true;
  }
  console.log(['case'.padEnd(NAME_WIDTH), ...COLUMNS].join('  '));
  let passed = 0;
  for (const each of cases) {
    const missed = await runCase(each, {
      isSmall: values.small,
      isProfiled: values.profile,
      build: values.build,
    });
    for (const text of missed) console.log(`  NOT MET: ${text}`);
    if (missed.length === 0) passed++;
  }
  console.log(`${passed} of ${cases.length} cases met every limit`);
  return passed === cases.length;
}

const hasPassed = await main().catch((error: unknown) => {
  console.error(error instanceof Error ? error.message : error);
  return false;
});
// A case that failed may have left clients open.
process.exit(hasPassed ? 0 : 1);
