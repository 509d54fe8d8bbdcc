import './add-example.ts';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, expect, onTestFinished } from 'vitest';
import { runProgram } from '../../../src/app/cli/program.ts';
import { configFrom, readConfig } from '../../../src/app/read-config.ts';
import { DESCRIPTORS } from '../../../src/app/serving/connectors.ts';
import { startPolymq, type RunningBroker, type StartOptions } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import { NATIVE_LIMITS } from '../../../src/connectors/native/limits.ts';
import {
  spawnBroker,
  UNOPTIMIZED,
  type BrokerProcess,
  type ProcessOptions,
} from '../../support/broker/process.ts';
import { IO_THREADS } from '../../support/harness/switches.ts';
import type { Variables } from '../drivers/driver.ts';
import { DRIVERS } from '../drivers/index.ts';

/* Brokers with every connector and the example. A test file imports this before anything of the product. */

export { DESCRIPTORS };

/** Every listener on a free loopback port, and the drivers' own settings. */
export const FREE_PORTS: Variables = {
  POLYMQ_HOST: '127.0.0.1',
  API_PORT: '0',
  IO_THREADS: String(IO_THREADS),
  ...Object.fromEntries(DRIVERS.flatMap(({ settings = {} }) => Object.entries(settings))),
  ...Object.fromEntries(
    DESCRIPTORS.flatMap((one) => one.listeners(configFrom({}))).map(({ variable }) => [variable, '0']),
  ),
};

/** The example is not in the build, so a process runs from the sources. */
export const MAIN = join(import.meta.dirname, '../../../src/app/main.ts');

/** `earlier` flags come before the import that loads the descriptors. */
export function nodeFlags(earlier: readonly string[] = []): readonly string[] {
  return [
    ...UNOPTIMIZED,
    '--import',
    supportUrl('../../support/harness/compile-cache.ts'),
    ...earlier,
    '--import',
    supportUrl('add-example.ts'),
  ];
}

export function supportUrl(file: string): string {
  return pathToFileURL(join(import.meta.dirname, file)).href;
}

/** Starts `serve --all` in this process, with a store in memory unless the variables choose another. */
async function start(variables: Variables, options: StartOptions): Promise<RunningBroker> {
  const environment = { ...FREE_PORTS, STORE_ENGINE: 'memory', ...variables };
  const { config } = await readConfig({ flags: new Map(), environment, all: true });
  return startPolymq({ ...options, config });
}

/** A broker for the length of one test. */
export async function startBroker(variables: Variables, options: StartOptions = {}): Promise<RunningBroker> {
  const running = await start(variables, options);
  onTestFinished(() => running.stop(0));
  return running;
}

/** A broker that the tests of a file or a `describe` share. */
export function useBroker(
  variables: Variables | (() => Promise<Variables>) = {},
  options: StartOptions = {},
): () => RunningBroker {
  let running: RunningBroker;
  const { getWaitMsMin } = NATIVE_LIMITS;
  beforeAll(async () => {
    // A native receive from an empty queue would wait for a second, and no setting changes that.
    Object.assign(NATIVE_LIMITS, { getWaitMsMin: 100 });
    running = await start(typeof variables === 'function' ? await variables() : variables, options);
  });
  afterAll(() => {
    Object.assign(NATIVE_LIMITS, { getWaitMsMin });
    return running.stop(0);
  });
  return () => running;
}

/** A process that a driver can connect to. */
export type SpawnedBroker = BrokerProcess & { address(listener: string): { readonly port: number } };

/** Starts `polymq serve` as a process, which the caller must kill. */
export async function spawnWithExample(options: ProcessOptions): Promise<SpawnedBroker> {
  const spawned = await spawnBroker({
    ...options,
    main: MAIN,
    nodeFlags: nodeFlags(options.nodeFlags),
    environment: { ...FREE_PORTS, ...options.environment },
    readyTimeoutMs: 110_000,
  });
  return { ...spawned, address: (listener) => ({ port: spawned.port(listener) }) };
}

/** Runs a `polymq` command that must succeed, and returns its output. */
export async function polymq(environment: Variables, ...args: readonly string[]): Promise<string> {
  let [out, error] = ['', ''];
  const code = await runProgram(args, {
    environment,
    out: (text) => (out += text),
    error: (text) => (error += text),
    input: () => Readable.from([]),
    clock: new SystemClock(),
  });
  expect(code, error).toBe(0);
  return out;
}
