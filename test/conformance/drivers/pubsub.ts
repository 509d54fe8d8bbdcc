import { v1 } from '@google-cloud/pubsub';
import { credentials } from '@grpc/grpc-js';
import type { Driver } from './driver.js';
import { beginLargeCall, postNested } from './raw.js';

const PROJECT = 'polymq';
const LEASE_SECONDS = 600;

const topicOf = (name: string): string => `projects/${PROJECT}/topics/${name}`;
const subscriptionOf = (name: string): string => `projects/${PROJECT}/subscriptions/${name}`;

/** Publishes to a topic, and pulls from a subscription of the same name. */
export const pubSubDriver: Driver = {
  name: 'Pub/Sub',
  connector: 'gcp',
  listener: 'gcp',
  kind: 'pubsub-subscription',
  type: 'Pub/Sub subscription',
  channelOf: (name) => `gcp.sub.${name}`,
  entryOf: (name) => `gcp.${name}`,
  declare: (name) => ({ connectors: { pubSub: { topics: [name], subscriptions: [{ name, topic: name }] } } }),
  errors: {
    unauthenticated: /^16 UNAUTHENTICATED/,
    forbidden: /^7 PERMISSION_DENIED/,
    unavailable: /^14 UNAVAILABLE/,
    tooLarge: /^3 INVALID_ARGUMENT.*\b4096\b/,
  },
  tooLarge: { bytes: 4097, settings: { CONNECTORS_PUB_SUB_MAX_MESSAGE_BYTES: '4096' } },
  largeRequest: {
    begin: (port) => beginLargeCall(port, '/google.pubsub.v1.Publisher/Publish'),
    refusal: /^grpc-status 16$/,
  },
  nesting: {
    send: (portOf, depth) => postNested(portOf('gcp'), `/v1/${topicOf('nested')}:publish`, depth),
    refusal: /nest|deep/i,
  },
  connectionsVariable: { exception: 'The limit is fixed at 10,000 for each port.' },
  addressVariable: 'PUBSUB_EMULATOR_HOST',
  leaseMs: LEASE_SECONDS * 1000,
  unmatchedEvent: 'filtered',

  connect({ port, authority, login }) {
    const options = {
      servicePath: '127.0.0.1',
      port,
      projectId: PROJECT,
      sslCreds:
        authority === undefined
          ? credentials.createInsecure()
          : credentials.createSsl(Buffer.from(authority)),
      'grpc.ssl_target_name_override': 'localhost',
      'grpc.use_local_subchannel_pool': 1,
    };
    const [publisher, subscriber] = [new v1.PublisherClient(options), new v1.SubscriberClient(options)];
    const call = {
      retry: null,
      otherArgs: { headers: login ? { authorization: `Bearer ${login.token}` } : {} },
    };
    const create = async (name: string, filter = ''): Promise<void> => {
      const topic = topicOf(name);
      await publisher.createTopic({ name: topic }, call);
      const subscription = { name: subscriptionOf(name), topic, filter, ackDeadlineSeconds: LEASE_SECONDS };
      await subscriber.createSubscription(subscription, call);
    };
    return {
      create: (name) => create(name),
      createForRed: (name) => create(name, 'attributes.colour = "red"'),
      async remove(name) {
        await subscriber.deleteSubscription({ subscription: subscriptionOf(name) }, call);
        await publisher.deleteTopic({ topic: topicOf(name) }, call);
      },
      send(name, body, colour) {
        const messages = [{ data: Buffer.from(body), attributes: { colour } }];
        return publisher.publish({ topic: topicOf(name), messages }, call);
      },
      async receive(name) {
        const subscription = subscriptionOf(name);
        const [pulled] = await subscriber.pull(
          { subscription, maxMessages: 1, returnImmediately: true },
          call,
        );
        const [received] = pulled.receivedMessages ?? [];
        if (received === undefined) return undefined;
        const lease = { subscription, ackIds: [received.ackId ?? ''] };
        return {
          body: Buffer.from(received.message?.data ?? '').toString(),
          attributes: received.message?.attributes ?? {},
          ack: () => subscriber.acknowledge(lease, call),
          release: () => subscriber.modifyAckDeadline({ ...lease, ackDeadlineSeconds: 0 }, call),
        };
      },
      close: () => Promise.all([publisher.close(), subscriber.close()]),
    };
  },
};
