import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { connectClients, subscriptionName, topicName, type Clients } from '../gcp/clients.ts';
import { listResources, ResourceClient } from '../../support/protocol-helpers/resources.ts';
import { useServer } from '../../support/broker/server.ts';

const NOT_FOUND = { code: 5 };

const server = useServer({ alone: true, connectors: ['gcp'], config: { store: { engine: 'memory' } } });
let clients: Clients;
let resources: ResourceClient;
beforeAll(async () => {
  clients = connectClients(server().address('gcp').port);
  resources = await ResourceClient.of(server());
});
afterAll(() => clients.close());

describe('Pub/Sub topics and subscriptions as resources', () => {
  it('creates, lists, updates and deletes a topic that the client sees', async () => {
    const read = async () => (await clients.publisher.getTopic({ topic: topicName('news') }))[0];
    await resources.create('pubsub-topic', { name: 'news', labels: { team: 'shop' } });
    await resources.update('pubsub-topic', 'news', { messageRetentionDuration: '600s' });
    expect(await read()).toMatchObject({
      labels: { team: 'shop' },
      messageRetentionDuration: { seconds: '600' },
    });
    expect(await listResources(server(), 'pubsub-topic')).toMatchObject([
      {
        id: 'news',
        channel: 'gcp.news',
        definition: { labels: { team: 'shop' }, messageRetentionDuration: '600s' },
      },
    ]);
    await resources.delete('pubsub-topic', 'news');
    await expect(read()).rejects.toMatchObject(NOT_FOUND);
  });

  it('creates, updates and deletes a subscription that gets what is published', async () => {
    for (const id of ['orders', 'failed']) await clients.publisher.createTopic({ name: topicName(id) });
    const subscription = subscriptionName('billing');
    const read = async () => (await clients.subscriber.getSubscription({ subscription }))[0];
    await resources.create('pubsub-subscription', {
      name: 'billing',
      topic: 'orders',
      ackDeadlineSeconds: 60,
    });
    const deadLetterPolicy = { deadLetterTopic: topicName('failed'), maxDeliveryAttempts: 7 };
    await resources.update('pubsub-subscription', 'billing', { deadLetterPolicy });
    expect(await read()).toMatchObject({ ackDeadlineSeconds: 60, deadLetterPolicy });
    expect(await listResources(server(), 'pubsub-subscription')).toMatchObject([
      {
        id: 'billing',
        links: [
          { relation: 'source', kind: 'pubsub-topic', id: 'orders' },
          { relation: 'dead-letter', kind: 'pubsub-topic', id: 'failed' },
        ],
      },
    ]);
    const { ids } = await resources.publish('pubsub-topic', 'orders');
    const [{ receivedMessages }] = await clients.subscriber.pull({ subscription, maxMessages: 1 });
    expect(receivedMessages).toMatchObject([
      { message: { messageId: ids[0], data: Buffer.from('hello'), attributes: { colour: 'red' } } },
    ]);

    for (const id of ['orders', 'failed']) await resources.delete('pubsub-topic', id);
    const orphan = await resources.update('pubsub-subscription', 'billing', { labels: { a: 'b' } });
    expect(orphan.describe()).toMatchObject({ definition: { labels: { a: 'b' } }, links: [] });
    await resources.delete('pubsub-subscription', 'billing');
    await expect(read()).rejects.toMatchObject(NOT_FOUND);
  });

  it('refuses what Pub/Sub refuses', async () => {
    await resources.create('pubsub-topic', { name: 'strict' });
    await resources.create('pubsub-subscription', { name: 'strict', topic: 'strict' });
    const refusals = await Promise.all(
      [
        resources.create('pubsub-topic', { name: 'strict' }),
        resources.create('pubsub-topic', { name: 'other', unknownField: 1 }),
        resources.create('pubsub-subscription', { name: 'other', topic: 'missing' }),
        resources.update('pubsub-subscription', 'strict', { filter: 'attributes:a' }),
        resources.update('pubsub-subscription', 'strict', { topic: 'other' }),
      ].map((call) => call.catch((error: unknown) => (error as { kind: string }).kind)),
    );
    expect(refusals).toEqual([
      'already-exists',
      'invalid-argument',
      'not-found',
      'invalid-argument',
      'invalid-argument',
    ]);
  });
});
