/* A publish that needs several journal entries is refused as a whole by a storage quota, or stored as a whole although it crosses one. */
import { EventBridge } from '@aws-sdk/client-eventbridge';
import { SNS } from '@aws-sdk/client-sns';
import { expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { quotasFor } from '../../connector-rules/support/storage-quotas.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { arnOf, openAws } from '../../support/uniform-clients/aws.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';
import { Namespace } from '../service-bus/namespace.ts';

/** The first and the last of these names are under quotas of their own, whichever way a fan-out is ordered. */
const namesOf = (prefix: string, count: number): string[] =>
  Array.from(
    { length: count },
    (_, i) => `${prefix}-${100 + i}${i === 0 || i === count - 1 ? '-metered' : ''}`,
  );

const SNS_QUEUES = namesOf('sns', 80);
const BUS_QUEUES = namesOf('bus', 80);
const PUB_SUB = namesOf('pubsub', 21);
const SERVICE_BUS = namesOf('topic', 12);
const AMQP_QUEUES = namesOf('amqp', 20);
const metered = [SNS_QUEUES, BUS_QUEUES, PUB_SUB, SERVICE_BUS, AMQP_QUEUES]
  .flat()
  .filter((name) => name.endsWith('metered'));

const server = useServer({
  connectors: ['aws', 'gcp', 'service-bus', 'amqp'],
  // In a cluster, the next send may come before the nodes have exchanged their counts.
  alone: true,
  config: {
    quotas: { storage: quotasFor(metered) },
    connectors: {
      aws: {
        queues: [...SNS_QUEUES, ...BUS_QUEUES],
        topics: [{ name: 'news', subscriptions: SNS_QUEUES.map((queue) => ({ queue })) }],
      },
      pubSub: { topics: ['news'], subscriptions: PUB_SUB.map((name) => ({ name, topic: 'news' })) },
    },
  },
});
const endpoint = { port: (listener: string) => server().address(listener).port };

/** Publishes twice. The first publish crosses the quotas, and the second meets only that of the last queue. */
async function expectAllThenNothing(
  queues: readonly string[],
  copies: number,
  publish: () => Promise<unknown>,
): Promise<void> {
  const { broker } = server();
  const channels = queues.map(channelName);
  const counts = async (): Promise<unknown[]> => {
    await broker.refresh(channels);
    return channels.map((channel) => broker.queueStats(channel)?.ready);
  };
  await publish();
  expect(await counts()).toEqual(channels.map(() => copies));
  await new AdminApi(server()).call('POST', `queues/${encodeURIComponent(queues[0]!)}/purge`, {});
  await expect(publish()).rejects.toThrow(/quota|nacked/);
  expect(await counts()).toEqual(channels.map((_, i) => (i === 0 ? 0 : copies)));
}

function awsConfig() {
  const session = openAws(endpoint);
  onTestFinished(session.cut);
  return session.config;
}

it('an SNS publish', async () => {
  const sns = new SNS(awsConfig());
  const publish = () => sns.publish({ TopicArn: arnOf('sns', 'news'), Message: 'x'.repeat(240_000) });
  await expectAllThenNothing(
    SNS_QUEUES.map((name) => `sqs.${name}`),
    1,
    publish,
  );
});

it("EventBridge's PutEvents", async () => {
  const bus = new EventBridge(awsConfig());
  for (let i = 0; i < BUS_QUEUES.length; i += 5) {
    const Name = `rule-${100 + i}`;
    await bus.putRule({ Name, EventPattern: '{"source":["shop"]}' });
    await bus.putTargets({
      Rule: Name,
      Targets: BUS_QUEUES.slice(i, i + 5).map((Id) => ({ Id, Arn: arnOf('sqs', Id) })),
    });
  }
  const Entries = [
    { Source: 'shop', DetailType: 'order', Detail: JSON.stringify({ text: 'x'.repeat(240_000) }) },
  ];
  await expectAllThenNothing(
    BUS_QUEUES.map((name) => `sqs.${name}`),
    1,
    () => bus.putEvents({ Entries }),
  );
});

it('a Pub/Sub batch', async () => {
  const body = JSON.stringify({ messages: Array.from({ length: 1000 }, () => ({ data: 'YQ==' })) });
  await expectAllThenNothing(
    PUB_SUB.map((name) => `gcp.sub.${name}`),
    1000,
    async () => {
      const response = await fetch(`${urlOf(server(), 'gcp')}/v1/projects/p/topics/news:publish`, {
        method: 'POST',
        body,
        headers: { 'content-type': 'application/json' },
      });
      const text = await response.text();
      if (!response.ok) throw new Error(text);
    },
  );
});

it('a Service Bus batch', async () => {
  const namespace = new Namespace(server);
  const topic = await namespace.create('topic', {});
  for (const name of SERVICE_BUS) await namespace.create('subscription', { name, topic });
  const sender = namespace.client().createSender(topic);
  const messages = Array.from({ length: 900 }, () => ({ body: 'a' }));
  const queues = SERVICE_BUS.map((name) => `servicebus.${topic.toLowerCase()}/subscriptions/${name}`);
  await expectAllThenNothing(queues, messages.length, () => sender.sendMessages(messages));
});

it('an AMQP publish, which the publishes around it do not overtake', async () => {
  const client = await amqp.connect(endpoint);
  onTestFinished(() => client.cut());
  const { publisher } = client;
  await publisher.assertQueue('between');
  for (const queue of AMQP_QUEUES) await publisher.assertQueue(queue);
  for (const queue of [...AMQP_QUEUES, 'between']) await publisher.bindQueue(queue, 'amq.fanout', '');
  await expectAllThenNothing(
    AMQP_QUEUES.map((name) => `amqp.default.${name}`),
    1,
    () => {
      publisher.sendToQueue('between', Buffer.from('a'));
      publisher.publish('amq.fanout', '', Buffer.alloc(7 * 2 ** 20, 'b'));
      publisher.sendToQueue('between', Buffer.from('c'));
      return publisher.waitForConfirms();
    },
  );
  let order = '';
  for (let got; (got = await publisher.get('between', { noAck: true }));)
    order += got.content.toString('utf8', 0, 1);
  expect(order).toBe('abcac');
});
