import { EventBridge } from '@aws-sdk/client-eventbridge';
import { Kafka, logLevel } from 'kafkajs';
import { connectAsync } from 'mqtt';
import { expect, it, onTestFinished } from 'vitest';
import { DROP_REASONS, type DropReason } from '../../../src/core/drop-reasons.ts';
import { seriesOf } from '../../support/deploy-files/monitoring.ts';
import { connected } from '../kafka/kafka-server.ts';
import { DAY, startEndpoint, startKit, topicArn } from '../test-kit/rig.ts';

type Kit = Awaited<ReturnType<typeof startKit>>;
const BODY = Buffer.from('x');

/** Publishes two messages to a new AMQP queue, and may nack both once. */
const inAmqpQueue = (settings: object, requeue?: boolean) => async (mq: Kit, name: string) => {
  const channel = await mq.amqp();
  await channel.assertQueue(name, { arguments: settings });
  for (let i = 0; i < 2; i++) await new Promise((done) => channel.sendToQueue(name, BODY, {}, done));
  if (requeue === undefined) return;
  for (let i = 0; i < 2; i++) await channel.get(name);
  channel.nackAll(requeue);
};

const inSqsQueue = (then: (mq: Kit, name: string) => Promise<unknown>) => async (mq: Kit, name: string) => {
  await mq.sqs.createQueue({ QueueName: name, Attributes: { MessageRetentionPeriod: '60' } });
  for (let i = 0; i < 2; i++) await mq.send(name, 'x');
  await then(mq, name);
};

const inSnsTopic =
  (prepare?: (mq: Kit, name: string) => Promise<unknown>) => async (mq: Kit, name: string) => {
    await mq.sns.createTopic({ Name: name });
    await prepare?.(mq, name);
    await mq.sns.publish({ TopicArn: topicArn(name), Message: 'x'.repeat(2_000) });
  };

async function subscribeSmallQueue(mq: Kit, name: string): Promise<void> {
  await mq.sqs.createQueue({ QueueName: name, Attributes: { MaximumMessageSize: '1024' } });
  await mq.sns.subscribe({
    TopicArn: topicArn(name),
    Protocol: 'sqs',
    Endpoint: `arn:aws:sqs:us-east-1:000000000000:${name}`,
  });
}

const onBus = (EventBusName: string) => async (mq: Kit) => {
  const client = new EventBridge({
    endpoint: `http://127.0.0.1:${mq.ports['aws']}`,
    region: 'us-east-1',
    credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
  });
  onTestFinished(() => client.destroy());
  await client.putEvents({ Entries: [{ EventBusName, Source: 's', DetailType: 't', Detail: '{}' }] });
};

async function publishMqtt(mq: Kit, topic: string): Promise<void> {
  const client = await connectAsync(`mqtt://127.0.0.1:${mq.ports['mqtt']}`);
  await client.publishAsync(topic, 'x');
  await client.endAsync();
}

const CASES: readonly (readonly [DropReason, number, (mq: Kit, name: string) => Promise<unknown>])[] = [
  ['retention', 2, inSqsQueue((mq) => mq.advance(DAY))],
  ['purged', 2, inSqsQueue((mq, name) => mq.sqs.purgeQueue(mq.queue(name)))],
  ['deleted', 2, inSqsQueue((mq, name) => mq.sqs.deleteQueue(mq.queue(name)))],
  ['expired', 2, inAmqpQueue({ 'x-message-ttl': 0 })],
  ['overflow', 1, inAmqpQueue({ 'x-max-length': 1 })],
  ['queue-full', 1, inAmqpQueue({ 'x-max-length': 1, 'x-overflow': 'reject-publish' })],
  ['rejected', 2, inAmqpQueue({}, false)],
  ['delivery-limit', 2, inAmqpQueue({ 'x-queue-type': 'quorum', 'x-delivery-limit': 0 }, true)],
  ['dead-letter-unrouted', 2, inAmqpQueue({ 'x-dead-letter-exchange': 'amq.fanout' }, false)],
  ['unrouted', 1, inSnsTopic()],
  ['undeliverable', 1, inSnsTopic(subscribeSmallQueue)],
  [
    'target-missing',
    1,
    inSnsTopic(async (mq, name) => {
      await subscribeSmallQueue(mq, name);
      await mq.sqs.deleteQueue(mq.queue(name));
    }),
  ],
  [
    'delivery-failed',
    1,
    inSnsTopic(async (mq, name) => {
      const endpoint = await startEndpoint(400);
      await mq.sns.subscribe({ TopicArn: topicArn(name), Protocol: 'http', Endpoint: endpoint.url });
      await expect.poll(() => endpoint.confirmed).toBe(1);
    }),
  ],
  [
    'duplicate',
    1,
    async (mq, name) => {
      await mq.sqs.createQueue({ QueueName: `${name}.fifo`, Attributes: { FifoQueue: 'true' } });
      for (let i = 0; i < 2; i++)
        await mq.send(`${name}.fifo`, 'x', { MessageGroupId: 'g', MessageDeduplicationId: 'd' });
    },
  ],
  ['unrouted', 1, onBus('default')],
  ['target-missing', 1, onBus('missing')],
  [
    'unrouted',
    1,
    async (mq, name) => {
      const url = `http://127.0.0.1:${mq.ports['gcp']}/v1/projects/p/topics/${name}`;
      await fetch(url, { method: 'PUT' });
      await fetch(`${url}:publish`, { method: 'POST', body: '{"messages":[{"data":"eA=="}]}' });
    },
  ],
  ['unrouted', 1, publishMqtt],
  [
    'inactive-subscriber',
    1,
    async (mq, name) => {
      const client = await connectAsync(`mqtt://127.0.0.1:${mq.ports['mqtt']}`, {
        clientId: name,
        clean: false,
      });
      await client.subscribeAsync(name);
      await client.endAsync();
      await publishMqtt(mq, name);
    },
  ],
  [
    'aborted',
    2,
    async (mq, topic) => {
      const kafka = new Kafka({ brokers: [mq.env['KAFKA_BROKERS']!], logLevel: logLevel.NOTHING });
      const transaction = await (await connected(kafka.producer({ transactionalId: topic }))).transaction();
      await transaction.send({ topic, messages: [{ value: 'a' }, { value: 'b' }] });
      await transaction.abort();
    },
  ],
];

it.each([true, false])('counts each drop once, under its reason (tracing: %s)', async (enable) => {
  const mq = await startKit({ trace: { enable } });
  const get = (path: string) => fetch(`http://127.0.0.1:${mq.ports['api']}/${path}`);
  const counts = async () =>
    Object.fromEntries(
      seriesOf(await (await get('metrics')).text())
        .filter(({ name }) => name === 'polymq_messages_dropped_total')
        .map(({ labels, value }) => [labels['reason'], value]),
    );
  const expected = Object.fromEntries(Object.keys(DROP_REASONS).map((reason) => [reason, 0]));
  for (const [i, [reason, count, cause]] of CASES.entries()) {
    await cause(mq, `case${i}`);
    expected[reason]! += count;
    await expect.poll(counts, { message: `case ${i}: ${reason}` }).toEqual(expected);
  }
  const traced = async () => {
    const { events } = (await (await get('api/v1/trace?channel=*&max=1000')).json()) as {
      events: { event: string; dropReason?: string }[];
    };
    return events.flatMap(({ event, dropReason }) => (dropReason ? `${event} ${dropReason}` : []));
  };
  await expect
    .poll(traced)
    .toEqual(
      (enable ? CASES : []).flatMap(([reason, count]) =>
        Array(count).fill(`${DROP_REASONS[reason].event} ${reason}`),
      ),
    );
});
