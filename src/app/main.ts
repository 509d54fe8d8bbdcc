#!/usr/bin/env node
import { SystemClock } from '../base/clock.ts';
import { StandardOutput } from './cli/terminal/standard-output.ts';
import { cacheCompiledCode } from './process/compile-cache.ts';
import './process/node-modules.ts';
import './process/v8-settings.ts';
import { nodeVersionProblem } from './version.ts';

const tooOld = nodeVersionProblem(process.versions.node);
if (tooOld !== undefined) {
  process.stderr.write(`polymq: ${tooOld}.\n`);
  process.exit(1);
}
cacheCompiledCode(process.argv.slice(2));
// Imported dynamically, so that the V8 flags are set before it loads.
const { runProgram } = await import('./cli/program.ts');
const output = new StandardOutput();
// There is nowhere to report that standard error cannot be written.
process.stderr.on('error', () => undefined);
const code = await runProgram(process.argv.slice(2), {
  environment: process.env,
  out: (text) => output.write(text),
  flush: () => output.flush(),
  sync: () => output.sync(),
  error: (text) => process.stderr.write(text),
  interactive: process.stderr.isTTY,
  outIsTerminal: process.stdout.isTTY,
  outIsPipe: output.isPipe,
  input: () => process.stdin,
  typed: process.stdin.isTTY,
  clock: new SystemClock(),
  interruption: () => {
    const interrupted = new AbortController();
    const interrupt = (): void => {
      interrupted.abort();
      output.abandon();
    };
    for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, interrupt);
    return interrupted.signal;
  },
});
// Exit explicitly, so that lingering client sockets cannot keep the process alive.
process.exit(code);
