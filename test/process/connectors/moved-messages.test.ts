import { beforeEach, describe, expect, it } from 'vitest';
import { useBroker } from '../../connector-rules/support/brokers.ts';
import { runCli } from '../../support/broker/cli.ts';
import { AdminApi, pathOf } from '../../support/protocol-helpers/admin-api.ts';

const broker = useBroker({ TEST_API_ENABLE: 'true' });
const api = (): AdminApi => new AdminApi(broker());
const PROPERTIES = { contentType: 'text/plain', correlationId: 'c1', subject: 'greeting' };

async function browse(channel: string): Promise<readonly { readonly attributes: object }[]> {
  const path = `queues/${encodeURIComponent(channel)}/browse`;
  return (await api().call<{ messages: { attributes: object }[] }>('GET', path)).messages;
}

/** Sends a Service Bus message, whose tags show neither its session nor its properties, and moves it. */
async function moveTo(to: string, more: object = {}): Promise<unknown> {
  const properties = { ...PROPERTIES, messageId: 'm1' };
  const message = { body: 'hi', groupId: 'k1', attributes: { n: '1' }, properties, ...more };
  await api().call('POST', 'queues/servicebus.from/publish', message);
  return api().call('POST', 'queues/servicebus.from/move', { to });
}

async function createSnsTopic(suffix = ''): Promise<void> {
  const name = `to${suffix}`;
  await api().create('sns-topic', { name, attributes: { MaximumMessageSize: '1024' } });
  await api().create('sqs-queue', { name });
  await api().create('sns-subscription', {
    topic: name,
    queue: name,
    attributes: { RawMessageDelivery: 'true' },
  });
}

beforeEach(async () => {
  await broker().testApi!.reset({});
  await api().create('servicebus-queue', { name: 'from' });
});

describe('a move from a queue to a topic', () => {
  it('keeps the session, the properties and the types within Service Bus', async () => {
    await api().create('servicebus-topic', { name: 'to' });
    await api().create('servicebus-queue', { name: 'end' });
    await api().create('servicebus-subscription', { topic: 'to', name: 's', forwardTo: 'end' });
    expect(await moveTo('servicebus.to', { attributeTypes: { n: 'int' } })).toEqual({ moved: 1 });
    await expect
      .poll(() => browse('servicebus.end'))
      .toMatchObject([{ groupId: 'k1', properties: PROPERTIES }]);
    const { out } = await runCli(broker(), ['search', 'servicebus.end', '--json']);
    expect(JSON.parse(out)).toMatchObject({ attributeTypes: { n: 'int' } });
  });

  it('makes the key an ordering key, and attributes of the properties that Pub/Sub has no field for', async () => {
    await api().create('pubsub-topic', { name: 'topic' });
    await api().create('pubsub-subscription', { name: 'inbox', topic: 'topic' });
    await moveTo('gcp.topic');
    expect(await browse('gcp.sub.inbox')).toMatchObject([
      { groupId: 'k1', attributes: { n: '1', 'polymq-content-type': 'text/plain', 'polymq-id': 'm1' } },
    ]);
  });

  it('makes the key the group of an SNS FIFO topic', async () => {
    await createSnsTopic('.fifo');
    await moveTo('sns.to.fifo');
    expect(await browse('sqs.to.fifo')).toMatchObject([{ groupId: 'k1' }]);
  });

  it("makes the key a record's key", async () => {
    await api().create('kafka-topic', { name: 'to' });
    await moveTo('kafka.to');
    expect(await api().call('POST', `${pathOf('kafka-topic', 'to')}/records`, {})).toMatchObject({
      records: [{ key: 'k1' }],
    });
  });

  it("sets MQTT's properties", async () => {
    await api().create('mqtt-session', { name: 'device', subscriptions: [{ filter: 'to', qos: 1 }] });
    await moveTo('mqtt.to');
    const { channel } = await api().get('mqtt-session', 'device');
    expect(await browse(channel as string)).toMatchObject([
      {
        attributes: { 'polymq-key': 'k1' },
        properties: { contentType: 'text/plain', correlationData: btoa('c1') },
      },
    ]);
  });

  it("sets the properties of an AMQP stream's message", async () => {
    await api().create('amqp-queue', { name: 'to', arguments: { 'x-queue-type': 'stream' } });
    await api().create('amqp-queue', { name: 'end' });
    await api().create('route', { from: 'amqp.default.to', to: 'amqp.default.end' });
    await moveTo('amqp.default.to');
    await expect
      .poll(() => browse('amqp.default.end'))
      .toMatchObject([
        { properties: { 'content-type': 'text/plain', 'correlation-id': 'c1', type: 'greeting' } },
      ]);
  });

  it("keeps the specification's tags, and does not repeat what they show", async () => {
    await createSnsTopic();
    await api().create('amqp-queue', { name: 'from' });
    await api().create('amqp-binding', { source: 'amq.direct', destination: 'from', routingKey: 'k1' });
    const message = { body: 'hi', routingKey: 'k1', properties: { 'content-type': 'text/plain' } };
    await api().call('POST', `${pathOf('amqp-exchange', '%2F/amq%2Edirect')}/publish`, message);
    await api().call('POST', 'queues/amqp.default.from/move', { to: 'sns.to' });
    const [moved] = await browse('sqs.to');
    expect(moved).toMatchObject({ groupId: 'k1', attributes: { 'amqp.content-type': 'text/plain' } });
    expect(Object.keys(moved!.attributes).join()).not.toContain('polymq-');
  });

  it.each([
    ['attributes', { attributes: Object.fromEntries(Array.from('abcdefghij', (name) => [name, '1'])) }],
    ['bytes', { body: 'x'.repeat(1000) }],
  ])('moves a message that has no room for more %s, and names what it left out', async (_, more) => {
    await createSnsTopic();
    expect(await moveTo('sns.to', more)).toEqual({
      moved: 1,
      warnings: [expect.stringContaining('content-type')],
    });
    expect(await browse('sqs.to')).toMatchObject([{ groupId: 'k1' }]);
  });
});
