import { once } from 'node:events';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { BODY_BYTES } from '../client/body.js';
import { processSeconds, residentMiB } from '../harness/cpu.js';
import { mavenClassPath } from '../harness/install.js';
import { Child, GENERATOR_CORE } from '../harness/process.js';
import { sum } from '../harness/stats.js';
import { recordVersion } from '../harness/versions.js';
import type { Usage } from './notes.js';
import { latencyPercentile, parseInterval, type Interval } from './perftest-output.js';

const VERSION = '2.22.1';
const MEMORY_SAMPLE_MS = 200;
/** PerfTest is killed when it runs this much longer than planned. */
const OVERRUN_SECONDS_MAX = 180;

/** An interval, with the CPU seconds that both processes had used at its end. */
interface Sampled extends Interval {
  readonly serverSeconds: number;
  readonly clientSeconds: number;
}

/** The AMQP port of each node, and all processes that serve them. */
export interface Nodes {
  readonly ports: readonly number[];
  readonly pids: readonly number[];
}

export interface PerfTestRun {
  readonly intervals: readonly Sampled[];
  readonly peakMiB: number;
}

export interface PerfTestFigures extends Usage {
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly peakMiB: number;
}

/** Downloads PerfTest on first use, and throws if that fails. */
export function perfTestClassPath(): string {
  recordVersion('PerfTest', VERSION);
  return mavenClassPath(`com.rabbitmq:perf-test:${VERSION}`);
}

/** Runs PerfTest for `seconds`, or until the limits in `flags` are reached. Bodies are 1 KiB unless `flags` sets them. */
export async function runPerfTest(
  { ports, pids }: Nodes,
  flags: readonly string[],
  seconds?: number,
  cwd?: string,
): Promise<PerfTestRun> {
  const child = new Child({
    command: 'java',
    cwd,
    // The output is parsed, so it must not depend on the locale.
    args: [
      '-Duser.language=en',
      '-Duser.country=US',
      '-cp',
      perfTestClassPath(),
      'com.rabbitmq.perf.PerfTest',
    ].concat(
      ['--uris', ports.map((port) => `amqp://guest:guest@127.0.0.1:${String(port)}`).join()],
      flags.includes('--size') || flags.includes('--body') ? [] : ['--size', String(BODY_BYTES)],
      seconds === undefined ? [] : ['--time', String(seconds)],
      flags,
    ),
    // A cluster shares all cores with its client.
    core: ports.length === 1 ? GENERATOR_CORE : undefined,
  });
  const intervals: Sampled[] = [];
  createInterface(child.process.stdout as Readable).on('line', (line) => {
    const interval = parseInterval(line);
    if (interval === undefined) return;
    intervals.push({
      ...interval,
      serverSeconds: sum(pids.map(processSeconds)),
      clientSeconds: processSeconds(child.pid),
    });
  });
  let peakMiB = 0;
  const sampler = setInterval(
    () => (peakMiB = Math.max(peakMiB, sum(pids.map(residentMiB)))),
    MEMORY_SAMPLE_MS,
  );
  const limit = setTimeout(() => child.kill(), ((seconds ?? 0) + OVERRUN_SECONDS_MAX) * 1000);
  try {
    const [code, signal] = (await once(child.process, 'close')) as [number | null, string | null];
    if (code !== 0)
      throw new Error(`PerfTest exited with ${String(code ?? signal)}: ${child.output.slice(-300)}`);
    return { intervals, peakMiB };
  } finally {
    clearInterval(sampler);
    clearTimeout(limit);
  }
}

/** The figures of the intervals after the warm-up. Peak memory is that of the whole run. */
export function figuresOf({ intervals, peakMiB }: PerfTestRun, warmUpSeconds: number): PerfTestFigures {
  // The last interval of the warm-up marks where the timed ones begin.
  const [start, ...timed] = intervals.filter(({ time }) => Math.round(time) >= warmUpSeconds);
  const end = timed.at(-1);
  if (start === undefined || end === undefined)
    throw new Error('PerfTest printed no figures after the warm-up');
  const seconds = end.time - start.time;
  const received = timed.reduce(
    (total, one, at) => total + one.receivedPerSecond * (one.time - (timed[at - 1] ?? start).time),
    0,
  );
  return {
    perSecond: received / seconds,
    serverCores: (end.serverSeconds - start.serverSeconds) / seconds,
    clientCores: (end.clientSeconds - start.clientSeconds) / seconds,
    p50Ms: latencyPercentile(timed, 0.5),
    p99Ms: latencyPercentile(timed, 0.99),
    peakMiB,
  };
}
