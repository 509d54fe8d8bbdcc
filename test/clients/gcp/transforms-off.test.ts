import { status } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { startServer } from '../../support/broker/server.ts';
import { connectClients, subscriptionName, topicName } from './clients.ts';

const messageTransforms = [
  { javascriptUdf: { functionName: 'f', code: 'const f = (m) => ({ data: m.data.toUpperCase() });' } },
];
const messages = [{ data: Buffer.from('kept') }];
const subscription = subscriptionName('shouting');
const refused = {
  code: status.FAILED_PRECONDITION,
  details: expect.stringContaining('CONNECTORS_PUB_SUB_TRANSFORMS'),
};

it('refuses transforms while they are turned off, and keeps the messages of stored ones', async () => {
  const folder = temporaryFolder();
  onTestFinished(() => folder.remove());
  const withBroker = async (
    transforms: boolean,
    use: (clients: ReturnType<typeof connectClients>) => Promise<void>,
  ) => {
    const config = { connectors: { pubSub: { transforms } } };
    const server = await startServer({ connectors: ['gcp'], folder: folder.path, config });
    const clients = connectClients(server.address('gcp').port);
    try {
      await use(clients);
    } finally {
      await clients.close();
      await server.stop();
    }
  };

  await withBroker(true, async ({ publisher, subscriber }) => {
    await publisher.createTopic({ name: topicName('plain') });
    await publisher.createTopic({ name: topicName('transformed'), messageTransforms });
    await subscriber.createSubscription({ name: subscription, topic: topicName('plain'), messageTransforms });
  });
  await withBroker(false, async ({ publisher, subscriber }) => {
    const topic = topicName('transformed');
    await expect(publisher.createTopic({ name: topicName('new'), messageTransforms })).rejects.toMatchObject(
      refused,
    );
    await expect(publisher.publish({ topic, messages })).rejects.toMatchObject(refused);
    await publisher.publish({ topic: topicName('plain'), messages });
    await expect(subscriber.pull({ subscription, maxMessages: 1 })).rejects.toMatchObject(refused);
    await publisher.updateTopic({ topic: { name: topic }, updateMask: { paths: ['message_transforms'] } });
    await publisher.publish({ topic, messages });
  });
  await withBroker(true, async ({ subscriber }) => {
    const [{ receivedMessages }] = await subscriber.pull({ subscription, maxMessages: 1 });
    expect(receivedMessages?.map(({ message }) => String(message?.data))).toEqual(['KEPT']);
  });
});
