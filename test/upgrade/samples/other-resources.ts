import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import { expect } from 'vitest';
import type { Carried, PortOf } from '../../support/stored-samples/contents.ts';
import { ask, type Call } from '../http.ts';
import { awsSettings, createQueue } from './aws-clients.ts';

const PROJECT = '/v1/projects/test-project';
const name = (path: string): string => `projects/test-project/${path}`;
const AVRO = (...fields: object[]): string => JSON.stringify({ type: 'record', name: 'Reading', fields });
const VALUE = { name: 'value', type: 'int' };
const UNIT = { name: 'unit', type: 'string', default: 'C' };
const everything = { configure: '.*', write: '.*', read: '.*' };
const manage = (request: string, body?: object): Call => [
  'amqp-management',
  request.replace(' ', ' /api/'),
  body,
];
const pubsub = (request: string, body?: object): Call => ['gcp', request.replace(' ', ` ${PROJECT}/`), body];
const channels = (Metadata: string, Tags: object): Call => [
  'native-rest',
  'POST /send/request',
  {
    RequestTypeData: 2,
    ClientID: 'admin',
    Channel: 'kubemq.cluster.internal.requests',
    Timeout: 5000,
    Metadata,
    Tags,
  },
];
const published = (queue: string): Call =>
  manage('POST exchanges/shop/amq.default/publish', {
    routing_key: queue,
    payload: `in ${queue}`,
    payload_encoding: 'string',
    properties: { delivery_mode: 2 },
  });

const CREATIONS: readonly Call[] = [
  manage('PUT vhosts/shop', { description: 'The shop' }),
  manage('PUT permissions/shop/guest', everything),
  manage('PUT queues/shop/quorum', {
    durable: true,
    arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': 3 },
  }),
  manage('PUT queues/shop/stream', { durable: true, arguments: { 'x-queue-type': 'stream' } }),
  manage('PUT exchanges/shop/by-header', {
    type: 'headers',
    durable: true,
    arguments: { 'alternate-exchange': 'amq.fanout' },
  }),
  manage('POST bindings/shop/e/by-header/q/quorum', { arguments: { 'x-match': 'any', colour: 'red' } }),
  manage('PUT policies/shop/short', {
    pattern: '^(?!stream).*',
    definition: { 'max-length': 100 },
    'apply-to': 'queues',
  }),
  manage('PUT operator-policies/shop/cap', {
    pattern: '^quorum$',
    definition: { 'max-length': 50 },
    'apply-to': 'queues',
  }),
  manage('PUT vhost-limits/shop/max-queues', { value: 10 }),
  manage('PUT global-parameters/region', { value: { name: 'north' } }),
  published('quorum'),
  published('stream'),
  manage('PUT users/guest', { password: 'guest', tags: 'administrator' }),
  manage('PUT permissions/%2F/guest', everything),
  manage('PUT users/clerk', { password: 'example', tags: 'management' }),
  manage('PUT permissions/shop/clerk', { ...everything, configure: '^$' }),
  manage('PUT topic-permissions/shop/clerk', { exchange: 'amq.topic', write: '^a', read: '^b' }),
  manage('PUT user-limits/clerk/max-connections', { value: 2 }),
  pubsub('POST schemas?schemaId=reading', { type: 'AVRO', definition: AVRO(VALUE) }),
  pubsub('POST schemas/reading:commit', { schema: { type: 'AVRO', definition: AVRO(VALUE, UNIT) } }),
  pubsub('POST schemas?schemaId=proto', {
    type: 'PROTOCOL_BUFFER',
    definition: 'syntax = "proto3"; message M { int32 a = 1; }',
  }),
  pubsub('PUT topics/typed', {
    labels: { team: 'shop' },
    schemaSettings: { schema: name('schemas/reading'), encoding: 'JSON' },
  }),
  pubsub('PUT topics/plain', {}),
  pubsub('PUT subscriptions/stamped', {
    topic: name('topics/typed'),
    deadLetterPolicy: { deadLetterTopic: name('topics/plain'), maxDeliveryAttempts: 5 },
    retryPolicy: { minimumBackoff: '1s', maximumBackoff: '9s' },
    expirationPolicy: { ttl: '864000s' },
    messageTransforms: [
      {
        javascriptUdf: {
          functionName: 'stamp',
          code: 'function stamp(m) { m.attributes = { seen: "yes" }; return m; }',
        },
      },
    ],
  }),
  pubsub('POST topics/typed:publish', { messages: [{ data: btoa('{"value":1,"unit":"C"}') }] }),
  pubsub('POST topics/typed:setIamPolicy', {
    policy: { bindings: [{ role: 'roles/pubsub.publisher', members: ['allUsers'] }] },
  }),
  channels('create-channel', { channel_type: 'events', channel: 'declared' }),
];

const READS: readonly Call[] = [
  manage('GET definitions'),
  manage('GET operator-policies'),
  manage('GET vhost-limits'),
  manage('GET user-limits'),
  pubsub('GET topics'),
  pubsub('GET subscriptions'),
  pubsub('GET snapshots'),
  pubsub('GET schemas?view=FULL'),
  pubsub('GET schemas/reading:listRevisions?view=FULL'),
  pubsub('GET topics/typed:getIamPolicy'),
  ['gcp', 'GET /oauth2/v3/certs'],
  ['api', 'GET /api/v1/aliases'],
];

function aws(portOf: PortOf): { sqs: SQS; sns: SNS } {
  return { sqs: new SQS(awsSettings(portOf)), sns: new SNS(awsSettings(portOf)) };
}

const urlOf = async (sqs: SQS, QueueName: string) => (await sqs.getQueueUrl({ QueueName })).QueueUrl;

/** Leaves out what names the program rather than its data, and sorts the lists of RabbitMQ's API, which have no order. */
function comparable(key: string, value: unknown): unknown {
  if (/^(rabbit(mq)?|product)_version$/.test(key)) return undefined;
  if (!Array.isArray(value)) return value;
  const idOf = (item: Record<string, unknown>): string =>
    JSON.stringify(
      ['vhost', 'name', 'user', 'source', 'destination', 'SubscriptionArn'].map((field) => item[field]),
    );
  return value.toSorted((a, b) => idOf(a).localeCompare(idOf(b)));
}

/** The kinds of stored things that test/support/stored-samples leaves out. Most are checked by comparing what the APIs say about them. */
export class OtherResources implements Carried {
  readonly name = 'the other resources';
  answers: unknown;
  topic = '';
  archive = '';
  deadLetters = '';
  token = '';
  certificatePath = '';

  async fill(portOf: PortOf): Promise<void> {
    for (const creation of CREATIONS) await ask(portOf, creation);
    const { sqs, sns } = aws(portOf);
    await sqs.deleteQueue({ QueueUrl: (await sqs.createQueue({ QueueName: 'deleted' })).QueueUrl });
    this.deadLetters = await createQueue(sqs, 'moved-from');
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: this.deadLetters, maxReceiveCount: 1 });
    const DestinationArn = await createQueue(sqs, 'moved-to', { RedrivePolicy });
    await sqs.sendMessage({ QueueUrl: await urlOf(sqs, 'moved-from'), MessageBody: 'moved' });
    await sqs.startMessageMoveTask({ SourceArn: this.deadLetters, DestinationArn });
    const tasks = () => sqs.listMessageMoveTasks({ SourceArn: this.deadLetters });
    while ((await tasks()).Results?.[0]?.Status === 'RUNNING') await pause(100);

    const Attributes = { FifoTopic: 'true', ArchivePolicy: '{"MessageRetentionPeriod":"30"}' };
    this.archive = (await sns.createTopic({ Name: 'archived.fifo', Attributes })).TopicArn!;
    await sns.publish({
      TopicArn: this.archive,
      Message: 'archived',
      MessageGroupId: 'g',
      MessageDeduplicationId: 'd',
    });
    this.topic = (await sns.createTopic({ Name: 'hooks', Tags: [{ Key: 'team', Value: 'shop' }] })).TopicArn!;
    await this.#subscribeEndpoint(portOf, sns);
    this.answers = await this.#read(portOf);
  }

  async takeSome(portOf: PortOf): Promise<void> {
    expect(await this.#read(portOf)).toMatchObject(this.answers as object);
  }

  async takeRest(portOf: PortOf): Promise<void> {
    const { sqs, sns } = aws(portOf);
    const { SubscriptionArn } = await sns.confirmSubscription({ TopicArn: this.topic, Token: this.token });
    expect(SubscriptionArn).toContain(this.topic);
    const moved = await sqs.receiveMessage({ QueueUrl: await urlOf(sqs, 'moved-to') });
    expect(moved.Messages?.[0]?.Body).toBe('moved');
    expect(await ask(portOf, ['api', 'GET /api/v1/logs/sns.archived.fifo.archive/events'])).toMatchObject({
      events: [{}],
    });
    expect(await ask(portOf, ['api', 'GET /api/v1/logs/amqp.shop.stream/events'])).toMatchObject({
      events: [{ body: 'in stream' }],
    });
    const get = { count: 5, ackmode: 'ack_requeue_false', encoding: 'auto' };
    expect(await ask(portOf, manage('POST queues/shop/quorum/get', get))).toMatchObject([
      { payload: 'in quorum' },
    ]);
    expect(await ask(portOf, pubsub('POST subscriptions/stamped:pull', { maxMessages: 5 }))).toMatchObject({
      receivedMessages: [{ message: { data: btoa('{"value":1,"unit":"C"}'), attributes: { seen: 'yes' } } }],
    });
    const listed = (await ask(portOf, channels('list-channels', { channel_type: 'events' }))) as {
      data: { Body: string };
    };
    expect(atob(listed.data.Body)).toContain('"declared"');
  }

  /** An SNS subscription that waits for its confirmation, and a push subscription. No message is left for either, so nothing calls them later. */
  async #subscribeEndpoint(portOf: PortOf, sns: SNS): Promise<void> {
    let body = '';
    const server = createServer((request, response) => {
      request
        .on('data', (chunk: Buffer) => (body += chunk.toString()))
        .on('end', () => response.end(() => server.emit('called')));
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    const called = once(server, 'called');
    await sns.subscribe({ TopicArn: this.topic, Protocol: 'http', Endpoint: `http://${address}/` });
    await called;
    const pushConfig = {
      pushEndpoint: `https://${address}/`,
      oidcToken: { serviceAccountEmail: 'push@example.com' },
    };
    await ask(portOf, pubsub('PUT subscriptions/pushed', { topic: name('topics/plain'), pushConfig }));
    server.close().closeAllConnections();
    const { Token, SigningCertURL } = JSON.parse(body) as { Token: string; SigningCertURL: string };
    this.token = Token;
    this.certificatePath = new URL(SigningCertURL).pathname;
  }

  async #read(portOf: PortOf): Promise<unknown> {
    const { sqs, sns } = aws(portOf);
    const answers: Record<string, unknown> = {
      moves: (await sqs.listMessageMoveTasks({ SourceArn: this.deadLetters })).Results,
      queues: (await sqs.listQueues({})).QueueUrls?.map((url) => new URL(url).pathname),
      subscriptions: (await sns.listSubscriptions({})).Subscriptions,
      archive: (await sns.getTopicAttributes({ TopicArn: this.archive })).Attributes?.['ArchivePolicy'],
      tags: (await sns.listTagsForResource({ ResourceArn: this.topic })).Tags,
      certificate: await ask(portOf, ['aws', `GET ${this.certificatePath}`]),
    };
    for (const read of READS) answers[read[1]] = await ask(portOf, read);
    return JSON.parse(JSON.stringify(answers, comparable));
  }
}
