/* The kinds of queue that flows send to and read. */
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { amqp10 } from '../../support/uniform-clients/amqp10.ts';
import type { Client, Consumer, Protocol } from '../../support/uniform-clients/client.ts';
import { kafka } from '../../support/uniform-clients/kafka.ts';
import { mqtt, mqttWs } from '../../support/uniform-clients/mqtt.ts';
import { eventsStore, native } from '../../support/uniform-clients/native.ts';
import { pubSub } from '../../support/uniform-clients/pubsub.ts';
import { serviceBus, ServiceBusClient } from '../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { stomp, stompWs } from '../../support/uniform-clients/stomp.ts';
import type { Scene } from './scene.ts';
import { NARROW, NARROW_LENGTH } from './setups.ts';

export const PROTOCOLS: Readonly<Record<string, Protocol>> = {
  amqp,
  amqp10,
  stomp,
  'stomp-ws': stompWs,
  mqtt,
  'mqtt-ws': mqttWs,
  servicebus: serviceBus,
  sqs,
  pubsub: pubSub,
  kafka,
  native,
};

/** Where a client sends. */
export interface Inlet {
  readonly protocol: Protocol;
  readonly address: string;
}

export interface Queue extends Inlet {
  readonly kind: QueueKind;
  readonly name: string;
  /** Its path in the admin API. */
  readonly path: string;
  readonly channel: string;
  /** The channel through which a route reaches it. */
  readonly entrance: string;
  /** What a client consumes from. */
  readonly source: string;
}

export interface QueueSpec {
  readonly name: string;
  /** It refuses messages when it has `NARROW_LENGTH` of them. */
  readonly isBounded?: boolean | undefined;
  /** The topic of a subscription. Default: one of its own. */
  readonly topic?: string | undefined;
  /** Further fields of its definition. */
  readonly fields?: Readonly<Record<string, unknown>> | undefined;
}

export interface QueueKind {
  /** The keys in `PROTOCOLS` of the clients that reach it. */
  readonly clients: readonly string[];
  /** Whether one consumer gets the messages of a key in order. */
  readonly isOrdered: boolean;
  /** Its messages carry a key, which a route passes on. */
  readonly hasKeys?: true;
  readonly hasSessions?: true;
  readonly canBeBounded?: true;
  /** Reading frees nothing, so it is never the end of a way. */
  readonly isLog?: true;
  create(scene: Scene, spec: QueueSpec): Promise<Pick<Queue, 'path' | 'channel'> & Partial<Queue>>;
}

/** No lease ends during a flow. */
const LEASE_SECONDS = 600;
export const RABBITMQ_CLIENTS = ['amqp', 'amqp10', 'stomp'] as const;
/** The attribute that repeats a message's key, for AMQP's message groups. */
export const KEY_ATTRIBUTE = 'lane';

/** A topic must stay outside the quota, because Pub/Sub's keeps acknowledged messages for a while. */
const topicFor = (name: string): string => `${name.replace(NARROW, 'own')}-topic`;

function amqpQueue(own: object): QueueKind {
  return {
    clients: RABBITMQ_CLIENTS,
    isOrdered: true,
    canBeBounded: true,
    async create(scene, { name, isBounded, fields }) {
      const bound = isBounded && { 'x-max-length': NARROW_LENGTH, 'x-overflow': 'reject-publish' };
      const path = await scene.create('amqp-queue', { name, arguments: { ...own, ...bound, ...fields } });
      return { path, channel: amqp.channelOf(name) };
    },
  };
}

function sqsQueue(isFifo: boolean): QueueKind {
  return {
    clients: ['sqs'],
    isOrdered: isFifo,
    hasKeys: true,
    async create(scene, { name: stem, fields }) {
      const name = isFifo ? `${stem}.fifo` : stem;
      const fifo = isFifo && { FifoQueue: true, ContentBasedDeduplication: true };
      const attributes = { VisibilityTimeout: LEASE_SECONDS, ...fifo };
      const path = await scene.create('sqs-queue', { name, attributes, ...fields });
      return { path, name, address: name, source: name, channel: sqs.channelOf(name) };
    },
  };
}

function pubSubSubscription(isOrdered: boolean): QueueKind {
  return {
    clients: ['pubsub'],
    isOrdered,
    hasKeys: true,
    async create(scene, { name, topic, fields }) {
      const address = topic ?? topicFor(name);
      if (topic === undefined) await scene.create('pubsub-topic', { name: address });
      const own = { ackDeadlineSeconds: LEASE_SECONDS, enableMessageOrdering: isOrdered };
      const path = await scene.create('pubsub-subscription', { name, topic: address, ...own, ...fields });
      return { path, address, channel: `gcp.sub.${name}`, entrance: `gcp.${address}` };
    },
  };
}

function serviceBusEntity(isSubscription: boolean, requiresSession: boolean): QueueKind {
  return {
    clients: ['servicebus'],
    isOrdered: true,
    hasKeys: true,
    ...(requiresSession && { hasSessions: true }),
    async create(scene, { name, topic, fields }) {
      const definition = { name, requiresSession, lockDuration: 'PT5M', maxDeliveryCount: 1000, ...fields };
      if (!isSubscription)
        return { path: await scene.create('servicebus-queue', definition), channel: `servicebus.${name}` };
      const address = topic ?? topicFor(name);
      if (topic === undefined) await scene.create('servicebus-topic', { name: address });
      return {
        path: await scene.create('servicebus-subscription', { ...definition, topic: address }),
        address,
        source: `${address}/Subscriptions/${name}`,
        channel: `servicebus.${address}/subscriptions/${name}`,
        entrance: `servicebus.${address}`,
      };
    },
  };
}

/** With a version of RabbitMQ, a quorum queue would have a delivery limit. */
const QUORUM = { 'x-queue-type': 'quorum', 'x-delivery-limit': 1000 };
const SINGLE = { 'x-single-active-consumer': true };

export const QUEUE_KINDS: Readonly<Record<string, QueueKind>> = {
  classic: amqpQueue({}),
  quorum: amqpQueue(QUORUM),
  'classic-single': amqpQueue(SINGLE),
  'quorum-single': amqpQueue({ ...QUORUM, ...SINGLE }),
  'amqp-groups': amqpQueue({ 'x-group-mode': 'ordered', 'x-group-header': KEY_ATTRIBUTE }),
  sqs: sqsQueue(false),
  'sqs-fifo': sqsQueue(true),
  pubsub: pubSubSubscription(false),
  'pubsub-ordered': pubSubSubscription(true),
  servicebus: serviceBusEntity(false, false),
  'servicebus-sessions': serviceBusEntity(false, true),
  subscription: serviceBusEntity(true, false),
  'subscription-sessions': serviceBusEntity(true, true),
  mqtt: {
    clients: ['mqtt'],
    isOrdered: true,
    async create(scene, { name, topic = topicFor(name), fields }) {
      const subscriptions = [{ filter: `${topic}/#`, qos: 1 }];
      const path = await scene.create('mqtt-session', { name, subscriptions, ...fields });
      return { path, address: topic, channel: mqtt.channelOf(name), entrance: `mqtt.${topic}` };
    },
  },
  native: {
    clients: ['native'],
    isOrdered: true,
    create: async (scene, { name }) => ({
      path: await scene.create('native-queue', { name }),
      channel: name,
    }),
  },
  kafka: {
    clients: ['kafka'],
    isOrdered: true,
    hasKeys: true,
    isLog: true,
    async create(scene, { name, fields }) {
      const path = await scene.create('kafka-topic', { name, partitions: 1, ...fields });
      return { path, channel: kafka.channelOf(name) };
    },
  },
  stream: { ...amqpQueue({ 'x-queue-type': 'stream' }), clients: ['amqp'], isLog: true },
  'native-log': {
    clients: ['native'],
    isOrdered: true,
    isLog: true,
    async create(scene, { name }) {
      return { path: await scene.create('native-log', { name }), channel: name, protocol: eventsStore };
    },
  },
};

export async function createQueue(scene: Scene, kindName: string, spec: QueueSpec): Promise<Queue> {
  const kind = QUEUE_KINDS[kindName]!;
  const own = await kind.create(scene, spec);
  const { name } = spec;
  const protocol = PROTOCOLS[kind.clients[0]!]!;
  return { kind, name, protocol, address: name, source: name, entrance: own.channel, ...own };
}

export const keyOf = (index: number): string => `k${index}`;

/** A queue with sessions needs a consumer for each key. */
export function consumersOf(
  client: Client,
  queue: Queue,
  keys: number,
  prefetch: number,
): Promise<Consumer[]> {
  if (!(queue.kind.hasSessions && client instanceof ServiceBusClient))
    return Promise.all([client.consume(queue.source, { prefetch, ...(queue.kind.isLog && { from: 0 }) })]);
  return Promise.all(
    Array.from({ length: keys }, (_, i) => client.consume(queue.source, { prefetch, session: keyOf(i) })),
  );
}
