import { DeleteQueueCommand, PurgeQueueCommand, StartMessageMoveTaskCommand } from '@aws-sdk/client-sqs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { confirm, Hook, queueArn } from '../aws/sns-rig.ts';
import { useObservedServer } from './observed-server.ts';

const o = useObservedServer();
const region = (StringValue: string) => ({
  MessageAttributes: { region: { DataType: 'String', StringValue } },
});

describe('message events of SQS', () => {
  it('follow a message from send to delete, with its content and trace header', async () => {
    const { queues } = o.sdk;
    const url = await queues.create({}, 'orders');
    const MessageSystemAttributes = {
      AWSTraceHeader: { DataType: 'String', StringValue: 'Root=1-5759e988-bd862e3fe1be46a994272793' },
    };
    const { MessageId } = await queues.send(url, 'hello', { ...region('eu'), MessageSystemAttributes });
    for (const message of await queues.receive(url)) await queues.delete(url, message);
    const content = { resource: 'sqs.orders', body: 'hello', attributes: { region: 'eu' } };
    expect(o.journeys.of(MessageId)).toMatchObject([
      {
        event: 'published',
        client: 'test',
        traceContext: MessageSystemAttributes.AWSTraceHeader.StringValue,
        ...content,
      },
      { event: 'enqueued', ...content },
      { event: 'delivered', consumer: 'test', attempt: 1, ...content },
      { event: 'acked', consumer: 'test', heldMs: expect.any(Number) as number },
    ]);
  });

  it('follow a FIFO message to its dead-letter queue and back, by the names of the queues', async () => {
    const { queues, sqs } = o.sdk;
    await queues.create({ FifoQueue: 'true' }, 'dead');
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: queueArn('dead.fifo'), maxReceiveCount: 1 });
    const url = await queues.create({ FifoQueue: 'true', RedrivePolicy }, 'jobs');
    const { MessageId } = await queues.send(url, 'a', { MessageGroupId: 'g', MessageDeduplicationId: 'd' });
    await queues.receive(url, { VisibilityTimeout: 0 });
    const dead = [
      'published sqs.jobs.fifo',
      'enqueued sqs.jobs.fifo',
      'delivered sqs.jobs.fifo',
      'nacked sqs.jobs.fifo',
      'dead-lettered sqs.jobs.fifo > sqs.dead.fifo: it reached maxReceiveCount after 1 delivery',
      'enqueued sqs.dead.fifo < sqs.jobs.fifo',
    ];
    await o.journeys.reaches(MessageId, dead);
    await sqs.send(new StartMessageMoveTaskCommand({ SourceArn: queueArn('dead.fifo') }));
    await o.journeys.reaches(MessageId, [
      ...dead,
      expect.stringMatching(/^moved sqs.dead.fifo > sqs.jobs.fifo: moved by message move task/),
      'enqueued sqs.jobs.fifo < sqs.dead.fifo',
    ]);
  });

  it('name the first message of a duplicate, and who purged the queue', async () => {
    const url = await o.sdk.queues.create({ FifoQueue: 'true' }, 'once');
    const ids = { MessageGroupId: 'g', MessageDeduplicationId: 'd' };
    const { MessageId = '' } = await o.sdk.queues.send(url, 'a', ids);
    await o.sdk.queues.send(url, 'b', ids);
    await o.sdk.sqs.send(new PurgeQueueCommand({ QueueUrl: url }));
    expect(o.journeys.of(MessageId).slice(2)).toMatchObject([
      { event: 'published', body: 'b' },
      {
        event: 'dropped',
        reason: `duplicate of message ${MessageId}, which had the same deduplication id "d"`,
      },
      { event: 'purged', client: 'test' },
    ]);
  });
});

describe('message events of SNS', () => {
  it('link raw and enveloped copies to the publish, and explain each subscription that got none', async () => {
    const { queues, topics, sqs } = o.sdk;
    const topic = await topics.create({}, 'signups');
    const subscribe = async (name: string, attributes: Record<string, string> = {}): Promise<string> => {
      const url = await queues.create({}, name);
      await topics.subscribe(topic, queueArn(name), attributes);
      return url;
    };
    const raw = await subscribe('raw', { RawMessageDelivery: 'true' });
    const wrapped = await subscribe('wrapped');
    await subscribe('eu', { FilterPolicy: '{"region":["eu"]}' });
    await subscribe('either', {
      FilterPolicy: '{"region":["us"],"$or":[{"a":["1"]},{"b":[{"prefix":"x"}]}]}',
    });
    await subscribe('large', {
      FilterPolicyScope: 'MessageBody',
      FilterPolicy: '{"order":{"total":[{"numeric":[">",9]}]}}',
    });
    await sqs.send(new DeleteQueueCommand({ QueueUrl: await subscribe('gone') }));
    const { MessageId } = await topics.publish(topic, '{"order":{"total":5}}', region('us'));
    expect(o.journeys.lines(MessageId).toSorted()).toEqual([
      "dropped sns.signups > sqs.gone: the subscribed queue 'gone' does not exist",
      'enqueued sqs.raw < sns.signups',
      'enqueued sqs.wrapped < sns.signups',
      'filtered sns.signups > sqs.either: filter attributes.a = "1" or attributes.b [{"prefix":"x"}] did not match: the message has no attribute a and no attribute b',
      'filtered sns.signups > sqs.eu: filter attributes.region = "eu" did not match: the message has region = "us"',
      'filtered sns.signups > sqs.large: filter body.order.total [{"numeric":[">",9]}] did not match: the message has order.total = 5',
      'published sns.signups',
    ]);
    for (const url of [raw, wrapped]) {
      const [copy] = await queues.receive(url);
      expect(o.journeys.of(copy?.MessageId)).toMatchObject([
        { event: 'enqueued', parentId: MessageId, body: copy?.Body },
        { event: 'delivered' },
      ]);
    }
  });

  it('report a topic without subscriptions, and a duplicate on a FIFO topic', async () => {
    const topic = await o.sdk.topics.create({ FifoTopic: 'true' }, 'lonely');
    const ids = { MessageGroupId: 'g', MessageDeduplicationId: 'd' };
    const { MessageId = '' } = await o.sdk.topics.publish(topic, 'a', ids);
    await o.sdk.topics.publish(topic, 'a', ids);
    expect(o.journeys.lines(MessageId)).toEqual([
      'published sns.lonely.fifo',
      'dropped sns.lonely.fifo: the topic has no subscriptions',
      'published sns.lonely.fifo',
      `dropped sns.lonely.fifo: duplicate of message ${MessageId}, which had the same deduplication id "d"`,
    ]);
  });

  it.each([
    {
      name: 'dropping',
      last: ['dropped sns.dropping: retries exhausted: endpoint answered 500, attempt 2 of 2'],
    },
    {
      name: 'keeping',
      last: [
        'dead-lettered sns.keeping > sqs.keeping: retries exhausted: endpoint answered 500, attempt 2 of 2',
        'enqueued sqs.keeping < sns.keeping',
      ],
    },
  ])('follow a failing webhook to its end: $name', async ({ name, last }) => {
    const { topics, queues } = o.sdk;
    const hook = await Hook.start();
    onTestFinished(() => hook.stop());
    const topic = await topics.create({}, name);
    await queues.create({}, name);
    const healthyRetryPolicy = { numRetries: 1, numNoDelayRetries: 1, minDelayTarget: 1, maxDelayTarget: 1 };
    await topics.subscribe(topic, `${hook.url}/in?token=secret`, {
      DeliveryPolicy: JSON.stringify({ healthyRetryPolicy }),
      ...(name === 'keeping' && { RedrivePolicy: JSON.stringify({ deadLetterTargetArn: queueArn(name) }) }),
    });
    const early = await topics.publish(topic, 'early');
    expect(o.journeys.lines(early.MessageId)[1]).toBe(
      `dropped sns.${name}: the subscription is not confirmed`,
    );
    await confirm(hook);
    hook.answer = () => 500;
    const { MessageId } = await topics.publish(topic, 'hello');
    await o.journeys.reaches(MessageId, [
      `published sns.${name}`,
      `enqueued sns.${name} < sns.${name}`,
      `delivered sns.${name}: endpoint answered 500, attempt 1 of 2`,
      `nacked sns.${name}: endpoint answered 500, attempt 1 of 2`,
      `delivered sns.${name}: endpoint answered 500, attempt 2 of 2`,
      ...last,
    ]);
    expect(o.journeys.of(MessageId)[2]).toMatchObject({
      status: 500,
      consumer: `${hook.url}/in`,
      body: 'hello',
    });
  });
});

describe('message events of the admin API', () => {
  it('follow a message that is sent, moved to a queue, and moved on to a topic', async () => {
    await Promise.all([
      o.sdk.queues.create({}, 'from'),
      o.sdk.queues.create({}, 'via'),
      o.sdk.snsTopic('out'),
    ]);
    const { results } = await o.post<{ results: { id: string }[] }>('/queues/sqs.from/messages', {
      messages: [{ body: 'a' }],
    });
    await o.post('/queues/sqs.from/move', { to: 'sqs.via' });
    await o.post('/queues/sqs.via/move', { to: 'sns.out' });
    const moved = o.journeys.all.find(({ parentId }) => parentId === results[0]?.id);
    expect(o.journeys.lines(moved?.messageId)).toEqual([
      'published sns.out',
      'enqueued sqs.out-inbox < sns.out',
      'moved sns.out < sqs.via',
    ]);
    expect(
      o.journeys
        .lines(results[0]?.id)
        .filter((line) => line.includes('sqs.via') || line.includes('sqs.from')),
    ).toEqual([
      'published sqs.from',
      'enqueued sqs.from',
      'moved sqs.from > sqs.via: moved through the admin API',
      'enqueued sqs.via < sqs.from',
      'moved sqs.via > sns.out: moved through the admin API',
      'moved sns.out < sqs.via',
    ]);
  });
});
