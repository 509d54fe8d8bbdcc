import { EventBridge } from '@aws-sdk/client-eventbridge';
import { Scheduler } from '@aws-sdk/client-scheduler';
import { SNS } from '@aws-sdk/client-sns';
import { SQS } from '@aws-sdk/client-sqs';
import { afterAll, expect, it } from 'vitest';
import { startHostedBroker } from '../../../src/app/testing/hosted-broker.ts';
import { arnOf } from '../eventbridge/rig.ts';
import { schedule } from '../scheduler/rig.ts';

const MIB = 1024 * 1024;
const aws = { bodyBytesMax: 4 * MIB, queues: ['jobs'], topics: ['news'] };
const { ports, methods: mq } = await startHostedBroker({
  protocols: ['sqs', 'sns'],
  config: { connectors: { aws } },
});
const endpoint = `http://127.0.0.1:${ports['aws']}`;
const options = {
  endpoint,
  region: 'us-east-1',
  credentials: { accessKeyId: 'test', secretAccessKey: 'test' },
  maxAttempts: 3,
};
const [sqs, sns, events, scheduler] = [
  new SQS(options),
  new SNS(options),
  new EventBridge(options),
  new Scheduler(options),
];
const [QueueUrl, TopicArn] = [`${endpoint}/000000000000/jobs`, arnOf('sns', 'news')];
const entry = (text: string) => ({ Source: 'shop', DetailType: 't', Detail: JSON.stringify({ text }) });

afterAll(async () => {
  for (const client of [sqs, sns, events, scheduler]) client.destroy();
  await mq.stop();
});

const failsOnce = (request: Promise<unknown>) =>
  expect(request).rejects.toMatchObject({ $metadata: { attempts: 1 } });

const REQUESTS: Readonly<Record<string, (text: string) => Promise<unknown>>> = {
  SendMessage: (MessageBody) => sqs.sendMessage({ QueueUrl, MessageBody }),
  SendMessageBatch: (MessageBody) => sqs.sendMessageBatch({ QueueUrl, Entries: [{ Id: '1', MessageBody }] }),
  TagQueue: (text) => sqs.tagQueue({ QueueUrl, Tags: { text } }),
  Publish: (Message) => sns.publish({ TopicArn, Message }),
  PublishBatch: (text) =>
    sns.publishBatch({
      TopicArn,
      PublishBatchRequestEntries: ['a', 'b', 'c', 'd', 'e'].map((Id) => ({
        Id,
        Message: text.slice(0, MIB / 5),
      })),
    }),
  AddPermission: (Label) =>
    sns.addPermission({ TopicArn, Label, AWSAccountId: ['000000000000'], ActionName: ['Publish'] }),
  Subscribe: (name) =>
    sns.subscribe({ TopicArn, Protocol: 'sqs', Endpoint: `arn:aws:sqs:${name}:000000000000:jobs` }),
  PutEvents: (text) => events.putEvents({ Entries: [entry(text)] }),
  CreateConnection: (Value) =>
    events.createConnection({
      Name: 'c',
      AuthorizationType: 'BASIC',
      AuthParameters: {
        BasicAuthParameters: { Username: 'u', Password: 'p' },
        InvocationHttpParameters: { BodyParameters: [{ Key: 'k', Value }] },
      },
    }),
  CreateSchedule: (Input) => scheduler.createSchedule(schedule('s', 'rate(1 day)', { Input })),
  'CreateSchedule, with parameters that are stored unread': (PartitionKey) =>
    scheduler.createSchedule(schedule('s', 'rate(1 day)', { KinesisParameters: { PartitionKey } })),
};

it.for(Object.entries(REQUESTS))(
  'the SDK does not retry a %s that is too large',
  { timeout: 60_000 },
  async ([, request]) => {
    await failsOnce(request('x'.repeat(MIB + 1)));
  },
);

it.for(['SendMessage', 'Publish', 'PutEvents', 'CreateSchedule'])(
  'the SDK does not retry a %s above the limit on request bodies',
  { timeout: 60_000 },
  async (name) => {
    await failsOnce(REQUESTS[name]!('x'.repeat(16 * MIB)));
  },
);

it(
  'the SDK does not retry an event whose copies for archives exceed one write',
  { timeout: 60_000 },
  async () => {
    const { EventBusArn: EventSourceArn } = await events.createEventBus({ Name: 'kept' });
    for (let i = 0; i < 280; i++) await events.createArchive({ ArchiveName: `a${i}`, EventSourceArn });
    await failsOnce(
      events.putEvents({ Entries: [{ ...entry('x'.repeat(1_000_000)), EventBusName: 'kept' }] }),
    );
  },
);
