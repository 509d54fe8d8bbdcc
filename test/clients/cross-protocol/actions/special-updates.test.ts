/* The fields that depend on others, updates that lose messages, and what the protocols' own clients see of an update. */
import kafkajs from 'kafkajs';
import { afterEach, expect, it } from 'vitest';
import { useServer } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import type { Client, Protocol } from '../../../support/uniform-clients/client.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { serviceBus } from '../../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../../support/uniform-clients/sqs.ts';
import { useHook } from './hook.ts';
import { checked, dryRun, wordsOf } from './reports.ts';

const server = useServer({ config: { store: { engine: 'memory' } } });
const hook = useHook();
const api = (): AdminApi => new AdminApi(server());
const update = (kind: string, id: string, definition: object) =>
  checked(server(), { action: 'update', kind, id, definition });
const refusal = (kind: string, id: string, definition: object) =>
  dryRun(api(), { action: 'update', kind, id, definition });
const definitionOf = async (kind: string, id: string) => (await api().get(kind, id))['definition'];

const clients: Client[] = [];
afterEach(() => {
  for (const client of clients.splice(0)) client.cut();
});
async function connect<C extends Client>(protocol: Protocol<C>): Promise<C> {
  const client = await protocol.connect({ port: (listener) => server().address(listener).port });
  clients.push(client);
  return client;
}

it('renames a tag and empties an attribute, as the SQS SDK sees it', async () => {
  const { sqs: sdk, urlOf } = await connect(sqs);
  await sdk.createQueue({
    QueueName: 'tagged',
    Attributes: { DelaySeconds: '9' },
    tags: { team: 'a', env: 'prod' },
  });
  const report = await update('sqs-queue', 'tagged', {
    tags: { team: null, owner: 'a' },
    attributes: { DelaySeconds: null },
  });
  expect(wordsOf(report)).toEqual([
    "This changes 3 fields of SQS queue 'tagged'.",
    'The field attributes.DelaySeconds will change from "9" to "0".',
    'The field tags.team will be removed. It is "a".',
    'The field tags.owner will be set to "a".',
  ]);
  const QueueUrl = urlOf('tagged');
  expect((await sdk.listQueueTags({ QueueUrl })).Tags).toEqual({ env: 'prod', owner: 'a' });
  expect((await sdk.getQueueAttributes({ QueueUrl, AttributeNames: ['DelaySeconds'] })).Attributes).toEqual({
    DelaySeconds: '0',
  });
});

it("warns before a shorter retention, and removes it again as Kafka's client sees it", async () => {
  const client = await connect(kafka);
  await client.create('kept');
  await client.send('kept', [{ body: 'a' }, { body: 'b' }]);
  const shorter = await update('kafka-topic', 'kept', { configs: { 'retention.ms': '600000' } });
  expect(shorter.losesMessages).toBe(true);
  expect(shorter.details[0]).toBe('It holds 2 records, and will delete those older than 10 minutes.');
  expect(await update('kafka-topic', 'kept', { configs: { 'retention.ms': null } })).toMatchObject({
    losesMessages: false,
  });
  const admin = client.cluster.kafka.admin();
  await admin.connect();
  const { resources } = await admin.describeConfigs({
    includeSynonyms: false,
    resources: [{ type: kafkajs.ConfigResourceTypes.TOPIC, name: 'kept', configNames: ['retention.ms'] }],
  });
  expect(resources[0]?.configEntries[0]).toMatchObject({ isDefault: true });
  await admin.disconnect();

  await update('kafka-topic', 'kept', { partitions: 9 });
  await expect(refusal('kafka-topic', 'kept', { partitions: null })).rejects.toThrow(/^400 .*partitions/);
});

it('says what compaction and forwarding do to the messages that are stored', async () => {
  const [topics, queues] = [await connect(kafka), await connect(serviceBus)];
  for (const name of ['compacted', 'forwarding', 'next'])
    await (name === 'compacted' ? topics : queues).create(name);
  await topics.send('compacted', [{ body: 'a', key: 'k' }]);
  await queues.send('forwarding', [{ body: 'a' }]);
  expect(
    await refusal('kafka-topic', 'compacted', { configs: { 'cleanup.policy': 'compact' } }),
  ).toMatchObject({
    losesMessages: true,
    details: expect.arrayContaining(['It holds 1 record, and will keep only the latest record of each key.']),
  });
  expect(await refusal('servicebus-queue', 'forwarding', { forwardTo: 'next' })).toMatchObject({
    losesMessages: false,
    details: expect.arrayContaining(["It holds 1 message, and will forward its messages to 'next'."]),
  });
});

it("turns forwarding and a time to live off, as Azure's SDK sees it", async () => {
  const client = await connect(serviceBus);
  await client.create('sink');
  const plain = await client.admin.getQueue('sink');
  const settings = {
    forwardDeadLetteredMessagesTo: 'sink',
    defaultMessageTimeToLive: 'P1D',
    maxDeliveryCount: 2,
  };
  await client.create('source', { settings });
  await update('servicebus-queue', 'source', {
    forwardDeadLetteredMessagesTo: null,
    defaultMessageTimeToLive: null,
    maxDeliveryCount: null,
  });
  const { forwardDeadLetteredMessagesTo, defaultMessageTimeToLive, maxDeliveryCount } =
    await client.admin.getQueue('source');
  expect([forwardDeadLetteredMessagesTo, defaultMessageTimeToLive, maxDeliveryCount]).toEqual([
    undefined,
    plain.defaultMessageTimeToLive,
    10,
  ]);
});

it("counts the records that go with an SNS topic's archive", async () => {
  const attributes = { ArchivePolicy: '{"MessageRetentionPeriod":1}', ContentBasedDeduplication: 'true' };
  await api().create('sns-topic', { name: 'archived.fifo', attributes });
  await api().call('POST', 'resources/sns-topic/archived.fifo/publish', { body: 'm', groupId: 'g' });
  const report = await update('sns-topic', 'archived.fifo', { attributes: { ArchivePolicy: null } });
  expect(report).toMatchObject({
    losesMessages: true,
    details: ['This deletes 1 record.', expect.anything()],
  });
});

it('sets and clears the dead-letter queue of an SQS queue, which cannot be the queue itself', async () => {
  await api().create('sqs-queue', { name: 'dead' });
  const { definition } = await api().create('sqs-queue', { name: 'work' });
  const toItself = { deadLetter: { queue: 'work', maxReceiveCount: 3 } };
  await expect(refusal('sqs-queue', 'work', toItself)).rejects.toThrow('cannot be its own dead-letter queue');
  for (const deadLetter of [null, { queue: null }]) {
    await update('sqs-queue', 'work', { deadLetter: { queue: 'dead', maxReceiveCount: 3 } });
    await update('sqs-queue', 'work', { deadLetter });
    expect(await definitionOf('sqs-queue', 'work')).toEqual(definition);
  }
  await expect(refusal('sqs-queue', 'work', { deadLetter: { maxReceiveCount: null } })).rejects.toThrow(
    /^400 /,
  );
  await expect(refusal('sqs-queue', 'work', { tag: null })).rejects.toThrow(
    '400 Cannot clear tag: the SQS queue has no such field.',
  );
});

it('clears one member of a structure, and keeps the others', async () => {
  await api().create('pubsub-topic', { name: 'news' });
  await api().create('pubsub-subscription', {
    name: 'reader',
    topic: 'news',
    deadLetterPolicy: { deadLetterTopic: 'news', maxDeliveryAttempts: 9 },
    retryPolicy: { minimumBackoff: '20s', maximumBackoff: '30s' },
  });
  const cleared = { deadLetterPolicy: { maxDeliveryAttempts: null }, retryPolicy: { minimumBackoff: null } };
  expect((await update('pubsub-subscription', 'reader', cleared)).changes).toEqual([
    { field: 'deadLetterPolicy.maxDeliveryAttempts', from: 9, to: 5 },
    { field: 'retryPolicy.minimumBackoff', from: '20s', to: '10s' },
  ]);
  await update('pubsub-subscription', 'reader', {
    retryPolicy: { minimumBackoff: null, maximumBackoff: null },
  });
  expect(await definitionOf('pubsub-subscription', 'reader')).not.toHaveProperty('retryPolicy');
  expect(await update('pubsub-topic', 'news', { schemaSettings: null })).toMatchObject({
    outcome: 'unchanged',
  });
});

it('replaces one of several fields that exclude each other', async () => {
  const schedule = {
    name: 'tick',
    expression: 'at(2199-01-01T00:00:00)',
    target: { queue: 'q', input: '{}' },
  };
  const { id } = await api().create('scheduler-schedule', schedule);
  await update('scheduler-schedule', id, {
    target: { queue: null, bus: 'default', source: 's', detailType: 'd' },
  });
  const report = await update('scheduler-schedule', id, {
    target: { bus: null, source: null, detailType: null, topic: 't' },
  });
  expect(report.changes.map(({ field }) => field).sort()).toEqual([
    'target.bus',
    'target.detailType',
    'target.source',
    'target.topic',
  ]);
  await expect(refusal('scheduler-schedule', id, { target: { topic: null } })).rejects.toThrow(
    'needs exactly one of',
  );

  const rule = await api().create('eventbridge-rule', {
    bus: 'default',
    name: 'r',
    pattern: { source: ['s'] },
  });
  await expect(refusal('eventbridge-rule', rule.id, { pattern: null })).rejects.toThrow(/^400 /);
  await update('eventbridge-rule', rule.id, { pattern: null, schedule: 'rate(9 days)' });
  expect(await definitionOf('eventbridge-rule', rule.id)).not.toHaveProperty('pattern');

  await api().create('mqtt-retained', { name: 'lamp', payload: 'on' });
  await expect(refusal('mqtt-retained', 'lamp', { payload: null })).rejects.toThrow(
    'needs either payload or payloadBase64',
  );
  await update('mqtt-retained', 'lamp', { payload: null, payloadBase64: '/w==' });
  expect(await definitionOf('mqtt-retained', 'lamp')).toEqual({
    name: 'lamp',
    payloadBase64: '/w==',
    qos: 1,
  });
});

it('says that creating a retained message overwrites the one that exists', async () => {
  await api().create('mqtt-retained', { name: 'door', payload: 'open' });
  const report = await checked(server(), {
    action: 'create',
    kind: 'mqtt-retained',
    definition: { name: 'door', payload: 'shut' },
  });
  expect(wordsOf(report)).toEqual([
    "MQTT retained message 'door' already exists. This changes 1 field.",
    'The field payload will change from "open" to "shut".',
  ]);
});

it('reports that a secret changes, without showing it', async () => {
  const auth = (value: string) => ({ apiKey: { name: 'key', value } });
  await api().create('eventbridge-destination', { name: 'partner', url: hook(), auth: auth('first') });
  const destination = await update('eventbridge-destination', 'partner', { auth: auth('second') });
  for (const field of ['url', 'auth'])
    await expect(refusal('eventbridge-destination', 'partner', { [field]: null })).rejects.toThrow(
      'needs url and auth',
    );
  expect(destination.details).toEqual(['The field auth.parameters will get another value.']);
  expect(JSON.stringify(destination)).not.toMatch(/first|second|sha256/);
});

it.each([{}, { 'x-dead-letter-exchange': 'amq.default' }])(
  'creates an AMQP queue that dead-letters through the default exchange from %j',
  async (exchange) => {
    const name = `work${Object.keys(exchange).length}`;
    const client = await connect(amqp);
    await client.create(`${name}-dead`);
    await api().create('amqp-queue', {
      name,
      arguments: { ...exchange, 'x-dead-letter-routing-key': `${name}-dead` },
    });
    await client.send(name, [{ body: 'poison' }]);
    const consumer = await client.consume(name);
    await consumer.reject!(await consumer.take(1, 10_000));
    const [dead] = await (await client.consume(`${name}-dead`)).take(1, 10_000);
    expect(String(dead?.body)).toBe('poison');
  },
);
