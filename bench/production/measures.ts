import type { Column } from '../harness/comparison.ts';
import { contendersOf } from '../harness/contenders.ts';
import { FIGURES } from '../harness/figures.ts';
import type { BenchOptions } from '../harness/options.ts';
import { BASELINE, type Measurement } from '../harness/report.ts';
import type { RealMeasure } from '../real/measures.ts';
import { securedKafka } from '../server/kafka.ts';
import { securedMosquitto } from '../server/mosquitto.ts';
import { securedRabbitmq } from '../server/rabbitmq.ts';
import type { Contender } from '../server/server.ts';
import { describeThreads, securedPolymq, WITH_THREADS, WITHOUT_THREADS } from './polymq.ts';
import { FIXED_RATE, MQTT_ROOT, PREFIX, USER } from './shape.ts';
import { measureThreadShares } from './thread-shares.ts';
import { compareInShape, PHASES, type Shape } from './turns.ts';

interface Workload extends Pick<Shape, 'protocol' | 'listener'> {
  readonly title: string;
  /** Only a peer with TLS takes part. */
  readonly peer?: Contender;
}

const WORKLOADS: readonly Workload[] = [
  { protocol: 'amqp', title: 'AMQP', listener: 'amqps', peer: securedRabbitmq(USER, PREFIX) },
  { protocol: 'sqs', title: 'SQS', listener: 'aws' },
  { protocol: 'pubsub', title: 'Pub/Sub', listener: 'gcp' },
  { protocol: 'kafka', title: 'Kafka', listener: 'kafka-tls', peer: securedKafka(USER, PREFIX) },
  { protocol: 'mqtt', title: 'MQTT', listener: 'mqtts', peer: securedMosquitto(USER, MQTT_ROOT) },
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
const ESTIMATE: Shown = { figure: 'threadLimit', phase: PHASES.fullRate };
const LOGINS: readonly Shown[] = [
  { figure: 'time', phase: 0, title: 'time to let all clients in' },
  { figure: 'cpu', phase: 0, title: 'server CPU time of a login' },
];

/** Rows with TLS, logins and 1,000 connections. */
export const PRODUCTION_MEASURES: readonly RealMeasure[] = [
  ...WORKLOADS.map((workload): RealMeasure => ({
    id: `production-${workload.protocol}`,
    slow: true,
    run: (id, options) => measureWorkload(id, workload, options),
  })),
  { id: 'production-threads', slow: true, run: measureThreadShares },
];

function measureWorkload(id: string, workload: Workload, options: BenchOptions): Promise<Measurement> {
  const { peer } = workload;
  const { ioThreads } = options;
  const isProfiled = options.profile !== undefined;
  const contenders = contendersOf(securedPolymq(WITHOUT_THREADS, 0, isProfiled), peer ? [peer] : [], options);
  if (ioThreads > 0) contenders.push(securedPolymq(WITH_THREADS, ioThreads, isProfiled));
  const columns = [
    ...ownColumns(TRAFFIC, workload),
    ...threadColumns([...TRAFFIC, ESTIMATE], workload, ioThreads),
  ];
  const loginColumns = [...ownColumns(LOGINS, workload), ...threadColumns(LOGINS, workload, ioThreads)];
  return compareInShape({ ...workload, id, columns, loginColumns, contenders }, options);
}

function ownColumns(shown: readonly Shown[], { title, peer }: Workload): Column[] {
  return shown.map((one) => ({
    ...columnOf(`${title} with TLS, 1,000 clients`, one),
    // A peer has no main thread.
    against: peer && one.figure !== 'mainCpu' ? { [peer.name]: undefined } : {},
  }));
}

function threadColumns(shown: readonly Shown[], { title }: Workload, ioThreads: number): Column[] {
  if (ioThreads === 0) return [];
  return shown.map((one) => ({
    ...columnOf(`${title} with TLS, 1,000 clients, ${describeThreads(ioThreads)}`, one),
    ours: WITH_THREADS,
    against: { [WITHOUT_THREADS]: undefined, [BASELINE]: undefined },
  }));
}

function columnOf(
  subject: string,
  { figure, phase, title = FIGURES[figure].title }: Shown,
): Omit<Column, 'against'> {
  return { measure: `${subject}, ${title}`, figure, phase };
}
