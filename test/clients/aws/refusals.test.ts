import { afterAll, beforeAll, expect, it } from 'vitest';
import { startAwsServer, type AwsServer } from './aws-server.ts';
import { ACCOUNT, ARN, codeOf, handleOf, RawSqs, type Fields, type RawAnswer } from './raw-client.ts';

/*
 * Every error of SQS as it stands on the wire, in both protocols: the shape with its namespace, the code of the Query protocol, the
 * status. SDKs choose the class of an exception by the first, boto3 and the older ones by the second, and retry by the third.
 */

const MODELLED = 'com.amazonaws.sqs#';
const OF_THE_FRAMEWORK = 'com.amazon.coral.service#';

let server: AwsServer;
let sqs: RawSqs;

beforeAll(async () => {
  server = await startAwsServer({ config: { inFlightMax: 1 } });
  sqs = new RawSqs(server.url);
});
afterAll(() => server.stop());

interface Refusal {
  readonly type: string;
  readonly code: string;
  readonly status: number;
  readonly operation: string;
  /** Prepares the conditions under which the request fails, and returns the request. */
  readonly input: (queue: string) => Fields | Promise<Fields>;
}

const ofSqs = (name: string): string => `AWS.SimpleQueueService.${name}`;
const entries = (...ids: readonly string[]): Fields[] => ids.map((Id) => ({ Id, MessageBody: 'x' }));

const REFUSALS: readonly Refusal[] = [
  {
    type: `${MODELLED}QueueDoesNotExist`,
    code: ofSqs('NonExistentQueue'),
    status: 400,
    operation: 'PurgeQueue',
    input: () => ({ QueueUrl: 'nope' }),
  },
  {
    type: `${MODELLED}QueueNameExists`,
    code: 'QueueAlreadyExists',
    status: 400,
    operation: 'CreateQueue',
    input: (QueueName) => ({ QueueName, Attributes: { DelaySeconds: '1' } }),
  },
  {
    type: `${MODELLED}PurgeQueueInProgress`,
    code: ofSqs('PurgeQueueInProgress'),
    status: 403,
    operation: 'PurgeQueue',
    input: async (QueueUrl) => {
      await sqs.json('PurgeQueue', { QueueUrl });
      return { QueueUrl };
    },
  },
  {
    type: `${MODELLED}OverLimit`,
    code: 'OverLimit',
    status: 403,
    operation: 'ReceiveMessage',
    input: async (QueueUrl) => {
      await sqs.send(QueueUrl, 'x');
      await sqs.receive(QueueUrl);
      return { QueueUrl, WaitTimeSeconds: 0 };
    },
  },
  {
    type: `${MODELLED}TooManyEntriesInBatchRequest`,
    code: ofSqs('TooManyEntriesInBatchRequest'),
    status: 400,
    operation: 'SendMessageBatch',
    input: (QueueUrl) => ({ QueueUrl, Entries: entries(...Array.from({ length: 11 }, (_, i) => String(i))) }),
  },
  {
    type: `${MODELLED}BatchEntryIdsNotDistinct`,
    code: ofSqs('BatchEntryIdsNotDistinct'),
    status: 400,
    operation: 'SendMessageBatch',
    input: (QueueUrl) => ({ QueueUrl, Entries: entries('a', 'a') }),
  },
  {
    type: `${MODELLED}InvalidBatchEntryId`,
    code: ofSqs('InvalidBatchEntryId'),
    status: 400,
    operation: 'SendMessageBatch',
    input: (QueueUrl) => ({ QueueUrl, Entries: entries('a b') }),
  },
  {
    type: `${MODELLED}BatchRequestTooLong`,
    code: ofSqs('BatchRequestTooLong'),
    status: 400,
    operation: 'SendMessageBatch',
    input: (QueueUrl) => ({
      QueueUrl,
      Entries: ['a', 'b'].map((Id) => ({ Id, MessageBody: 'x'.repeat(600_000) })),
    }),
  },
  {
    type: `${MODELLED}ReceiptHandleIsInvalid`,
    code: 'ReceiptHandleIsInvalid',
    status: 400,
    operation: 'DeleteMessage',
    input: (QueueUrl) => ({ QueueUrl, ReceiptHandle: 'garbage' }),
  },
  {
    type: `${MODELLED}InvalidMessageContents`,
    code: 'InvalidMessageContents',
    status: 400,
    operation: 'SendMessage',
    input: (QueueUrl) => ({ QueueUrl, MessageBody: 'a\u0001' }),
  },
  {
    type: `${MODELLED}InvalidAttributeName`,
    code: 'InvalidAttributeName',
    status: 400,
    operation: 'GetQueueAttributes',
    input: (QueueUrl) => ({ QueueUrl, AttributeNames: ['Colour'] }),
  },
  {
    type: `${MODELLED}InvalidAttributeValue`,
    code: 'InvalidAttributeValue',
    status: 400,
    operation: 'SetQueueAttributes',
    input: (QueueUrl) => ({ QueueUrl, Attributes: { VisibilityTimeout: '43201' } }),
  },
  {
    type: `${MODELLED}ResourceNotFoundException`,
    code: 'ResourceNotFoundException',
    status: 404,
    operation: 'StartMessageMoveTask',
    input: () => ({ SourceArn: `${ARN}nope` }),
  },
  {
    type: `${OF_THE_FRAMEWORK}InvalidParameterValueException`,
    code: 'InvalidParameterValue',
    status: 400,
    operation: 'ReceiveMessage',
    input: (QueueUrl) => ({ QueueUrl, WaitTimeSeconds: 21 }),
  },
  {
    type: `${OF_THE_FRAMEWORK}InvalidParameterValueException`,
    code: 'InvalidParameterValue',
    status: 400,
    operation: 'ChangeMessageVisibility',
    input: async (QueueUrl) => {
      await sqs.send(QueueUrl, 'x');
      const ReceiptHandle = handleOf(await sqs.receive(QueueUrl));
      await sqs.json('DeleteMessage', { QueueUrl, ReceiptHandle });
      return { QueueUrl, ReceiptHandle, VisibilityTimeout: 5 };
    },
  },
  {
    type: `${OF_THE_FRAMEWORK}MissingRequiredParameterException`,
    code: 'MissingParameter',
    status: 400,
    operation: 'SendMessage',
    input: (QueueUrl) => ({ QueueUrl }),
  },
];

it.each(REFUSALS)('$operation refused as $code', async ({ type, code, status, operation, input }) => {
  const json = await sqs.json(operation, await input(await sqs.make()));
  expect([json.status, json.body['__type'], codeOf(json)]).toEqual([status, type, `${code};Sender`]);
  expect(json.headers.get('content-type')).toBe('application/x-amz-json-1.0');
  const query = await sqs.query(formOf(operation, await input(await sqs.make())));
  expect([query.status, codeOf(query), typeOf(query)]).toEqual([status, code, 'Sender']);
  // Both protocols have the same message, except that the Query protocol adds to that of a missing queue.
  const said = (query.body['Error'] as Fields)['Message'];
  const names = (text: unknown): string => String(text).replace(/bug\d+|Value \S+/g, '…');
  expect(names(said)).toContain(names(json.body['message']).replace(/\.$/, ''));
  for (const answer of [json, query])
    expect(answer.headers.get('x-amzn-requestid')).toMatch(/^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/);
});

it.each(['SendMessageBatch', 'DeleteMessageBatch', 'ChangeMessageVisibilityBatch'])(
  '%s without entries is an empty batch',
  async (operation) => {
    const answer = await sqs.json(operation, { QueueUrl: await sqs.make(), Entries: [] });
    expect([answer.status, answer.body['__type'], codeOf(answer)]).toEqual([
      400,
      `${MODELLED}EmptyBatchRequest`,
      `${ofSqs('EmptyBatchRequest')};Sender`,
    ]);
    const query = await sqs.query({ Action: operation, QueueUrl: await sqs.make() });
    expect([query.status, codeOf(query)]).toEqual([400, ofSqs('EmptyBatchRequest')]);
  },
);

it('an unknown operation is reported as unknown in JSON, and as an invalid action in Query', async () => {
  const json = await sqs.json('FooBar', {});
  expect([json.status, json.body['__type']]).toEqual([404, `${OF_THE_FRAMEWORK}UnknownOperationException`]);
  const query = await sqs.query({ Action: 'FooBar', Version: '2012-11-05' });
  expect([query.status, codeOf(query), typeOf(query)]).toEqual([400, 'InvalidAction', 'Sender']);
});

function typeOf(answer: RawAnswer): unknown {
  return (answer.body['Error'] as Fields | undefined)?.['Type'];
}

/** The same input as a form: maps and lists are numbered. */
function formOf(operation: string, input: Fields): Record<string, string> {
  const form: Record<string, string> = { Action: operation, Version: '2012-11-05' };
  for (const [name, value] of Object.entries(input)) {
    if (name === 'Attributes') {
      for (const [i, [key, text]] of Object.entries(value as Fields).entries()) {
        form[`Attribute.${i + 1}.Name`] = key;
        form[`Attribute.${i + 1}.Value`] = String(text);
      }
    } else if (name === 'AttributeNames') {
      for (const [i, text] of (value as readonly string[]).entries()) form[`AttributeName.${i + 1}`] = text;
    } else if (name === 'Entries') {
      for (const [i, entry] of (value as readonly Fields[]).entries()) {
        for (const [key, text] of Object.entries(entry))
          form[`${operation}RequestEntry.${i + 1}.${key}`] = String(text);
      }
    } else {
      form[name] = String(value);
    }
  }
  return form;
}

const attribute = (type: string, value: string): Record<string, string> => ({
  'MessageAttributes.entry.1.Name': 'k',
  'MessageAttributes.entry.1.Value.DataType': type,
  'MessageAttributes.entry.1.Value.StringValue': value,
});

/** The entries of PublishBatch. */
function published(...ids: readonly string[]): Record<string, string> {
  const form: Record<string, string> = {};
  for (const [i, id] of ids.entries()) {
    form[`PublishBatchRequestEntries.member.${i + 1}.Id`] = id;
    form[`PublishBatchRequestEntries.member.${i + 1}.Message`] = 'x';
  }
  return form;
}

const TOPIC = `arn:aws:sns:kubemq:${ACCOUNT}:refusals`;
const OTHER_TOPIC = `${TOPIC}-not-there`;

it.each<[code: string, status: number, form: Record<string, string>]>([
  ['InvalidParameter', 400, { Action: 'Publish', TopicArn: TOPIC, Message: '' }],
  [
    'ParameterValueInvalid',
    400,
    { Action: 'Publish', TopicArn: TOPIC, Message: 'x', ...attribute('String', '') },
  ],
  ['NotFound', 404, { Action: 'Publish', TopicArn: OTHER_TOPIC, Message: 'x' }],
  ['NotFound', 404, { Action: 'GetSubscriptionAttributes', SubscriptionArn: `${TOPIC}:${'0'.repeat(36)}` }],
  ['ResourceNotFound', 404, { Action: 'ListTagsForResource', ResourceArn: OTHER_TOPIC }],
  ['EmptyBatchRequest', 400, { Action: 'PublishBatch', TopicArn: TOPIC }],
  [
    'TooManyEntriesInBatchRequest',
    400,
    { Action: 'PublishBatch', TopicArn: TOPIC, ...published(...'abcdefghijk'.split('')) },
  ],
  ['BatchEntryIdsNotDistinct', 400, { Action: 'PublishBatch', TopicArn: TOPIC, ...published('a', 'a') }],
  ['InvalidBatchEntryId', 400, { Action: 'PublishBatch', TopicArn: TOPIC, ...published('a b') }],
  ['InvalidAction', 400, { Action: 'FooBar' }],
])('SNS refuses with %s (%i)', async (code, status, form) => {
  const made = await sqs.query({ Action: 'CreateTopic', Version: '2010-03-31', Name: 'refusals' });
  expect(made.status).toBe(200);
  const answer = await sqs.query({ ...form, Version: '2010-03-31' });
  expect([answer.status, codeOf(answer), typeOf(answer)]).toEqual([status, code, 'Sender']);
  expect(answer.text).toContain('xmlns="http://sns.amazonaws.com/doc/2010-03-31/"');
});
