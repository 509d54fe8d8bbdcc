import type { Phase, Run } from '../load/job.ts';
import { median, sum } from './stats.ts';

/** A client that uses this much of its core limits the rate. */
const SATURATED_CORES = 0.9;
/** A note leaves out the threads that use less. */
const BUSY_THREAD_CORES = 0.01;

/** What a row can report about a phase. Less is better for all but the rates. */
export const FIGURES = {
  rate: { title: 'rate', unit: 'msg/s', of: (phase: Phase) => phase.perSecond },
  cpu: {
    title: 'server CPU time',
    unit: 'µs',
    of: (phase: Phase) => (phase.serverCores / phase.perSecond) * 1e6,
  },
  mainCpu: {
    title: 'CPU time of the main thread',
    unit: 'µs',
    of: (phase: Phase) => ((phase.threadCores?.main ?? Number.NaN) / phase.perSecond) * 1e6,
  },
  /** The rate at which the busiest thread would fill a core, if a message cost every thread the same there. */
  threadLimit: {
    title: 'estimated rate with a core for each thread',
    unit: 'msg/s',
    of: ({ perSecond, threadCores }: Phase) =>
      threadCores ? perSecond / Math.max(threadCores.main, ...threadCores.others) : Number.NaN,
  },
  p50: { title: 'p50 latency', unit: 'ms', of: (phase: Phase) => phase.latencyMs?.p50 ?? Number.NaN },
  p99: { title: 'p99 latency', unit: 'ms', of: (phase: Phase) => phase.latencyMs?.p99 ?? Number.NaN },
  memory: { title: 'peak memory', unit: 'MiB', of: (phase: Phase) => phase.peakMiB ?? Number.NaN },
  time: { title: 'time', unit: 'ms', of: (phase: Phase) => phase.seconds * 1000 },
} as const;

export type Figure = keyof typeof FIGURES;

/** A run that only has a duration, such as a start. */
export function timedRun(name: string, ms: number): Run {
  const unknown = { perSecond: Number.NaN, serverCores: Number.NaN, generatorCores: Number.NaN };
  return { phases: [{ name, messages: 0, seconds: ms / 1000, otherCores: Number.NaN, ...unknown }] };
}

/** Reports lost messages, and the CPU use that shows which side was the bottleneck. */
export function describeRuns(runs: readonly Run[], phase: number): string {
  const phases = runs.flatMap((run) => run.phases[phase] ?? []);
  if (phases.every(({ serverCores }) => Number.isNaN(serverCores)))
    return `${phases.map(({ seconds }) => Math.round(seconds * 1000)).join(' ')} ms`;
  const cores = (name: 'serverCores' | 'generatorCores' | 'otherCores'): number =>
    median(phases.map((one) => one[name]));
  const [server, client, other] = [cores('serverCores'), cores('generatorCores'), cores('otherCores')];
  return [
    ...describeCounts(runs),
    `cores: server ${server.toFixed(2)} client ${client.toFixed(2)} other ${other.toFixed(2)}`,
    ...describeThreads(phases),
    ...(client >= SATURATED_CORES ? ['the client was the bottleneck'] : []),
  ].join(', ');
}

function describeThreads(phases: readonly Phase[]): string[] {
  const all = phases.flatMap(({ threadCores }) => threadCores ?? []);
  const others = (all[0]?.others ?? []).map((_, at) => median(all.map((one) => one.others[at] ?? 0)));
  const busy = others.filter((cores) => cores >= BUSY_THREAD_CORES).map((cores) => cores.toFixed(2));
  if (busy.length === 0) return [];
  return [`threads: main ${median(all.map(({ main }) => main)).toFixed(2)} others ${busy.join(' ')}`];
}

function describeCounts(runs: readonly Run[]): string[] {
  if (runs.every(({ counts }) => counts === undefined)) return [];
  const lost = sum(runs.map(({ counts, drained }) => (drained === true ? (counts?.lost ?? 0) : 0)));
  const duplicated = sum(runs.map(({ counts }) => counts?.duplicated ?? 0));
  const foreign = sum(runs.map(({ counts }) => counts?.foreign ?? 0));
  if (lost + duplicated + foreign > 0) return [`LOST ${lost} DUPLICATED ${duplicated} FOREIGN ${foreign}`];
  return [runs.every(({ drained }) => drained) ? 'exact' : 'no duplicates, not drained'];
}
