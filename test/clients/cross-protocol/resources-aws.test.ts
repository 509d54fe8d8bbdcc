import {
  GetSubscriptionAttributesCommand,
  GetTopicAttributesCommand,
  ListSubscriptionsByTopicCommand,
  ListTagsForResourceCommand,
} from '@aws-sdk/client-sns';
import { GetQueueAttributesCommand, ListQueueTagsCommand, ReceiveMessageCommand } from '@aws-sdk/client-sqs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { confirm, Hook, queueArn } from '../aws/sns-rig.ts';
import { listResources, ResourceClient } from '../../support/protocol-helpers/resources.ts';
import { SdkClients } from '../../support/protocol-helpers/sdk-clients.ts';
import { useServer } from '../../support/broker/server.ts';

const server = useServer({
  alone: true,
  connectors: ['aws', 'gcp'],
  config: { store: { engine: 'memory' }, connectors: { aws: { webhookAllow: '127.0.0.1' } } },
});
let sdk: SdkClients;
let resources: ResourceClient;
beforeAll(async () => {
  sdk = new SdkClients(server());
  resources = await ResourceClient.of(server());
});
afterAll(() => sdk.close());

const topicArn = (name: string): string => `arn:aws:sns:kubemq:000000000000:${name}`;
const attributesOf = async (QueueUrl: string) =>
  (await sdk.sqs.send(new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['All'] }))).Attributes;
const receive = async (QueueUrl: string) =>
  (
    await sdk.sqs.send(
      new ReceiveMessageCommand({ QueueUrl, WaitTimeSeconds: 20, MessageAttributeNames: ['All'] }),
    )
  ).Messages;

describe('SQS queues as resources', () => {
  it('creates, updates and deletes a queue that the SDK sees', async () => {
    await resources.create('sqs-queue', { name: 'dead' });
    await resources.create('sqs-queue', {
      name: 'work',
      attributes: { VisibilityTimeout: 60 },
      tags: { team: 'shop' },
    });
    await resources.update('sqs-queue', 'work', {
      attributes: { DelaySeconds: 3 },
      deadLetter: { queue: 'dead', maxReceiveCount: 2 },
    });
    await resources.update('sqs-queue', 'work', { tags: { size: 'big' } });
    expect(await attributesOf('work')).toMatchObject({
      VisibilityTimeout: '60',
      DelaySeconds: '3',
      RedrivePolicy: JSON.stringify({ deadLetterTargetArn: queueArn('dead'), maxReceiveCount: 2 }),
    });
    expect((await sdk.sqs.send(new ListQueueTagsCommand({ QueueUrl: 'work' }))).Tags).toEqual({
      team: 'shop',
      size: 'big',
    });
    expect(resources.get('sqs-queue', 'work').describe().links).toEqual([
      { relation: 'dead-letter', kind: 'sqs-queue', id: 'dead' },
    ]);
    await resources.delete('sqs-queue', 'work');
    await expect(attributesOf('work')).rejects.toMatchObject({ name: 'QueueDoesNotExist' });
  });

  it("lists the SDK's queue with a definition that creates an equal one", async () => {
    const url = await sdk.queues.create({ FifoQueue: 'true', VisibilityTimeout: '7' }, 'listed');
    const listed = (await listResources(server(), 'sqs-queue')).find(({ id }) => id === 'listed.fifo');
    expect(listed).toMatchObject({
      type: 'SQS queue',
      channel: 'sqs.listed.fifo',
      addresses: { arn: queueArn('listed.fifo'), url: url.replace('127.0.0.1', 'localhost') },
    });
    await resources.create('sqs-queue', { ...(listed?.['definition'] as object), name: 'copy.fifo' });
    expect(await attributesOf('copy.fifo')).toMatchObject({ FifoQueue: 'true', VisibilityTimeout: '7' });
  });

  it('sends by the rules of SendMessage', async () => {
    await resources.create('sqs-queue', { name: 'steps.fifo' });
    expect((await resources.publish('sqs-queue', 'steps.fifo')).error?.message).toMatch(
      /SQS queue 'steps.fifo'.*MessageGroupId/,
    );
    const message = { groupId: 'g', deduplicationId: '1' };
    expect(
      (await resources.publish('sqs-queue', 'steps.fifo', { ...message, body: Buffer.from([0xff]) })).error
        ?.kind,
    ).toBe('invalid-argument');
    const { ids } = await resources.publish('sqs-queue', 'steps.fifo', message);
    expect(await receive('steps.fifo')).toMatchObject([
      { MessageId: ids[0], Body: 'hello', MessageAttributes: { colour: { StringValue: 'red' } } },
    ]);
  });

  it('refuses what SQS refuses, and definitions of the wrong form', async () => {
    await resources.create('sqs-queue', { name: 'strict' });
    const refusals = await Promise.all(
      [
        resources.create('sqs-queue', { name: 'strict', attributes: { DelaySeconds: 1 } }),
        resources.update('sqs-queue', 'strict', { attributes: { DelaySeconds: 901 } }),
        resources.update('sqs-queue', 'strict', { name: 'other' }),
        resources.create('sqs-queue', { name: 5 }),
        resources.delete('sqs-queue', 'missing'),
      ].map((call) => call.catch((error: unknown) => error)),
    );
    expect(refusals).toMatchObject([
      { kind: 'already-exists' },
      { kind: 'invalid-argument', message: 'Invalid value for the parameter DelaySeconds.' },
      {
        kind: 'invalid-argument',
        message:
          "Cannot change the name of SQS queue 'strict'. Delete it and create it again. Deleting it also deletes its messages, so consume or move them first.",
      },
      { kind: 'invalid-argument', message: 'Invalid sqs-queue: name must be text, not a number' },
      { kind: 'not-found', message: "There is no sqs-queue 'missing'." },
    ]);
  });
});

describe('SNS topics and subscriptions as resources', () => {
  it('creates, lists, updates and deletes a topic that the SDK sees', async () => {
    const TopicArn = topicArn('news');
    const read = async () => (await sdk.sns.send(new GetTopicAttributesCommand({ TopicArn }))).Attributes;
    await resources.create('sns-topic', {
      name: 'news',
      attributes: { DisplayName: 'News', KmsMasterKeyId: 'key' },
    });
    expect(await read()).toMatchObject({ DisplayName: 'News', KmsMasterKeyId: 'key' });
    await resources.update('sns-topic', 'news', {
      attributes: { DisplayName: 'More', KmsMasterKeyId: '' },
      tags: { a: 'b' },
    });
    expect(await read()).toMatchObject({ DisplayName: 'More' });
    expect(await read()).not.toHaveProperty('KmsMasterKeyId');
    expect((await sdk.sns.send(new ListTagsForResourceCommand({ ResourceArn: TopicArn }))).Tags).toEqual([
      { Key: 'a', Value: 'b' },
    ]);
    expect(await listResources(server(), 'sns-topic')).toMatchObject([
      {
        id: 'news',
        addresses: { arn: TopicArn },
        definition: { attributes: { DisplayName: 'More' }, tags: { a: 'b' } },
      },
    ]);
    await resources.delete('sns-topic', 'news');
    await expect(read()).rejects.toMatchObject({ name: 'NotFoundException' });
  });

  it('subscribes a queue, publishes through the filter, and unsubscribes', async () => {
    const TopicArn = await sdk.topics.create({}, 'orders');
    await sdk.queues.create({}, 'billing');
    const attributes = { RawMessageDelivery: true, FilterPolicy: { colour: ['blue'] } };
    const { id } = await resources.create('sns-subscription', {
      topic: 'orders',
      queue: 'billing',
      attributes,
    });
    const subscriptions = async () =>
      (await sdk.sns.send(new ListSubscriptionsByTopicCommand({ TopicArn }))).Subscriptions;
    expect(await subscriptions()).toMatchObject([
      { SubscriptionArn: topicArn(id), Endpoint: queueArn('billing') },
    ]);
    expect(await listResources(server(), 'sns-subscription')).toMatchObject([
      {
        id,
        links: [
          { relation: 'source', kind: 'sns-topic', id: 'orders' },
          { relation: 'target', kind: 'sqs-queue', id: 'billing' },
        ],
      },
    ]);
    await resources.publish('sns-topic', 'orders', { body: Buffer.from('filtered') });
    await resources.update('sns-subscription', id, { attributes: { FilterPolicy: '' } });
    await resources.publish('sns-topic', 'orders');
    expect(await receive('billing')).toMatchObject([{ Body: 'hello' }]);
    await expect(resources.publish('sns-subscription', id)).rejects.toThrow('It takes no messages.');
    await resources.delete('sns-subscription', id);
    expect(await subscriptions()).toEqual([]);
  });

  it('updates a nested filter policy without its scope being listed again', async () => {
    await sdk.snsTopic('nested', {
      subscription: { FilterPolicyScope: 'MessageBody', FilterPolicy: '{"a":{"b":[1]}}' },
    });
    const [{ id } = { id: '' }] = (await listResources(server(), 'sns-subscription')).filter((one) =>
      one.id.startsWith('nested:'),
    );
    await resources.update('sns-subscription', id, { attributes: { FilterPolicy: { a: { b: [2] } } } });
    const { Attributes } = await sdk.sns.send(
      new GetSubscriptionAttributesCommand({ SubscriptionArn: topicArn(id) }),
    );
    expect(Attributes).toMatchObject({ FilterPolicyScope: 'MessageBody', FilterPolicy: '{"a":{"b":[2]}}' });
  });

  it("hides the password of a subscription's URL, and still updates the subscription", async () => {
    const hook = await Hook.start();
    onTestFinished(() => hook.stop());
    await sdk.topics.create({}, 'hooked');
    const url = hook.url.replace('//', '//user:secret@');
    const { id } = await resources.create('sns-subscription', { topic: 'hooked', url });
    await confirm(hook);
    expect(JSON.stringify(await listResources(server(), 'sns-subscription'))).not.toContain('secret');
    await resources.update('sns-subscription', id, { attributes: { RawMessageDelivery: true } });
    await resources.publish('sns-topic', 'hooked');
    expect((await hook.post(2)).body).toBe('hello');
  });
});
