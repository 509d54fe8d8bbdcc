import {
  clusterOther,
  clusterOwner,
  gateway,
  gatewayApart,
  ownerApart,
  natsCluster,
  soleOwner,
} from '../server/cluster.ts';
import { elasticmq } from '../server/elasticmq.ts';
import { emulator } from '../server/emulator.ts';
import { bareSqs, http2Echo, httpEcho } from '../server/echo.ts';
import { fauxqs, fauxqsSqlite } from '../server/fauxqs.ts';
import { mosquitto } from '../server/mosquitto.ts';
import { nats, natsSync } from '../server/nats.ts';
import {
  ownAmqp,
  polymqDev,
  polymqSigned,
  polymqTraced,
  polymqTracedContent,
  untraced,
} from '../server/polymq.ts';
import { rabbitmq, rabbitmqStomp } from '../server/rabbitmq.ts';
import type { Contender } from '../server/server.ts';
import type { Figure } from './figures.ts';

/** One comparison with a peer. */
export interface Against {
  readonly contender: Contender;
  /** The peer's load, if it speaks another protocol. */
  readonly load?: string;
  /** The listener of that load, if it differs too. */
  readonly wire?: string;
  /** Index into the load's phases. */
  readonly phase: number;
  /** The target for Polymq's rate divided by the peer's. */
  readonly atLeast?: number;
  /** The targets for the ratios of the other figures. */
  readonly atMost?: Partial<Record<Figure, number>>;
}

export interface WireMeasure {
  readonly id: string;
  readonly load: string;
  /** The listener that the load connects to. */
  readonly wire: string;
  /** Default: one durable node. */
  readonly ours?: Contender;
  /** A second configuration of Polymq for the first phase. Its `target` replaces those in `against`, for its figure (default: the rate). */
  readonly variant?: {
    readonly contender: Contender;
    readonly title: string;
    readonly figure?: Figure;
    readonly target: number;
  };
  /** The title of each phase of the load. */
  readonly phases: readonly string[];
  /** The rows of each phase. Default: one for the rate, under the phase's title. */
  readonly figures?: readonly Figure[];
  readonly against: readonly Against[];
  /** The npm package of a real client. */
  readonly library?: string;
  /** Every turn has a new server, so the rows show its first seconds. */
  readonly isCold?: true;
  /** Left out of `--quick`. */
  readonly slow?: true;
  /** A send phase also ends after this many messages. */
  readonly messagesMax?: number;
}

const ownSns: Contender = { ...polymqSigned, name: 'own-sns' };

const TRACED_RATIO_MIN = 0.75;

/** A load with every message traced, compared with the same load untraced. Bodies are kept when they are sent, in the first phase. */
function traced(load: string, wire: string, phases: readonly [string, ...string[]]): WireMeasure {
  return {
    id: `trace-${load}`,
    load,
    wire,
    ours: polymqTraced,
    phases: phases.map((phase) => `${phase}, traced`),
    variant: {
      contender: polymqTracedContent,
      title: `${phases[0]}, traced with bodies`,
      target: TRACED_RATIO_MIN,
    },
    against: phases.map((_, phase) => ({ contender: untraced, phase, atLeast: TRACED_RATIO_MIN })),
  };
}

/** SQS sends on 16 connections. No server checks signatures, which is the default of all three. */
function sqsSend(id: string, title: string, durableAtLeast: number): WireMeasure {
  return {
    id,
    load: id,
    wire: 'aws',
    phases: [`${title}, durable`],
    variant: { contender: polymqDev, title: `${title}, \`dev\``, target: 1.5 },
    against: [
      { contender: fauxqs, phase: 0, atLeast: durableAtLeast },
      { contender: elasticmq, phase: 0 },
    ],
  };
}

/** The throughput rows of the main comparisons. */
export const MAIN_MEASURES: readonly WireMeasure[] = [
  {
    id: 'amqp-both',
    load: 'amqp-both',
    wire: 'amqp',
    phases: ['AMQP publish with confirms while consuming'],
    against: [{ contender: rabbitmq, phase: 0, atLeast: 10 }],
  },
  sqsSend('sqs-single', 'SQS single sends', 1.2),
  sqsSend('sqs-batch', 'SQS batches of ten', 1),
  {
    id: 'pubsub-publish100',
    load: 'pubsub-publish100',
    wire: 'gcp',
    phases: ['Pub/Sub publish in batches of 100', 'Pub/Sub StreamingPull and acknowledge'],
    against: [
      { contender: emulator, phase: 0 },
      { contender: emulator, phase: 1 },
    ],
  },
  {
    id: 'native-both',
    load: 'native-both',
    wire: 'native-grpc',
    phases: ['Native send while receiving'],
    against: [
      { contender: nats, load: 'nats-both', phase: 0 },
      { contender: natsSync, load: 'nats-both', phase: 0 },
    ],
  },
];

/** The other throughput rows. */
export const WIRE_MEASURES: readonly WireMeasure[] = [
  {
    id: 'amqp-publish',
    load: 'amqp-publish',
    wire: 'amqp',
    phases: ['AMQP publish-confirm', 'AMQP consume-ack'],
    against: [
      { contender: rabbitmq, phase: 0 },
      { contender: rabbitmq, phase: 1 },
    ],
  },
  {
    id: 'amqp-transient',
    load: 'amqp-transient',
    wire: 'amqp',
    phases: ['AMQP transient publish without confirms', 'AMQP consume-ack of transient messages'],
    against: [
      { contender: rabbitmq, phase: 0 },
      { contender: rabbitmq, phase: 1 },
    ],
  },
  {
    id: 'amqp-fanout',
    load: 'amqp-fanout',
    wire: 'amqp',
    phases: ['AMQP publish-confirm to ten queues', 'AMQP consume-ack of all ten'],
    against: [
      { contender: rabbitmq, phase: 0 },
      { contender: rabbitmq, phase: 1 },
    ],
    // Each message is delivered ten times.
    messagesMax: 50_000,
  },
  {
    id: 'amqp-topic',
    load: 'amqp-topic',
    wire: 'amqp',
    phases: ['AMQP publish-confirm past 10 000 topic bindings', 'AMQP consume-ack afterwards'],
    against: [
      { contender: rabbitmq, phase: 0 },
      { contender: rabbitmq, phase: 1 },
    ],
  },
  {
    id: 'sqs-send1',
    load: 'sqs-send1',
    wire: 'aws',
    ours: polymqSigned,
    phases: ['SQS send one by one, signatures checked', 'SQS receive 10 + delete 10 afterwards'],
    against: [
      { contender: httpEcho, load: 'http-echo', phase: 0 },
      { contender: fauxqs, phase: 0 },
      { contender: fauxqsSqlite, phase: 0 },
      { contender: bareSqs, phase: 0 },
      { contender: fauxqs, phase: 1 },
    ],
  },
  {
    id: 'sqs-unsigned1',
    load: 'sqs-send1',
    wire: 'aws',
    phases: ['SQS send one by one, signatures not checked'],
    against: [
      { contender: httpEcho, load: 'http-echo', phase: 0 },
      { contender: fauxqs, phase: 0 },
      { contender: fauxqsSqlite, phase: 0 },
    ],
  },
  {
    id: 'sqs-unsigned10',
    load: 'sqs-send10',
    wire: 'aws',
    phases: ['SQS send in tens, signatures not checked'],
    against: [{ contender: fauxqs, phase: 0 }],
  },
  {
    id: 'sqs-send10',
    load: 'sqs-send10',
    wire: 'aws',
    ours: polymqSigned,
    phases: ['SQS send in tens, signatures checked', 'SQS receive 10 + delete 10 afterwards'],
    against: [
      { contender: fauxqs, phase: 0 },
      { contender: fauxqsSqlite, phase: 0 },
      { contender: bareSqs, phase: 0 },
      { contender: fauxqs, phase: 1 },
    ],
  },
  {
    id: 'sqs-shallow',
    load: 'sqs-shallow',
    wire: 'aws',
    ours: polymqSigned,
    phases: ['SQS receive 10 + delete 10 from a backlog of 1 000, signatures checked'],
    against: [{ contender: fauxqs, phase: 0 }],
  },
  {
    id: 'sqs-deep',
    load: 'sqs-deep',
    wire: 'aws',
    ours: polymqSigned,
    phases: ['SQS receive 10 + delete 10 from a backlog of 550 000, signatures checked'],
    against: [{ contender: fauxqs, phase: 0 }],
    // A peer that scans its queue gets slower as the backlog grows.
    messagesMax: 550_000,
  },
  {
    id: 'sns-publish10',
    load: 'sns-publish10',
    wire: 'aws',
    ours: polymqSigned,
    phases: ['SNS publish in tens to 3 queues, signatures checked', 'SQS receive 10 + delete 10 of all 3'],
    against: [
      { contender: fauxqs, phase: 0 },
      { contender: fauxqs, phase: 1 },
    ],
    // Each message is delivered three times.
    messagesMax: 60_000,
  },
  {
    id: 'sns-raw10',
    load: 'sns-raw10',
    wire: 'aws',
    ours: polymqSigned,
    phases: ['SNS publish in tens to 3 queues, raw delivery, signatures checked'],
    against: [{ contender: fauxqs, phase: 0 }],
    messagesMax: 60_000,
  },
  {
    id: 'eventbridge-put10',
    load: 'eventbridge-put10',
    wire: 'aws',
    ours: polymqSigned,
    phases: ['EventBridge PutEvents in tens, 1 000 rules of which 3 lead to queues, signatures checked'],
    against: [{ contender: ownSns, load: 'sns-publish10', phase: 0, atLeast: 0.5 }],
    messagesMax: 60_000,
  },
  {
    id: 'pubsub-publish1',
    load: 'pubsub-publish1',
    wire: 'gcp',
    phases: ['Pub/Sub publish one by one', 'Pub/Sub StreamingPull + ack'],
    against: [
      { contender: http2Echo, load: 'http2-echo', phase: 0 },
      { contender: emulator, phase: 0 },
      { contender: emulator, phase: 1 },
    ],
  },
  {
    id: 'pubsub-shallow',
    load: 'pubsub-shallow',
    wire: 'gcp',
    phases: ['Pub/Sub StreamingPull + ack from a backlog of 1 000'],
    against: [{ contender: emulator, phase: 0 }],
  },
  {
    id: 'pubsub-deep',
    load: 'pubsub-deep',
    wire: 'gcp',
    phases: ['Pub/Sub StreamingPull + ack from a backlog of 900 000'],
    against: [{ contender: emulator, phase: 0 }],
    // The most that the emulator's heap of 4 GiB holds.
    messagesMax: 900_000,
  },
  {
    id: 'native-upstream',
    load: 'native-upstream',
    wire: 'native-grpc',
    phases: ['native upstream in tens', 'native downstream + ack all'],
    against: [],
  },
  {
    id: 'native-upstream100',
    load: 'native-upstream100',
    wire: 'native-grpc',
    phases: ['native upstream in hundreds', 'native downstream + ack all'],
    against: [
      { contender: nats, load: 'nats-publish', phase: 0 },
      { contender: nats, load: 'nats-publish', phase: 1 },
      { contender: natsSync, load: 'nats-publish', phase: 0 },
    ],
  },
  {
    id: 'native-events',
    load: 'native-events',
    wire: 'native-grpc',
    phases: ['native live events, deliveries to ten subscribers'],
    against: [],
  },
  {
    id: 'amqp10-both',
    load: 'amqp10-both',
    wire: 'amqp',
    phases: ['AMQP 1.0 durable send while receiving'],
    against: [{ contender: rabbitmq, phase: 0, atLeast: 3 }],
  },
  {
    id: 'service-bus-both',
    load: 'service-bus-both',
    wire: 'service-bus',
    phases: ['Service Bus send while receiving with peek-lock'],
    against: [{ contender: ownAmqp, load: 'amqp-both', wire: 'amqp', phase: 0, atLeast: 0.5 }],
  },
  {
    id: 'amqp-groups',
    load: 'amqp-groups',
    wire: 'amqp',
    phases: [
      'AMQP with 100,000 ordered groups, draining a backlog',
      'AMQP with 100,000 ordered groups, publishing while consuming',
    ],
    against: [0, 1].map((phase) => ({ contender: ownAmqp, load: 'amqp-keys', phase, atLeast: 0.5 })),
  },
  {
    id: 'stomp-both',
    load: 'stomp-both',
    wire: 'stomp',
    phases: ['STOMP send with receipts while receiving'],
    against: [{ contender: rabbitmqStomp, phase: 0, atLeast: 3 }],
  },
  {
    id: 'mqtt-qos1',
    load: 'mqtt-qos1',
    wire: 'mqtt',
    phases: ['MQTT QoS 1 to a clean session'],
    against: [{ contender: mosquitto, phase: 0, atLeast: 1 }],
  },
  {
    id: 'mqtt-durable',
    load: 'mqtt-durable',
    wire: 'mqtt',
    phases: ['MQTT QoS 1 to a persistent session'],
    against: [{ contender: mosquitto, phase: 0, atLeast: 1 }],
  },
  {
    id: 'mqtt-fanout',
    load: 'mqtt-fanout',
    wire: 'mqtt',
    phases: ['MQTT QoS 0, deliveries to ten subscribers'],
    against: [{ contender: mosquitto, phase: 0, atLeast: 0.5 }],
  },
  traced('amqp-both', 'amqp', ['AMQP publish-confirm + consume-ack']),
  traced('sqs-send10', 'aws', ['SQS send in tens', 'SQS receive 10 + delete 10']),
  traced('pubsub-publish100', 'gcp', ['Pub/Sub publish in hundreds', 'Pub/Sub StreamingPull + ack']),
  traced('native-both', 'native-grpc', ['native upstream and downstream']),
  {
    id: 'cluster-amqp',
    load: 'amqp-both-json',
    wire: 'amqp',
    ours: clusterOther,
    phases: ['cluster, through a second node: AMQP publish-confirm + consume-ack at once'],
    against: [
      { contender: clusterOwner, phase: 0 },
      { contender: natsCluster, load: 'jetstream-client-both', phase: 0 },
      { contender: { ...natsCluster, name: 'nats-r3-raw' }, load: 'nats-both-r3', phase: 0 },
    ],
  },
  {
    id: 'cluster-gateway',
    load: 'amqp-both-json',
    wire: 'amqp',
    ours: gateway,
    phases: ['cluster, through a gateway: AMQP publish-confirm + consume-ack at once'],
    against: [
      { contender: soleOwner, phase: 0 },
      { contender: natsCluster, load: 'jetstream-client-both', phase: 0 },
    ],
  },
  {
    id: 'cluster-random',
    load: 'amqp-both-random',
    wire: 'amqp',
    ours: gateway,
    phases: ['cluster, through a gateway: AMQP with incompressible bodies'],
    against: [{ contender: natsCluster, load: 'jetstream-client-both', phase: 0 }],
  },
  {
    id: 'cluster-apart',
    load: 'amqp-both-json',
    wire: 'amqp',
    ours: gatewayApart,
    phases: ['cluster, through a gateway on another NATS server: AMQP'],
    against: [
      { contender: ownerApart, phase: 0 },
      { contender: natsCluster, load: 'jetstream-client-both', phase: 0 },
    ],
  },
  {
    id: 'cluster-native',
    load: 'native-both-json-even',
    wire: 'native-grpc',
    ours: gateway,
    phases: ['cluster, through a gateway: native upstream and downstream at once'],
    against: [
      { contender: soleOwner, phase: 0 },
      { contender: natsCluster, load: 'jetstream-client-both', phase: 0 },
    ],
  },
  {
    id: 'cluster-lagging',
    load: 'native-both-json',
    wire: 'native-grpc',
    ours: gateway,
    phases: ['cluster, through a gateway: native, with a consumer that falls behind'],
    against: [
      { contender: soleOwner, phase: 0 },
      { contender: natsCluster, load: 'jetstream-client-both', phase: 0 },
    ],
  },
];
