import { useBroker } from '../../connector-rules/support/brokers.ts';
import { connect } from 'amqplib';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { urlOf } from '../../support/broker/server.ts';
import { AdminApi } from '../../support/protocol-helpers/admin-api.ts';

const broker = useBroker({ TEST_API_ENABLE: 'true' });
const COPIED = { 'polymq-key': 'stale', 'polymq-key-base64': 'c3RhbGU=' };

const api = (): AdminApi => new AdminApi(broker());
const publish = (channel: string, message: object) =>
  api().call('POST', `queues/${channel}/publish`, { body: 'x', ...message });
const shown = async (channel: string) =>
  (await api().call<{ messages: { attributes: object }[] }>('GET', `queues/${channel}/browse`)).messages;
const arrivals = (channel = 'out') => expect.poll(() => shown(channel), { interval: 5 });

beforeEach(async () => {
  await broker().testApi!.reset({});
  await api().create('native-queue', { name: 'out' });
});

it.each([
  ['sqs.own', 'sqs-queue', { groupId: 'own' }],
  ['sns.own', 'sns-topic', { groupId: 'own' }],
  ['gcp.own', 'pubsub-topic', { groupId: 'own' }],
  ['servicebus.own', 'servicebus-queue', { groupId: 'own' }],
  ['kafka.own', 'kafka-topic', { properties: { key: 'own' } }],
  ['mqtt.own', undefined, {}],
])(
  "a client's own key at %s wins over a copied one, and a routed key passes through",
  async (from, kind, own) => {
    if (kind !== undefined) await api().create(kind, { name: 'own' });
    await api().create('native-queue', { name: 'in' });
    await api().create('route', { from, to: 'out' });
    await api().create('route', { from: 'in', to: from });
    await publish(from, { attributes: COPIED, ...own });
    await arrivals().toMatchObject([{ attributes: { 'polymq-key': 'own' } }]);
    const attributes = { 'polymq-key': 'no group '.repeat(20) };
    await publish('in', { attributes });
    await arrivals().toMatchObject([{}, { attributes }]);
  },
);

it("an AMQP message keeps a routing key that is its queue's name, and its own properties", async () => {
  const connection = await connect(`amqp://${new URL(urlOf(broker(), 'amqp')).host}`);
  onTestFinished(() => connection.close());
  const channel = await connection.createChannel();
  await channel.assertQueue('own');
  await channel.bindQueue('own', 'amq.direct', 'own');
  await api().create('route', { from: 'amqp.default.own', to: 'out' });
  const headers = { ...COPIED, 'polymq-priority': '9', 'polymq-subject': 'stale' };
  channel.publish('amq.direct', 'own', Buffer.from('x'), { headers, priority: 0, type: 'own' });
  await arrivals().toMatchObject([
    { attributes: { 'polymq-key': 'own', 'polymq-priority': '0', 'polymq-subject': 'own' } },
  ]);
});

it('a copied polymq-encoded restores only the body that it was made for, and replaces no attribute', async () => {
  await api().create('sqs-queue', { name: 'texts' });
  for (const name of ['in', 'again']) await api().create('native-queue', { name });
  await api().create('route', { from: 'in', to: 'sqs.texts', encode: true });
  await api().create('route', { from: 'again', to: 'out' });
  await publish('in', { body: '\0', attributes: { 'ce:type': 'stale' } });
  await arrivals('sqs.texts').toMatchObject([{ body: 'AA==' }]);
  const attributes = { ...(await shown('sqs.texts'))[0]?.attributes, 'ce:type': 'own' };
  for (const body of ['done', 'AA==']) await publish('again', { body, attributes });
  await arrivals().toMatchObject([{ body: 'done', attributes: { 'ce:type': 'own' } }, { body: '\0' }]);
});

it('a count of hops that a client has set never drops its message', async () => {
  await api().create('native-queue', { name: 'in' });
  await api().create('route', { name: 'r', from: 'in', to: 'out' });
  await publish('in', { attributes: { 'polymq-hops': '99' } });
  await arrivals('routes.r.dead-letters').toHaveLength(1);
});
