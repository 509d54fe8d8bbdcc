import { expect, it } from 'vitest';
import { DESCRIPTORS } from '../../../../src/app/serving/connectors.ts';
import { useServer } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { RawMqtt } from '../../../support/protocol-helpers/mqtt-wire.ts';

const server = useServer();
const post = (path: string, body: object) => new AdminApi(server()).call('POST', path, body);
const send = (name: string, body: string) => post(`queues/${name}/messages`, { messages: [{ body }] });
const expectStored = async (name: string, ...bodies: string[]) =>
  expect(await post(`queues/${name}/receive`, { max: 10 })).toMatchObject({
    messages: bodies.map((body) => ({ body })),
  });

const PREFIXES = DESCRIPTORS.flatMap(({ channels }) => channels).flatMap(
  ({ prefix, ownedWith, hasOnlyTopics }) => (ownedWith === 'always' || hasOnlyTopics === true ? [] : prefix),
);

it.each(PREFIXES)('stores what is sent to an unused name that begins with %s', async (prefix) => {
  for (const name of ['inbox', 'default', '%23']) {
    await send(prefix + name, 'sent');
    await expectStored(prefix + name, 'sent');
  }
  await post(`queues/${prefix}restored/publish`, {
    body: 'saved',
    saved: { attributes: [], properties: {} },
  });
  await expectStored(`${prefix}restored`, 'saved');
  expect(
    await post(`queues/${prefix}late/messages`, { messages: [{ body: 'x', delayMs: 9_000 }] }),
  ).toMatchObject({ results: [{ sequence: 1 }] });
  expect(await post(`logs/${prefix}log/events`, { messages: [{ body: 'x', delayMs: 1 }] })).toMatchObject({
    results: [{ sequence: 1 }],
    warnings: expect.arrayContaining([expect.stringContaining('only to queues')]),
  });
});

it('publishes to an MQTT topic once it has a subscriber, although earlier sends were stored', async () => {
  expect(await send('mqtt.lamp', 'early')).toMatchObject({
    warnings: [expect.stringContaining('No subscriber')],
  });
  await post('queues/mqtt.lamp/publish', { body: 'kept', properties: { retain: 'true' } });
  const client = await RawMqtt.open(server().address('mqtt').port);
  await client.subscribe('lamp', { qos: 0 });
  await client.expect({ payload: 'kept' });
  await send('mqtt.lamp', 'sent');
  await post('queues/mqtt.lamp/publish', { body: 'published' });
  for (const payload of ['sent', 'published']) await client.expect({ payload });
  await expectStored('mqtt.lamp', 'early');
});

it("refuses every way to fill a queue with Kafka's prefix", async () => {
  const saved = { body: 'saved', saved: { attributes: [], properties: {} } };
  await expect(send('kafka.inbox', 'sent')).rejects.toThrow('as a queue');
  await expect(post('queues/kafka.inbox/publish', saved)).rejects.toThrow('as a queue');
});

it('leases what it receives, until that is settled', async () => {
  await send('leased', 'sent');
  const api = new AdminApi(server());
  const { messages } = (await post('queues/leased/receive', {})) as { messages: { receipt: string }[] };
  expect(await api.call('GET', 'queues/leased')).toMatchObject({ ready: 0, inFlight: 1 });
  await post('queues/leased/settle', { action: 'release', receipts: messages.map(({ receipt }) => receipt) });
  await api.consume('leased');
  expect(await api.call('GET', 'queues/leased')).toMatchObject({ ready: 0, inFlight: 0 });
});
