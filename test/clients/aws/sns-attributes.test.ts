import { GetTopicAttributesCommand, PublishBatchCommand, UnsubscribeCommand } from '@aws-sdk/client-sns';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { queueChannel } from '../../../src/connectors/aws/shared/names.ts';
import { SUBSCRIPTION_KIND, TOPIC_KIND } from '../../../src/connectors/aws/sns/topics/topic-registry.ts';
import { bodies, CREDENTIALS, Queues, refusal, startAwsServer, type AwsServer } from './aws-server.ts';
import { queueArn, Topics } from './sns-rig.ts';

const RAW = { RawMessageDelivery: 'true' };
const otherArn = (queue: string): string => `arn:aws:sqs:us-east-1:123456789012:${queue}`;

let server: AwsServer;
let queues: Queues;
let topics: Topics;
beforeAll(async () => {
  server = await startAwsServer();
  queues = new Queues(server);
  topics = new Topics(server);
});
afterAll(() => server.stop());

async function attributesOf(TopicArn: string): Promise<Record<string, string>> {
  return (await server.sns.send(new GetTopicAttributesCommand({ TopicArn }))).Attributes ?? {};
}

describe('two spellings of an ARN', () => {
  it('make one subscription', async () => {
    const [topic, url] = [await topics.create(), await queues.create({}, 'once')];
    const first = await topics.subscribe(topic, otherArn('once'), RAW);
    expect(await topics.subscribe(topic.replace('kubemq', 'eu-west-1'), queueArn('once'), RAW)).toBe(first);
    await topics.publish(topic, 'm');
    expect(bodies(await queues.receive(url, { WaitTimeSeconds: 20 }))).toEqual(['m']);
  });

  it('deliver one copy when an older release stored both', async () => {
    const [topic, url] = [await topics.create({}, 'old'), await queues.create({}, 'twice')];
    const first = await topics.subscribe(topic, queueArn('twice'), RAW);
    const value = {
      topic: 'old',
      protocol: 'sqs',
      endpoint: otherArn('twice'),
      createdAt: 1,
      attributes: RAW,
    };
    await server.broker.change([{ do: 'put', kind: SUBSCRIPTION_KIND, key: 'old:second', value }]);
    expect(await topics.subscribe(topic, otherArn('twice'))).toBe(`${topic}:second`);
    expect(await topics.subscribe(topic, queueArn('twice'))).toBe(first);
    await topics.publish(topic, 'both');
    expect(bodies(await queues.receive(url, { WaitTimeSeconds: 20 }))).toEqual(['both']);
    await server.sns.send(new UnsubscribeCommand({ SubscriptionArn: first }));
    await topics.publish(topic, 'second');
    expect(bodies(await queues.receive(url, { WaitTimeSeconds: 20 }))).toEqual(['second']);
  });

  it('are the same in the attributes of a repeated CreateQueue, CreateTopic or Subscribe', async () => {
    await queues.create({}, 'dead');
    await queues.create({}, 'other');
    const policy = (arn: string): string =>
      JSON.stringify({ Statement: [{ Effect: 'Allow', Principal: '*', Action: '*', Resource: arn }] });
    const attributes = (arn: string) => ({
      RedrivePolicy: JSON.stringify({ deadLetterTargetArn: arn, maxReceiveCount: 1 }),
      RedriveAllowPolicy: JSON.stringify({ redrivePermission: 'byQueue', sourceQueueArns: [arn] }),
      Policy: policy(arn),
    });
    const created = new Set<string>();
    for (const arn of [queueArn('dead'), otherArn('dead')]) {
      const topic = await topics.create({ Policy: policy(arn) }, 'repeated');
      const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: arn });
      created.add(await queues.create(attributes(arn), 'source'));
      created.add(await topics.subscribe(topic, queueArn('source'), { RedrivePolicy }));
    }
    expect(created.size).toBe(2);
    expect((await refusal(queues.create(attributes(otherArn('other')), 'source'))).code).toBe(
      'QueueNameExists',
    );
  });
});

describe('MaximumMessageSize of a topic', () => {
  it('is returned only once set, and limits messages and batches', async () => {
    const TopicArn = await topics.create();
    expect(await attributesOf(TopicArn)).not.toHaveProperty('MaximumMessageSize');
    await topics.set(TopicArn, 'MaximumMessageSize', '1024');
    expect(await attributesOf(TopicArn)).toHaveProperty('MaximumMessageSize', '1024');
    await topics.publish(TopicArn, 'x'.repeat(1024));
    expect((await refusal(topics.publish(TopicArn, 'x'.repeat(1025)))).message).toContain('too long');
    const PublishBatchRequestEntries = ['a', 'b'].map((Id) => ({ Id, Message: 'x'.repeat(513) }));
    const batch = server.sns.send(new PublishBatchCommand({ TopicArn, PublishBatchRequestEntries }));
    expect((await refusal(batch)).code).toBe('BatchRequestTooLongException');
  });

  it.each(['1023', '1048577', '1e4', 'large'])('cannot be %s', async (MaximumMessageSize) => {
    expect((await refusal(topics.create({ MaximumMessageSize }))).message).toContain('1024 to 1048576');
  });

  it('lets a message of 1 MiB reach a queue', async () => {
    const topic = await topics.create({ MaximumMessageSize: '1048576' });
    const url = await queues.create({}, 'large');
    await topics.subscribe(topic, queueArn('large'), RAW);
    await topics.publish(topic, 'x'.repeat(1_048_576));
    expect((await queues.receive(url, { WaitTimeSeconds: 20 }))[0]?.Body).toHaveLength(1_048_576);
  });

  it('above 256 KiB allows 100 subscriptions, and no webhook', async () => {
    const topic = await topics.create({ MaximumMessageSize: '262145' });
    const expectRefusal = async (call: Promise<unknown>): Promise<void> =>
      expect((await refusal(call)).message).toContain('MaximumMessageSize');
    await expectRefusal(topics.subscribe(topic, `${server.url}/hook`));
    for (let i = 0; i < 100; i++) await topics.subscribe(topic, queueArn(`q${i}`));
    await expectRefusal(topics.subscribe(topic, queueArn('q100')));
    await topics.set(topic, 'MaximumMessageSize', '262144');
    await topics.subscribe(topic, queueArn('q100'));
    await expectRefusal(topics.set(topic, 'MaximumMessageSize', '262145'));
  }, 120_000);
});

it('SubscriptionPrincipal is the user who subscribed', async () => {
  const arn = await topics.subscribe(await topics.create(), queueArn('q'));
  expect((await topics.attributesOf(arn))['SubscriptionPrincipal']).toBe(
    `arn:aws:iam::000000000000:user/${CREDENTIALS.accessKeyId}`,
  );
});

it("a topic's DeliveryPolicy is returned without null members, even if it is stored with them", async () => {
  const DeliveryPolicy = '{"http":{"defaultHealthyRetryPolicy":null,"disableSubscriptionOverrides":false}}';
  const expected = '{"http":{"disableSubscriptionOverrides":false}}';
  const topic = await topics.create({ DeliveryPolicy }, 'nulls');
  expect((await attributesOf(topic))['DeliveryPolicy']).toBe(expected);
  const value = { createdAt: 1, attributes: { DeliveryPolicy }, tags: {} };
  await server.broker.change([{ do: 'put', kind: TOPIC_KIND, key: 'nulls', value }]);
  expect((await attributesOf(topic))['DeliveryPolicy']).toBe(expected);
});

it('a raw copy has the MessageId of the publish as a tag that SQS does not show', async () => {
  const [topic, url] = [await topics.create(), await queues.create({}, 'tagged')];
  await topics.subscribe(topic, queueArn('tagged'), RAW);
  const { MessageId } = await topics.publish(topic, 'm');
  const [copy] = await queues.receive(url, {
    WaitTimeSeconds: 20,
    VisibilityTimeout: 0,
    MessageAttributeNames: ['All'],
  });
  expect(copy?.MessageId).not.toBe(MessageId);
  expect([copy?.MessageAttributes, copy?.MD5OfMessageAttributes]).toEqual([undefined, undefined]);
  const [stored] = await server.broker.peek(queueChannel('tagged'), 1);
  expect(Object.fromEntries(stored?.message.tags ?? [])).toMatchObject({
    sns_message_id: MessageId,
    sqs_message_id: copy?.MessageId,
  });
});
