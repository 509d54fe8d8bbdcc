/* What needs a broker with other settings: namespaces, users and functions. */
import { SQS } from '@aws-sdk/client-sqs';
import { EventBridge } from '@aws-sdk/client-eventbridge';
import { openAws } from '../../support/uniform-clients/aws.ts';
import { mqtt, persistent } from '../../support/uniform-clients/mqtt.ts';
import { pubSub } from '../../support/uniform-clients/pubsub.ts';
import { sns } from '../../support/uniform-clients/sns.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { MINUTE_MS } from '../script.ts';
import { check, fields, messages, refuses, setting, words, type Conversation, type Talk } from './talk.ts';

const PAST = 'at(2020-01-01T00:00:00)';
const FAILURES = 1000;
const leaseMs = 5 * MINUTE_MS;

/** Namespaces that differ only in the account, or only in the region, have resources of the same names. */
async function accounts(t: Talk): Promise<void> {
  const { config } = await t.world.connect({ connect: async (endpoint) => openAws(endpoint) });
  const places = words('111111111111/eu-west-1 111111111111/eu-west-2 222222222222/eu-west-1');
  const name = 'same';
  for (const [i, place] of places.entries()) {
    const [accountId, region] = place.split('/');
    const define = (kind: string, more = {}) => t.define(kind, { name, accountId, region, ...more });
    await define('sqs-queue');
    const topic = await define('sns-topic');
    await t.define('sns-subscription', { topic, queue: name, attributes: { RawMessageDelivery: true } });
    await define('eventbridge-destination', {
      url: await t.urlOf(`place${i}`),
      auth: { apiKey: { name: 'key', value: 'secret' } },
    });
    await t.define('eventbridge-rule', {
      name,
      bus: await define('eventbridge-bus'),
      pattern: { source: ['rig'] },
      targets: [{ topic: name, inputPath: '$.detail' }, { apiDestination: name }],
    });
    await define('scheduler-group');
    await define('scheduler-schedule', {
      group: name,
      expression: PAST,
      target: { queue: name, input: place },
    });
  }
  for (const [i, place] of places.entries()) {
    const [accessKeyId = '', region = ''] = place.split('/');
    const own = { ...config, region, credentials: { accessKeyId, secretAccessKey: 'any' } };
    const Detail = JSON.stringify({ place });
    await new EventBridge(own).putEvents({
      Entries: [{ EventBusName: name, Source: 'rig', DetailType: 'test', Detail }],
    });
    const queues = new SQS(own);
    const { QueueUrl } = await queues.getQueueUrl({ QueueName: name });
    const got: unknown[] = [];
    await t.world.until(`the messages of ${place}`, async () => {
      const { Messages = [] } = await queues.receiveMessage({
        QueueUrl,
        MaxNumberOfMessages: 10,
        VisibilityTimeout: 300,
      });
      return got.push(...Messages.map(({ Body }) => Body)) >= 2;
    });
    check(place, got.sort(), [place, Detail]);
    const event = await t.posted(`place${i}`);
    check(place, event, { ...event, account: accessKeyId, region, detail: { place } });
  }
}

async function projects(t: Talk): Promise<void> {
  const { publisher, subscriber } = await t.world.connect(pubSub);
  const all = words('first second');
  for (const project of all) {
    await t.define('pubsub-topic', { name: 'same', project });
    await t.define('pubsub-subscription', { name: 'same', topic: 'same', project });
  }
  for (const project of all)
    await publisher.publish({
      topic: `projects/${project}/topics/same`,
      messages: [{ data: Buffer.from(project) }],
    });
  for (const project of all) {
    const [{ receivedMessages }] = await subscriber.pull({
      subscription: `projects/${project}/subscriptions/same`,
      maxMessages: 10,
    });
    check(
      project,
      receivedMessages!.map(({ message }) => String(message!.data)),
      [project],
    );
  }
}

async function sessionOwner(t: Talk): Promise<void> {
  await t.define('mqtt-session', { name: 'owned', user: 'ann', subscriptions: [{ filter: 'owned' }] });
  const client = await t.world.connect({
    connect: (broker) =>
      mqtt.connect({ port: (name) => broker.port(name), login: { user: 'bob', token: 'secret' } }),
  });
  await client.send('owned', messages('a'));
  await refuses("Another user's session", client.open(persistent('owned')), /authorized/i);
  await t.gets('The owner', (await client.open({ ...persistent('owned'), username: 'ann' })).inbox, 'a');
}

async function subscribedFunction(t: Talk): Promise<void> {
  const topic = await t.define('sns-topic', { name: 'called' });
  await t.define('sns-subscription', { topic, function: 'subscriber' });
  await (await t.world.connect(sns)).send(topic, messages('a', { attributes: { n: 1 } }));
  const { Records } = await t.posted<{ Records: [{ Sns: object }] }>('subscriber');
  const MessageAttributes = { n: { Type: 'String', Value: '1' } };
  check("A function's event", Records[0].Sns, { ...Records[0].Sns, Message: 'a', MessageAttributes });
}

async function triggers(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  const { answers, requests } = t.world.webhooks;
  const recordsIn = (event: unknown): { messageId: string; body: string }[] =>
    JSON.parse(String(event)).Records;
  const failSecond = (event: string): object => ({
    batchItemFailures: recordsIn(event)
      .filter(({ body }) => body === 'b')
      .map(({ messageId }) => ({ itemIdentifier: messageId })),
  });
  answers.set('handler', [failSecond, failSecond, failSecond]);
  const dead = await t.create(client, '-failed', { leaseMs });
  await client.create('triggered', { leaseMs, deadLetter: { name: dead, maxDeliveries: 1 } });
  await client.send('triggered', messages('a b filtered c'));
  await t.world.until(
    'the deletion of the handled messages',
    async () => (await t.count('sqs.triggered')) === 1,
  );
  const batches = () => requests.get('handler')!.map(({ body }) => recordsIn(body).map((one) => one.body));
  await t.world.until('three handled messages', () => batches().flat().length >= 3);
  check('Handled messages', batches().flat().sort(), words('a b c'));
  check(
    'Oversized batches',
    batches().filter(({ length }) => length > 2),
    [],
  );
  await t.advance(6);
  await t.drains('A partial failure', await client.consume(dead), 'b');
}

/** A rule and a schedule each call a function that recovers, and two that fail until a limit ends the retries. */
async function retriedFunctions(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  const { failures } = t.world.webhooks;
  const deadLetterQueue = await t.create(client, '-dead', { leaseMs });
  const dead = await client.consume(deadLetterQueue);
  const retries = {
    recovers: {},
    counted: { maximumRetryAttempts: 2 },
    aged: { maximumEventAgeInSeconds: 1200 },
  };
  for (const [name, retry] of Object.entries(retries)) {
    failures.set(name, name === 'recovers' ? 2 : FAILURES);
    const target = { function: name, retry, deadLetterQueue, input: `"${name}"` };
    await t.define('scheduler-schedule', { name, expression: PAST, target });
    await t.define('eventbridge-rule', {
      name,
      bus: 'default',
      pattern: { source: ['polymq'] },
      targets: [target],
    });
  }
  await t.world.broker.api('POST', '/queues/eventbridge.default/messages', { messages: [{ body: '{}' }] });
  await t.world.until('the first attempts', () => failures.get('aged')! <= FAILURES - 2);
  await t.advance(5);
  await t.drains('After the last attempt', dead, '"counted" "counted"');
  check('Attempts', FAILURES - failures.get('counted')!, 6);
  check(
    'A retry',
    (await t.requests('recovers', 2)).map(({ body }) => String(body)),
    words('"recovers" "recovers"'),
  );
  // A retry that is under way during one jump waits for the next.
  for (const minutes of [20, 10]) await t.advance(minutes);
  await t.drains('After the greatest age', dead, '"aged" "aged"');
}

async function otherSettings(outer: Talk): Promise<void> {
  const t = outer.withOwnBroker();
  const names = words('subscriber handler recovers counted aged');
  const url = await t.urlOf('');
  const filterCriteria = { filters: [{ pattern: { body: ['a', 'b'] } }, { pattern: { body: ['c'] } }] };
  await t.start({
    namespaces: { enable: true },
    functions: names.map((name) => ({ name, url: url + name })),
    triggers: [{ queue: 'triggered', function: 'handler', batchSize: 2, filterCriteria }],
    connectors: { mqtt: { users: words('ann bob').map((name) => ({ name, password: 'secret' })) } },
  });
  for (const part of [accounts, projects, sessionOwner, subscribedFunction, triggers, retriedFunctions])
    await part(t);
}

export const CONFIGURED: readonly Conversation[] = [
  setting(otherSettings, [
    ...words(
      'sqs-queue sns-topic eventbridge-bus eventbridge-destination scheduler-group scheduler-schedule',
    ).flatMap((kind) => fields(`${kind} `, 'region accountId')),
    ...fields('setting ', 'namespaces.enable functions triggers connectors.mqtt.users'),
    'pubsub-topic project',
    'pubsub-subscription project',
    'mqtt-session user',
    'sns-subscription function',
    ...fields('eventbridge-rule targets.', 'function retry.maximumEventAgeInSeconds'),
    ...fields(
      'scheduler-schedule target.',
      'function retry.maximumRetryAttempts retry.maximumEventAgeInSeconds',
    ),
  ]),
];
