import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import { onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { runProgram } from '../../../src/app/cli/program.ts';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import { readConfig } from '../../../src/app/read-config.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { loopbackEnvironment } from '../../support/broker/process.ts';

export interface Result {
  readonly code: number;
  readonly out: string;
  readonly error: string;
}

export const sample = (name: string): string => join(import.meta.dirname, 'samples', name);

/** Writes files into a folder that lasts for one test, and returns the path of the first. */
export function written(files: Readonly<Record<string, string | Buffer>>): string {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder.path, name)), { recursive: true });
    writeFileSync(join(folder.path, name), content);
  }
  return join(folder.path, Object.keys(files)[0]!);
}

export async function polymq(
  args: readonly string[],
  environment: Record<string, string> = {},
): Promise<Result> {
  let [out, error] = ['', ''];
  const code = await runProgram(args, {
    environment,
    out: (text) => (out += text),
    error: (text) => (error += text),
    input: () => Readable.from([]),
    clock: new ManualClock(),
  });
  return { code, out, error };
}

/** Starts a broker from the text of a configuration file, for one test. */
export async function startedFrom(yaml: string): Promise<RunningBroker> {
  const { config } = await readConfig({
    flags: new Map(),
    files: [written({ 'polymq.yaml': yaml })],
    environment: { ...loopbackEnvironment(''), STORE_ENGINE: 'memory' },
    all: false,
  });
  const running = await startPolymq({ config });
  onTestFinished(() => running.stop(0));
  return running;
}

export interface Converted {
  readonly running: RunningBroker;
  readonly yaml: { connectors: Record<'aws' | 'amqp', Record<string, unknown>> } & Record<string, unknown>;
  /** The lines of standard error, without the program, the file and the summary. */
  readonly notes: readonly string[];
}

/** Runs `polymq import`, and starts a broker from what it printed. */
export async function converted(
  file: string,
  args: readonly string[] = [],
  environment: Record<string, string> = {},
): Promise<Converted> {
  const { code, out, error } = await polymq(['import', file, ...args], environment);
  if (code !== 0) throw new Error(error);
  const notes = error
    .replaceAll(`polymq: ${file}: `, '')
    .split('\n')
    .slice(0, -1)
    .filter((line) => !line.startsWith('polymq: the import is incomplete'));
  return { running: await startedFrom(out), yaml: parse(out) as Converted['yaml'], notes };
}

/** Runs `polymq import` on the first file, or on its folder if that is a `.tf` file. */
export async function imported(files: Record<string, string>, ...args: string[]) {
  const first = written(files);
  const { code, out, error } = await polymq([
    'import',
    first.endsWith('.tf') ? dirname(first) : first,
    ...args,
  ]);
  return { code, error, connectors: parse(out)?.connectors };
}
