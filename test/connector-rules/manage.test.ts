import { useBroker } from './support/brokers.ts';
import { EventBridge } from '@aws-sdk/client-eventbridge';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import { ServiceBusAdministrationClient } from '@azure/service-bus';
import { connect as connectAmqp } from 'amqplib';
import { ConfigResourceTypes, Kafka, logLevel } from 'kafkajs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { GatedClient, PolicyGate } from '../../src/core/access/gatekeeper.ts';
import type { Client, Login } from './drivers/driver.ts';
import { connect, EACH_DRIVER, newName, openQueue, takeAll } from './support/clients.ts';
import { authentication, loginOf } from './support/logins.ts';

const owner = await loginOf('owner');
const sender = await loginOf('sender');
const reader = await loginOf('reader');
const worker = await loginOf('worker');
const EVERYWHERE = {
  Channel: '.*',
  Queues: true,
  EventsStore: true,
  Events: true,
  Commands: true,
  Queries: true,
};

const broker = useBroker({
  ...authentication([owner, sender, reader, worker]),
  AUTHORIZATION_ENABLE: 'true',
  AUTHORIZATION_POLICY_DATA: JSON.stringify([
    // A rule without `Manage` gives that right with `Write`.
    { ClientID: 'owner', ...EVERYWHERE, Read: true, Write: true },
    { ClientID: 'sender', ...EVERYWHERE, Write: true, Manage: false },
    { ClientID: 'reader', ...EVERYWHERE, Read: true },
    { ClientID: 'worker', ...EVERYWHERE, Read: true, Write: true, Manage: false },
  ]),
});

const hostOf = (listener: string): string => `127.0.0.1:${broker().address(listener).port}`;

function awsOptions({ user, token }: Login) {
  return {
    endpoint: `http://${hostOf('aws')}`,
    region: 'us-east-1',
    credentials: { accessKeyId: user, secretAccessKey: token },
  };
}

async function amqp({ user, token }: Login) {
  const connection = await connectAmqp(`amqp://${user}:${token}@${hostOf('amqp')}`);
  onTestFinished(() => connection.close());
  return (await connection.createConfirmChannel()).on('error', () => undefined);
}

async function kafka({ user: username, token: password }: Login) {
  const sasl = { mechanism: 'plain', username, password } as const;
  const admin = new Kafka({
    brokers: [hostOf('kafka')],
    sasl,
    logLevel: logLevel.NOTHING,
    retry: { retries: 0 },
    connectionTimeout: 60_000,
  }).admin();
  onTestFinished(() => admin.disconnect());
  await admin.connect();
  return admin;
}

async function http({ token }: Login, listener: string, route: string, body = {}): Promise<void> {
  const [method = '', path] = route.split(' ');
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const answer = await fetch(`http://${hostOf(listener)}${path}`, {
    method,
    headers,
    body: JSON.stringify(body),
  });
  if (!answer.ok) throw new Error(`${answer.status} ${await answer.text()}`);
}

/** Who is reported to the audit log from now on. */
function watchAudit() {
  const refusals = vi.spyOn(PolicyGate.prototype, 'refused');
  const changes = vi.spyOn(GatedClient.prototype, 'noteChange');
  onTestFinished(() => void vi.restoreAllMocks());
  return {
    refused: () => refusals.mock.calls.map(([{ clientId }]) => clientId),
    changed: () => changes.mock.contexts.map((client) => (client as GatedClient).clientId),
  };
}

describe.each(EACH_DRIVER)('The right to manage: %s', (_, driver) => {
  const attempt = async (login: Login, act: (client: Client) => Promise<unknown>) =>
    act(await connect(driver, broker(), { login }));

  it('is needed to delete a queue, and not to send or receive', async () => {
    const { client, name } = await openQueue(driver, broker(), { login: owner });
    const audit = watchAudit();
    await attempt(sender, (one) => one.send(name, 'kept', 'red'));
    for (const login of [sender, worker])
      if (driver.removesOwnOnly !== undefined) await attempt(login, (one) => one.remove(name));
      else await expect(attempt(login, (one) => one.remove(name))).rejects.toThrow(driver.errors.forbidden);
    expect(await attempt(reader, (one) => takeAll(one, name, 1))).toEqual(['kept red']);
    await client.remove(name);
    // An MQTT session belongs to the user who has opened it, whatever the rules say.
    if (driver.hasOpenTopics !== undefined) return;
    expect(audit.refused()).toEqual(expect.arrayContaining(['sender', 'worker']));
    expect(audit.changed()).toContain('owner');
  });
});

const CHANGES: readonly (readonly [string, string, (login: Login, name: string) => Promise<unknown>])[] = [
  [
    'SQS',
    'PurgeQueue',
    (login, name) =>
      new SQS(awsOptions(login)).purgeQueue({ QueueUrl: `http://${hostOf('aws')}/000000000000/${name}` }),
  ],
  [
    'SQS',
    'SetQueueAttributes',
    (login, name) =>
      new SQS(awsOptions(login)).setQueueAttributes({
        QueueUrl: `http://${hostOf('aws')}/000000000000/${name}`,
        Attributes: { DelaySeconds: '9' },
      }),
  ],
  [
    'SQS',
    "the admin API's purge",
    (login, name) => http(login, 'api', `POST /api/v1/queues/sqs.${name}/purge`),
  ],
  [
    'SQS',
    "the admin API's delete",
    (login, name) => http(login, 'api', `DELETE /api/v1/resources/sqs-queue/${name}`),
  ],
  [
    'SNS to SQS',
    'SetTopicAttributes',
    async (login, Name) => {
      const sns = new SNS(awsOptions(login));
      const { TopicArn } = await sns.createTopic({ Name });
      await sns.setTopicAttributes({ TopicArn, AttributeName: 'DisplayName', AttributeValue: 'x' });
    },
  ],
  ['SNS to SQS', 'CreateTopic', (login) => new SNS(awsOptions(login)).createTopic({ Name: newName() })],
  ['SQS', 'CreateEventBus', (login, Name) => new EventBridge(awsOptions(login)).createEventBus({ Name })],
  ['AMQP', 'queue.purge', async (login, name) => (await amqp(login)).purgeQueue(name)],
  ['AMQP', 'queue.declare', async (login) => (await amqp(login)).assertQueue(newName())],
  [
    'Pub/Sub',
    'UpdateSubscription',
    (login, name) =>
      http(login, 'gcp', `PATCH /v1/projects/p/subscriptions/${name}`, {
        subscription: { ackDeadlineSeconds: 99 },
        updateMask: 'ackDeadlineSeconds',
      }),
  ],
  [
    'Kafka',
    'AlterConfigs',
    async (login, name) =>
      (await kafka(login)).alterConfigs({
        validateOnly: false,
        resources: [
          { type: ConfigResourceTypes.TOPIC, name, configEntries: [{ name: 'retention.ms', value: '1000' }] },
        ],
      }),
  ],
  [
    'Kafka',
    'DeleteRecords',
    async (login, topic) => {
      const admin = await kafka(login);
      await admin.fetchTopicMetadata({ topics: [topic] });
      await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '-1' }] });
    },
  ],
  [
    'Service Bus',
    'updateQueue',
    async ({ user, token }, name) => {
      const admin = new ServiceBusAdministrationClient(
        `Endpoint=sb://${hostOf('service-bus')};SharedAccessKeyName=${user};SharedAccessKey=${token};UseDevelopmentEmulator=true;`,
      );
      await admin.updateQueue({ ...(await admin.getQueue(name)), maxDeliveryCount: 1 });
    },
  ],
];

it.each(CHANGES)('%s: a sender is refused %s, and the owner is not', async (protocol, _, change) => {
  const [, driver] = EACH_DRIVER.find(([name]) => name === protocol)!;
  const { client, name } = await openQueue(driver, broker(), { login: owner });
  await client.send(name, 'first', 'red');
  const audit = watchAudit();
  await expect(change(sender, name)).rejects.toThrow();
  await change(owner, name);
  expect(new Set(audit.refused())).toEqual(new Set(['sender']));
  expect(new Set(audit.changed())).toEqual(new Set(['owner']));
});

describe('without the right to manage', () => {
  it('an application can declare what exists', async () => {
    const name = newName();
    for (const login of [owner, sender, reader]) {
      const channel = await amqp(login);
      await channel.assertExchange(name, 'topic', { alternateExchange: 'amq.fanout' });
      expect(await channel.assertQueue(name, { deadLetterExchange: '' })).toMatchObject({ queue: name });
      expect((await new SQS(awsOptions(login)).createQueue({ QueueName: name })).QueueUrl).toContain(name);
      expect((await new SNS(awsOptions(login)).createTopic({ Name: name })).TopicArn).toContain(name);
    }
  });

  it.each([{ exclusive: true }, { autoDelete: true }])(
    'an application can use a reply queue with %o',
    async (options) => {
      const channel = await amqp(worker);
      const { queue } = await channel.assertQueue(newName(), options);
      await channel.bindQueue(queue, 'amq.direct', queue);
      channel.publish('amq.direct', queue, Buffer.from('reply'));
      await channel.waitForConfirms();
      await expect((await amqp(sender)).deleteQueue(queue)).rejects.toThrow('403');
      expect(await channel.deleteQueue(queue)).toEqual({ messageCount: 1 });
    },
  );
});
