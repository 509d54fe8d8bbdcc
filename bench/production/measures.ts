import type { Column } from '../harness/comparison.js';
import { contendersOf } from '../harness/contenders.js';
import { FIGURES } from '../harness/figures.js';
import type { BenchOptions } from '../harness/options.js';
import { BASELINE, type Measurement } from '../harness/report.js';
import type { RealMeasure } from '../real/measures.js';
import { securedRabbitmq } from '../server/rabbitmq.js';
import type { Contender } from '../server/server.js';
import { securedPolymq } from './polymq.js';
import { FIXED_RATE, PREFIX, USER } from './shape.js';
import { compareInShape, PHASES, type Shape } from './turns.js';

const WITHOUT_THREADS = 'no-threads';
const WITH_THREADS = 'io-threads';

interface Workload extends Pick<Shape, 'protocol' | 'listener'> {
  readonly title: string;
  /** Only a peer with TLS takes part. */
  readonly peer?: Contender;
}

const WORKLOADS: readonly Workload[] = [
  { protocol: 'amqp', title: 'AMQP', listener: 'amqps', peer: securedRabbitmq(USER, PREFIX) },
];

interface Shown extends Pick<Column, 'figure' | 'phase'> {
  /** Default: the figure's. */
  readonly title?: string;
}

const TRAFFIC: readonly Shown[] = [
  { figure: 'rate', phase: PHASES.fullRate },
  { figure: 'cpu', phase: PHASES.fullRate },
  { figure: 'mainCpu', phase: PHASES.fullRate },
  { figure: 'p99', phase: PHASES.fixedRate, title: `p99 latency at ${String(FIXED_RATE)} msg/s` },
  { figure: 'memory', phase: PHASES.fullRate },
];
const LOGINS: readonly Shown[] = [
  { figure: 'time', phase: 0, title: 'time to let all clients in' },
  { figure: 'cpu', phase: 0, title: 'server CPU time of a login' },
];

/** Rows with TLS, logins and 1,000 connections. */
export const PRODUCTION_MEASURES: readonly RealMeasure[] = WORKLOADS.map((workload) => ({
  id: `production-${workload.protocol}`,
  slow: true,
  run: (id, options) => measureWorkload(id, workload, options),
}));

function measureWorkload(id: string, workload: Workload, options: BenchOptions): Promise<Measurement> {
  const { peer } = workload;
  const { ioThreads } = options;
  const isProfiled = options.profile !== undefined;
  const contenders = contendersOf(securedPolymq(WITHOUT_THREADS, 0, isProfiled), peer ? [peer] : [], options);
  if (ioThreads > 0) contenders.push(securedPolymq(WITH_THREADS, ioThreads, isProfiled));
  const columns = columnsOf(TRAFFIC, workload, ioThreads);
  const loginColumns = columnsOf(LOGINS, workload, ioThreads);
  return compareInShape({ ...workload, id, columns, loginColumns, contenders }, options);
}

function columnsOf(shown: readonly Shown[], { title, peer }: Workload, ioThreads: number): Column[] {
  const subject = `${title} with TLS, 1,000 clients`;
  const columnOf = (prefix: string, { figure, phase, title = FIGURES[figure].title }: Shown) => ({
    measure: `${prefix}, ${title}`,
    figure,
    phase,
  });
  const withoutThreads = shown.map((one) => ({
    ...columnOf(subject, one),
    // A peer has no main thread.
    against: peer && one.figure !== 'mainCpu' ? { [peer.name]: undefined } : {},
  }));
  const withThreads = shown.map((one) => ({
    ...columnOf(`${subject}, ${describeThreads(ioThreads)}`, one),
    ours: WITH_THREADS,
    against: { [WITHOUT_THREADS]: undefined, [BASELINE]: undefined },
  }));
  return ioThreads > 0 ? [...withoutThreads, ...withThreads] : withoutThreads;
}

function describeThreads(count: number): string {
  return count === 1 ? '1 I/O thread' : `${String(count)} I/O threads`;
}
