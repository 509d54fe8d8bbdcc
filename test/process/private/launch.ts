import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { onTestFinished } from 'vitest';
import { programArguments } from '../../support/broker/process.ts';
import { watchOutput } from '../../support/harness/internal-errors.ts';

/** Runs `polymq` with pipes. `ended` waits until every process that inherited them has gone. */
export function launch(args: readonly string[], environment: Readonly<Record<string, string>> = {}) {
  const child = spawn(process.execPath, [...programArguments(), ...args], {
    env: { PATH: process.env['PATH'], ...environment },
  });
  onTestFinished(() => void child.kill('SIGKILL'));
  const seen = { out: '', error: '' };
  child.stdout.setEncoding('utf8').on('data', (text: string) => (seen.out += text));
  child.stderr.setEncoding('utf8').on('data', (text: string) => (seen.error += text));
  createInterface({ input: child.stderr }).on('line', watchOutput);
  const ended = once(child, 'close').then(() => ({ ...seen, ending: child.exitCode ?? child.signalCode }));
  const printed = async (stream: keyof typeof seen, text: string): Promise<string> => {
    while (!seen[stream].includes(text)) {
      const next = await Promise.race([once(stream === 'out' ? child.stdout : child.stderr, 'data'), ended]);
      if ('ending' in next) throw new Error(`polymq ended with ${next.ending}: ${seen.error}`);
    }
    return seen[stream];
  };
  return { child, ended, printed };
}
