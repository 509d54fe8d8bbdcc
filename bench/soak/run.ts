import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { Json } from '../../src/ops/api/responses/json.ts';
import type { Program } from '../../test/support/deployments/program.ts';
import { SingleProcess } from '../../test/support/deployments/single-process.ts';
import { listenersOf, requireLoopback } from '../harness/loopback.ts';
import { PRODUCT_FLAGS, productMain, RESULTS, workFolder } from '../harness/paths.ts';
import { reserveCoreForEventLoop } from '../harness/process.ts';
import { askHttp } from './http.ts';
import { Load } from './load.ts';
import { PROTOCOLS } from './protocols.ts';
import { Recorder } from './recorder.ts';
import { checks, minuteLine, type Check } from './report.ts';
import { secure } from './secured.ts';
import { MINUTES_MIN } from './verdict.ts';

const HELP = `npm run bench:soak -- [options]

Runs a steady load on all protocols against one broker, and checks that memory, disk use and p99 latency stay flat.

  --minutes N   length of the load (default 60; a verdict on flatness needs ${MINUTES_MIN})
  --rate N      factor for all rates (default 1, which is about 4,000 messages a second). The load generator
                must stay below one core, so lower it on a slow processor
  --only LIST   parts of the load (default: all): ${Object.keys(PROTOCOLS).join(', ')}
  --secured     use the configuration of \`polymq secure\`: TLS, logins and the audit log
  --io-threads N
                serve all connections with N I/O threads (default 0)
  --build DIR   run the broker in DIR/dist instead of this checkout's
`;

const SAMPLE_SECONDS = 3;
const SCRAPE_SECONDS = 15;
const DRAIN_SECONDS_MAX = 90;
const REST_SECONDS = 60;
const WARNINGS_MAX = 50;
/** By default, an Events Store channel keeps every event, and a Pub/Sub topic keeps acknowledged messages for 7 days. */
const SETTINGS = { STORE_SYNC: 'always', STORE_MAX_RETENTION: '2', CONNECTORS_PUB_SUB_KEEP_ACKED: 'false' };

interface Options {
  readonly minutes: number;
  readonly rate: number;
  readonly only: readonly string[];
  readonly isSecured: boolean;
  readonly ioThreads: number;
  readonly build: string | undefined;
}

function readOptions(): Options | undefined {
  const { values } = parseArgs({
    options: {
      minutes: { type: 'string', default: '60' },
      rate: { type: 'string', default: '1' },
      only: { type: 'string', default: Object.keys(PROTOCOLS).join(',') },
      secured: { type: 'boolean', default: false },
      'io-threads': { type: 'string', default: '0' },
      build: { type: 'string' },
      help: { type: 'boolean', default: false },
    },
  });
  const positive = (name: 'minutes' | 'rate'): number => {
    const value = Number(values[name]);
    if (value > 0 && Number.isFinite(value)) return value;
    throw new Error(`--${name} takes a number above 0, not ${values[name]}`);
  };
  const ioThreads = values['io-threads'];
  if (!/^\d+$/.test(ioThreads)) throw new Error(`--io-threads takes a whole number, not ${ioThreads}`);
  const only = values.only.split(',');
  const unknown = only.find((name) => !Object.hasOwn(PROTOCOLS, name));
  if (unknown !== undefined)
    throw new Error(`--only takes ${Object.keys(PROTOCOLS).join(', ')}, not "${unknown}"`);
  return values.help
    ? undefined
    : {
        minutes: positive('minutes'),
        rate: positive('rate'),
        only,
        isSecured: values.secured,
        ioThreads: Number(ioThreads),
        build: values.build,
      };
}

async function addProtocols(load: Load, only: readonly string[]): Promise<void> {
  for (const [name, add] of Object.entries(PROTOCOLS)) if (only.includes(name)) await add(load);
  load.every('metrics scrape', 1 / SCRAPE_SECONDS, () =>
    askHttp(load.endpoint, { listener: 'api', path: '/metrics' }),
  );
  load.every('search for problems', 1 / SCRAPE_SECONDS, () => noteProblems(load));
}

/** It reads the topology, which the earlier releases have too. */
async function noteProblems(load: Load): Promise<void> {
  const answer = await askHttp(load.endpoint, { listener: 'api', path: '/api/v1/topology' });
  const { nodes, brokerProblems = [] } = JSON.parse(answer) as Json<'Topology'>;
  for (const { name, problems } of [...nodes, { name: 'the broker', problems: brokerProblems }])
    for (const { code, message } of problems) load.problems.set(`${code} of ${name}`, message);
}

/** Prints the broker's first warnings and errors, which explain a failed call better than its client can. */
function printWarnings(broker: Program): void {
  let count = 0;
  broker.on('line', (line) => {
    if (!/"level":"(debug|info)"/.test(line) && ++count <= WARNINGS_MAX) console.error(`broker: ${line}`);
  });
}

/** Returns whether no check failed. */
async function soak(
  broker: { readonly pid: number; readonly store: string },
  load: Load,
  options: Options,
): Promise<boolean> {
  requireLoopback('polymq', listenersOf(broker.pid));
  await addProtocols(load, options.only);
  const recorder = new Recorder(broker.pid, broker.store, load);
  const at = new Date().toISOString();
  const path = join(RESULTS, `soak-${at.replaceAll(/[:.]/g, '-')}.json`);
  const machine = { node: process.version, cores: cpus().length, processor: cpus()[0]?.model };
  const save = (verdict?: readonly Check[]): void => {
    const counts = Object.fromEntries([...load.flows].map(([name, flow]) => [name, flow.counts]));
    const { minutes, samples } = recorder;
    const results = { at, machine, options, verdict, counts, errors: load.errors, minutes, samples };
    writeFileSync(path, `${JSON.stringify(results, undefined, 2)}\n`);
  };
  mkdirSync(RESULTS, { recursive: true });
  console.log(`Running for ${options.minutes} minutes. The samples go to ${path}`);

  recorder.sample();
  setInterval(() => recorder.sample(), SAMPLE_SECONDS * 1000);
  for (let minute = 0; minute < options.minutes; minute++) {
    await load.run(Math.min(1, options.minutes - minute) * 60, options.rate);
    console.log(minuteLine(minute + 1, recorder.endMinute()));
    save();
    // Until now, the compilers of both processes needed more than the generator's core.
    if (minute === 0) reserveCoreForEventLoop(broker.pid, [process.pid]);
  }
  await load.drain(DRAIN_SECONDS_MAX);
  console.log(`The load has ended. Memory is measured again in ${REST_SECONDS} seconds.`);
  await sleep(REST_SECONDS * 1000);

  const verdict = checks(load, recorder.minutes, recorder.sample());
  save(verdict);
  console.table(Object.fromEntries([...load.flows].map(([name, flow]) => [name, flow.counts])));
  for (const { name, result, detail } of verdict) console.log(`${result.padEnd(12)} ${name}: ${detail}`);
  return verdict.every(({ result }) => result !== 'NOT MET');
}

async function runSoak(): Promise<boolean> {
  const options = readOptions();
  if (options === undefined) {
    console.log(HELP);
    return true;
  }
  let abort: (error: Error) => void = () => undefined;
  const interrupted = new Promise<never>((_, reject) => (abort = reject));
  const folder = workFolder('soak');
  const store = join(folder, 'store');
  const main = productMain(options.build);
  const secured = options.isSecured ? secure(main, join(folder, 'etc')) : undefined;
  const deployment = new SingleProcess({
    program: [...PRODUCT_FLAGS, main],
    environment: {
      ...SETTINGS,
      ...secured?.settings,
      IO_THREADS: String(options.ioThreads),
      STORE_PATH: store,
    },
  });
  const { node } = deployment;
  printWarnings(node);
  for (const signal of ['SIGINT', 'SIGTERM'])
    process.on(signal, () => abort(new Error(`Stopped by ${signal}`)));
  process.on('uncaughtException', abort);
  const load = new Load({ host: node.host, port: node.port, ...secured?.access });
  try {
    await deployment.start();
    return await node.whileAlive(Promise.race([soak({ pid: node.pid!, store }, load, options), interrupted]));
  } finally {
    load.end();
    await deployment.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

const hasPassed = await runSoak().catch((error: unknown) => {
  console.error(error instanceof Error ? error.message : error);
  return false;
});
// The consumers poll for the life of the process.
process.exit(hasPassed ? 0 : 1);
