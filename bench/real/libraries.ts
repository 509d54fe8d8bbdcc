import type { WireMeasure } from '../harness/wire-measures.ts';
import { threeHosts } from '../server/cluster.ts';
import { elasticmq } from '../server/elasticmq.ts';
import { emulator } from '../server/emulator.ts';
import { fauxqs } from '../server/fauxqs.ts';
import { polymqDev } from '../server/polymq.ts';
import { rabbitmq, rabbitmqCluster } from '../server/rabbitmq.ts';

const AMQPLIB = { library: 'amqplib', wire: 'amqp', slow: true } as const;
const ONE_AT_A_TIME = { ...AMQPLIB, load: 'amqplib-one-at-a-time', figures: ['p50', 'p99'] } as const;
/** What a test suite gets: a server that has just started, and has not optimized its code yet. */
const FIRST_MESSAGES = { isCold: true, slow: true, ours: polymqDev, figures: ['cpu', 'rate'] } as const;
const NO_SLOWER = { phase: 0, atMost: { p50: 1, p99: 1 } };

/** Comparisons through Node.js client libraries. An SDK fills its core before the server does, so those rows also compare CPU time. */
export const LIBRARY_MEASURES: readonly WireMeasure[] = [
  {
    id: 'real-aws-sdk',
    library: '@aws-sdk/client-sqs',
    load: 'aws-sdk',
    wire: 'aws',
    phases: ['AWS SDK, send', 'AWS SDK, send in tens', 'AWS SDK, receive and delete in tens'],
    figures: ['cpu', 'rate'],
    variant: {
      contender: polymqDev,
      title: 'AWS SDK, send to `dev`, server CPU time',
      figure: 'cpu',
      target: 0.8,
    },
    against: [
      { contender: fauxqs, phase: 0, atMost: { cpu: 1 } },
      ...[1, 2].map((phase) => ({ contender: fauxqs, phase })),
      ...[0, 1, 2].map((phase) => ({ contender: elasticmq, phase })),
    ],
  },
  {
    id: 'real-pubsub-client',
    library: '@google-cloud/pubsub',
    load: 'google-client',
    wire: 'gcp',
    phases: ["Google's Node client, publish", "Google's Node client, subscribe"],
    figures: ['cpu', 'rate'],
    against: [
      { contender: emulator, phase: 0, atLeast: 1, atMost: { cpu: 0.9 } },
      { contender: emulator, phase: 1, atLeast: 1.5 },
    ],
  },
  {
    ...FIRST_MESSAGES,
    id: 'real-first-aws-sdk',
    library: '@aws-sdk/client-sqs',
    load: 'aws-sdk',
    wire: 'aws',
    messagesMax: 2_000,
    phases: ['AWS SDK, the first 2,000 sends to `dev`'],
    against: [{ contender: fauxqs, phase: 0, atMost: { cpu: 1 } }],
  },
  {
    ...FIRST_MESSAGES,
    id: 'real-first-pubsub-client',
    library: '@google-cloud/pubsub',
    load: 'google-client',
    wire: 'gcp',
    messagesMax: 12_000,
    phases: [
      "Google's Node client, the first 12,000 publishes to `dev`",
      "Google's Node client, the first 12,000 deliveries from `dev`",
    ],
    against: [0, 1].map((phase) => ({ contender: emulator, phase })),
  },
  {
    id: 'real-service-bus-sdk',
    slow: true,
    library: '@azure/service-bus',
    load: 'service-bus-sdk',
    wire: 'service-bus',
    phases: [
      'Service Bus SDK, send',
      'Service Bus SDK, send in hundreds',
      'Service Bus SDK, receive and complete',
    ],
    // Microsoft's emulator needs SQL Server.
    against: [],
  },
  {
    ...ONE_AT_A_TIME,
    id: 'real-confirm',
    phases: ['amqplib, one confirmed publish at a time'],
    against: [{ ...NO_SLOWER, contender: rabbitmq }],
  },
  {
    ...ONE_AT_A_TIME,
    id: 'cluster-confirm',
    load: 'amqplib-one-at-a-time-both-ways',
    ours: threeHosts,
    phases: [
      'Three hosts, amqplib, one confirmed publish at a time',
      'Three hosts, amqplib, one confirmed publish at a time without a consumer',
    ],
    against: [
      { ...NO_SLOWER, contender: rabbitmqCluster },
      { contender: rabbitmqCluster, phase: 1, atMost: { p50: 1.5 } },
    ],
  },
  {
    ...AMQPLIB,
    id: 'cluster-amqplib',
    load: 'amqplib-six-queues',
    ours: threeHosts,
    phases: ['Three hosts, amqplib, six queues with 100 unconfirmed messages each'],
    against: [{ contender: rabbitmqCluster, phase: 0, atLeast: 1.5 }],
  },
];
