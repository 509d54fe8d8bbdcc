import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished } from 'vitest';
import { readConfig } from '../../../src/app/read-config.ts';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import { temporaryFolder } from '../harness/folder.ts';
import { watchedLog, watchOutput } from '../harness/internal-errors.ts';
import { FREE_HOSTED_PORTS } from './hosted-ports.ts';
import { programArguments } from './process.ts';

type Environment = Readonly<Record<string, string>>;

export const FREE_PORTS: Environment = {
  API_PORT: '0',
  GRPC_PORT: '0',
  REST_PORT: '0',
  CONNECTORS_AWS_PORT: '0',
  CONNECTORS_PUB_SUB_PORT: '0',
  CONNECTORS_AMQP_PORT: '0',
  ...FREE_HOSTED_PORTS,
  CONNECTORS_AMQP_MANAGEMENT_PORT: '0',
};

export interface DevBroker {
  readonly running: RunningBroker;
  /** The messages logged so far. */
  readonly logged: readonly string[];
  readonly url: (listener: string, path?: string) => string;
}

/** Starts the dev profile in this process, configured by variables, for the length of the test. */
export async function startDev(variables: Environment = {}): Promise<DevBroker> {
  const environment = { POLYMQ_PROFILE: 'dev', ...FREE_PORTS, ...variables };
  const { config } = await readConfig({ flags: new Map(), environment, all: false });
  const logged: string[] = [];
  const write = (message: string): void => void logged.push(message);
  const log = watchedLog({ info: write, warn: write, error: write });
  const running = await startPolymq({ config, log });
  onTestFinished(() => running.stop(0));
  return {
    running,
    logged,
    url: (listener, path = '') => `http://127.0.0.1:${running.address(listener).port}${path}`,
  };
}

export interface DevProcess {
  /** Standard output and standard error so far. */
  readonly output: () => string;
  readonly port: (listener: string) => number;
  /** Resolves with the exit code and the signal. */
  readonly exited: Promise<unknown>;
  readonly kill: (signal: NodeJS.Signals) => void;
}

/** Runs `polymq dev`, or a command that leads to it, for the length of the test, and waits for `awaited` in its output. */
export async function spawnDev(
  variables: Environment,
  [program = '', ...args]: readonly string[] = [process.execPath, ...programArguments(), 'dev'],
  awaited = '\nReady.\n',
): Promise<DevProcess> {
  const env = { PATH: process.env['PATH'], HOME: process.env['HOME'], ...FREE_PORTS, ...variables };
  const child = spawn(program, args, { env, stdio: ['ignore', 'pipe', 'pipe'] });
  const exited = once(child, 'close');
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await exited;
  });
  let output = '';
  for (const stream of [child.stdout, child.stderr])
    stream.setEncoding('utf8').on('data', (text: string) => (output += text));
  createInterface({ input: child.stdout }).on('line', watchOutput);
  await expect
    .poll(() => output.includes(awaited) || child.exitCode !== null, { timeout: 120_000 })
    .toBe(true);
  expect(output).toContain(awaited);
  return {
    output: () => output,
    port: (listener) => Number(new RegExp(` ${listener}=\\S+:(\\d+)`).exec(output)?.[1]),
    exited,
    kill: (signal) => void child.kill(signal),
  };
}

/** A folder with these files, none of them executable, for the length of the test. */
export function folderWith(files: Readonly<Record<string, string | Buffer>>): string {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder.path, name)), { recursive: true });
    writeFileSync(join(folder.path, name), text);
  }
  return folder.path;
}
