/* What real clients of each connector do, and the figures that must follow from it. */
import { expect, onTestFinished } from 'vitest';
import type { CONNECTORS } from '../../../../src/app/connector-list.ts';
import type { Json } from '../../../../src/ops/api/responses/json.ts';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { amqp10 } from '../../../support/uniform-clients/amqp10.ts';
import type { Consumer, Protocol } from '../../../support/uniform-clients/client.ts';
import { eventBridge } from '../../../support/uniform-clients/eventbridge.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { mqtt, mqttShared } from '../../../support/uniform-clients/mqtt.ts';
import { eventsStore, native } from '../../../support/uniform-clients/native.ts';
import { pubSub } from '../../../support/uniform-clients/pubsub.ts';
import { throughExchange } from '../../../support/uniform-clients/rabbitmq.ts';
import { serviceBus, serviceBusTopic } from '../../../support/uniform-clients/service-bus.ts';
import { sns } from '../../../support/uniform-clients/sns.ts';
import { sqs } from '../../../support/uniform-clients/sqs.ts';
import { stomp } from '../../../support/uniform-clients/stomp.ts';
import { KafkaWireClient } from '../../../support/protocol-helpers/kafka-wire.ts';
import { setGroup, ShareMember } from '../../../support/kafka/share-member.ts';
import { bodies, take } from '../problems/scene.ts';
import { SAMPLE_MS, type Stage } from './stage.ts';

/** Every figure that a resource has, apart from `bytes` and `idleMs`. */
export type Figures = Json<'ResourceStats'> & { readonly subscriptions?: number };

export interface Case {
  /** Creates the resources. A sample follows. */
  setUp(stage: Stage): Promise<unknown>;
  /** All that happens between two samples. */
  act(stage: Stage): Promise<unknown>;
  /** By kind, for the resources with the stage's name in theirs, in the order of their names. */
  readonly resources: Readonly<Record<string, Figures | readonly Figures[]>>;
  /** The front page's rates of logs and live messages. Its other figures are the sums over `resources`. */
  readonly front?: { readonly logRate?: number; readonly liveRate?: number };
  /** The rates on the map's edges, by their relations. */
  readonly edges?: Readonly<Record<string, number>>;
}

const rate = (messages: number): number => (messages * 1000) / SAMPLE_MS;
const LONG_LEASE = { leaseMs: 300_000 };
const [PULL, PUSH] = [{ prefetch: 0 }, { prefetch: 2 }];

const EMPTY: Figures = {
  ready: 0,
  delayed: 0,
  inFlight: 0,
  sent: 0,
  delivered: 0,
  acknowledged: 0,
  returned: 0,
  consumers: 0,
  oldestAgeMs: 0,
  inRate: 0,
  outRate: 0,
  deadLetterRate: 0,
};
const arrived = (sent: number): Figures => ({ ...EMPTY, sent, inRate: rate(sent) });
const holding = (ready: number): Figures => ({ ...arrived(ready), ready, oldestAgeMs: SAMPLE_MS });
const finished = (count: number): Figures => ({
  delivered: count,
  acknowledged: count,
  outRate: rate(count),
});
/** A consumer has finished all of ten messages. */
const DRAINED: Figures = { ...arrived(10), ...finished(10), consumers: 1 };
/** After `worked`. */
const WORKED: Figures = { ...holding(10), ...finished(3), ready: 5, inFlight: 2, delivered: 5 };
const PUSHED: Figures = { ...WORKED, consumers: 1 };
const PUBLISHED: Figures = { inRate: rate(10), subscriptions: 1 };
const NO_DEAD_LETTERS = { deadLetters: 0 };

async function finish(consumer: Consumer, count: number): Promise<void> {
  for (let i = 0; i < count; i++) await consumer.ack(await take(consumer, 1));
}

function creating(protocol: Protocol, options: object = {}): Case['setUp'] {
  return async (stage) => (await stage.connect(protocol)).create(stage.name, { ...LONG_LEASE, ...options });
}

function sending(protocol: Protocol, count: number, more: object = {}): Case['act'] {
  return async (stage) => (await stage.connect(protocol)).send(stage.name, bodies(count, more));
}

/** Ten messages are sent. A consumer finishes three, and holds two. */
function worked(
  protocol: Protocol,
  consuming: object,
  resources: Case['resources'],
  more: Partial<Case> = {},
): Case {
  return {
    setUp: creating(protocol),
    async act(stage) {
      await sending(protocol, 10)(stage);
      const consumer = await (await stage.connect(protocol)).consume(stage.name, consuming);
      await finish(consumer, 3);
      await take(consumer, 1);
      await take(consumer, 1);
    },
    resources,
    ...more,
  };
}

function delayed(protocol: Protocol, resources: (figures: Figures) => Case['resources']): Case {
  return {
    setUp: creating(protocol),
    act: sending(protocol, 8, { delayMs: 600_000 }),
    resources: resources({ ...arrived(8), delayed: 8 }),
  };
}

/** A message becomes a dead letter, whose queue has the stage's name with a suffix. */
function deadLettered(
  protocol: Protocol,
  consuming: object,
  resources: Case['resources'],
  more: Partial<Case> = {},
): Case {
  return {
    async setUp(stage) {
      const client = await stage.connect(protocol);
      const deadLetter = { name: `${stage.name}-dead`, maxDeliveries: 1 };
      await client.create(deadLetter.name);
      await client.create(stage.name, { ...LONG_LEASE, deadLetter });
    },
    async act(stage) {
      await sending(protocol, 1, { deadLetter: { name: `${stage.name}-dead`, maxDeliveries: 1 } })(stage);
      const consumer = await (await stage.connect(protocol)).consume(stage.name, consuming);
      const taken = await take(consumer, 1);
      await (consumer.reject?.(taken) ?? consumer.release(taken));
      // SQS applies its limit at the next receive.
      if (protocol === sqs) await consumer.take(1, 0);
    },
    resources,
    ...more,
  };
}

/** A rejected message does not come back. A released one does, and then meets its delivery limit. */
const REJECTED: Figures = { ...arrived(1), delivered: 1, deadLetterRate: rate(1) };
const RELEASED: Figures = { ...REJECTED, returned: 1 };
const TO_DEAD_LETTERS = { edges: { 'dead-letter': rate(1) } };
const stored = (events: number, more: Figures = {}): Figures => ({
  events,
  consumers: 0,
  inRate: rate(events),
  ...more,
});
const TOPIC = { partitions: 3, subscriptions: 0 };

/** A route or shovel takes ten messages from the stage's queue to another queue. */
function moved(
  kind: string,
  definition: (name: string) => Record<string, unknown>,
  protocol: Protocol,
  queue: string,
): Case {
  return {
    async setUp(stage) {
      const client = await stage.connect(protocol);
      for (const name of [stage.name, `${stage.name}-to`]) await client.create(name);
      await stage.api.create(kind, { name: stage.name, ...definition(stage.name) });
    },
    act: sending(protocol, 10),
    resources: {
      [kind]: { backlog: 0, inRate: rate(10) },
      [queue]: [DRAINED, holding(10)],
    },
    // The map draws a route as an edge, and a shovel as a node.
    edges: { [kind === 'route' ? 'route' : 'subscription']: rate(10) },
  };
}

const NATIVE: Record<string, Case> = {
  'a queue': worked(native, PULL, { 'native-queue': WORKED }),
  'delayed messages': delayed(native, (figures) => ({ 'native-queue': figures })),
  // The message names its dead-letter queue, so the map has no edge.
  'a dead letter': deadLettered(native, PULL, { 'native-queue': [RELEASED, holding(1)] }),
  'the Events Store': {
    setUp: creating(eventsStore),
    async act(stage) {
      await sending(eventsStore, 10)(stage);
      await take(await (await stage.connect(eventsStore)).consume(stage.name, { from: 1 }), 10);
    },
    resources: { 'native-log': stored(10, { consumers: 1 }) },
    front: { logRate: rate(10) },
  },
  'live events': {
    setUp: () => Promise.resolve(),
    async act(stage) {
      const client = (await stage.connect(native)).native;
      for (let i = 0; i < 10; i++) await client.sendEvent({ Channel: stage.name, Body: Buffer.from('x') });
    },
    resources: {},
    front: { liveRate: rate(10) },
  },
  'an alias, whose messages count once': {
    setUp: async (stage) => {
      await creating(native)(stage);
      await stage.api.create('alias', { alias: `${stage.name}-alias`, channel: stage.name });
    },
    act: async (stage) => (await stage.connect(native)).send(`${stage.name}-alias`, bodies(10)),
    resources: { 'native-queue': holding(10), alias: {} },
  },
  'a stray queue': {
    setUp: () => Promise.resolve(),
    act: async (stage) => (await stage.connect(native)).send(`sqs.${stage.name}`, bodies(10)),
    resources: { 'stray-queue': holding(10) },
  },
  'a route': moved('route', (name) => ({ from: name, to: `${name}-to` }), native, 'native-queue'),
};

const AWS: Record<string, Case> = {
  'a queue': worked(sqs, PULL, { 'sqs-queue': WORKED }),
  'delayed messages': delayed(sqs, (figures) => ({ 'sqs-queue': figures })),
  'a dead letter': deadLettered(sqs, PULL, { 'sqs-queue': [RELEASED, holding(1)] }, TO_DEAD_LETTERS),
  'a topic': worked(
    sns,
    PULL,
    { 'sns-topic': PUBLISHED, 'sns-subscription': {}, 'sqs-queue': WORKED },
    { edges: { subscription: rate(10) } },
  ),
  'an event bus with an archive': worked(
    eventBridge,
    PULL,
    // The archive has a rule of its own.
    {
      'eventbridge-bus': { ...PUBLISHED, subscriptions: 2 },
      'eventbridge-rule': [{}, {}],
      'eventbridge-archive': stored(10),
      'sqs-queue': WORKED,
    },
    {
      async setUp(stage) {
        await creating(eventBridge)(stage);
        await stage.api.create('eventbridge-archive', { name: stage.name, bus: stage.name });
      },
      front: { logRate: rate(10) },
    },
  ),
};

const AMQP: Record<string, Case> = {
  'a queue': worked(amqp, PUSH, { 'amqp-queue': PUSHED }),
  'a queue over AMQP 1.0': worked(amqp10, PUSH, { 'amqp-queue': PUSHED }),
  'a queue over STOMP': worked(stomp, PUSH, { 'amqp-queue': PUSHED }),
  'an exchange': worked(
    throughExchange(amqp),
    PUSH,
    { 'amqp-exchange': PUBLISHED, 'amqp-binding': {}, 'amqp-queue': PUSHED },
    { edges: { binding: rate(10) } },
  ),
  'a dead letter': deadLettered(
    amqp,
    PUSH,
    { 'amqp-queue': [{ ...REJECTED, consumers: 1 }, holding(1)] },
    TO_DEAD_LETTERS,
  ),
  'a consumer without acknowledgements': {
    setUp: creating(amqp),
    async act(stage) {
      await (await stage.connect(amqp)).channel.consume(stage.name, () => undefined, { noAck: true });
      await sending(amqp, 10)(stage);
    },
    resources: { 'amqp-queue': DRAINED },
  },
  'a stream': {
    setUp: async (stage) =>
      (await stage.connect(amqp)).channel.assertQueue(stage.name, {
        arguments: { 'x-queue-type': 'stream' },
      }),
    async act(stage) {
      await sending(amqp, 10)(stage);
      const { channel } = await stage.connect(amqp);
      await channel.prefetch(10);
      await channel.consume(stage.name, () => undefined);
    },
    resources: { 'amqp-queue': stored(10, { consumers: 1 }) },
    front: { logRate: rate(10) },
  },
  'a shovel': moved(
    'amqp-shovel',
    (name) => ({
      value: { 'src-uri': 'amqp://', 'src-queue': name, 'dest-uri': 'amqp://', 'dest-queue': `${name}-to` },
    }),
    amqp,
    'amqp-queue',
  ),
};

const KAFKA: Record<string, Case> = {
  'a topic with partitions': {
    setUp: creating(kafka, TOPIC),
    act: sending(kafka, 10),
    resources: { 'kafka-topic': stored(10, TOPIC) },
    front: { logRate: rate(10) },
  },
  // As in Kafka, the commit's marker takes an offset. The rates count only records.
  'a transaction': {
    setUp: creating(kafka),
    async act(stage) {
      const transaction = await (await stage.connect(kafka)).begin();
      await transaction.send(stage.name, bodies(10));
      await transaction.commit();
    },
    resources: { 'kafka-topic': stored(11, { partitions: 1, subscriptions: 0, inRate: rate(10) }) },
    front: { logRate: rate(10) },
  },
  'a consumer group': {
    setUp: creating(kafka),
    async act(stage) {
      await sending(kafka, 10)(stage);
      await finish(await (await stage.connect(kafka)).consume(stage.name, { group: stage.name }), 3);
    },
    resources: {
      'kafka-topic': stored(10, { partitions: 1, subscriptions: 1 }),
      'kafka-group': { lag: 7, consumers: 1 },
    },
    front: { logRate: rate(10) },
  },
  'a share group': {
    setUp: creating(kafka),
    async act(stage) {
      await sending(kafka, 10)(stage);
      const wire = await KafkaWireClient.connect(stage.port('kafka'), 'share-app');
      onTestFinished(() => wire.close());
      await setGroup(wire, stage.name, { 'share.auto.offset.reset': 'earliest' });
      const member = await new ShareMember(wire, 'ann', stage.name).join(stage.name);
      expect([await member.fetch(), await member.ack(4, 6, 'accept')]).toEqual(['0-9#1', 'NONE']);
    },
    resources: {
      'kafka-topic': stored(10, { partitions: 1, subscriptions: 1 }),
      'kafka-group': { lag: 7, consumers: 1 },
    },
    front: { logRate: rate(10) },
  },
};

const SERVICE_BUS: Record<string, Case> = {
  'a queue': worked(serviceBus, PULL, { 'servicebus-queue': { ...WORKED, ...NO_DEAD_LETTERS } }),
  'scheduled messages': delayed(serviceBus, (figures) => ({
    'servicebus-queue': { ...figures, ...NO_DEAD_LETTERS },
  })),
  'a topic': worked(
    serviceBusTopic,
    PULL,
    {
      'servicebus-topic': PUBLISHED,
      'servicebus-subscription': { ...WORKED, ...NO_DEAD_LETTERS },
      'servicebus-rule': {},
    },
    { edges: { subscription: rate(10) } },
  ),
  'a dead letter': deadLettered(
    serviceBus,
    PULL,
    { 'servicebus-queue': { ...REJECTED, deadLetters: 1 }, 'servicebus-dead-letter-queue': holding(1) },
    { ...TO_DEAD_LETTERS, setUp: creating(serviceBus) },
  ),
};

const MQTT: Record<string, Case> = {
  'a session': worked(mqtt, PUSH, {
    'mqtt-topic': [PUBLISHED, { inRate: 0, subscriptions: 1 }],
    'mqtt-session': PUSHED,
  }),
  'a shared subscription': worked(mqttShared, PUSH, {
    'mqtt-topic': PUBLISHED,
    'mqtt-shared-subscription': { ...WORKED, consumers: 2 },
    'mqtt-session': EMPTY,
  }),
  'messages that are not stored': {
    setUp: () => Promise.resolve(),
    async act(stage) {
      const client = await stage.connect(mqtt);
      const consumer = await client.subscribe(stage.name);
      await client.send(stage.name, bodies(10, { qos: 0 }));
      await take(consumer, 10);
    },
    resources: { 'mqtt-topic': PUBLISHED },
    front: { liveRate: rate(10) },
  },
  'a retained message': {
    setUp: () => Promise.resolve(),
    act: sending(mqtt, 1, { retain: true }),
    resources: { 'mqtt-topic': { inRate: rate(1), subscriptions: 0 }, 'mqtt-retained': {} },
    front: { liveRate: rate(1) },
  },
};

export const CASES: Record<(typeof CONNECTORS)[number]['name'], Readonly<Record<string, Case>>> = {
  native: NATIVE,
  aws: AWS,
  gcp: {
    'a topic': worked(
      pubSub,
      PULL,
      { 'pubsub-topic': stored(10, PUBLISHED), 'pubsub-subscription': WORKED },
      { edges: { subscription: rate(10) } },
    ),
  },
  amqp: AMQP,
  kafka: KAFKA,
  'service-bus': SERVICE_BUS,
  mqtt: MQTT,
};

/** The kinds of resources that no case has, and why. */
export const WITHOUT_CASE: Readonly<Record<string, string>> = {
  'eventbridge-destination': 'It holds no messages, and has no figures.',
  'scheduler-group': 'It holds no messages, and has no figures.',
  'scheduler-schedule': 'It holds no messages, and has no figures.',
};
