import { connect, type ChannelModel, type ConfirmChannel } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { listResources, ResourceClient } from '../../support/protocol-helpers/resources.ts';
import { useServer } from '../../support/broker/server.ts';

const server = useServer({ alone: true, connectors: ['amqp'], config: { store: { engine: 'memory' } } });
let connection: ChannelModel;
let resources: ResourceClient;
beforeAll(async () => {
  connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`);
  resources = await ResourceClient.of(server());
});
afterAll(() => connection.close());

async function open(): Promise<ConfirmChannel> {
  return (await connection.createConfirmChannel()).on('error', () => undefined);
}

describe('AMQP exchanges, queues and bindings as resources', () => {
  it('creates a route that a client receives from, and deletes its parts', async () => {
    await resources.create('amqp-exchange', { name: 'events', type: 'topic' });
    await resources.create('amqp-queue', { name: 'orders', arguments: { 'x-max-length': 10 } });
    const binding = await resources.create('amqp-binding', {
      source: 'events',
      destination: 'orders',
      routingKey: 'order.*',
    });
    const channel = await open();
    // A declaration that differs would close the channel.
    await channel.assertExchange('events', 'topic');
    await channel.assertQueue('orders', { maxLength: 10 });
    await resources.publish('amqp-exchange', '%2F/events', { key: Buffer.from('user.new') });
    const { ids } = await resources.publish('amqp-exchange', '%2F/events', { key: Buffer.from('order.new') });
    expect(await channel.get('orders', { noAck: true })).toMatchObject({
      content: Buffer.from('hello'),
      fields: { exchange: 'events', routingKey: 'order.new' },
      properties: { messageId: ids[0], deliveryMode: 2, headers: { colour: 'red' } },
    });

    await resources.delete('amqp-binding', binding.id);
    await resources.publish('amqp-exchange', '%2F/events', { key: Buffer.from('order.new') });
    await resources.publish('amqp-queue', '%2F/orders');
    expect(await channel.get('orders', { noAck: true })).toMatchObject({
      fields: { exchange: '', messageCount: 0 },
    });
    await resources.delete('amqp-queue', '%2F/orders');
    await resources.delete('amqp-exchange', '%2F/events');
    await expect(channel.checkQueue('orders')).rejects.toMatchObject({ code: 404 });
    await expect((await open()).checkExchange('events')).rejects.toMatchObject({ code: 404 });
  });

  it('lists what a client declares, with the links between them', async () => {
    const channel = await open();
    await channel.assertExchange('front', 'headers', { alternateExchange: 'amq.fanout', durable: false });
    await channel.assertQueue('work', { deadLetterExchange: 'front' });
    await channel.assertQueue('retry', {
      deadLetterExchange: '',
      deadLetterRoutingKey: 'work',
      durable: false,
    });
    await channel.bindExchange('amq.direct', 'front', '', { size: 5 });
    expect((await listResources(server(), 'amqp-exchange')).at(-1)).toEqual({
      kind: 'amqp-exchange',
      id: '%2F/front',
      type: 'AMQP exchange',
      name: 'front',
      definition: {
        name: 'front',
        vhost: '/',
        type: 'headers',
        durable: false,
        autoDelete: false,
        internal: false,
        arguments: { 'alternate-exchange': 'amq.fanout' },
      },
      links: [{ relation: 'alternate', kind: 'amqp-exchange', id: '%2F/amq%2Efanout' }],
    });
    expect(await listResources(server(), 'amqp-queue')).toMatchObject([
      {
        channel: 'amqp.default.retry',
        links: [{ relation: 'dead-letter', kind: 'amqp-queue', id: '%2F/work' }],
      },
      {
        channel: 'amqp.default.work',
        links: [{ relation: 'dead-letter', kind: 'amqp-exchange', id: '%2F/front' }],
      },
    ]);
    const [binding] = await listResources(server(), 'amqp-binding');
    expect(binding?.['links']).toEqual([
      { relation: 'source', kind: 'amqp-exchange', id: '%2F/front' },
      { relation: 'target', kind: 'amqp-exchange', id: '%2F/amq%2Edirect' },
    ]);
    // The client wrote the number as one byte, which JSON does not keep.
    expect((await resources.create('amqp-binding', binding?.['definition'])).id).toBe(binding?.id);
    await resources.delete('amqp-binding', binding?.id ?? '');
    expect(await listResources(server(), 'amqp-binding')).toEqual([]);
  });

  it('creates a stream in another virtual host, and appends to it', async () => {
    const { id } = await resources.create('amqp-queue', {
      name: 'log',
      vhost: 'shop',
      arguments: { 'x-queue-type': 'stream' },
    });
    await resources.publish('amqp-queue', id);
    const shop = await connect(`amqp://127.0.0.1:${server().address('amqp').port}/shop`);
    const channel = await shop.createChannel();
    await channel.prefetch(1);
    const received = new Promise(
      (resolve) => void channel.consume('log', resolve, { arguments: { 'x-stream-offset': 'first' } }),
    );
    expect(await received).toMatchObject({ content: Buffer.from('hello') });
    await shop.close();
  });

  it('refuses what AMQP refuses', async () => {
    const full = { 'x-max-length': 0, 'x-overflow': 'reject-publish' };
    await resources.create('amqp-queue', { name: 'full', arguments: full });
    await (await open()).assertQueue('mine', { exclusive: true });
    const refusals = await Promise.all(
      [
        resources.create('amqp-queue', { name: 'full' }),
        resources.update('amqp-queue', '%2F/full', { durable: false }),
        resources.delete('amqp-queue', '%2F/mine'),
        resources.delete('amqp-exchange', '%2F/amq%2Etopic'),
        resources.create('amqp-binding', { source: 'missing', destination: 'full' }),
        resources.create('amqp-queue', { name: 'x'.repeat(256) }),
        resources.create('amqp-exchange', { name: 'x'.repeat(256) }),
        resources.create('amqp-binding', {
          source: 'amq.topic',
          destination: 'full',
          routingKey: 'x'.repeat(256),
        }),
      ].map((call) =>
        call.then(
          () => 'done',
          (error: unknown) => (error as { kind: string }).kind,
        ),
      ),
    );
    expect(refusals).toEqual([
      ...['invalid-argument', 'invalid-argument', 'precondition', 'forbidden', 'not-found'],
      ...['invalid-argument', 'invalid-argument', 'invalid-argument'],
    ]);
    expect(await resources.publish('amqp-queue', '%2F/full')).toMatchObject({
      ids: [],
      error: { kind: 'limit' },
    });
    const long = await resources.publish('amqp-exchange', '%2F/amq%2Etopic', {
      key: Buffer.from('x'.repeat(256)),
    });
    expect(long.error?.kind).toBe('invalid-argument');
  });
});
