import { describe, expect, it } from 'vitest';
import { collect } from '../../gcp/clients.ts';
import { listResources } from '../../../support/protocol-helpers/resources.ts';
import { urlOf, useServer } from '../../../support/broker/server.ts';
import { pubSubClients } from './clients.ts';

describe('Pub/Sub projects as namespaces', () => {
  const server = useServer({
    connectors: ['gcp'],
    config: {
      namespaces: { enable: true },
      connectors: {
        pubSub: {
          defaultProject: 'main',
          topics: [{ name: 'news', project: 'shop' }, { name: 'projects/blog/topics/news' }],
          subscriptions: [{ name: 'inbox', topic: 'news', project: 'shop' }],
        },
      },
    },
  });

  async function rest(method: string, path: string, body?: object): Promise<Record<string, unknown>> {
    const answer = await fetch(`${urlOf(server(), 'gcp')}/v1/projects/${path}`, {
      method,
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(body),
    });
    return (await answer.json()) as Record<string, unknown>;
  }

  it('keeps topics, ordered subscriptions and snapshots of one name apart', async () => {
    const { publisher, subscriber, pubsub } = pubSubClients(server());
    const projects = ['main', 'one', 'example.k.com:two'];
    for (const id of projects) {
      const [topic, subscription] = [`projects/${id}/topics/orders`, `projects/${id}/subscriptions/work`];
      await publisher.createTopic({ name: topic });
      await subscriber.createSubscription({ name: subscription, topic, enableMessageOrdering: true });
      await subscriber.createSnapshot({ name: `projects/${id}/snapshots/start`, subscription });
      await publisher.publish({ topic, messages: [{ data: Buffer.from(id), orderingKey: 'key' }] });
    }
    for (const id of projects) {
      const project = `projects/${id}`;
      expect((await publisher.listTopics({ project }))[0]).toMatchObject([
        { name: `${project}/topics/orders` },
      ]);
      expect((await subscriber.listSubscriptions({ project }))[0]).toMatchObject([
        { name: `${project}/subscriptions/work` },
      ]);
      expect((await subscriber.listSnapshots({ project }))[0]).toMatchObject([
        { name: `${project}/snapshots/start` },
      ]);
      const subscription = pubsub.subscription(`${project}/subscriptions/work`, {
        streamingOptions: { maxStreams: 1 },
      });
      const [message] = await collect(subscription, 1);
      await subscription.close();
      expect([String(message?.data), message?.orderingKey]).toEqual([id, 'key']);
    }
    const listed = (await listResources(server(), 'pubsub-topic')).filter(({ id }) => id.endsWith('orders'));
    expect(listed.map(({ channel }) => channel)).toEqual([
      'gcp.@example%2Ek.com:two/orders',
      'gcp.@one/orders',
      'gcp.orders',
    ]);
    await expect(publisher.getTopic({ topic: 'projects/none/topics/orders' })).rejects.toThrow(
      '(resource=orders)',
    );
  });

  it('subscribes and dead-letters across projects', async () => {
    const { publisher, subscriber } = pubSubClients(server());
    const [topic, deadLetterTopic] = ['projects/a/topics/jobs', 'projects/c/topics/dead'];
    for (const name of [topic, deadLetterTopic, 'projects/b/topics/dead'])
      await publisher.createTopic({ name });
    const [subscription, letters] = ['projects/b/subscriptions/jobs', 'projects/c/subscriptions/jobs'];
    const deadLetterPolicy = { deadLetterTopic, maxDeliveryAttempts: 5 };
    await subscriber.createSubscription({ name: subscription, topic, deadLetterPolicy });
    await subscriber.createSubscription({ name: letters, topic: deadLetterTopic });
    await publisher.deleteTopic({ topic: 'projects/b/topics/dead' });
    expect((await publisher.listTopicSubscriptions({ topic }))[0]).toEqual([subscription]);

    const pull = async (name: string) => {
      for (;;) {
        const [received] =
          (await subscriber.pull({ subscription: name, maxMessages: 1 }))[0].receivedMessages ?? [];
        if (received !== undefined) return received;
      }
    };
    await publisher.publish({ topic, messages: [{ data: Buffer.from('job') }] });
    for (let attempt = 0; attempt < 5; attempt++) {
      const ackIds = [(await pull(subscription)).ackId ?? ''];
      await subscriber.modifyAckDeadline({ subscription, ackIds, ackDeadlineSeconds: 0 });
    }
    expect((await pull(letters)).message?.attributes).toMatchObject({
      CloudPubSubDeadLetterSourceSubscription: 'jobs',
      CloudPubSubDeadLetterSourceSubscriptionProject: 'b',
    });
    await publisher.deleteTopic({ topic: deadLetterTopic });
    const [after] = await subscriber.getSubscription({ subscription });
    expect(after).toMatchObject({ topic, deadLetterPolicy: { deadLetterTopic: '_deleted-topic_' } });
  });

  it('keeps schemas and IAM policies apart over REST', async () => {
    for (const type of ['int', 'string']) {
      const definition = JSON.stringify({ type: 'record', name: 'R', fields: [{ name: 'v', type }] });
      await rest('POST', `${type}/schemas?schemaId=shape`, { type: 'AVRO', definition });
      await rest('PUT', `${type}/topics/typed`, {
        schemaSettings: { schema: `projects/${type}/schemas/shape`, encoding: 'JSON' },
      });
    }
    expect(await rest('GET', 'int/schemas')).toMatchObject({
      schemas: [{ name: 'projects/int/schemas/shape' }],
    });
    const messages = [{ data: btoa('{"v":1}') }];
    expect(await rest('POST', 'string/topics/typed:publish', { messages })).toMatchObject({
      error: { code: 400 },
    });
    await rest('DELETE', 'string/schemas/shape');
    expect(await rest('GET', 'string/topics/typed')).toMatchObject({
      schemaSettings: { schema: '_deleted-schema_' },
    });
    expect(await rest('POST', 'int/topics/typed:publish', { messages })).toHaveProperty('messageIds');

    const bindings = [{ role: 'roles/viewer', members: ['allUsers'] }];
    await rest('POST', 'int/topics/typed:setIamPolicy', { policy: { bindings } });
    expect(await rest('GET', 'int/topics/typed:getIamPolicy')).toMatchObject({ bindings });
    expect(await rest('GET', 'string/topics/typed:getIamPolicy')).toEqual({ etag: 'ACAB' });
  });

  it('creates declared resources in the project that they name', async () => {
    expect(await rest('GET', 'shop/topics/news/subscriptions')).toEqual({
      subscriptions: ['projects/shop/subscriptions/inbox'],
    });
    expect(await rest('GET', 'blog/topics/news/subscriptions')).toEqual({});
  });
});

describe('access rules with projects', () => {
  const rule = {
    ClientID: '.*',
    Channel: 'gcp\\.(@mine/.*|orders)',
    EventsStore: true,
    Read: true,
    Write: true,
  };
  const server = useServer({
    connectors: ['gcp'],
    config: {
      namespaces: { enable: true },
      authorization: { enable: true, policyData: JSON.stringify([rule]) },
    },
  });

  it('checks the channel of the project that a request names', async () => {
    const { publisher } = pubSubClients(server());
    await publisher.createTopic({ name: 'projects/mine/topics/anything' });
    await publisher.createTopic({ name: 'projects/polymq/topics/orders' });
    await expect(publisher.createTopic({ name: 'projects/theirs/topics/orders' })).rejects.toThrow(
      'PERMISSION_DENIED',
    );
  });
});
