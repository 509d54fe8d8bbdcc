import { arnOf } from '../../support/uniform-clients/aws.ts';
import { eventBridge } from '../../support/uniform-clients/eventbridge.ts';
import { sns } from '../../support/uniform-clients/sns.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { MINUTE_MS } from '../script.ts';
import { check, messages, setting, type Conversation, type Talk } from './talk.ts';

const leaseMs = 5 * MINUTE_MS;

async function visibility(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  const name = await t.create(client, '', { leaseMs });
  const QueueUrl = client.urlOf(name);
  await client.send(name, messages('a', { attributes: { 'a.b': 'v', ab: 'v', c: 'v', cd: 'v' } }));
  const { Messages } = await client.sqs.receiveMessage({
    QueueUrl,
    VisibilityTimeout: 0,
    MessageAttributeNames: ['a.*', 'c'],
  });
  check(
    'Chosen attributes',
    ['a.b', 'c', 'cd'].map((one) => one in Messages![0]!.MessageAttributes!),
    [true, true, false],
  );
  const consumer = await client.consume(name, { leaseMs: 3 * leaseMs });
  const [held] = await t.gets('After a visibility of 0', consumer, 'a');
  await t.advance(10);
  await t.gets("Within the receiver's visibility", consumer, '');
  await client.sqs.changeMessageVisibilityBatch({
    QueueUrl,
    Entries: [{ Id: 'a', ReceiptHandle: held!.raw.ReceiptHandle, VisibilityTimeout: 900 }],
  });
  await t.advance(10);
  await t.gets('Within a changed visibility', consumer, '');
  await t.advance(6);
  const [again] = await t.drains('After a changed visibility', consumer, 'a');
  check('System attributes', again!.raw.Attributes, {
    ...held!.raw.Attributes,
    ApproximateReceiveCount: '3',
  });
}

async function fifoQueue(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  const name = await t.create(client, '.fifo', { leaseMs });
  const QueueUrl = client.urlOf(name);
  const consumer = await client.consume(name);
  await client.sqs.setQueueAttributes({ QueueUrl, Attributes: { DelaySeconds: '300' } });
  await client.send(name, [{ body: 'a', id: 'first' }, ...messages('b c')]);
  await t.gets("Within the queue's delay", consumer, '');
  await t.advance(6);
  const got = await t.gets("After the queue's delay", consumer, 'a b c');
  check('The deduplication id', got[0]!.raw.Attributes?.MessageDeduplicationId, 'first');
  await consumer.release(got.slice(1));
  await t.gets('While the first of a group is held', consumer, '');
  await consumer.ack(got.slice(0, 1));
  for (let i = 0; i < 2; i++) {
    const { Messages } = await client.sqs.receiveMessage({
      QueueUrl,
      ReceiveRequestAttemptId: 'same',
      WaitTimeSeconds: 5,
    });
    check(
      'A repeated attempt',
      Messages?.map(({ Body }) => Body),
      ['b'],
    );
  }
}

async function purge(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  const name = await t.create(client, '', { leaseMs });
  const consumer = await client.consume(name);
  await client.send(name, messages('held'));
  await t.gets('Before a purge', consumer, 'held');
  await client.send(name, [{ body: 'ready' }, { body: 'delayed', delayMs: leaseMs }]);
  await client.sqs.purgeQueue({ QueueUrl: client.urlOf(name) });
  await client.send(name, messages('new'));
  await t.advance(6);
  await t.drains('After a purge', consumer, 'new');
}

async function moveTasks(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  const other = await t.create(client, '-other', { leaseMs });
  for (const isReturned of [true, false]) {
    const dead = await t.create(client, `-dead-${isReturned}`, { leaseMs });
    const name = await t.create(client, `-${isReturned}`, {
      leaseMs,
      deadLetter: { name: dead, maxDeliveries: 1 },
    });
    await client.send(name, messages('a', { attributes: { n: 1 } }));
    for (const queue of [name, dead]) {
      const consumer = await client.consume(queue);
      await consumer.release(await t.gets(queue, consumer, 'a'));
    }
    await client.sqs.startMessageMoveTask({
      SourceArn: arnOf('sqs', dead),
      DestinationArn: isReturned ? undefined : arnOf('sqs', other),
    });
    const [moved] = await t.drains('A move task', await client.consume(isReturned ? name : other), 'a');
    check('A moved message', [moved!.attributes, moved!.deliveryCount], [{ n: 1 }, 0]);
  }
}

async function notifications(t: Talk): Promise<void> {
  const client = await t.world.connect(sns);
  const TopicArn = arnOf('sns', await t.create(client));
  const consumer = await client.consume(t.name);
  const structured = (texts: object) => ({ MessageStructure: 'json', Message: JSON.stringify(texts) });
  await client.sns.publish({ TopicArn, ...structured({ default: 'x', sqs: 'a' }) });
  await client.sns.publishBatch({
    TopicArn,
    PublishBatchRequestEntries: [{ Id: 'b', ...structured({ default: 'b', http: 'x' }) }],
  });
  await t.drains('A message structure', consumer, 'a b');
  const { SubscriptionArn } = (await client.sns.listSubscriptionsByTopic({ TopicArn })).Subscriptions![0]!;
  await client.sns.setSubscriptionAttributes({
    SubscriptionArn,
    AttributeName: 'RawMessageDelivery',
    AttributeValue: 'false',
  });
  const { MessageId } = await client.sns.publish({
    TopicArn,
    ...structured({ default: 'x', sqs: 'c' }),
    Subject: 'paid',
    MessageAttributes: {
      n: { DataType: 'Number', StringValue: '1' },
      b: { DataType: 'Binary', BinaryValue: Buffer.from([255]) },
    },
  });
  const got = JSON.parse((await t.take('A notification', consumer, 1))[0]!.body.toString()) as object;
  const MessageAttributes = { n: { Type: 'Number', Value: '1' }, b: { Type: 'Binary', Value: '/w==' } };
  check('A notification', got, {
    ...got,
    TopicArn,
    MessageId,
    Message: 'c',
    Subject: 'paid',
    MessageAttributes,
  });
}

async function targetInputs(t: Talk): Promise<void> {
  const client = await t.world.connect(eventBridge);
  const name = await t.create(client);
  const consumer = await (await t.world.connect(sqs)).consume(name);
  const rule = { EventBusName: name, Rule: name };
  const InputPathsMap = {
    o: '$.detail.o',
    s: '$.detail.s',
    z: '$.detail.list[0]',
    time: '$.time',
    type: '$.detail-type',
  };
  const inputs = {
    queue: { InputPath: '$.resources' },
    index: { InputPath: '$.detail.list[1]' },
    json: {
      InputTransformer: {
        InputPathsMap,
        InputTemplate: '{"o":<o>,"s":<s>,"z":<z>,"t":"<type>/<type>/<time>"}',
      },
    },
    rule: { InputTransformer: { InputPathsMap, InputTemplate: '{"r":<aws.events.rule-name>}' } },
  };
  await client.events.putTargets({
    ...rule,
    Targets: Object.entries(inputs).map(([Id, input]) => ({ Id, Arn: arnOf('sqs', name), ...input })),
  });
  const Detail = '{"o":{"a":[1]},"s":"x","list":[0,{"b":2}]}';
  const Entries = ['other', 'rig'].map((Source) => ({
    EventBusName: name,
    Source,
    DetailType: 'paid',
    Resources: ['r'],
    Time: new Date(1e12),
    Detail,
  }));
  await client.events.putEvents({ Entries });
  await t.drains(
    'Inputs',
    consumer,
    `["r"] {"b":2} {"o":{"a":[1]},"s":"x","z":0,"t":"paid/paid/2001-09-09T01:46:40Z"} {"r":"${name}"}`,
  );
  await client.events.removeTargets({ ...rule, Ids: ['index', 'json', 'rule'] });
  for (const change of ['disableRule', 'enableRule'] as const) {
    await client.events[change]({ EventBusName: name, Name: name });
    await client.events.putEvents({ Entries });
  }
  await t.drains('The remaining target', consumer, '["r"]');
}

async function longPolls(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  const name = await t.define('sqs-queue', {
    name: t.name,
    attributes: { ReceiveMessageWaitTimeSeconds: 20 },
  });
  await client.send(name, messages('a', { delayMs: 1000 }));
  const { Messages } = await client.sqs.receiveMessage({ QueueUrl: client.urlOf(name) });
  check("A receive that waits for its queue's time", Messages?.[0]?.Body, 'a');
}

async function fairQueue(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  const name = await t.create(client, '', { leaseMs });
  const consumer = await client.consume(name);
  await client.send(name, messages('n '.repeat(30), { key: 'noisy' }));
  await t.take('A group in a standard queue', consumer, 30);
  await client.send(name, [...messages('x y', { key: 'noisy' }), ...messages('a b', { key: 'quiet' })]);
  await t.gets('A noisy group comes last', consumer, 'a b x y');
}

async function strayQueue(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  const { broker } = t.world;
  const stray = `sqs.${t.name}`;
  await broker.api('POST', `/queues/${stray}/messages`, { messages: [{ body: 'a' }] });
  t.note('stray-queue', await broker.api('GET', `/resources/stray-queue/${stray}`));
  await t.drains('A queue that takes over a stray one', await client.consume(await t.create(client)), 'a');
}

export const AWS: readonly Conversation[] = [
  visibility,
  fifoQueue,
  purge,
  moveTasks,
  notifications,
  targetInputs,
  setting(longPolls, ['sqs-queue attributes.ReceiveMessageWaitTimeSeconds']),
  fairQueue,
  setting(strayQueue, ['stray-queue']),
];
