import { afterAll, beforeAll, expect, it } from 'vitest';
import { SQS_OPERATIONS } from '../../../src/connectors/aws/sqs/operations/index.ts';
import { startAwsServer, type AwsServer } from './aws-server.ts';
import { ARN, RawSqs, type Fields } from './raw-client.ts';

/*
 * Every operation of SQS in the Query protocol, with the names its model gives to parameters and elements there. Clients that
 * speak it are old: nothing else here sends what they send.
 */

let server: AwsServer;
let sqs: RawSqs;
const asked = new Set<string>();

beforeAll(async () => {
  server = await startAwsServer();
  sqs = new RawSqs(server.url);
});
afterAll(() => server.stop());

/** The result of an operation; undefined where it has none. */
async function ask(
  Action: string,
  parameters: Readonly<Record<string, string>>,
): Promise<Fields | undefined> {
  asked.add(Action);
  const answer = await sqs.query({ Action, Version: '2012-11-05', ...parameters });
  expect(answer.status, answer.text).toBe(200);
  const metadata = answer.body['ResponseMetadata'] as Fields;
  expect(metadata['RequestId']).toMatch(/^[0-9a-f-]{36}$/);
  return answer.body[`${Action}Result`] as Fields | undefined;
}

const url = (name: string): string => `${server.url}/000000000000/${name}`;

it('queues, their attributes, tags and permissions', async () => {
  const made = await ask('CreateQueue', {
    QueueName: 'forms',
    'Attribute.1.Name': 'DelaySeconds',
    'Attribute.1.Value': '0',
    'Attribute.2.Name': 'VisibilityTimeout',
    'Attribute.2.Value': '7',
    'Tag.1.Key': 'a',
    'Tag.1.Value': '1',
  });
  const QueueUrl = url('forms');
  expect(made).toEqual({ QueueUrl });
  expect(await ask('GetQueueUrl', { QueueName: 'forms' })).toEqual({ QueueUrl });
  expect(await ask('ListQueues', { QueueNamePrefix: 'form' })).toEqual({ QueueUrl });
  const changed = { 'Attribute.1.Name': 'VisibilityTimeout', 'Attribute.1.Value': '8' };
  expect(await ask('SetQueueAttributes', { QueueUrl, ...changed })).toBeUndefined();
  const names = { 'AttributeName.1': 'VisibilityTimeout', 'AttributeName.2': 'QueueArn' };
  const read = await ask('GetQueueAttributes', { QueueUrl, ...names });
  expect([read?.['Attribute']].flat()).toEqual(
    expect.arrayContaining([
      { Name: 'VisibilityTimeout', Value: '8' },
      { Name: 'QueueArn', Value: `${ARN}forms` },
    ]),
  );

  const tags = { 'Tag.1.Key': 'b', 'Tag.1.Value': '2', 'Tag.2.Key': 'c', 'Tag.2.Value': '3' };
  expect(await ask('TagQueue', { QueueUrl, ...tags })).toBeUndefined();
  expect(await ask('UntagQueue', { QueueUrl, 'TagKey.1': 'a', 'TagKey.2': 'c' })).toBeUndefined();
  expect(await ask('ListQueueTags', { QueueUrl })).toEqual({ Tag: { Key: 'b', Value: '2' } });

  const allowed = {
    Label: 'l',
    'AWSAccountId.1': '111122223333',
    'AWSAccountId.2': '444455556666',
    'ActionName.1': 'SendMessage',
    'ActionName.2': 'ReceiveMessage',
  };
  expect(await ask('AddPermission', { QueueUrl, ...allowed })).toBeUndefined();
  const { Attribute } = (await ask('GetQueueAttributes', { QueueUrl, 'AttributeName.1': 'Policy' })) ?? {};
  expect(JSON.parse(String((Attribute as Fields)['Value']).replaceAll('&quot;', '"'))).toMatchObject({
    Statement: [
      {
        Principal: { AWS: ['arn:aws:iam::111122223333:root', 'arn:aws:iam::444455556666:root'] },
        Action: ['SQS:SendMessage', 'SQS:ReceiveMessage'],
      },
    ],
  });
  expect(await ask('RemovePermission', { QueueUrl, Label: 'l' })).toBeUndefined();
  expect(await ask('PurgeQueue', { QueueUrl })).toBeUndefined();
  expect(await ask('DeleteQueue', { QueueUrl })).toBeUndefined();
});

it('messages, one by one and in batches', async () => {
  await sqs.json('CreateQueue', { QueueName: 'messages' });
  const QueueUrl = url('messages');
  const sent = await ask('SendMessage', {
    QueueUrl,
    MessageBody: 'one',
    'MessageAttribute.1.Name': 'b',
    'MessageAttribute.1.Value.DataType': 'Binary',
    'MessageAttribute.1.Value.BinaryValue': 'AAE=',
    'MessageSystemAttribute.1.Name': 'AWSTraceHeader',
    'MessageSystemAttribute.1.Value.DataType': 'String',
    'MessageSystemAttribute.1.Value.StringValue': 'Root=1',
  });
  expect(Object.keys(sent ?? {}).toSorted()).toEqual([
    'MD5OfMessageAttributes',
    'MD5OfMessageBody',
    'MD5OfMessageSystemAttributes',
    'MessageId',
  ]);
  expect(sent?.['MD5OfMessageAttributes']).toBe('973749046908c117819a7d5e12dac587');
  const entry = 'SendMessageBatchRequestEntry';
  const batch = await ask('SendMessageBatch', {
    QueueUrl,
    [`${entry}.1.Id`]: 'a',
    [`${entry}.1.MessageBody`]: 'two',
    [`${entry}.1.MessageAttribute.1.Name`]: 'k',
    [`${entry}.1.MessageAttribute.1.Value.DataType`]: 'String',
    [`${entry}.1.MessageAttribute.1.Value.StringValue`]: 'x',
    [`${entry}.2.Id`]: 'b',
    [`${entry}.2.MessageBody`]: 'later',
    [`${entry}.2.DelaySeconds`]: '900',
    [`${entry}.3.Id`]: 'c',
    [`${entry}.3.MessageBody`]: '',
  });
  expect(batch).toMatchObject({
    SendMessageBatchResultEntry: [
      { Id: 'a', MD5OfMessageAttributes: 'a45daa70926828a2f0a1db3418e6feb4' },
      { Id: 'b' },
    ],
    BatchResultErrorEntry: { Id: 'c', Code: 'MissingParameter', SenderFault: 'true' },
  });
  const received = await ask('ReceiveMessage', {
    QueueUrl,
    MaxNumberOfMessages: '10',
    VisibilityTimeout: '60',
    'AttributeName.1': 'ApproximateReceiveCount',
    'MessageSystemAttributeName.1': 'AWSTraceHeader',
    'MessageAttributeName.1': 'b',
    'MessageAttributeName.2': 'k',
  });
  const messages = received?.['Message'] as readonly Fields[];
  expect(messages).toMatchObject([
    {
      Body: 'one',
      MessageAttribute: { Name: 'b', Value: { DataType: 'Binary', BinaryValue: 'AAE=' } },
      Attribute: expect.arrayContaining([
        { Name: 'ApproximateReceiveCount', Value: '1' },
        { Name: 'AWSTraceHeader', Value: 'Root=1' },
      ]) as unknown,
    },
    { Body: 'two', MessageAttribute: { Name: 'k', Value: { DataType: 'String', StringValue: 'x' } } },
  ]);
  const [one, two] = messages.map(({ ReceiptHandle }) => String(ReceiptHandle));
  const change = 'ChangeMessageVisibilityBatchRequestEntry';
  const changed = await ask('ChangeMessageVisibilityBatch', {
    QueueUrl,
    [`${change}.1.Id`]: 'a',
    [`${change}.1.ReceiptHandle`]: one ?? '',
    [`${change}.1.VisibilityTimeout`]: '100',
    [`${change}.2.Id`]: 'b',
    [`${change}.2.ReceiptHandle`]: 'garbage',
    [`${change}.2.VisibilityTimeout`]: '100',
  });
  expect(changed).toMatchObject({
    ChangeMessageVisibilityBatchResultEntry: { Id: 'a' },
    BatchResultErrorEntry: { Id: 'b', Code: 'ReceiptHandleIsInvalid' },
  });
  const visible = { QueueUrl, ReceiptHandle: two ?? '', VisibilityTimeout: '0' };
  expect(await ask('ChangeMessageVisibility', visible)).toBeUndefined();
  const again = await ask('ReceiveMessage', { QueueUrl });
  expect(again).toMatchObject({ Message: { Body: 'two' } });
  const { ReceiptHandle } = again?.['Message'] as Fields;
  expect(await ask('DeleteMessage', { QueueUrl, ReceiptHandle: String(ReceiptHandle) })).toBeUndefined();
  const removal = 'DeleteMessageBatchRequestEntry';
  expect(
    await ask('DeleteMessageBatch', {
      QueueUrl,
      [`${removal}.1.Id`]: 'a',
      [`${removal}.1.ReceiptHandle`]: one ?? '',
    }),
  ).toEqual({ DeleteMessageBatchResultEntry: { Id: 'a' } });
});

it('dead letters and the tasks that move them', async () => {
  await sqs.json('CreateQueue', { QueueName: 'dead' });
  const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: `${ARN}dead`, maxReceiveCount: 1 });
  await ask('CreateQueue', {
    QueueName: 'work',
    'Attribute.1.Name': 'RedrivePolicy',
    'Attribute.1.Value': RedrivePolicy,
  });
  const sources = await ask('ListDeadLetterSourceQueues', { QueueUrl: url('dead') });
  expect(sources).toEqual({ QueueUrl: url('work') });
  for (let i = 0; i < 3; i++) await sqs.send('work', String(i));
  for (let i = 0; i < 3; i++) await sqs.receive('work', { MaxNumberOfMessages: 1, VisibilityTimeout: 0 });
  const task = { SourceArn: `${ARN}dead`, DestinationArn: `${ARN}work`, MaxNumberOfMessagesPerSecond: '1' };
  const { TaskHandle } = (await ask('StartMessageMoveTask', task)) ?? {};
  expect(await ask('ListMessageMoveTasks', { SourceArn: `${ARN}dead` })).toMatchObject({
    ListMessageMoveTasksResultEntry: { Status: 'RUNNING', TaskHandle, ...task },
  });
  const cancelled = await ask('CancelMessageMoveTask', { TaskHandle: String(TaskHandle) });
  expect(Object.keys(cancelled ?? {})).toEqual(['ApproximateNumberOfMessagesMoved']);
});

it('covers all 23 operations', () => {
  expect([...asked].toSorted()).toEqual([...SQS_OPERATIONS.keys()].toSorted());
  expect(asked.size).toBe(23);
});
