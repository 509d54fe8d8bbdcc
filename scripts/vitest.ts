import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryFolder } from '../test/support/harness/folder.ts';
import { compile, isBuilt, root } from './compile.js';
import type { Counts } from './counts.ts';

interface VitestOptions {
  readonly env?: Readonly<Record<string, string>>;
}

/** Brokers that tests start as processes use the build, which loads faster than the sources. */
export function buildForTests(): void {
  if (!isBuilt() && !compile())
    console.log('The build failed, so the broker under test runs from its sources.');
}

function countsOf(file: string): Counts {
  try {
    return JSON.parse(readFileSync(file, 'utf8')) as Counts;
  } catch {
    return { passed: 0, failed: 1, skipped: 0 };
  }
}

/** Runs vitest with these arguments. A run that fails without a failed test counts as one failure. */
export async function runVitest(args: readonly string[], options: VitestOptions = {}): Promise<Counts> {
  const { env } = options;
  const folder = temporaryFolder();
  const countsFile = join(folder.path, 'counts.json');
  const child = spawn(
    process.execPath,
    [
      join(root, 'node_modules/vitest/vitest.mjs'),
      'run',
      '--reporter=minimal',
      '--reporter=./scripts/count-reporter.ts',
      ...args,
    ],
    {
      cwd: root,
      stdio: ['ignore', 'inherit', 'inherit'],
      env: {
        ...process.env,
        ...env,
        POLYMQ_TEST_COUNTS: countsFile,
      },
    },
  );
  await once(child, 'close');
  const counts = countsOf(countsFile);
  folder.remove();
  return child.exitCode !== 0 && counts.failed === 0 ? { ...counts, failed: 1 } : counts;
}
