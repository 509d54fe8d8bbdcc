import { emulator } from '../server/emulator.ts';
import { fauxqs } from '../server/fauxqs.ts';
import { polymqSigned } from '../server/polymq.ts';
import { rabbitmq } from '../server/rabbitmq.ts';
import type { Contender } from '../server/server.ts';
import type { WireMeasure } from './wire-measures.ts';

function latency(name: string, wire: string, title: string, peer?: Contender): WireMeasure {
  return {
    id: `latency-${name}`,
    load: `${name}-latency`,
    wire,
    phases: [`${title} at 200 msg/s`],
    figures: ['p50', 'p99'],
    against: peer === undefined ? [] : [{ contender: peer, phase: 0 }],
  };
}

/** End-to-end latency at 200 messages per second. */
export const LATENCY_MEASURES: readonly WireMeasure[] = [
  { ...latency('sqs', 'aws', 'Signed SQS', fauxqs), ours: polymqSigned },
  latency('pubsub', 'gcp', 'Pub/Sub', emulator),
  latency('amqp', 'amqp', 'AMQP', rabbitmq),
  latency('native', 'native-grpc', 'Native gRPC'),
  { ...latency('requests', 'native-grpc', 'Native request and reply'), load: 'native-requests' },
];

/** A publisher that outruns the server itself. PerfTest cannot, because it fills its own core first. */
export const FLOOD_MEASURES: readonly WireMeasure[] = [
  {
    id: 'amqp-flood',
    slow: true,
    load: 'amqp-flood',
    wire: 'amqp',
    phases: ['AMQP unthrottled publisher'],
    figures: ['rate', 'p50', 'p99'],
    against: [{ contender: rabbitmq, phase: 0, atLeast: 3, atMost: { p50: 0.5, p99: 0.5 } }],
  },
];
