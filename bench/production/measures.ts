import type { Column } from '../harness/comparison.ts';
import { contendersOf } from '../harness/contenders.ts';
import { FIGURES } from '../harness/figures.ts';
import type { BenchOptions } from '../harness/options.ts';
import { type Measurement } from '../harness/report.ts';
import type { RealMeasure } from '../real/measures.ts';
import { securedKafka } from '../server/kafka.ts';
import { securedMosquitto } from '../server/mosquitto.ts';
import { securedRabbitmq } from '../server/rabbitmq.ts';
import type { Contender } from '../server/server.ts';
import { securedPolymq } from './polymq.ts';
import { FIXED_RATE, MQTT_ROOT, PREFIX, USER } from './shape.ts';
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
const LOGINS: readonly Shown[] = [
  { figure: 'time', phase: 0, title: 'time to let all clients in' },
  { figure: 'cpu', phase: 0, title: 'server CPU time of a login' },
];

/** Rows with TLS, logins and 1,000 connections. */
export const PRODUCTION_MEASURES: readonly RealMeasure[] = WORKLOADS.map((workload): RealMeasure => ({
  id: `production-${workload.protocol}`,
  slow: true,
  run: (id, options) => measureWorkload(id, workload, options),
}));

function measureWorkload(id: string, workload: Workload, options: BenchOptions): Promise<Measurement> {
  const { peer } = workload;
  const ours = securedPolymq(options.profile !== undefined);
  const contenders = contendersOf(ours, peer ? [peer] : [], options);
  const columns = columnsOf(TRAFFIC, workload);
  const loginColumns = columnsOf(LOGINS, workload);
  return compareInShape({ ...workload, id, columns, loginColumns, contenders }, options);
}

function columnsOf(shown: readonly Shown[], { title: subject, peer }: Workload): Column[] {
  return shown.map(({ figure, phase, title = FIGURES[figure].title }) => ({
    measure: `${subject} with TLS, 1,000 clients, ${title}`,
    figure,
    phase,
    // A peer has no main thread.
    against: peer && figure !== 'mainCpu' ? { [peer.name]: undefined } : {},
  }));
}
