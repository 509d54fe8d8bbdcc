import { status } from '@grpc/grpc-js';
import { describe, expect, it, onTestFinished } from 'vitest';
import { urlOf } from '../../support/broker/server.ts';
import { startStrictServer } from '../../support/broker/strict.ts';
import { connectClients, PROJECT, subscriptionName, topicName } from './clients.ts';

const INVALID = { code: status.INVALID_ARGUMENT };
const topic = topicName('orders');
const subscription = subscriptionName('mail');

describe.each([true, false])('with strict mode %s', (isStrict) => {
  async function start() {
    const config = { connectors: { pubSub: { topics: [{ name: 'declared' }] } } };
    const server = await startStrictServer(isStrict, { connectors: ['gcp'], config });
    const clients = connectClients(server.running.address('gcp').port);
    onTestFinished(() => clients.close());
    await clients.publisher.createTopic({ name: topic });
    await clients.subscriber.createSubscription({ name: subscription, topic });
    const rest = async (method: string, path: string, json: object | string) => {
      const body = typeof json === 'string' ? json : JSON.stringify(json);
      const response = await fetch(`${urlOf(server.running, 'gcp')}/v1/projects/${PROJECT}/${path}`, {
        method,
        body,
      });
      const answer = (await response.json()) as { error?: object; revisionId?: string };
      if (answer.error !== undefined) throw Object.assign(new Error(), answer.error);
      return answer;
    };
    return { ...server, ...clients, rest };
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
    const { publisher, subscriber, expectHit, warned } = await start();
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
    // Google accepts any attribute.
    await push({ team: 'shop' });
    expect(warned).toEqual(['pubsub-push-attribute']);
  });

  it('checks the prefix "goog" in any case', async () => {
    const { publisher, subscriber, expectHit, warned } = await start();
    const publish = (key: string) =>
      publisher.publish({ topic, messages: [{ attributes: { a: '' } }, { attributes: { [key]: '1' } }] });
    for (const key of ['googclient_traceparent', 'Goo', 'Good', 'aGoog']) await publish(key);
    await publisher.createTopic({ name: topicName('Goods') });
    expect(warned).toEqual([]);
    const point = 'pubsub-reserved-prefix';
    await expectHit(point, publish('GoogleId'), INVALID);
    await expectHit(point, publisher.createTopic({ name: topicName('GoogleEvents') }), INVALID);
    await expectHit(point, subscriber.createSubscription({ name: subscriptionName('gOOG'), topic }), INVALID);
  });

  it.each(['acknowledge', 'modifyAckDeadline', 'detach'] as const)(
    'checks %s after a detach',
    async (call) => {
      const { publisher, subscriber, expectHit } = await start();
      await publisher.publish({ topic, messages: [{ data: Buffer.from('m') }] });
      const [{ receivedMessages }] = await subscriber.pull({ subscription, maxMessages: 1 });
      const request = { subscription, ackIds: [receivedMessages![0]!.ackId!] };
      await publisher.detachSubscription({ subscription });
      const work =
        call === 'detach' ? publisher.detachSubscription({ subscription }) : subscriber[call](request);
      await expectHit('pubsub-detached', work, { code: status.FAILED_PRECONDITION });
    },
  );

  it('checks the size of the JSON of a publish over REST', async () => {
    const { rest, expectHit, warned } = await start();
    const json = JSON.stringify({ messages: [{ data: 'eA==' }] });
    const publish = (bytes: number) => rest('POST', 'topics/orders:publish', json.padEnd(bytes));
    await publish(10 * 1024 * 1024);
    expect(warned).toEqual([]);
    await expectHit('pubsub-rest-publish-size', publish(10 * 1024 * 1024 + 1), {
      status: 'INVALID_ARGUMENT',
    });
  });

  it('checks that an Avro message in JSON has every field of a revision', async () => {
    const { rest, subscriber, expectHit, warned } = await start();
    const schemaOf = (...names: string[]) => {
      const fields = names.map((name) => ({ name, type: 'int', default: 0 }));
      return { type: 'AVRO', definition: JSON.stringify({ type: 'record', name: 'Order', fields }) };
    };
    const first = await rest('POST', 'schemas?schemaId=order', schemaOf('id'));
    const second = await rest('POST', 'schemas/order:commit', { schema: schemaOf('id', 'count') });
    const name = `projects/${PROJECT}/schemas/order`;
    await rest('PUT', 'topics/typed', { schemaSettings: { schema: name, encoding: 'JSON' } });
    await rest('PUT', 'subscriptions/typed', { topic: topicName('typed') });
    const publish = (json: string) =>
      rest('POST', 'topics/typed:publish', { messages: [{ data: btoa(json) }] });

    await publish('{"id":1,"count":2}');
    await publish('{"id":1}');
    const [{ receivedMessages }] = await subscriber.pull({
      subscription: subscriptionName('typed'),
      maxMessages: 2,
    });
    expect(
      receivedMessages!.map(({ message }) => message!.attributes!['googclient_schemarevisionid']),
    ).toEqual([second.revisionId, first.revisionId]);
    expect(warned).toEqual([]);

    const refusal = (field: string) => ({
      status: 'INVALID_ARGUMENT',
      message: expect.stringContaining(`Field was not found in JSON object: ${field}.`) as unknown,
      details: [{ reason: 'INVALID_JSON_AVRO_MESSAGE' }],
    });
    await expectHit('pubsub-avro-omitted-field', publish('{"count":2}'), refusal('id'));
    const validating = rest('POST', 'schemas:validateMessage', {
      name,
      encoding: 'JSON',
      message: btoa('{"id":1}'),
    });
    await expectHit('pubsub-avro-omitted-field', validating, refusal('count'));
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
