/* The settings that give resources their defaults, and messages their form and their place. */
import { amqp, type AmqpDelivery } from '../../../support/uniform-clients/amqp.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { mqtt } from '../../../support/uniform-clients/mqtt.ts';
import { eventsStore, native } from '../../../support/uniform-clients/native.ts';
import { pubSub as gcp, subscriptionOf, topicOf } from '../../../support/uniform-clients/pubsub.ts';
import { sqs } from '../../../support/uniform-clients/sqs.ts';
import { openStomp } from '../../../support/uniform-clients/stomp-session.ts';
import { stomp } from '../../../support/uniform-clients/stomp.ts';
import { kafkaWire } from '../../clients/kafka-share.ts';
import { MINUTE_MS } from '../../script.ts';
import { silentMembers } from '../share-groups.ts';
import { check, contains, messages, refuses, type Talk } from '../talk.ts';
import { probe, type Probe } from './probe.ts';

const ACCOUNT = '123456789012';
const OTHER_VHOST = 'other';
const UNKNOWN_TOPIC = 3;

/** A plain queue is a quorum queue that allows one failure, which a nack is not. */
async function quorumDefaults(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  await client.channel.assertQueue(t.name);
  await client.send(t.name, messages('a'));
  const consumer = await client.consume(t.name, { prefetch: 0 });
  const counts: unknown[] = [];
  for (const isFailure of [false, false, true, true]) {
    const [{ raw }] = (await t.gets('The next delivery', consumer, 'a')) as [AmqpDelivery];
    counts.push(raw.properties.headers?.['x-delivery-count']);
    if (isFailure) client.channel.reject(raw, true);
    else client.channel.nack(raw, false, true);
  }
  check('The first and the last x-delivery-count', [counts[0], counts[3]], [undefined, 1]);
  await client.send(t.name, messages('b'));
  await t.drains('After the delivery limit', consumer, 'b');
}

async function rootVhostName(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  await client.channel.assertQueue(t.name);
  await (await t.world.connect(native)).send(`amqp.root.${t.name}`, messages('a'));
  await t.drains('A native message', await client.consume(t.name, { prefetch: 0 }), 'a');
}

/** STOMP's and MQTT's topics are those of an exchange in another virtual host. */
async function otherExchange(t: Talk): Promise<void> {
  const vhost = OTHER_VHOST;
  await t.define('amqp-queue', { name: t.name, vhost });
  await t.define('amqp-binding', { source: 'events', destination: t.name, routingKey: t.name, vhost });
  const arrives = (count: number) =>
    t.world.until(`message ${count}`, async () => (await t.count(`amqp.${vhost}.${t.name}`)) === count);
  await (await t.world.connect(mqtt)).connection.publish(t.name, { body: 'mqtt' });
  await arrives(1);
  const { client } = await t.world.connect({
    connect: (endpoint) =>
      openStomp(endpoint, stomp).then((session) => ({ ...session, cut: session.lifetime.cut })),
  });
  client.publish({ destination: `/topic/${t.name}`, body: 'stomp' });
  await arrives(2);
}

/** SNS's envelope for a message that reaches a queue. */
export async function notification(t: Talk): Promise<Record<string, string>> {
  await t.define('sqs-queue', { name: t.name });
  await t.define('sns-subscription', { topic: await t.define('sns-topic', { name: t.name }), queue: t.name });
  await t.world.broker.api('POST', `/queues/sns.${t.name}/messages`, { messages: [{ body: 'a' }] });
  const [got] = await t.take('The notification', await (await t.world.connect(sqs)).consume(t.name), 1);
  return JSON.parse(String(got!.body));
}

async function signedNotification(t: Talk): Promise<void> {
  const { TopicArn = '', SigningCertURL = '', UnsubscribeURL = '', Signature = '' } = await notification(t);
  check(
    'The account, the hosts and whether there is an RSA signature',
    [
      TopicArn.split(':')[4],
      new URL(SigningCertURL).host,
      new URL(UnsubscribeURL).host,
      Signature.length > 300,
    ],
    [ACCOUNT, 'certificates.localhost', 'broker.localhost:1', true],
  );
}

async function subscription(t: Talk, settings: object = {}) {
  const client = await t.world.connect(gcp);
  await client.publisher.createTopic({ name: topicOf(t.name) });
  await client.subscriber.createSubscription({
    name: subscriptionOf(t.name),
    topic: topicOf(t.name),
    ...settings,
  });
  return { client, consumer: await client.consume(t.name, { prefetch: 0 }) };
}

async function defaultAckDeadline(t: Talk): Promise<void> {
  const { client, consumer } = await subscription(t);
  await client.send(t.name, messages('a'));
  await t.gets('The first delivery', consumer, 'a');
  await t.advance(5);
  await client.send(t.name, messages('b'));
  await t.drains('Before the deadline', consumer, 'b');
  await t.advance(6);
  await t.drains('After the deadline', consumer, 'a');
}

async function shortReplay(t: Talk): Promise<void> {
  const { client, consumer } = await subscription(t, { retainAckedMessages: true });
  await client.send(t.name, messages('a b c'));
  await t.drains('Before the seek', consumer, 'a b c');
  const seek = client.subscriber.seek({ subscription: subscriptionOf(t.name), time: { seconds: 1 } });
  await refuses('The seek', seek, /MAX_SEEK_REPLAY/);
  await client.send(t.name, messages('d'));
  await t.drains('After the seek', consumer, 'd');
}

async function forgottenAcked(t: Talk): Promise<void> {
  const { client, consumer } = await subscription(t);
  await client.send(t.name, messages('acked'));
  await t.drains('The subscription', consumer, 'acked');
  await t.advance(10);
  await client.send(t.name, messages('new'));
  const reader = await t.world.connect(eventsStore);
  await t.gets("The topic's log", await reader.consume(`gcp.${t.name}`, { from: 0 }), 'new');
}

async function cloudEventPush(t: Talk): Promise<void> {
  const { client } = await subscription(t, { pushConfig: { pushEndpoint: await t.urlOf(t.name) } });
  await client.send(t.name, messages('a'));
  const [request] = await t.requests(t.name, 1);
  contains('The push', request!.headers, { 'ce-type': 'google.cloud.pubsub.topic.v1.messagePublished' });
}

async function keptExport(t: Talk): Promise<void> {
  const { client } = await subscription(t, { bigqueryConfig: { table: 'project.dataset.table' } });
  await client.send(t.name, messages('a'));
  check('The messages that it keeps', await t.count(gcp.channelOf(t.name)), 1);
}

async function withoutTransforms(t: Talk): Promise<void> {
  const { publisher } = await t.world.connect(gcp);
  const javascriptUdf = { functionName: 'same', code: 'function same(message) { return message; }' };
  const topic = { name: topicOf(t.name), messageTransforms: [{ javascriptUdf }] };
  await refuses('A topic with a transform', publisher.createTopic(topic), /transform/i);
}

async function topicDefaults(t: Talk): Promise<void> {
  const { wire } = await t.world.connect(kafkaWire);
  const { topics } = await wire.call('Metadata', 12, {
    topics: [{ name: t.name }],
    allowAutoTopicCreation: true,
  });
  check('The error for a missing topic', topics[0]!.errorCode, UNKNOWN_TOPIC);
  await t.define('kafka-topic', { name: t.name });
  const sender = await t.world.connect(kafka);
  await sender.send(t.name, [{ body: 'old', record: { partition: 2 } }]);
  await t.advance(30);
  await t.world.until(
    'the retention',
    async () => (await sender.cluster.firstOffsets(t.name)).join() === '0,0,1',
  );
}

async function offsetsRetention(t: Talk): Promise<void> {
  await t.define('kafka-topic', { name: t.name });
  const { wire } = await t.world.connect(kafkaWire);
  const partitions = [{ partitionIndex: 0, committedOffset: 1 }];
  await wire.call('OffsetCommit', 8, { groupId: t.name, topics: [{ name: t.name, partitions }] });
  const offset = async (): Promise<number> => {
    const request = { groupId: t.name, topics: [{ name: t.name, partitionIndexes: [0] }] };
    return (await wire.call('OffsetFetch', 7, request)).topics[0]!.partitions[0]!.committedOffset;
  };
  check('The committed offset', await offset(), 1);
  await t.advance(60);
  await t.world.until('the offset to be forgotten', async () => (await offset()) === -1);
}

export const DEFAULTS: readonly Probe[] = [
  probe(
    {
      CONNECTORS_AMQP_DEFAULT_QUEUE_TYPE: 'quorum',
      CONNECTORS_AMQP_QUORUM_DELIVERY_LIMIT: 1,
      CONNECTORS_AMQP_SERVER_VERSION: '4.3.0',
      CONNECTORS_AMQP_RABBITMQ4_STRICT: true,
    },
    quorumDefaults,
  ),
  probe({ CONNECTORS_AMQP_DEFAULT_VHOST: 'root' }, rootVhostName),
  probe(
    {
      CONNECTORS_AMQP_INITIAL_VHOST: OTHER_VHOST,
      CONNECTORS_AMQP_EXCHANGES: [{ name: 'events', type: 'topic', vhost: OTHER_VHOST }],
      CONNECTORS_MQTT_EXCHANGE: 'events',
      CONNECTORS_MQTT_VHOST: OTHER_VHOST,
      CONNECTORS_STOMP_TOPIC_EXCHANGE: 'events',
      CONNECTORS_STOMP_DEFAULT_VHOST: OTHER_VHOST,
    },
    otherExchange,
  ),
  probe(
    {
      CONNECTORS_AWS_ACCOUNT_ID: ACCOUNT,
      CONNECTORS_AWS_SIGN_QUEUE_DELIVERIES: true,
      CONNECTORS_AWS_SNS_CERT_URL_HOST: 'certificates.localhost',
      CONNECTORS_AWS_ADVERTISED_URL: 'http://broker.localhost:1',
    },
    signedNotification,
  ),
  probe({ CONNECTORS_PUB_SUB_DEFAULT_ACK_DEADLINE_SECONDS: 600 }, defaultAckDeadline),
  probe({ CONNECTORS_PUB_SUB_MAX_SEEK_REPLAY: 2 }, shortReplay),
  probe({ CONNECTORS_PUB_SUB_KEEP_ACKED: false }, forgottenAcked),
  probe({ CONNECTORS_PUB_SUB_PUSH_FORMAT: 'cloudevents' }, cloudEventPush),
  probe({ CONNECTORS_PUB_SUB_ACCEPT_EXPORTS: true }, keptExport),
  probe({ CONNECTORS_PUB_SUB_TRANSFORMS: false }, withoutTransforms),
  probe(
    {
      CONNECTORS_KAFKA_AUTO_CREATE_TOPICS_ENABLE: false,
      CONNECTORS_KAFKA_NUM_PARTITIONS: 3,
      CONNECTORS_KAFKA_RETENTION_MS: 15 * MINUTE_MS,
    },
    topicDefaults,
  ),
  probe({ CONNECTORS_KAFKA_OFFSETS_RETENTION_MS: 15 * MINUTE_MS }, offsetsRetention),
  probe(
    {
      CONNECTORS_KAFKA_GROUP_CONSUMER_HEARTBEAT_INTERVAL_MS: 20,
      CONNECTORS_KAFKA_GROUP_CONSUMER_SESSION_TIMEOUT_MS: 100,
    },
    silentMembers,
  ),
  probe({ CONNECTORS_KAFKA_TRANSACTION_MAX_TIMEOUT_MS: MINUTE_MS }, async (t) => {
    await refuses('A transaction of ten minutes', (await t.world.connect(kafka)).begin(), /timeout/i);
  }),
];
