import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { temporaryFolder } from '../support/harness/folder.ts';
import { repeatAlone } from '../support/harness/switches.ts';

const HEAP_MIB_MAX = 96;
const CHECK_EVERY_MS = 100;
/** Checks without progress after which a case counts as hung. They are counted, so a suspended machine does not matter. */
const STALLED_CHECKS_MAX = 100;

export interface FuzzerRun {
  /** A file in this folder, without its extension, and the `FuzzCase` that it exports. */
  readonly file: string;
  readonly name: string;
  /** Seed of the first case. Each further case takes the next number. */
  readonly seed: number;
  readonly cases: number;
  readonly stalledChecksMax?: number;
}

/**
 * Runs a fuzzer in a child process with capped memory and a watchdog. Returns how many inputs the parser accepted. Rejects
 * with the seed of the case that failed, hung or ran out of memory.
 */
export async function runFuzzer(run: FuzzerRun): Promise<number> {
  const { file, name, seed, cases, stalledChecksMax = STALLED_CHECKS_MAX } = run;
  const folder = temporaryFolder();
  const progressPath = join(folder.path, 'seed');
  writeFileSync(progressPath, '');
  const flags = [`--max-old-space-size=${HEAP_MIB_MAX}`, '--expose-gc'];
  const args = [join(import.meta.dirname, 'child.ts'), file, name, String(seed), String(cases), progressPath];
  const child = spawn(process.execPath, [...flags, ...args], { stdio: ['ignore', 'pipe', 'pipe'] });
  let lastSeed = '';
  let stalledChecks = 0;
  const watchdog = setInterval(() => {
    const current = readFileSync(progressPath, 'utf8');
    stalledChecks = current !== '' && current === lastSeed ? stalledChecks + 1 : 0;
    lastSeed = current;
    if (stalledChecks >= stalledChecksMax) child.kill('SIGKILL');
  }, CHECK_EVERY_MS);
  try {
    const [output, errors] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, 'close'),
    ]);
    if (child.exitCode === 0) return Number(output);
    const failedSeed = readFileSync(progressPath, 'utf8');
    if (failedSeed === '') throw new Error(`Fuzzer ${name} did not start:\n${errors}`);
    const verb = child.killed ? 'hung' : `failed (exit status ${child.exitCode ?? child.signalCode})`;
    throw new Error(`Fuzzer ${name} ${verb}. Repeat with ${repeatAlone(Number(failedSeed))}\n${errors}`);
  } finally {
    clearInterval(watchdog);
    folder.remove();
  }
}
