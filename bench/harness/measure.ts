import { median } from './stats.js';
import { benchModule, PRODUCT_FLAGS } from './paths.js';
import { acquire, type AcquiredServer } from './pool.js';
import { Child, GENERATOR_CORE } from './process.js';
import type { BenchOptions } from './options.js';
import { failed, type JobResult, type LoadJob, type Phase, type Run } from '../load/job.js';
import type { Contender, Server } from '../server/server.js';

const WARM_UP_SECONDS = 3;
/** A JVM that has run another load only has to compile the code that this load adds. */
const SECOND_WARM_UP_SHARE = 0.15;
/** A drain is abandoned after this time. */
const DRAIN_SECONDS_MAX = 20;
/** A send phase also ends here, so that backlogs are comparable and fit into the memory of the peers. */
const MESSAGES_MAX = 200_000;
/** Enough for all runs of the slowest measurement on a busy machine. */
const WORKER_SECONDS_MAX = 1800;

/** The runs of one load against one contender. */
export interface Measured extends JobResult {
  readonly contender: string;
  readonly load: string;
}

export interface MeasureRequest {
  readonly contender: Contender;
  readonly load: string;
  /** The listener that the load connects to. */
  readonly wire: string;
  readonly options: BenchOptions;
  readonly drainSecondsMax?: number | undefined;
  readonly messagesMax?: number | undefined;
}

/**
 * Starts the contenders, runs their loads in a worker process, and stops them. The runs alternate, so that a drift in
 * the machine's speed affects all alike. Returns one result for each request, in order. A failed one has no runs.
 */
export async function measure(requests: readonly MeasureRequest[]): Promise<Measured[]> {
  const results = new Map<MeasureRequest, JobResult | undefined>();
  const jobs = new Map<MeasureRequest, LoadJob>();
  const servers: Server[] = [];
  for (const request of requests) {
    try {
      const absent = request.contender.absent();
      if (absent !== undefined) throw new Error(`skipped: ${absent}`);
      const server = await acquire(request.contender);
      servers.push(server);
      jobs.set(request, jobOf(request, server));
    } catch (error) {
      results.set(request, failed(error));
    }
  }
  const args = [benchModule('load/worker.js'), JSON.stringify([...jobs.values()])];
  const done = await runJson<readonly JobResult[]>(args, GENERATOR_CORE).catch((error: unknown) =>
    requests.map(() => failed(error)),
  );
  for (const [at, request] of [...jobs.keys()].entries()) results.set(request, done[at]);
  for (const server of servers) await server.stop();
  return requests.map((request) => ({
    contender: request.contender.name,
    load: request.load,
    runs: [],
    ...results.get(request),
  }));
}

function jobOf(request: MeasureRequest, server: AcquiredServer): LoadJob {
  const { contender, load, options } = request;
  const port = server.ports[request.wire];
  if (port === undefined) throw new Error(`no ${request.wire} port among ${JSON.stringify(server.ports)}`);
  return {
    load,
    port,
    serverPid: server.pid,
    seconds: options.seconds,
    warmUpSeconds: (contender.warmUpSeconds ?? WARM_UP_SECONDS) * (server.isWarm ? SECOND_WARM_UP_SHARE : 1),
    runs: options.runs,
    repeatsDisturbedRuns: !options.quick && contender.isCluster !== true,
    messagesMax: request.messagesMax ?? MESSAGES_MAX,
    drainSecondsMax: request.drainSecondsMax ?? DRAIN_SECONDS_MAX,
  };
}

/** Runs a module of the bench and reads the JSON it prints last. */
export async function runJson<T>(args: readonly string[], core: number | undefined): Promise<T> {
  const child = new Child({ command: process.execPath, args: [...PRODUCT_FLAGS, ...args], core });
  let text = '';
  child.process.stdout?.on('data', (chunk: Buffer) => (text += chunk.toString('utf8')));
  const timer = setTimeout(() => child.process.kill('SIGKILL'), WORKER_SECONDS_MAX * 1000);
  const code = await new Promise<number | null>((resolve) => child.process.once('close', resolve));
  clearTimeout(timer);
  if (code !== 0) throw new Error(`the load ended with ${String(code)}: ${child.output.slice(-1500).trim()}`);
  return JSON.parse(text.trim().split('\n').at(-1) ?? '') as T;
}

/** Median rate of a phase over all runs; undefined without runs. */
export function rate(measured: Measured, phase: number): number | undefined {
  const phases = phasesOf(measured, phase);
  return phases.length === 0 ? undefined : median(phases.map((one) => one.perSecond));
}

/** The server's median CPU time for each message. Unlike the rate, it hardly depends on what else runs on the machine. */
export function serverMicros(measured: Measured, phase: number): number {
  return median(phasesOf(measured, phase).map((one) => (one.serverCores / one.perSecond) * 1_000_000));
}

/** Median of a latency of a phase over all runs. */
export function latency(measured: Measured, phase: number, which: 'p50' | 'p99'): number | undefined {
  const values = phasesOf(measured, phase).map((one) => one.latencyMs?.[which] ?? Number.NaN);
  return values.length === 0 ? undefined : median(values);
}

function phasesOf(measured: Measured, phase: number): Phase[] {
  return measured.runs.map((run) => run.phases[phase]).filter((one) => one !== undefined);
}

/** Reports failures, lost messages, and the CPU use that shows which side was the bottleneck. */
export function noteOf(measured: Measured, phase: number): string {
  if (measured.failure !== undefined)
    return `${measured.contender}: ${measured.failure.split('\n')[0] ?? ''}`;
  const sum = (of: (run: Run) => number) => measured.runs.reduce((total, run) => total + of(run), 0);
  const lost = sum((run) => (run.drained ? run.counts.lost : 0));
  const duplicated = sum((run) => run.counts.duplicated);
  const foreign = sum((run) => run.counts.foreign);
  const notes: string[] = [];
  if (lost + duplicated + foreign > 0) {
    notes.push(`LOST ${String(lost)} DUPLICATED ${String(duplicated)} FOREIGN ${String(foreign)}`);
  } else {
    notes.push(measured.runs.every((run) => run.drained) ? 'exact' : 'no duplicates, not drained');
  }
  const phases = phasesOf(measured, phase);
  const cores = (of: (one: Phase) => number) => median(phases.map(of)).toFixed(2);
  notes.push(
    `cores: server ${cores((one) => one.serverCores)} generator ${cores((one) => one.generatorCores)} other ${cores((one) => one.otherCores)}`,
  );
  notes.push(`server ${serverMicros(measured, phase).toFixed(1)} µs a message`);
  return `${measured.contender}: ${notes.join(', ')}`;
}
