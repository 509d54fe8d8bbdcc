import {
  ChangeMessageVisibilityCommand,
  GetQueueAttributesCommand,
  SetQueueAttributesCommand,
} from '@aws-sdk/client-sqs';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { isBalanced } from '../../support/cluster/test-cluster.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { bodies, pass, Queues, startAwsServer, type AwsServer } from './aws-server.ts';
import { queueArn, Topics } from './sns-rig.ts';

const clock = new ManualClock();
let server: AwsServer;
let queues: Queues;

beforeAll(async () => {
  server = await startAwsServer({ clock });
  queues = new Queues(server);
});
afterAll(() => server.stop());

it('messages expire after the retention period from their send, or when their lease ends if they are in flight', async () => {
  const url = await queues.create({ MessageRetentionPeriod: '60', VisibilityTimeout: '40' });
  const counts = async (): Promise<readonly (string | undefined)[]> => {
    const ask = new GetQueueAttributesCommand({ QueueUrl: url, AttributeNames: ['All'] });
    const { Attributes = {} } = await server.sqs.send(ask);
    return [Attributes['ApproximateNumberOfMessages'], Attributes['ApproximateNumberOfMessagesNotVisible']];
  };
  await queues.send(url, 'old');
  await pass(clock, 30_000);
  await queues.send(url, 'young');
  expect(bodies(await queues.receive(url, { MaxNumberOfMessages: 1 }))).toEqual(['old']);
  await pass(clock, 31_000);
  expect(await counts()).toEqual(['1', '1']);
  await pass(clock, 10_000);
  expect(bodies(await queues.receive(url, { VisibilityTimeout: 0 }))).toEqual(['young']);
  await pass(clock, 20_000);
  expect(await counts()).toEqual(['0', '0']);
});

it.each([{}, { FifoQueue: 'true', ContentBasedDeduplication: 'true' }])(
  "dead letters keep their first receive time, and expire after their own queue's retention period, from their arrival there: %j",
  async (type) => {
    const name = `kept-${Object.keys(type).length}`;
    const dead = await queues.create({ ...type, MessageRetentionPeriod: '60' }, `${name}-dead`);
    const deadLetterTargetArn = queueArn(dead.slice(dead.lastIndexOf('/') + 1));
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn, maxReceiveCount: 1 });
    const url = await queues.create({ ...type, RedrivePolicy, VisibilityTimeout: '1' }, name);
    await queues.send(url, 'x', 'FifoQueue' in type ? { MessageGroupId: 'g' } : {});
    await pass(clock, 50_000);
    const [first] = await queues.receive(url);
    const { ApproximateFirstReceiveTimestamp } = first!.Attributes!;
    await pass(clock, 50_000);
    expect(await queues.receive(dead, { VisibilityTimeout: 0, WaitTimeSeconds: 20 })).toMatchObject([
      { Body: 'x', Attributes: { ApproximateFirstReceiveTimestamp } },
    ]);
    await pass(clock, 20_000);
    expect(await queues.receive(dead)).toEqual([]);
  },
);

it('a message whose delay outlasts the retention period counts as delayed, and is never delivered', async () => {
  const QueueUrl = await queues.create({ MessageRetentionPeriod: '60', DelaySeconds: '70' });
  await queues.send(QueueUrl, 'x');
  await pass(clock, 65_000);
  const { Attributes } = await server.sqs.send(
    new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['All'] }),
  );
  expect(Attributes?.ApproximateNumberOfMessagesDelayed).toBe('1');
  await pass(clock, 10_000);
  expect(await queues.receive(QueueUrl)).toEqual([]);
});

it.each(['0', '5'])(
  "raising a FIFO queue's delay from %s s delays the messages that it has",
  async (DelaySeconds) => {
    const QueueUrl = await queues.create({
      FifoQueue: 'true',
      ContentBasedDeduplication: 'true',
      DelaySeconds,
    });
    await queues.send(QueueUrl, 'old', { MessageGroupId: 'g' });
    await pass(clock, 25_000);
    for (const body of 'ab') await queues.send(QueueUrl, body, { MessageGroupId: 'g' });
    await server.sqs.send(new SetQueueAttributesCommand({ QueueUrl, Attributes: { DelaySeconds: '20' } }));
    await queues.send(QueueUrl, 'c', { MessageGroupId: 'g' });
    await pass(clock, 10_000);
    expect(bodies(await queues.receive(QueueUrl, { VisibilityTimeout: 0 }))).toEqual(['old']);
    await pass(clock, 11_000);
    expect(bodies(await queues.receive(QueueUrl))).toEqual(['old', 'a', 'b', 'c']);
  },
);

it.each([{}, { MessageGroupId: 'g' }])(
  'an earlier handle changes the visibility timeout that runs now: %j',
  async (group) => {
    const QueueUrl = await queues.create({ VisibilityTimeout: '5' });
    await queues.send(QueueUrl, 'x', group);
    const [first] = await queues.receive(QueueUrl, { VisibilityTimeout: 0 });
    const change = (VisibilityTimeout: number) =>
      server.sqs.send(
        new ChangeMessageVisibilityCommand({
          QueueUrl,
          ReceiptHandle: first?.ReceiptHandle,
          VisibilityTimeout,
        }),
      );
    // None runs, so the message stays visible.
    await change(60);
    expect(bodies(await queues.receive(QueueUrl))).toEqual(['x']);
    await change(60);
    await pass(clock, 10_000);
    expect(await queues.receive(QueueUrl)).toEqual([]);
    await change(0);
    expect(bodies(await queues.receive(QueueUrl))).toEqual(['x']);
  },
);

// It watches the broker of one node.
it.skipIf(isBalanced)('a publish stores its copies for all queues in one step', async () => {
  const topics = new Topics(server);
  const topic = await topics.create();
  const urls: string[] = [];
  for (const name of ['fan1', 'fan2', 'fan3']) {
    urls.push(await queues.create({}, name));
    await topics.subscribe(topic, queueArn(name), { RawMessageDelivery: 'true' });
  }
  const send = vi.spyOn(server.broker, 'send');
  await topics.publish(topic, 'x');
  expect(send.mock.calls.map(([messages]) => messages.length)).toEqual([3]);
  for (const url of urls) expect(bodies(await queues.receive(url))).toEqual(['x']);
});
