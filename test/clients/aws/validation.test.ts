import { createHash } from 'node:crypto';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { pass, startAwsServer, type AwsServer } from './aws-server.ts';
import { ARN, bodiesOf, codeOf, FIFO, listIn, RawSqs, type Fields } from './raw-client.ts';

/*
 * The limits of SQS that no bug report and no recording asks for: each last value that passes, and the first that does not.
 */

const clock = new ManualClock();
let server: AwsServer;
let sqs: RawSqs;

beforeAll(async () => {
  server = await startAwsServer({ clock });
  sqs = new RawSqs(server.url);
});
afterAll(() => server.stop());

const INVALID_PARAMETER = 'InvalidParameterValue;Sender';
const text = (StringValue: string, DataType = 'String') => ({ DataType, StringValue });
const codeOfSend = async (queue: string, more: Fields): Promise<string> => {
  const answer = await sqs.send(queue, 'x', more);
  return answer.status === 200 ? 'sent' : codeOf(answer);
};

describe('a message attribute', () => {
  it.each<[string, Fields]>([
    ['an eleventh', Object.fromEntries(Array.from({ length: 11 }, (_, i) => [`a${i}`, text('x')]))],
    ['a reserved name', { 'AWS.x': text('x') }],
    ['a reserved name in other case', { 'aMaZoN.x': text('x') }],
    ['a name that begins with a period', { '.a': text('x') }],
    ['a name that ends with one', { 'a.': text('x') }],
    ['a name with two in succession', { 'a..b': text('x') }],
    ['a name of 257 characters', { ['n'.repeat(257)]: text('x') }],
    ['a type of 257 characters', { a: text('x', `String.${'t'.repeat(250)}`) }],
    ['no type', { a: { StringValue: 'x' } }],
    ['no value', { a: { DataType: 'String' } }],
    ['an empty text', { a: text('') }],
    ['no bytes', { a: { DataType: 'Binary', BinaryValue: '' } }],
    ['a number of 39 digits', { a: text('1'.repeat(39), 'Number') }],
    ['a number that is too great', { a: text('1.1e126', 'Number') }],
    ['a number that is too small', { a: text('-1.1e128', 'Number') }],
    ['a control character', { a: text('a\u0001') }],
    ['what is no base64', { a: { DataType: 'Binary', BinaryValue: '%' } }],
    ['a text where bytes should be', { a: { DataType: 'Binary', StringValue: 'x' } }],
  ])('cannot be %s', async (_, MessageAttributes) => {
    expect(await codeOfSend(await sqs.make(), { MessageAttributes })).toBe(INVALID_PARAMETER);
  });

  it.each<[string, Fields]>([
    ['a tenth', Object.fromEntries(Array.from({ length: 10 }, (_, i) => [`a${i}`, text('x')]))],
    ['a name of 256 characters', { ['n'.repeat(256)]: text('x') }],
    ['a type of 256 characters', { a: text('x', `String.${'t'.repeat(249)}`) }],
    ['a number of 38 digits', { a: text('1'.repeat(38), 'Number') }],
    ['the greatest number', { a: text('1e126', 'Number') }],
    ['the smallest number', { a: text('-1e128', 'Number') }],
    ['a name that only begins like a reserved one', { AWSx: text('x') }],
  ])('can be %s', async (_, MessageAttributes) => {
    expect(await codeOfSend(await sqs.make(), { MessageAttributes })).toBe('sent');
  });
});

describe('the trace header', () => {
  const trace = (AWSTraceHeader: Fields) => ({ MessageSystemAttributes: { AWSTraceHeader } });

  it('is the only system attribute that a sender may set, and must be a String', async () => {
    const queue = await sqs.make();
    const others = { MessageSystemAttributes: { SenderId: text('x') } };
    expect(await codeOfSend(queue, others)).toBe(INVALID_PARAMETER);
    expect(await codeOfSend(queue, trace(text('1', 'Number')))).toBe(INVALID_PARAMETER);
    expect(await codeOfSend(queue, trace(text('')))).toBe(INVALID_PARAMETER);
  });

  it('has an MD5 of its own and adds nothing to the size of the message', async () => {
    const queue = await sqs.make({ MaximumMessageSize: '1024' });
    const sent = await sqs.send(queue, 'x'.repeat(1_024), trace(text('Root=1')));
    expect(sent.status).toBe(200);
    const hash = createHash('md5');
    for (const part of ['AWSTraceHeader', 'String']) {
      const length = Buffer.alloc(4);
      length.writeUInt32BE(part.length);
      hash.update(length).update(part);
    }
    hash.update(Buffer.from([1, 0, 0, 0, 6])).update('Root=1');
    expect(sent.body['MD5OfMessageSystemAttributes']).toBe(hash.digest('hex'));
    expect(sent.body).not.toHaveProperty('MD5OfMessageAttributes');
    expect(await codeOfSend(queue, { MessageBody: 'x'.repeat(1_025) })).toBe(INVALID_PARAMETER);
  });
});

describe('the delay of a message', () => {
  it("overrides the queue's delay, and on a FIFO queue can only be 0, which means the queue's delay", async () => {
    const standard = await sqs.make({ DelaySeconds: '5' });
    await sqs.send(standard, 'delayed');
    await sqs.send(standard, 'at once', { DelaySeconds: 0 });
    expect(bodiesOf(await sqs.receive(standard))).toEqual(['at once']);
    const fifo = await sqs.make({ ...FIFO, DelaySeconds: '5' });
    const ofGroup = (DelaySeconds: number) => ({ MessageGroupId: 'g', DelaySeconds });
    expect(await codeOfSend(fifo, ofGroup(1))).toBe(INVALID_PARAMETER);
    await sqs.send(fifo, 'delayed', ofGroup(0));
    expect(await sqs.receive(fifo)).toEqual([]);
    await pass(clock, 5_200);
    expect(bodiesOf(await sqs.receive(fifo))).toEqual(['delayed']);
    expect(bodiesOf(await sqs.receive(standard))).toEqual(['delayed']);
  });
});

describe('an id of a FIFO queue', () => {
  it.each(['MessageGroupId', 'MessageDeduplicationId'])(
    '%s is 1 to 128 letters, digits and punctuation marks',
    async (name) => {
      const queue = await sqs.make({ FifoQueue: 'true' });
      const ids = { MessageGroupId: 'g', MessageDeduplicationId: 'd' };
      for (const bad of ['', 'a b', 'é', 'x'.repeat(129)]) {
        expect(await codeOfSend(queue, { ...ids, [name]: bad })).toBe(INVALID_PARAMETER);
      }
      const last = '!"#$%&\'()*+,-./:;<=>?@[\\]^_`{|}~'.padEnd(128, 'x');
      expect(await codeOfSend(queue, { ...ids, [name]: last })).toBe('sent');
    },
  );

  it('ReceiveRequestAttemptId has the same rules', async () => {
    const QueueUrl = await sqs.make(FIFO);
    for (const ReceiveRequestAttemptId of ['a b', 'x'.repeat(129)]) {
      const answer = await sqs.json('ReceiveMessage', { QueueUrl, ReceiveRequestAttemptId });
      expect(codeOf(answer)).toBe(INVALID_PARAMETER);
    }
  });
});

describe('attributes of a queue', () => {
  const read = async (QueueUrl: string): Promise<Fields> =>
    (await sqs.json('GetQueueAttributes', { QueueUrl, AttributeNames: ['All'] })).body[
      'Attributes'
    ] as Fields;
  const set = (QueueUrl: string, Attributes: Fields) =>
    sqs.json('SetQueueAttributes', { QueueUrl, Attributes });

  it('are compared with their current values when CreateQueue is repeated', async () => {
    const QueueName = sqs.newName();
    const create = (VisibilityTimeout: string) =>
      sqs.json('CreateQueue', { QueueName, Attributes: { VisibilityTimeout } });
    await create('30');
    await set(QueueName, { VisibilityTimeout: '60' });
    expect(codeOf(await create('30'))).toBe('QueueAlreadyExists;Sender');
    expect((await create('60')).status).toBe(200);
  });

  it('have their times in whole seconds', async () => {
    const queue = await sqs.make();
    const begun = String(Math.floor(clock.now() / 1000));
    expect(await read(queue)).toMatchObject({ CreatedTimestamp: begun, LastModifiedTimestamp: begun });
    await pass(clock, 2_500);
    await set(queue, { DelaySeconds: '1' });
    const now = String(Math.floor(clock.now() / 1000));
    expect(await read(queue)).toMatchObject({ CreatedTimestamp: begun, LastModifiedTimestamp: now });
  });

  it("are refused with AWS's messages when they belong to the other queue type", async () => {
    const standard = await sqs.make();
    for (const [Attributes, code, message] of [
      [{ FifoQueue: 'true' }, 'InvalidAttributeName', 'Unknown Attribute FifoQueue.'],
      [
        { ContentBasedDeduplication: 'true' },
        'InvalidAttributeName',
        'Unknown Attribute ContentBasedDeduplication.',
      ],
      [
        { FifoThroughputLimit: 'perQueue' },
        'InvalidAttributeName',
        'You can specify the FifoThroughputLimit only when FifoQueue is set to true.',
      ],
    ] as const) {
      const answer = await set(standard, Attributes);
      expect([codeOf(answer), answer.body['message']]).toEqual([`${code};Sender`, message]);
    }
    const back = await set(await sqs.make(FIFO), { FifoQueue: 'false' });
    expect(codeOf(back)).toBe('InvalidAttributeValue;Sender');
    expect(back.text).toContain('Modifying queue type is not supported.');
  });

  it('of a FIFO queue are sixteen', async () => {
    const attributes = await read(await sqs.make({ FifoQueue: 'true' }));
    expect(Object.keys(attributes)).toHaveLength(16);
    expect(attributes).toMatchObject({
      FifoQueue: 'true',
      ContentBasedDeduplication: 'false',
      DeduplicationScope: 'queue',
      FifoThroughputLimit: 'perQueue',
    });
  });

  it('allow dead letters from the sources in RedriveAllowPolicy', async () => {
    const [listed, stranger, dead] = [await sqs.make(), await sqs.make(), await sqs.make()];
    const allow = (policy: Fields) => set(dead, { RedriveAllowPolicy: JSON.stringify(policy) });
    const redrive = (queue: string, maxReceiveCount: number) =>
      set(queue, { RedrivePolicy: JSON.stringify({ deadLetterTargetArn: ARN + dead, maxReceiveCount }) });
    const sources = (count: number) => Array.from({ length: count }, (_, i) => `${ARN}s${i}`);
    for (const bad of [
      { redrivePermission: 'byQueue', sourceQueueArns: sources(11) },
      { redrivePermission: 'allowAll', sourceQueueArns: sources(1) },
      { redrivePermission: 'some' },
    ]) {
      expect(codeOf(await allow(bad))).toBe(INVALID_PARAMETER);
    }
    await allow({ redrivePermission: 'byQueue', sourceQueueArns: [ARN + listed] });
    expect((await redrive(listed, 1_000)).status).toBe(200);
    expect(codeOf(await redrive(listed, 1_001))).toBe(INVALID_PARAMETER);
    expect(codeOf(await redrive(stranger, 1))).toBe(INVALID_PARAMETER);
    await allow({ redrivePermission: 'byQueue', sourceQueueArns: [...sources(9), ARN + stranger] });
    expect((await redrive(stranger, 1)).status).toBe(200);
  });
});

it.each<[string, Fields, boolean]>([
  ['a key of 128 characters', { ['k'.repeat(128)]: 'v' }, true],
  ['a key of 129 characters', { ['k'.repeat(129)]: 'v' }, false],
  ['a value of 256 characters', { k: 'v'.repeat(256) }, true],
  ['a value of 257 characters', { k: 'v'.repeat(257) }, false],
  ['a key of AWS', { 'aws:k': 'v' }, false],
  ['no key', { '': 'v' }, false],
])('a tag with %s', async (_, Tags, isTaken) => {
  const answer = await sqs.json('TagQueue', { QueueUrl: await sqs.make(), Tags });
  expect(answer.status === 200 ? 'taken' : codeOf(answer)).toBe(isTaken ? 'taken' : INVALID_PARAMETER);
});

describe('lists', () => {
  it('of dead-letter sources come in pages', async () => {
    const dead = await sqs.make();
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: ARN + dead, maxReceiveCount: 1 });
    const sources = [await sqs.make({ RedrivePolicy }), await sqs.make({ RedrivePolicy })];
    const list = (more: Fields) => sqs.json('ListDeadLetterSourceQueues', { QueueUrl: dead, ...more });
    const first = await list({ MaxResults: 1 });
    const second = await list({ MaxResults: 1, NextToken: first.body['NextToken'] });
    const urls = [first, second].flatMap((answer) => answer.body['queueUrls'] as readonly string[]);
    expect(urls.map((url) => url.split('/').pop()).toSorted()).toEqual(sources.toSorted());
    expect(second.body).not.toHaveProperty('NextToken');
    expect((await list({})).body['queueUrls']).toHaveLength(2);
  });

  it('of move tasks have one entry by default, and at most ten', async () => {
    const dead = await sqs.make();
    const RedrivePolicy = JSON.stringify({ deadLetterTargetArn: ARN + dead, maxReceiveCount: 1 });
    await sqs.make({ RedrivePolicy });
    const SourceArn = ARN + dead;
    const list = (more: Fields = {}) => sqs.json('ListMessageMoveTasks', { SourceArn, ...more });
    for (let i = 0; i < 2; i++) {
      expect((await sqs.json('StartMessageMoveTask', { SourceArn })).status).toBe(200);
      await expect.poll(async () => listIn(await list(), 'Results')[0]?.['Status']).toBe('COMPLETED');
    }
    expect(listIn(await list(), 'Results')).toHaveLength(1);
    expect(listIn(await list({ MaxResults: 10 }), 'Results')).toHaveLength(2);
    expect(codeOf(await list({ MaxResults: 11 }))).toBe(INVALID_PARAMETER);
  });
});
