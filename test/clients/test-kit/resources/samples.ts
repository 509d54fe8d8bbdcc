/* One resource of each kind that has a channel, and of each variant whose checks differ, with a real client that uses it. */
import { randomUUID } from 'node:crypto';
import type { HostedBroker } from '../../../../src/app/testing/hosted-broker.ts';
import { amqp, type AmqpClient } from '../../../support/uniform-clients/amqp.ts';
import type {
  Client,
  Consumer,
  Message,
  Protocol,
  QueueOptions,
} from '../../../support/uniform-clients/client.ts';
import { eventBridge } from '../../../support/uniform-clients/eventbridge.ts';
import { kafka, KafkaClient } from '../../../support/uniform-clients/kafka.ts';
import { mqtt, mqttShared } from '../../../support/uniform-clients/mqtt.ts';
import { eventsStore, native } from '../../../support/uniform-clients/native.ts';
import { pubSub } from '../../../support/uniform-clients/pubsub.ts';
import { exchangeOf, throughExchange } from '../../../support/uniform-clients/rabbitmq.ts';
import { serviceBus, serviceBusTopic } from '../../../support/uniform-clients/service-bus.ts';
import { sns, snsFifo } from '../../../support/uniform-clients/sns.ts';
import { sqs, sqsFifo } from '../../../support/uniform-clients/sqs.ts';
import type { NativeClient } from '../../../support/protocol-helpers/native-client.ts';
import type { ReceivedRequest } from '../../../support/protocol-helpers/native-shapes.ts';
import type { Subscription } from '../../../support/protocol-helpers/native-streams.ts';

/** Where a sample is used. `name` is new for each use. */
interface Place {
  readonly broker: HostedBroker;
  readonly client: Client;
  readonly name: string;
}

/** What a test needs of a consumer, where the protocol has several kinds. */
type Need = 'group' | 'answered-ack';

export interface Sample {
  /** Its name in the manual. */
  readonly title: string;
  /** Undefined for a channel that exists only while it is used. */
  readonly kind: string | undefined;
  readonly protocol: Protocol;
  /** The channel that is checked. Default: the protocol's queue. */
  readonly channelOf?: (name: string) => string;
  /** What the channel does with a message. Default: a `queue`, or a `topic` if it has `channelOf`. */
  readonly role?: 'queue' | 'topic' | 'log' | 'live';
  /** These replace the client's own methods. */
  readonly create?: (place: Place, options: QueueOptions) => Promise<unknown>;
  readonly send?: (place: Place, message: Message) => Promise<unknown>;
  readonly consume?: (place: Place, need?: Need) => Promise<Consumer>;
}

const PULL = { prefetch: 0 };

/** Rejects unless the admin API succeeds. */
export async function callApi({ env }: HostedBroker, path: string, body?: object): Promise<unknown> {
  const post = body && {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(body),
  };
  const response = await fetch(`${env['POLYMQ_API']}/api/v1/${path}`, post);
  if (!response.ok) throw new Error(`${path}: ${await response.text()}`);
  return response.json();
}

const define = ({ broker }: Place, kind: string, definition: object) =>
  callApi(broker, `resources/${kind}`, definition);

const nativeOf = ({ client }: Place): NativeClient => (client as Client & { native: NativeClient }).native;
const subscriptions = new WeakMap<Client, Subscription | Subscription<ReceivedRequest>>();

/** What the subscriber has got that `create` has started. */
function liveConsumer({ client }: Place, ack: (message: ReceivedRequest) => Promise<unknown>): Consumer {
  const subscription = subscriptions.get(client)!;
  const taken: ReceivedRequest[] = [];
  return {
    async take(_max, waitMs) {
      if (waitMs > 0) await subscription.has(1);
      const events = subscription.events.splice(0, 1);
      taken.push(...(events as ReceivedRequest[]));
      return events.map(({ Body }) => ({ body: Body, attributes: {} }));
    },
    async ack() {
      await ack(taken.shift()!);
    },
    release: () => Promise.reject(new Error('A live message cannot be released')),
  };
}

const LIVE_EVENTS: Partial<Sample> = {
  async create(place) {
    subscriptions.set(place.client, nativeOf(place).listen({ Channel: place.name }));
    await place.broker.methods.waitForConsumer({ channel: place.name });
  },
  async send(place, { body }) {
    const result = await nativeOf(place).sendEvent({ Channel: place.name, Body: Buffer.from(body) });
    if (result.Error !== '') throw new Error(result.Error);
  },
  async consume(place) {
    // Only a new subscription is a call that a fault can refuse.
    const both = [subscriptions.get(place.client)!, nativeOf(place).listen({ Channel: place.name })];
    await Promise.race([
      place.broker.methods.waitForConsumer({ channel: place.name, count: 2 }),
      ...both.map(({ ended }) => ended.then(({ details }) => Promise.reject(new Error(details)))),
    ]);
    return liveConsumer(place, async () => undefined);
  },
};

const COMMANDS: Partial<Sample> = {
  async create(place) {
    subscriptions.set(place.client, nativeOf(place).serve({ Channel: place.name, SubscribeTypeData: 3 }));
    await place.broker.methods.waitForConsumer({ channel: place.name });
  },
  async send(place, { body }) {
    const request = { Channel: place.name, RequestTypeData: 1, Body: Buffer.from(body), Timeout: 60_000 };
    // It is answered by the consumer's `ack`.
    const answer = nativeOf(place)
      .ask(request)
      .catch(() => undefined);
    await Promise.race([answer, subscriptions.get(place.client)!.has(1)]);
  },
  consume: async (place) => liveConsumer(place, (request) => nativeOf(place).respond(request)),
};

export const SAMPLES: readonly Sample[] = [
  { title: 'SQS queue', kind: 'sqs-queue', protocol: sqs },
  { title: 'SQS FIFO queue', kind: 'sqs-queue', protocol: sqsFifo },
  { title: 'SNS topic', kind: 'sns-topic', protocol: sns, channelOf: (name) => `sns.${name}` },
  { title: 'SNS FIFO topic', kind: 'sns-topic', protocol: snsFifo, channelOf: (name) => `sns.${name}.fifo` },
  {
    title: 'Event bus',
    kind: 'eventbridge-bus',
    protocol: eventBridge,
    channelOf: (name) => `eventbridge.${name}`,
  },
  {
    title: 'Event archive',
    kind: 'eventbridge-archive',
    protocol: eventBridge,
    channelOf: (name) => `eventbridge-archive.${name}`,
    role: 'log',
    async create(place, options) {
      await place.client.create(place.name, options);
      await define(place, 'eventbridge-archive', { name: place.name, bus: place.name, retentionDays: 1 });
    },
  },
  {
    title: 'Schedule group',
    kind: 'scheduler-group',
    protocol: sqs,
    channelOf: (name) => `scheduler.${name}`,
    async create(place, options) {
      await place.client.create(place.name, options);
      await define(place, 'scheduler-group', { name: place.name });
    },
    async send(place, { body }) {
      const { broker, name } = place;
      const expression = `at(${new Date(broker.methods.now() + 30_000).toISOString().slice(0, 19)})`;
      const target = { queue: name, input: body };
      await define(place, 'scheduler-schedule', { name: randomUUID(), group: name, expression, target });
      await broker.methods.advance({ advanceMs: 30_000 });
    },
  },
  { title: 'Pub/Sub topic', kind: 'pubsub-topic', protocol: pubSub, channelOf: (name) => `gcp.${name}` },
  { title: 'Pub/Sub subscription', kind: 'pubsub-subscription', protocol: pubSub },
  {
    title: 'Exactly-once subscription',
    kind: 'pubsub-subscription',
    protocol: pubSub,
    async create(place) {
      const { name } = place;
      await define(place, 'pubsub-topic', { name });
      await define(place, 'pubsub-subscription', { name, topic: name, enableExactlyOnceDelivery: true });
    },
  },
  { title: 'Service Bus queue', kind: 'servicebus-queue', protocol: serviceBus },
  {
    title: 'Forwarding Service Bus queue',
    kind: 'servicebus-queue',
    protocol: serviceBus,
    role: 'topic',
    async create(place, options) {
      await place.client.create(`${place.name}-next`, options);
      await define(place, 'servicebus-queue', { name: place.name, forwardTo: `${place.name}-next` });
    },
    consume: ({ client, name }) => client.consume(`${name}-next`, PULL),
  },
  {
    title: 'Service Bus topic',
    kind: 'servicebus-topic',
    protocol: serviceBusTopic,
    channelOf: serviceBus.channelOf,
  },
  { title: 'Service Bus subscription', kind: 'servicebus-subscription', protocol: serviceBusTopic },
  {
    title: 'Service Bus dead-letter queue',
    kind: 'servicebus-dead-letter-queue',
    protocol: serviceBus,
    channelOf: (name) => `servicebus.${name}/$deadletterqueue`,
    role: 'queue',
    create: ({ client, name }, { leaseMs = 60_000 }) => client.create(name, { leaseMs }),
    async send({ client, name }, message) {
      await client.send(name, [{ ...message, ttlMs: undefined }]);
      const consumer = await client.consume(name, PULL);
      await consumer.reject!(await consumer.take(1, 60_000));
    },
    async consume({ client, name }) {
      const consumer = await client.consume(`${name}/$DeadLetterQueue`, PULL);
      // A dead letter cannot be dead-lettered again.
      delete consumer.reject;
      return consumer;
    },
  },
  {
    title: 'AMQP queue',
    kind: 'amqp-queue',
    protocol: amqp,
    async consume({ client, name }, need) {
      const consumer = await client.consume(name, PULL);
      if (need !== 'answered-ack') return consumer;
      const transaction = await (client as AmqpClient).begin();
      return {
        ...consumer,
        ack: (deliveries) => transaction.ack!(deliveries).then(() => transaction.commit()),
      };
    },
  },
  {
    title: 'AMQP stream',
    kind: 'amqp-queue',
    protocol: amqp,
    role: 'log',
    create: ({ client, name }) =>
      (client as AmqpClient).channel.assertQueue(name, { arguments: { 'x-queue-type': 'stream' } }),
    consume: ({ client, name }) => client.consume(name, { from: 0 }),
  },
  {
    title: 'AMQP exchange',
    kind: 'amqp-exchange',
    protocol: throughExchange(amqp),
    channelOf: (name) => amqp.channelOf(exchangeOf(name)),
  },
  {
    title: 'Kafka topic',
    kind: 'kafka-topic',
    protocol: kafka,
    role: 'log',
    async consume({ client, name }, need) {
      if (!(client instanceof KafkaClient)) throw new TypeError('The sample needs a Kafka client');
      if (need === 'group') return client.consume(name, { group: name });
      // A member of a group would hide the errors by its retries.
      const { cluster } = client;
      const reader = await client.consume(name);
      const coordinator = await cluster.findNode(name, { group: name });
      return {
        ...reader,
        async ack([last]) {
          const topics = [
            { topic: name, partitions: [{ partition: 0, offset: String(last!.position! + 1) }] },
          ];
          await coordinator.offsetCommit({ groupId: name, groupGenerationId: -1, memberId: '', topics });
        },
      };
    },
  },
  {
    title: 'MQTT topic',
    kind: 'mqtt-topic',
    protocol: mqtt,
    channelOf: (name) => `mqtt.${name}/heat`,
    send: ({ client, name }, message) => client.send(name, [{ ...message, key: 'heat' }]),
  },
  { title: 'MQTT session', kind: 'mqtt-session', protocol: mqtt },
  { title: 'MQTT shared subscription', kind: 'mqtt-shared-subscription', protocol: mqttShared },
  { title: 'Native queue', kind: 'native-queue', protocol: native },
  { title: 'Events Store channel', kind: 'native-log', protocol: eventsStore, role: 'log' },
  { title: 'Live events', kind: undefined, protocol: native, role: 'live', ...LIVE_EVENTS },
  { title: 'Commands and queries', kind: undefined, protocol: native, role: 'live', ...COMMANDS },
];

let names = 0;

export type OpenSample = Awaited<ReturnType<typeof openSample>>;

/** Creates the sample under a new name. The caller must cut its client. */
export async function openSample(broker: HostedBroker, sample: Sample, options: QueueOptions = {}) {
  const { protocol, channelOf = protocol.channelOf, role = sample.channelOf ? 'topic' : 'queue' } = sample;
  const client = await protocol.connect({
    port: (listener) => broker.ports[listener]!,
    now: broker.methods.now,
  });
  const name = `case-${++names}-x`;
  const place = { broker, client, name };
  const deadLetter = options.deadLetter && { ...options.deadLetter, name: `${name}-dead` };
  if (deadLetter) await client.create(deadLetter.name);
  const own = { ...options, ...(deadLetter && { deadLetter }) };
  await (sample.create?.(place, own) ?? client.create(name, own));
  return {
    client,
    role,
    channel: channelOf(name),
    send: async (body: string, fields: Partial<Message> = {}): Promise<void> => {
      const message = { body, attributes: { colour: 'red' }, deadLetter, ...fields };
      await (sample.send?.(place, message) ?? client.send(name, [message]));
    },
    consume: (need?: Need) => sample.consume?.(place, need) ?? client.consume(name, PULL),
  };
}
