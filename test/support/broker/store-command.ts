import { Readable } from 'node:stream';
import { runProgram } from '../../../src/app/cli/program.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import type { CliResult } from './cli.ts';

/** Runs `polymq store …` in this process. `environment` names the store. */
export function runStoreCommand(environment: Record<string, string>, ...args: string[]): Promise<CliResult> {
  return runWithSettings(environment, 'store', ...args);
}

export async function runWithSettings(
  environment: Record<string, string>,
  ...args: string[]
): Promise<CliResult> {
  const result = { out: '', error: '' };
  const code = await runProgram(args, {
    environment,
    out: (text) => (result.out += text),
    error: (text) => (result.error += text),
    input: () => Readable.from([]),
    clock: new SystemClock(),
  });
  return { code, ...result };
}
