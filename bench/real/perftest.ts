import { AmqpConnection } from '../client/amqp.ts';
import { BODY_BYTES } from '../client/body.ts';
import { javaTools, withClient, type ClientProcess } from '../harness/client-process.ts';
import type { Column } from '../harness/comparison.ts';
import { compareServers, contendersOf } from '../harness/contenders.ts';
import { processSeconds, withPeakMemory } from '../harness/cpu.ts';
import { FIGURES, type Figure } from '../harness/figures.ts';
import { mavenClassPath } from '../harness/install.ts';
import type { BenchOptions } from '../harness/options.ts';
import { GENERATOR_CORE, type SpawnOptions } from '../harness/process.ts';
import type { Measurement } from '../harness/report.ts';
import { sum } from '../harness/stats.ts';
import { recordVersion } from '../harness/versions.ts';
import { phaseBetween, readUsage, type Phase, type Reading, type Run } from '../load/job.ts';
import { pidsOf, type Contender, type Server } from '../server/server.ts';
import { latencyPercentile, parseInterval, type Interval } from './perftest-output.ts';

const VERSION = '2.22.1';
/** For each server. PerfTest's JVM compiles on the core that it runs on. */
const WARM_UP_SECONDS = { quick: 3, full: 10 };
const TIMED_SECONDS_MIN = 2;
/** A server has kept up if it delivered this share of a fixed rate. */
const SUSTAINED_SHARE_MIN = 0.95;

export interface Scenario {
  readonly title: string;
  readonly flags: readonly string[];
  /** The queues that the flags declare. They are deleted after each turn. */
  readonly queues?: readonly string[];
  /** The fixed publishing rate, if there is one. */
  readonly rate?: number;
  /** A row for each, with its target. */
  readonly figures: readonly (readonly [Figure, number?])[];
  /** The folder that the flags' file names are relative to. */
  readonly cwd?: string;
}

/** Downloads PerfTest on first use, and throws if that fails. */
export function perfTestProcess(): SpawnOptions {
  recordVersion('PerfTest', VERSION);
  const classPath = mavenClassPath(`com.rabbitmq:perf-test:${VERSION}`);
  return { ...javaTools(['-cp', classPath]), core: GENERATOR_CORE };
}

export function comparePerfTest(
  id: string,
  scenario: Scenario,
  [ours, peer]: readonly [Contender, Contender],
  options: BenchOptions,
): Promise<Measurement> {
  const columns = scenario.figures.map(([figure, target]): Column => ({
    measure: `${scenario.title}, ${FIGURES[figure].title}`,
    phase: 0,
    figure,
    against: { [peer.name]: target },
  }));
  // A cluster shares all cores with its client.
  const jvm = {
    ...perfTestProcess(),
    cwd: scenario.cwd,
    ...(ours.isCluster === true && { core: undefined }),
  };
  return withClient(jvm, (client) =>
    compareServers(
      {
        id,
        columns,
        contenders: contendersOf(ours, [peer], options),
        clientWarmUpSeconds: WARM_UP_SECONDS[options.quick ? 'quick' : 'full'],
        takeTurn: (server) =>
          takeTurn(client, server, scenario, Math.max(TIMED_SECONDS_MIN, Math.ceil(options.seconds))),
      },
      options,
    ),
  );
}

async function takeTurn(
  client: ClientProcess,
  server: Server,
  scenario: Scenario,
  seconds: number,
): Promise<Run> {
  const { title, flags, queues = [], rate } = scenario;
  const { intervals, peakMiB } = await runPerfTest(client, server, [...flags, '--time', String(seconds + 1)]);
  await deleteQueues(server, queues);
  const phase = { ...timedPhase(title, intervals), peakMiB };
  if (rate !== undefined && phase.perSecond < rate * SUSTAINED_SHARE_MIN)
    throw new Error(`it delivered only ${phase.perSecond.toFixed(0)} messages a second`);
  return { phases: [phase] };
}

export async function deleteQueues({ ports }: Server, queues: readonly string[]): Promise<void> {
  const connection = await AmqpConnection.open({ port: ports['amqp'] ?? 0 });
  try {
    for (const queue of queues) await connection.deleteQueue(queue);
  } finally {
    connection.close();
  }
}

/** An interval, with the usage at its end. */
type Sampled = Interval & Reading;

/** Runs PerfTest until a limit in `flags` is reached. Bodies are 1 KiB unless `flags` sets them. */
export async function runPerfTest(
  client: ClientProcess,
  server: Server,
  flags: readonly string[],
): Promise<{ intervals: Sampled[]; peakMiB: number }> {
  const pids = pidsOf(server);
  const ports = server.cluster?.amqpPorts ?? [server.ports['amqp']];
  const command = [
    'com.rabbitmq.perf.PerfTest',
    ...['--uris', ports.map((port) => `amqp://guest:guest@127.0.0.1:${String(port)}`).join()],
    ...(flags.includes('--size') || flags.includes('--body') ? [] : ['--size', String(BODY_BYTES)]),
    ...flags,
  ];
  const intervals: Sampled[] = [];
  const { peakMiB } = await withPeakMemory(pids, () =>
    client.ask(command.join('\t'), (line) => {
      const interval = parseInterval(line);
      if (interval === undefined) return;
      // The previous test in this process may print its last interval after it has ended.
      if (interval.time < (intervals.at(-1)?.time ?? 0)) intervals.length = 0;
      intervals.push({ ...interval, ...readUsage(pids, processSeconds(client.pid)) });
    }),
  );
  return { intervals, peakMiB };
}

/** The first interval is left out, because the windows of unconfirmed and prefetched messages fill up in it. */
function timedPhase(name: string, [start, ...timed]: readonly Sampled[]): Phase {
  const end = timed.at(-1);
  if (start === undefined || end === undefined)
    throw new Error('PerfTest printed no figures after its first second');
  const received = sum(
    timed.map((one, at) => one.receivedPerSecond * (one.time - (timed[at - 1] ?? start).time)),
  );
  return {
    ...phaseBetween(name, received, start, end),
    perSecond: received / (end.time - start.time),
    latencyMs: { p50: latencyPercentile(timed, 0.5), p99: latencyPercentile(timed, 0.99) },
  };
}
