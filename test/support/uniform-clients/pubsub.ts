import { setTimeout as sleep } from 'node:timers/promises';
import { v1, type protos } from '@google-cloud/pubsub';
import { status } from '@grpc/grpc-js';
import {
  PREFETCH,
  type Client,
  type ConsumeOptions,
  type Consumer,
  type Delivery,
  type Endpoint,
  type Protocol,
} from './client.ts';
import { credentialsOf, isRetryableInGrpc } from './grpc.ts';
import { addressOf, defined, Inbox, Lifetime, mapValues, toBuffer, toSeconds } from './parts.ts';

// Google's library would otherwise look for a metadata server.
process.env['METADATA_SERVER_DETECTION'] = 'none';

const PROJECT = 'polymq';
const LEASE_SECONDS_MIN = 10;
const DELIVERIES_MIN = 5;
const PULL_MAX = 1000;

export interface PubSubClient extends Client {
  readonly publisher: v1.PublisherClient;
  readonly subscriber: v1.SubscriberClient;
}

interface PubSubDelivery extends Delivery {
  readonly ackId: string;
}

export const topicOf = (name: string): string => `projects/${PROJECT}/topics/${name}`;
export const subscriptionOf = (name: string): string => `projects/${PROJECT}/subscriptions/${name}`;
const leaseSeconds = (ms: number | undefined): number => Math.max(toSeconds(ms) ?? 0, LEASE_SECONDS_MIN);

function decode({ receivedMessages }: protos.google.pubsub.v1.IPullResponse): PubSubDelivery[] {
  return (receivedMessages ?? []).map(({ ackId, message, deliveryAttempt }) => ({
    body: toBuffer(message!.data!),
    attributes: message!.attributes!,
    key: message!.orderingKey!,
    id: message!.messageId!,
    deliveryCount: deliveryAttempt ? deliveryAttempt - 1 : undefined,
    ackId: ackId!,
  }));
}

function ignoreExisting(error: unknown): void {
  if ((error as { code?: status }).code !== status.ALREADY_EXISTS) throw error;
}

async function connect(endpoint: Endpoint, signal?: AbortSignal): Promise<PubSubClient> {
  const { host, port } = addressOf(endpoint, pubSub);
  const lifetime = new Lifetime(signal);
  const options = {
    servicePath: host,
    port,
    projectId: PROJECT,
    // Without it, the library looks for the machine's own credentials.
    clientOptions: { universeDomain: 'googleapis.com' },
    sslCreds: credentialsOf(endpoint, lifetime),
    'grpc.use_local_subchannel_pool': 1,
    'grpc.enable_retries': 0,
  };
  const publisher = new v1.PublisherClient(options);
  const subscriber = new v1.SubscriberClient(options);
  await Promise.all([publisher.initialize(), subscriber.initialize()]);
  // A stream that was just requested opens a few ticks later, and would throw on a closed channel.
  lifetime.onEnd(() => setImmediate(() => void Promise.allSettled([publisher.close(), subscriber.close()])));
  const headers = endpoint.login
    ? { authorization: `Bearer ${endpoint.login.bearer ?? endpoint.login.token}` }
    : {};
  const call = { retry: null, otherArgs: { headers } };
  // A bundled publish leaves after a delay. If the client has been cut by then, the library rejects a promise that nobody can handle.
  const unbundled = { ...call, isBundling: false };

  const pulling = (subscription: string) => ({
    async take(max: number, waitMs: number) {
      const request = { subscription, maxMessages: Math.min(max, PULL_MAX), returnImmediately: true };
      const [response] = await lifetime.run(() => subscriber.pull(request, call));
      if (!response.receivedMessages?.length) await sleep(waitMs);
      return decode(response);
    },
  });

  async function streaming(subscription: string, { prefetch = PREFETCH, leaseMs }: ConsumeOptions) {
    const streamAckDeadlineSeconds =
      leaseMs === undefined
        ? (await lifetime.run(() => subscriber.getSubscription({ subscription }, call)))[0].ackDeadlineSeconds
        : leaseSeconds(leaseMs);
    const inbox = new Inbox<PubSubDelivery>(lifetime);
    subscriber
      .streamingPull({ ...call, timeout: 24 * 3_600_000 })
      .on('data', (response) => decode(response).forEach((delivery) => inbox.add(delivery)))
      .on('error', inbox.fail)
      .on('end', () => inbox.fail(new Error('The broker ended the stream')))
      .write({ subscription, streamAckDeadlineSeconds, maxOutstandingMessages: prefetch });
    return { take: inbox.take, untaken: inbox.untaken };
  }

  return {
    publisher,
    subscriber,
    async create(name, { isOrdered, leaseMs, deadLetter, filter = {}, topic = name } = {}) {
      const subscription = defined({
        name: subscriptionOf(name),
        topic: topicOf(topic),
        enableMessageOrdering: isOrdered,
        ackDeadlineSeconds: leaseSeconds(leaseMs),
        filter: Object.entries(filter)
          .map(([key, value]) => `attributes.${key} = "${value}"`)
          .join(' AND '),
        deadLetterPolicy: deadLetter && {
          deadLetterTopic: topicOf(deadLetter.name),
          maxDeliveryAttempts: Math.max(deadLetter.maxDeliveries, DELIVERIES_MIN),
        },
      });
      await lifetime.run(() => publisher.createTopic({ name: topicOf(topic) }, call)).catch(ignoreExisting);
      await lifetime.run(() => subscriber.createSubscription(subscription, call)).catch(ignoreExisting);
    },
    async remove(name) {
      await lifetime.run(() => subscriber.deleteSubscription({ subscription: subscriptionOf(name) }, call));
      await lifetime.run(() => publisher.deleteTopic({ topic: topicOf(name) }, call));
    },
    async send(name, messages) {
      // All messages of a request must have the same ordering key.
      for (const orderingKey of new Set(messages.map(({ key = '' }) => key))) {
        const encoded = messages
          .filter(({ key = '' }) => key === orderingKey)
          .map(({ body, attributes }) => ({
            data: toBuffer(body),
            attributes: mapValues(attributes, String),
            orderingKey,
          }));
        await lifetime.run(() => publisher.publish({ topic: topicOf(name), messages: encoded }, unbundled));
      }
    },
    async consume(name, consuming = {}): Promise<Consumer<PubSubDelivery>> {
      const subscription = subscriptionOf(name);
      const settling =
        (request: (ackIds: string[]) => Promise<unknown>) =>
        async (deliveries: readonly PubSubDelivery[]) => {
          if (deliveries.length > 0) await lifetime.run(() => request(deliveries.map(({ ackId }) => ackId)));
        };
      return {
        ...(consuming.prefetch === 0
          ? pulling(subscription)
          : await lifetime.run(() => streaming(subscription, consuming))),
        postpone: (deliveries, ms) =>
          settling((ackIds) =>
            subscriber.modifyAckDeadline({ subscription, ackIds, ackDeadlineSeconds: ms / 1000 }, call),
          )(deliveries),
        ack: settling((ackIds) => subscriber.acknowledge({ subscription, ackIds }, call)),
        release: settling((ackIds) =>
          subscriber.modifyAckDeadline({ subscription, ackIds, ackDeadlineSeconds: 0 }, call),
        ),
      };
    },
    close: async () => lifetime.cut(),
    cut: lifetime.cut,
  };
}

/** Publishes to a topic, and pulls from a subscription of the same name. */
export const pubSub: Protocol<PubSubClient> = {
  name: 'pubsub',
  listener: 'gcp',
  guarantees: {
    order: 'strict',
    deduplicatesMs: 0,
    ack: 'durable',
    hasLease: true,
    settlesAnywhere: true,
    deadLetters: 'released',
  },
  channelOf: (name) => `gcp.sub.${name}`,
  connect,
  isRetryable: isRetryableInGrpc,
};
