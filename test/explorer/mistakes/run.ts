// `npm run explore:mistakes`: counts how many planted mistakes the explorer catches.
import { mkdtempSync, rmSync } from 'node:fs';
import { constants, tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command, InvalidArgumentError } from 'commander';
import { build } from './builds.ts';
import { explore, passes } from './explorer.ts';
import type { Workspace } from './processes.ts';
import { readSet, type Mistake } from './sets.ts';

const CAUGHT_PERCENT_MIN = 80;
const MINUTES_MAX = 24 * 60;
const VERDICT_CHARS_MAX = 200;

const options = new Command('npm run explore:mistakes --')
  .description('Plants one mistake at a time in a temporary build, and counts how many the explorer catches.')
  .option('--only <names>', 'only these mistakes, separated by commas', (text) => text.split(','))
  .option('--minutes <number>', "the explorer's time for each mistake", parseMinutes, 5)
  .option('--seed <number>', 'the first seed for each mistake', parseWholeNumber, 1)
  .parse()
  .opts<{ only?: string[]; minutes: number; seed: number }>();

const counts = { caught: 0, missed: 0, error: 0, 'false alarm': 0 };
const stopping = new AbortController();

function parseWholeNumber(text: string): number {
  if (!/^\d{1,15}$/.test(text)) throw new InvalidArgumentError('It must be a whole number.');
  return Number(text);
}

function parseMinutes(text: string): number {
  const minutes = Number(text);
  if (minutes > 0 && minutes <= MINUTES_MAX) return minutes;
  throw new InvalidArgumentError(`It must be above 0 and at most ${MINUTES_MAX}.`);
}

function report(result: keyof typeof counts, { name, area }: Mistake, detail: string): void {
  counts[result]++;
  console.log(`${result.padEnd(11)} ${name} (${area}): ${detail}`);
}

async function inWorkspace(work: (workspace: Workspace) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'mistakes-'));
  try {
    await work({ folder, signal: stopping.signal });
  } finally {
    rmSync(folder, { recursive: true, force: true, maxRetries: 5 });
  }
}

async function measure(workspace: Workspace, mistake: Mistake, unchanged: string): Promise<void> {
  const planted = await build(workspace, mistake);
  const limitMs = options.minutes * 60_000;
  let usedMs = 0;
  let seed = options.seed;
  while (usedMs < limitMs) {
    const failure = await explore(workspace, planted, seed, limitMs - usedMs);
    if (failure === undefined) break;
    usedMs += failure.atMs;
    const detail = `${Math.ceil(usedMs / 1000)} s, seed ${failure.seed}, ${failure.verdict.slice(0, VERDICT_CHARS_MAX)}`;
    if (await passes(workspace, unchanged, failure.script)) {
      const doubt = (await passes(workspace, planted, failure.script)) ? ' (did not repeat)' : '';
      if (usedMs <= limitMs) report('caught', mistake, detail + doubt);
      else report('missed', mistake, `too late at ${detail}`);
      return;
    }
    report('false alarm', mistake, detail);
    seed = failure.seed + 1;
  }
  report('missed', mistake, `not found in ${Math.ceil(limitMs / 1000)} s from seed ${options.seed}`);
}

async function measureSet(workspace: Workspace): Promise<void> {
  const mistakes = readSet(join(import.meta.dirname, 'mistakes.json'), options.only);
  const unchanged = await build(workspace);
  for (const mistake of mistakes) {
    await inWorkspace((own) => measure(own, mistake, unchanged)).catch((error: unknown) => {
      stopping.signal.throwIfAborted();
      report('error', mistake, (error as Error).message);
    });
  }
  const needed = Math.ceil((mistakes.length * CAUGHT_PERCENT_MIN) / 100);
  console.log(
    `${counts.caught} of ${mistakes.length} caught, ${needed} needed. ` +
      `Missed: ${counts.missed}, errors: ${counts.error}, false alarms: ${counts['false alarm']}.`,
  );
  process.exitCode = counts.caught >= needed && counts.error === 0 ? 0 : 1;
}

for (const name of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) {
  process.on(name, () => {
    process.exitCode = 128 + constants.signals[name];
    stopping.abort(new Error(`Stopped by ${name}.`));
  });
}

await inWorkspace(measureSet).catch((error: unknown) => {
  console.error((error as Error).message);
  process.exitCode ??= 1;
});
