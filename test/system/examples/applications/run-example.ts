import { spawnSync } from 'node:child_process';
import { cpSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { MAIN, ROOT } from '../../../../scripts/release/stage.ts';
import { BUILD_ENVIRONMENT } from '../../../support/deploy-files/testing-examples.ts';
import { temporaryFolder } from '../../../support/harness/folder.ts';
import type { Bug, Example } from './examples.ts';

export const RUN_MS_MAX = 600_000;
const FURTHER_ROUND_MS_MAX = 20_000;
const OUTPUT_BYTES_MAX = 256 * 1024 * 1024;
/** What a run by hand leaves in an example's folder. */
const LEFTOVERS = ['node_modules', 'target', '__pycache__'];

export interface Plan {
  readonly rounds: number;
  readonly seed: number;
  readonly bug?: Bug;
}

export interface Outcome {
  readonly exitCode: number | null;
  /** The names of the tests, in the order in which they ran. */
  readonly passed: readonly string[];
  readonly failed: readonly string[];
  readonly output: string;
}

/** The kits get their broker through a shell script, which Windows cannot start. */
export function canRun({ runner }: Example): boolean {
  return process.platform !== 'win32' && runner.isInstalled();
}

/** Runs a copy of the example's tests. All rounds share one application and one broker, from the current build. */
export function runExample({ name, runner, source }: Example, { rounds, seed, bug }: Plan): Outcome {
  const folder = temporaryFolder();
  try {
    const cwd = join(folder.path, name);
    const filter = (path: string): boolean => !LEFTOVERS.includes(basename(path));
    cpSync(join(ROOT, 'examples/testing', name), cwd, { recursive: true, filter });
    if (bug !== undefined) plant(bug, join(cwd, source));
    const launcher = join(folder.path, 'polymq');
    writeFileSync(launcher, `#!/bin/sh\nexec "${process.execPath}" "${join(ROOT, MAIN)}" "$@"\n`, {
      mode: 0o755,
    });
    const [program = '', ...args] = runner.prepare(cwd);
    const { status, stdout, stderr, error } = spawnSync(program, args, {
      cwd,
      env: {
        ...BUILD_ENVIRONMENT,
        PATH: process.env['PATH'],
        HOME: folder.path,
        NO_COLOR: '1',
        POLYMQ_KIT_COMMAND: launcher,
        ROUNDS: String(rounds),
        SEED: String(seed),
      },
      encoding: 'utf8',
      timeout: RUN_MS_MAX + (rounds - 1) * FURTHER_ROUND_MS_MAX,
      // Unlike SIGTERM, this lets pytest stop the Celery worker.
      killSignal: 'SIGINT',
      maxBuffer: OUTPUT_BYTES_MAX,
    });
    const output = [stdout, stderr, error?.message].join('\n');
    return {
      exitCode: status,
      passed: output.match(/(?<=^RESULT passed ).+/gm) ?? [],
      failed: output.match(/(?<=^RESULT failed ).+/gm) ?? [],
      output,
    };
  } finally {
    folder.remove();
  }
}

function plant({ right, wrong }: Bug, file: string): void {
  const parts = readFileSync(file, 'utf8').split(right);
  if (parts.length !== 2)
    throw new Error(`Cannot plant a bug: ${basename(file)} must contain \`${right}\` exactly once`);
  writeFileSync(file, parts.join(wrong));
}
