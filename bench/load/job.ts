import type { LedgerCounts } from '../client/ledger.ts';
import { machineSeconds, processSeconds } from '../harness/cpu.ts';
import { sum } from '../harness/stats.ts';

/** One turn of one server. */
export interface LoadJob {
  /** A key of `LOADS` in `load/worker.ts`. */
  readonly load: string;
  readonly port: number;
  /** The AMQP port of each node of a cluster, or else only `port`. */
  readonly nodePorts: readonly number[];
  /** The server's processes, to read their processor time. */
  readonly serverPids: readonly number[];
  /** Length of a timed phase. */
  readonly seconds: number;
  /** A send phase also ends here. */
  readonly messagesMax: number;
  /** A drain is abandoned after this time, and losses then cannot be detected. */
  readonly drainSecondsMax: number;
}

/** One timed part of a run. */
export interface Phase {
  readonly name: string;
  readonly messages: number;
  readonly seconds: number;
  readonly perSecond: number;
  readonly latencyMs?: { readonly p50: number; readonly p99: number };
  readonly peakMiB?: number;
  readonly serverCores: number;
  /** The parts of `serverCores`, with the busiest of the other threads first. */
  readonly threadCores?: { readonly main: number; readonly others: readonly number[] };
  readonly generatorCores: number;
  /** Load of everything else on the machine. */
  readonly otherCores: number;
}

/** One run of a load. */
export interface Run {
  readonly phases: readonly Phase[];
  /** Missing for a tool that does not number its messages. */
  readonly counts?: LedgerCounts;
  /** Whether everything confirmed could be received in the time given. */
  readonly drained?: boolean;
}

export type JobAnswer = Run | { readonly failure: string };

/** What one run is given. `label` is new for each run: part of the names of its queues. */
export interface RunContext {
  readonly job: LoadJob;
  readonly label: string;
}

export type Load = (context: RunContext) => Promise<Run>;

/** The time, and the CPU seconds that have been used until then. */
export interface Reading {
  readonly seconds: number;
  readonly machine: number;
  readonly server: number;
  readonly generator: number;
}

export function readUsage(serverPids: readonly number[], generator: number): Reading {
  const server = sum(serverPids.map(processSeconds));
  return { machine: machineSeconds(), server, generator, seconds: performance.now() / 1000 };
}

export function phaseBetween(name: string, messages: number, before: Reading, after: Reading): Phase {
  const seconds = after.seconds - before.seconds;
  const cores = (user: keyof Reading): number => (after[user] - before[user]) / seconds;
  return {
    name,
    messages,
    seconds,
    perSecond: messages / seconds,
    serverCores: cores('server'),
    generatorCores: cores('generator'),
    otherCores: Math.max(0, cores('machine') - cores('server') - cores('generator')),
  };
}

/** Times `work`, which gives the number of messages it handled. */
export async function phase(
  name: string,
  job: Pick<LoadJob, 'serverPids'>,
  work: () => Promise<number>,
): Promise<Phase> {
  const before = readUsage(job.serverPids, ownSeconds());
  const messages = await work();
  const seconds = performance.now() / 1000;
  return phaseBetween(name, messages, before, { ...readUsage(job.serverPids, ownSeconds()), seconds });
}

/** Several phases as one. */
export function together(phases: readonly Phase[]): Phase {
  const total = (of: (one: Phase) => number): number => sum(phases.map(of));
  const seconds = total((one) => one.seconds);
  const messages = total((one) => one.messages);
  const cores = (of: (one: Phase) => number): number => total((one) => of(one) * one.seconds) / seconds;
  return {
    name: phases[0]?.name ?? '',
    messages,
    seconds,
    perSecond: messages / seconds,
    serverCores: cores((one) => one.serverCores),
    generatorCores: cores((one) => one.generatorCores),
    otherCores: cores((one) => one.otherCores),
  };
}

function ownSeconds(): number {
  const usage = process.cpuUsage();
  return (usage.user + usage.system) / 1_000_000;
}

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Throws unless `condition`: an answer that is not what the protocol promises ends the measurement. */
export function expect(condition: boolean, what: string, answer?: unknown): asserts condition {
  if (condition) return;
  const text = answer instanceof Uint8Array ? Buffer.from(answer).toString('utf8') : JSON.stringify(answer);
  throw new Error(answer === undefined ? what : `${what}: ${text.slice(0, 400)}`);
}

/** Calls `send` at `perSecond` for `seconds`. Late ticks are made up for, so that the rate holds. */
export async function paced(perSecond: number, seconds: number, send: () => void): Promise<void> {
  const start = performance.now();
  const total = Math.floor(perSecond * seconds);
  for (let done = 0; done < total;) {
    const due = Math.min(total, Math.floor(((performance.now() - start) / 1000) * perSecond) + 1);
    for (; done < due; done++) send();
    await sleep(1);
  }
}

/** Waits until `done` or the time is over; gives whether it was done. */
export async function waitUntil(done: () => boolean, secondsMax: number): Promise<boolean> {
  const end = performance.now() + secondsMax * 1000;
  while (!done()) {
    if (performance.now() > end) return false;
    await sleep(1);
  }
  return true;
}
