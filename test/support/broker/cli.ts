import { Readable } from 'node:stream';
import { runProgram } from '../../../src/app/cli/program.ts';
import type { RunningBroker } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { urlOf } from './server.ts';

export interface CliResult {
  readonly code: number;
  readonly out: string;
  readonly error: string;
}

/** Runs one `polymq` command line in this process, against the API port of a running broker. */
export async function runCli(
  running: RunningBroker,
  args: readonly string[],
  input: string | Buffer = '',
): Promise<CliResult> {
  let out = '';
  let error = '';
  const code = await runProgram(args, {
    environment: { POLYMQ_API: urlOf(running, 'api') },
    out: (text) => (out += text),
    error: (text) => (error += text),
    input: () => Readable.from([Buffer.from(input)]),
    clock: new SystemClock(),
  });
  return { code, out, error };
}
