import {
  CreateTopicCommand,
  GetSubscriptionAttributesCommand,
  PublishCommand,
  SNSClient,
  SubscribeCommand,
} from '@aws-sdk/client-sns';
import {
  CreateQueueCommand,
  DeleteMessageCommand,
  GetQueueAttributesCommand,
  GetQueueUrlCommand,
  ListQueueTagsCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
  SQSClient,
  type Message,
  type SendMessageCommandOutput,
} from '@aws-sdk/client-sqs';
import { expect } from 'vitest';
import type { Carried, PortOf } from './contents.ts';

const HOUR_S = '3600';
const REDRIVE = (arn: string): string => JSON.stringify({ deadLetterTargetArn: arn, maxReceiveCount: 5 });

class Aws {
  readonly sqs: SQSClient;
  readonly sns: SNSClient;

  constructor(portOf: PortOf) {
    const credentials = { accessKeyId: 'any', secretAccessKey: 'any' };
    const settings = { endpoint: `http://127.0.0.1:${portOf('aws')}`, region: 'us-east-1', credentials };
    this.sqs = new SQSClient(settings);
    this.sns = new SNSClient(settings);
  }

  async create(QueueName: string, Attributes: Record<string, string> = {}, tags = {}): Promise<string> {
    const { QueueUrl } = await this.sqs.send(new CreateQueueCommand({ QueueName, Attributes, tags }));
    return (await this.attributes(QueueUrl))['QueueArn'] ?? '';
  }

  async url(QueueName: string): Promise<string> {
    return (await this.sqs.send(new GetQueueUrlCommand({ QueueName }))).QueueUrl ?? '';
  }

  async attributes(QueueUrl: string | undefined): Promise<Record<string, string>> {
    const asked = new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ['All'] });
    return (await this.sqs.send(asked)).Attributes ?? {};
  }

  /** Waiting, in flight, delayed. */
  async counts(queue: string): Promise<readonly (string | undefined)[]> {
    const found = await this.attributes(await this.url(queue));
    return ['', 'NotVisible', 'Delayed'].map((which) => found[`ApproximateNumberOfMessages${which}`]);
  }

  async send(queue: string, MessageBody: string, more = {}): Promise<SendMessageCommandOutput> {
    const QueueUrl = await this.url(queue);
    const MessageAttributes = { of: { DataType: 'Number', StringValue: '7.50' } };
    return this.sqs.send(new SendMessageCommand({ QueueUrl, MessageBody, MessageAttributes, ...more }));
  }

  async receive(queue: string, MaxNumberOfMessages: number): Promise<readonly Message[]> {
    const asked = new ReceiveMessageCommand({
      QueueUrl: await this.url(queue),
      MaxNumberOfMessages,
      VisibilityTimeout: Number(HOUR_S),
      MessageAttributeNames: ['All'],
      MessageSystemAttributeNames: ['All'],
    });
    return (await this.sqs.send(asked)).Messages ?? [];
  }

  async delete(queue: string, { ReceiptHandle }: Message): Promise<void> {
    await this.sqs.send(new DeleteMessageCommand({ QueueUrl: await this.url(queue), ReceiptHandle }));
  }
}

const bodies = (messages: readonly Message[]): readonly (string | undefined)[] =>
  messages.map(({ Body }) => Body);

/** Sends with ids of one message, as a sender that tries again does. */
const ordered = (group: string, MessageDeduplicationId: string): object => ({
  MessageGroupId: group,
  MessageDeduplicationId,
});

export class AwsCarried implements Carried {
  readonly name = 'SQS and SNS';
  held: Message = {};
  heldTask: Message = {};
  firstTask: SendMessageCommandOutput | undefined;
  lastTask: SendMessageCommandOutput | undefined;
  deadLetters = '';
  topic: string | undefined;
  subscription: string | undefined;

  async fill(portOf: PortOf): Promise<void> {
    const aws = new Aws(portOf);
    this.deadLetters = await aws.create('dead');
    await aws.create('jobs', { RedrivePolicy: REDRIVE(this.deadLetters) }, { team: 'shop' });
    for (let i = 0; i < 4; i++) await aws.send('jobs', `job ${i}`);
    await aws.send('jobs', 'later', { DelaySeconds: 900 });
    [this.held = {}] = await aws.receive('jobs', 1);

    await aws.create('tasks.fifo', { FifoQueue: 'true' });
    for (const group of ['a', 'b'])
      for (let i = 0; i < 2; i++) {
        const sent = await aws.send('tasks.fifo', `${group}${i}`, ordered(group, `${group}${i}`));
        this.firstTask ??= sent;
        this.lastTask = sent;
      }
    [this.heldTask = {}] = await aws.receive('tasks.fifo', 1);

    const letters = await aws.create('letters');
    this.topic = (await aws.sns.send(new CreateTopicCommand({ Name: 'news' }))).TopicArn;
    const subscribe = new SubscribeCommand({
      TopicArn: this.topic,
      Protocol: 'sqs',
      Endpoint: letters,
      Attributes: { RawMessageDelivery: 'true', FilterPolicy: '{"kind":["yes"]}' },
      ReturnSubscriptionArn: true,
    });
    this.subscription = (await aws.sns.send(subscribe)).SubscriptionArn;
    await this.#publish(aws, 'first');
  }

  async takeSome(portOf: PortOf): Promise<void> {
    const aws = new Aws(portOf);
    const queue = await aws.url('jobs');
    expect(await aws.attributes(queue)).toMatchObject({ RedrivePolicy: REDRIVE(this.deadLetters) });
    expect((await aws.sqs.send(new ListQueueTagsCommand({ QueueUrl: queue }))).Tags).toEqual({
      team: 'shop',
    });
    expect(await aws.counts('jobs')).toEqual(['3', '1', '1']);
    await aws.delete('jobs', this.held);
    expect(await aws.counts('jobs')).toEqual(['3', '0', '1']);
    const [message = {}] = await aws.receive('jobs', 1);
    expect(message).toMatchObject({
      Body: 'job 1',
      Attributes: { ApproximateReceiveCount: '1' },
      MessageAttributes: { of: { DataType: 'Number', StringValue: '7.50' } },
    });
    this.held = message;

    // A group that is out stays out, and what was sent before is a duplicate.
    const again = await aws.send('tasks.fifo', 'a0', ordered('a', 'a0'));
    expect([again.MessageId, again.SequenceNumber]).toEqual([
      this.firstTask?.MessageId,
      this.firstTask?.SequenceNumber,
    ]);
    const others = await aws.receive('tasks.fifo', 10);
    expect(bodies(others)).toEqual(['b0', 'b1']);
    for (const other of others) await aws.delete('tasks.fifo', other);
    expect(bodies(await aws.receive('tasks.fifo', 10))).toEqual([]);
    await aws.delete('tasks.fifo', this.heldTask);
    [this.heldTask = {}] = await aws.receive('tasks.fifo', 10);
    expect(this.heldTask.Body).toBe('a1');

    await this.#publish(aws, 'second');
    const asked = new GetSubscriptionAttributesCommand({ SubscriptionArn: this.subscription });
    expect((await aws.sns.send(asked)).Attributes).toMatchObject({ FilterPolicy: '{"kind":["yes"]}' });
    const [letter = {}] = await aws.receive('letters', 1);
    expect(letter.Body).toBe('first yes');
    await aws.delete('letters', letter);
  }

  async takeRest(portOf: PortOf): Promise<void> {
    const aws = new Aws(portOf);
    expect(await aws.counts('jobs')).toEqual(['2', '1', '1']);
    await aws.delete('jobs', this.held);
    expect(bodies(await aws.receive('jobs', 10))).toEqual(['job 2', 'job 3']);
    expect(await aws.counts('jobs')).toEqual(['0', '2', '1']);

    expect(await aws.receive('tasks.fifo', 10)).toEqual([]);
    await aws.delete('tasks.fifo', this.heldTask);
    expect((await aws.send('tasks.fifo', 'b1', ordered('b', 'b1'))).MessageId).toBe(this.lastTask?.MessageId);
    const next = await aws.send('tasks.fifo', 'a2', ordered('a', 'a2'));
    expect(BigInt(next.SequenceNumber ?? 0)).toBeGreaterThan(BigInt(this.lastTask?.SequenceNumber ?? 0));
    expect(bodies(await aws.receive('tasks.fifo', 10))).toEqual(['a2']);

    await this.#publish(aws, 'third');
    expect(bodies(await aws.receive('letters', 10))).toEqual(['second yes', 'third yes']);
  }

  /** Two, of which the subscription takes one. */
  async #publish(aws: Aws, what: string): Promise<void> {
    for (const kind of ['yes', 'no']) {
      const MessageAttributes = { kind: { DataType: 'String', StringValue: kind } };
      const Message = `${what} ${kind}`;
      await aws.sns.send(new PublishCommand({ TopicArn: this.topic, Message, MessageAttributes }));
    }
  }
}
