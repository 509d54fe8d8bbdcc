import { status } from '@grpc/grpc-js';
import { describe, expect, it, onTestFinished } from 'vitest';
import { urlOf } from '../../support/broker/server.js';
import { startStrictServer } from '../../support/broker/strict.js';
import { connectClients, subscriptionName, topicName } from './clients.js';

const INVALID = { code: status.INVALID_ARGUMENT };
const topic = topicName('orders');
const subscription = subscriptionName('mail');

describe.each([true, false])('with strict mode %s', (isStrict) => {
  async function start() {
    const points = isStrict ? 'all' : '';
    const config = { strict: { points }, connectors: { pubSub: { topics: [{ name: 'declared' }] } } };
    const server = await startStrictServer(isStrict, { connectors: ['gcp'], config });
    const clients = connectClients(server.running.address('gcp').port);
    onTestFinished(() => clients.close());
    await clients.publisher.createTopic({ name: topic });
    await clients.subscriber.createSubscription({ name: subscription, topic });
    return { ...server, ...clients };
  }

  it('checks the size of requests', async () => {
    const { publisher, subscriber, expectHit } = await start();
    const publish = (size: number) => publisher.publish({ topic, messages: [{ data: Buffer.alloc(size) }] });
    await publish(1);
    const [{ receivedMessages }] = await subscriber.pull({ subscription, maxMessages: 1 });
    const ackId = receivedMessages![0]!.ackId!;
    const ackIds = Array<string>(Math.ceil((512 * 1024) / ackId.length)).fill(ackId);
    const extending = subscriber.modifyAckDeadline({ subscription, ackIds, ackDeadlineSeconds: 60 });
    await expectHit('pubsub-ack-request-size', extending, INVALID);
    const acknowledging = subscriber.acknowledge({ subscription, ackIds });
    await (isStrict ? expect(acknowledging).rejects.toMatchObject(INVALID) : acknowledging);
    await publish(9_999_000);
    await expectHit('pubsub-publish-size', publish(10_000_000), INVALID);
  });

  it('chooses the status for an invalid ack id, and accepts a local push endpoint with plain HTTP', async () => {
    const { subscriber, warned } = await start();
    const name = subscriptionName('exact');
    await subscriber.createSubscription({ name, topic, enableExactlyOnceDelivery: true });
    await expect(subscriber.acknowledge({ subscription: name, ackIds: ['none'] })).rejects.toMatchObject({
      code: isStrict ? status.INVALID_ARGUMENT : status.FAILED_PRECONDITION,
      errorInfoMetadata: { none: 'PERMANENT_FAILURE_INVALID_ACK_ID' },
    });
    // Nothing is published, so the endpoint is never called.
    await subscriber.modifyPushConfig({
      subscription,
      pushConfig: { pushEndpoint: 'http://localhost/push' },
    });
    expect(warned).toEqual(isStrict ? [] : ['pubsub-invalid-ack-status']);
  });

  it('checks the project in a name', async () => {
    const { publisher, subscriber, expectHit } = await start();
    const messages = [{ data: Buffer.from('m') }];
    const notFound = { code: status.NOT_FOUND };
    await publisher.publish({ topic: 'projects/any/topics/declared', messages });
    await expectHit(
      'pubsub-other-project',
      publisher.publish({ topic: 'projects/typo/topics/orders', messages }),
      notFound,
    );
    const pulling = subscriber.pull({ subscription: 'projects/typo/subscriptions/mail', maxMessages: 1 });
    await expectHit('pubsub-other-project', pulling, notFound);
  });

  it('checks the fields of topics and subscriptions', async () => {
    const { publisher, subscriber, expectHit } = await start();
    const kmsKeyName = 'projects/p/locations/l/keyRings/r/cryptoKeys/k';
    const messageStoragePolicy = { allowedPersistenceRegions: ['europe-west1'] };
    await publisher.createTopic({ name: topicName('valid'), kmsKeyName, messageStoragePolicy });
    await expectHit(
      'pubsub-kms-key',
      publisher.createTopic({ name: topicName('key'), kmsKeyName: 'k' }),
      INVALID,
    );
    const nowhere = publisher.createTopic({ name: topicName('nowhere'), messageStoragePolicy: {} });
    await expectHit('pubsub-storage-policy', nowhere, INVALID);
    const push = (attributes: Record<string, string>) =>
      subscriber.modifyPushConfig({ subscription, pushConfig: { attributes } });
    await push({ 'x-goog-version': 'v1' });
    await expectHit('pubsub-push-attribute', push({ authorization: 'Bearer x' }), INVALID);
  });

  it('checks IAM policies', async () => {
    const { running, expectHit } = await start();
    const set = async (binding: object, version = 1): Promise<void> => {
      const body = JSON.stringify({
        policy: { version, bindings: [{ role: 'roles/pubsub.publisher', ...binding }] },
      });
      const response = await fetch(`${urlOf(running, 'gcp')}/v1/${topic}:setIamPolicy`, {
        method: 'POST',
        body,
      });
      if (!response.ok) throw Object.assign(new Error(await response.text()), { status: response.status });
    };
    const refused = { status: 400 };
    const members = ['allUsers', 'serviceAccount:shop@example.com'];
    const condition = { title: 'never', expression: 'false' };
    await set({ members, condition }, 3);
    await expectHit('pubsub-iam-condition', set({ members, condition }), refused);
    await expectHit('pubsub-iam-member', set({ members: ['shop@example.com'] }), refused);
    const groups = Array.from({ length: 251 }, (_, i) => `group:g${i}@example.com`);
    await expectHit('pubsub-iam-size', set({ members: groups }), refused);
  });

  it('counts the topics of a project', async () => {
    const { running, publisher, expectHit } = await start();
    const stored = Array.from({ length: 9_999 }, (_, i) => {
      const value = { createdAt: 1, resource: { name: topicName(`t${i}x`) } };
      return { do: 'put', kind: 'gcp.topic', key: `t${i}x`, value } as const;
    });
    await running.broker.change(stored);
    await publisher.createTopic({ name: 'projects/second/topics/free' });
    const another = publisher.createTopic({ name: topicName('another') });
    await expectHit('pubsub-resource-count', another, { code: status.RESOURCE_EXHAUSTED });
    await publisher.deleteTopic({ topic });
    await publisher.createTopic({ name: topicName('in-its-place') });
  });
});
