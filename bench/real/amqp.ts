import { setTimeout as sleep } from 'node:timers/promises';
import { AmqpConnection } from '../client/amqp.js';
import { residentMiB } from '../harness/cpu.js';
import type { BenchOptions } from '../harness/options.js';
import type { Row } from '../harness/report.js';
import { median } from '../harness/stats.js';
import { wanted } from '../harness/wires.js';
import { polymq } from '../server/polymq.js';
import { rabbitmq } from '../server/rabbitmq.js';
import type { Contender, Server } from '../server/server.js';
import { microsPerMessage, reasonOf, usageNote } from './notes.js';
import { figuresOf, perfTestClassPath, runPerfTest, type Nodes, type PerfTestFigures } from './perftest.js';

const EQUAL_RATE = 5000;
/** A server has kept up if it delivered this share of the equal rate. */
const SUSTAINED_SHARE_MIN = 0.95;
/** For PerfTest's JVM, which compiles on the core that it runs on. */
const WARM_UP_SECONDS = { quick: 4, full: 8 };
const QUICK_TIMED_SECONDS = 4;

const BACKLOG_MESSAGES = 300_000;
const REST_SECONDS = 60;
const DRAINED_MIB_MAX = 150;

const QUEUE = 'perftest';
const NAMED_QUEUE = ['--queue', QUEUE, '--auto-delete', 'false'];
const DURABLE = ['--flag', 'persistent', '--confirm', '1000', '--qos', '1000'];

interface Column {
  readonly title: string;
  readonly unit: string;
  readonly figure: keyof PerfTestFigures;
  readonly target?: Row['target'];
}

const PEAK: Column = { title: 'peak memory', unit: 'MiB', figure: 'peakMiB' };
const FULL_SPEED: readonly Column[] = [
  { title: 'rate', unit: 'msg/s', figure: 'perSecond', target: { kind: 'at-least', value: 3 } },
  { title: 'p50 latency', unit: 'ms', figure: 'p50Ms', target: { kind: 'at-most', value: 0.5 } },
  { title: 'p99 latency', unit: 'ms', figure: 'p99Ms', target: { kind: 'at-most', value: 0.5 } },
  PEAK,
];

interface Scenario {
  readonly title: string;
  readonly flags: readonly string[];
  readonly columns: readonly Column[];
  /** The fixed publishing rate, if there is one. */
  readonly rate?: number;
  readonly slow?: true;
  readonly headline?: true;
}

/** In the order of rising memory use, because with `--quick` one process of each server runs them all. */
const SCENARIOS: readonly Scenario[] = [
  {
    title: `PerfTest at ${EQUAL_RATE.toLocaleString('en-US')} msg/s`,
    flags: ['--rate', String(EQUAL_RATE)],
    rate: EQUAL_RATE,
    columns: [{ ...PEAK, target: { kind: 'at-most', value: 1 } }],
  },
  { title: 'PerfTest durable', flags: [...DURABLE, ...NAMED_QUEUE], columns: FULL_SPEED, headline: true },
  // Transient messages, no confirms, an acknowledgement for each message, and no prefetch limit.
  { title: 'PerfTest defaults', flags: [], columns: FULL_SPEED },
  // PerfTest's own default size.
  { title: 'PerfTest defaults, 12 bytes', flags: ['--size', '12'], columns: FULL_SPEED, slow: true },
  { title: 'PerfTest auto-ack', flags: ['--autoack'], columns: FULL_SPEED, slow: true },
];

/** The runs of one scenario on one server, or why there are none. */
interface Outcome {
  readonly server: string;
  readonly scenario: string;
  readonly runs: PerfTestFigures[];
  failure?: string;
}

/** Compares Polymq with RabbitMQ under PerfTest. The servers are new, because earlier loads would raise their memory. */
export async function measurePerfTest(id: string, options: BenchOptions) {
  perfTestClassPath();
  const scenarios = SCENARIOS.filter(({ slow, headline }) =>
    options.headline ? headline === true : !options.quick || slow !== true,
  );
  const contenders = wanted(rabbitmq, options) ? [polymq, rabbitmq] : [polymq];
  const details: Outcome[] = [];
  for (const group of options.quick ? [scenarios] : scenarios.map((scenario) => [scenario]))
    for (const contender of contenders) details.push(...(await runScenarios(contender, group, options)));
  const rows = scenarios.flatMap((scenario) => {
    const outcomes = details.filter((outcome) => outcome.scenario === scenario.title);
    const [ours, theirs] = outcomes;
    return scenario.columns.map(({ title, unit, figure, target }): Row => ({
      id,
      measure: `${scenario.title}, ${title}`,
      unit,
      ours: medianOf(ours, figure),
      against: theirs?.server ?? '',
      other: medianOf(theirs, figure),
      cpuMicros:
        figure === 'perSecond' ? { ours: medianMicros(ours), other: medianMicros(theirs) } : undefined,
      target: theirs && target,
      note: outcomes.map(noteOf).join('; '),
    }));
  });
  return { rows, details };
}

async function runScenarios(
  contender: Contender,
  scenarios: readonly Scenario[],
  options: BenchOptions,
): Promise<Outcome[]> {
  const outcomes = scenarios.map(({ title }): Outcome => ({
    server: contender.name,
    scenario: title,
    runs: [],
  }));
  const absent = contender.absent();
  if (absent !== undefined) return outcomes.map((outcome) => ({ ...outcome, failure: `skipped: ${absent}` }));
  const server = await contender.start();
  for (const [at, scenario] of scenarios.entries()) {
    const outcome = outcomes[at] as Outcome;
    try {
      while (outcome.runs.length < (options.quick ? 1 : options.runs))
        outcome.runs.push(await runOnce(server, scenario, options));
    } catch (error) {
      outcome.failure = `FAILED: ${reasonOf(error)}`;
    }
  }
  await server.stop();
  return outcomes;
}

async function runOnce(
  server: Server,
  { flags, rate }: Scenario,
  options: BenchOptions,
): Promise<PerfTestFigures> {
  const warmUp = options.quick ? WARM_UP_SECONDS.quick : WARM_UP_SECONDS.full;
  const timed = options.quick ? QUICK_TIMED_SECONDS : Math.max(2, Math.ceil(options.seconds * 2));
  const figures = figuresOf(await runPerfTest(nodeOf(server), flags, warmUp + timed), warmUp);
  if (flags.includes(QUEUE)) await deleteQueue(server);
  if (rate !== undefined && figures.perSecond < rate * SUSTAINED_SHARE_MIN)
    throw new Error(`it delivered only ${figures.perSecond.toFixed(0)} messages a second`);
  return figures;
}

async function deleteQueue({ ports }: Server): Promise<void> {
  const connection = await AmqpConnection.open({ port: ports['amqp'] ?? 0 });
  await connection.deleteQueue(QUEUE).finally(() => connection.close());
}

function medianOf(outcome: Outcome | undefined, figure: keyof PerfTestFigures): number | undefined {
  if (outcome === undefined || outcome.failure !== undefined) return undefined;
  return median(outcome.runs.map((run) => run[figure]));
}

function medianMicros(outcome: Outcome | undefined): number | undefined {
  return outcome && median(outcome.runs.map(microsPerMessage));
}

function nodeOf({ ports, pid }: Server): Nodes {
  return { ports: [ports['amqp'] ?? 0], pids: [pid] };
}

function noteOf({ server, scenario, runs, failure }: Outcome): string {
  const typical = [...runs].sort((a, b) => a.perSecond - b.perSecond)[runs.length >> 1];
  return `${server}, ${scenario}: ${failure ?? (typical === undefined ? '' : usageNote(typical))}`;
}

/** Polymq's memory a minute after PerfTest has built and drained a transient and then a persistent backlog. */
export async function measureDrainedMemory(id: string) {
  perfTestClassPath();
  const server = await polymq.start();
  try {
    let peakMiB = 0;
    for (const kind of [[], DURABLE]) {
      // PerfTest ends only when it has sent, or received, this many messages.
      const fill = ['--consumers', '0', '--pmessages', String(BACKLOG_MESSAGES)];
      const drain = ['--producers', '0', '--cmessages', String(BACKLOG_MESSAGES)];
      for (const step of [fill, drain])
        peakMiB = Math.max(
          peakMiB,
          (await runPerfTest(nodeOf(server), [...kind, ...NAMED_QUEUE, ...step])).peakMiB,
        );
      // The next run declares the queue with another durability.
      if (kind !== DURABLE) await deleteQueue(server);
    }
    const mebibytesBySecond: number[] = [];
    while (mebibytesBySecond.length < REST_SECONDS) {
      await sleep(1000);
      mebibytesBySecond.push(residentMiB(server.pid));
    }
    const ours = mebibytesBySecond.at(-1);
    if (ours === 0) throw new Error('Polymq exited after the backlog was drained');
    const row: Row = {
      id,
      measure: 'Memory a minute after a backlog is drained',
      unit: 'MiB',
      ours,
      against: '',
      other: undefined,
      target: { kind: 'at-most', value: DRAINED_MIB_MAX },
      note: `${peakMiB.toFixed(0)} MiB at the peak, with ${BACKLOG_MESSAGES} messages waiting`,
    };
    return { rows: [row], details: { peakMiB, mebibytesBySecond } };
  } finally {
    await server.stop();
  }
}
