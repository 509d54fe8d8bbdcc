import { createHash } from 'node:crypto';
import { DeleteQueueCommand } from '@aws-sdk/client-sqs';
import { connect, type ChannelModel, type ConfirmChannel, type GetMessage } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { runCli } from '../../support/broker/cli.ts';
import { urlOf } from '../../support/broker/server.ts';
import { bodies } from '../aws/aws-server.ts';
import { confirm, Hook, queueArn } from '../aws/sns-rig.ts';
import { useObservedServer } from '../events/observed-server.ts';
import { subscriptionName, topicName } from '../gcp/clients.ts';

interface Shown {
  ref: string;
  messageId: string;
  body: string;
  attributes: Record<string, string>;
}

const o = useObservedServer();
const SOON = { timeout: 20_000, interval: 10 };
const ALL = { MessageAttributeNames: ['All'], MessageSystemAttributeNames: ['All' as const] };
const BIG = '{"order":{"id":1234567890123456789}}';
const polymq = (line: string, input?: string) => runCli(o.running, line.split(' '), input);
const get = async <T>(path: string): Promise<T> =>
  (await (await fetch(`${urlOf(o.running, 'api')}/api/v1${path}`)).json()) as T;
const browse = async (queue: string): Promise<Shown[]> =>
  (await get<{ messages: Shown[] }>(`/queues/${queue}/browse`)).messages;
const text = (StringValue: string, DataType = 'String') => ({ DataType, StringValue });
const dryRun = async (line: string): Promise<unknown> =>
  (JSON.parse((await polymq(`send ${line} --dry-run --json`)).out) as { destinations: unknown }).destinations;

/** Waits until the queue has this many ready messages. */
async function filled(queue: string, count: number): Promise<Shown[]> {
  await expect.poll(() => browse(queue), SOON).toHaveLength(count);
  return browse(queue);
}

let connection: ChannelModel;
let amqp: ConfirmChannel;
beforeAll(async () => {
  connection = await connect(`amqp://127.0.0.1:${o.running.address('amqp').port}`);
  amqp = await connection.createConfirmChannel();
});
afterAll(() => connection.close());

describe('browsing and searching', () => {
  it('cuts a large body between characters, and returns it whole by its reference', async () => {
    const body = `x${'ä'.repeat(5000)}`;
    await polymq(`send large ${body}`);
    const [listed] = await browse('large');
    expect(listed).toMatchObject({
      body: body.slice(0, 2048),
      truncated: true,
      bytes: 10_001,
      deliveryCount: 0,
    });
    expect(await get(`/queues/large/messages/${listed?.ref}`)).toMatchObject({ body });
    expect(await get('/queues/large/messages/9-9')).toMatchObject({ error: 'not-found' });
    expect(await get('/queues/large/browse?cursor=x')).toMatchObject({ error: 'invalid-argument' });
  });

  it('searches a deep queue in steps, and leaves out later arrivals', async () => {
    const send = (all: string[]) =>
      o.running.broker.send(
        all.map((body) => ({ channel: channelName('deep'), body: Buffer.from(body) })),
        { form: 'send', createMissing: true },
      );
    await send([...Array.from({ length: 2500 }, () => '{"order":{"id":1234567890123456788}}'), BIG]);
    const filter = { fields: { 'order.id': '1234567890123456789' } };
    const first = await o.post<{ cursor: string }>('/queues/deep/search', { filter });
    expect(first).toMatchObject({ messages: [], examined: 2000, total: 2501 });
    await send([BIG]);
    const second = await o.post('/queues/deep/search', { filter, cursor: first.cursor });
    expect(second).toEqual({
      messages: [expect.objectContaining({ body: BIG })],
      examined: 501,
      total: 2502,
    });
    expect((await polymq('discard deep --text 456788')).code).toBe(2);
    expect((await polymq('discard deep --text 456788 --yes')).out).toBe('2500 messages deleted\n');
    expect((await browse('deep')).map(({ body }) => body)).toEqual([BIG, BIG]);
  });

  it('finds fields and attributes inside an SNS envelope', async () => {
    await o.sdk.snsTopic('wrapped');
    await polymq(`send sns.wrapped ${BIG} --tag region=eu`);
    const code = async (filter: string) => (await polymq(`search sqs.wrapped-inbox ${filter}`)).code;
    expect(
      await code('--field order.id=1234567890123456789 --attribute region=eu --field Type=Notification'),
    ).toBe(0);
    expect(await code('--attribute region=us')).toBe(3);
  });

  it('saves messages that send takes again', async () => {
    await o.sdk.queues.create({ FifoQueue: 'true' }, 'saved');
    const url = await o.sdk.queues.create({ FifoQueue: 'true' }, 'restored');
    await polymq(`send sqs.saved.fifo ${BIG} --group g --dedup-id 1 --tag a=b`);
    const { out } = await polymq('search sqs.saved.fifo --json');
    expect((await polymq('send sqs.restored.fifo --jsonl', out)).out).toBe(
      '1 message sent to sqs.restored.fifo\n',
    );
    expect(await o.sdk.queues.receive(url, ALL)).toMatchObject([
      { Body: BIG, Attributes: { MessageGroupId: 'g' }, MessageAttributes: { a: text('b') } },
    ]);
  });
});

describe('a dry run', () => {
  it('explains SNS filter policies and missing queues, and stores and traces nothing', async () => {
    const { topics, queues } = o.sdk;
    const topic = await topics.create({}, 'dry');
    for (const name of ['eu', 'us']) {
      await queues.create({}, `dry-${name}`);
      await topics.subscribe(topic, queueArn(`dry-${name}`), {
        FilterPolicy: JSON.stringify({ region: [name] }),
      });
    }
    const QueueUrl = await queues.create({}, 'dry-gone');
    await topics.subscribe(topic, queueArn('dry-gone'));
    await o.sdk.sqs.send(new DeleteQueueCommand({ QueueUrl }));
    const destinations = await dryRun('sns.dry hi --tag region=eu');
    expect([
      await browse('sqs.dry-eu'),
      o.journeys.all.filter(({ resource }) => resource === 'sns.dry'),
    ]).toEqual([[], []]);
    const { messageId } = await o.post<Shown>('/resources/sns-topic/dry/publish', {
      body: 'hi',
      attributes: { region: 'eu' },
    });
    const missed = o.journeys.of(messageId).filter(({ reason }) => reason !== undefined);
    expect(missed).toHaveLength(2);
    expect(destinations).toMatchObject([
      { target: 'sqs.dry-eu', delivered: true },
      ...missed.map(({ target, reason }) => ({ target, reason, delivered: false })),
    ]);
  });

  it('explains Pub/Sub filters', async () => {
    await o.sdk.pubSubTopic('dry', { filter: 'attributes.region = "eu"' });
    expect(await dryRun('gcp.dry hi --tag region=eu')).toEqual([
      { target: 'gcp.sub.dry-inbox', delivered: true },
    ]);
    expect(await dryRun('gcp.dry hi --tag region=us')).toMatchObject([
      { delivered: false, reason: expect.stringContaining('attributes.region') as string },
    ]);
    expect(await o.sdk.pull('dry')).toEqual([]);
  });

  it('follows exchange bindings and alternate exchanges', async () => {
    await amqp.assertExchange('outer', 'topic', { alternateExchange: 'spare' });
    for (const name of ['inner', 'spare']) {
      await amqp.assertExchange(name, 'fanout');
      await amqp.assertQueue(name);
      await amqp.bindQueue(name, name, '');
    }
    await amqp.bindExchange('inner', 'outer', 'order.*');
    expect(await dryRun('outer hi --to exchange --routing-key order.new')).toEqual([
      { target: 'amqp.default.inner', via: 'inner', delivered: true },
    ]);
    expect(await dryRun('outer hi --to exchange --routing-key other')).toMatchObject([
      { target: 'amqp.default.spare', delivered: true },
      { reason: "the binding to exchange 'inner' has the key 'order.*', which does not match 'other'" },
    ]);
    await polymq('send outer hi --to exchange --routing-key order.new');
    expect(await browse('amqp.default.inner')).toMatchObject([
      { routingKey: 'order.new', properties: { exchange: 'outer' } },
    ]);
  });

  it('rejects what a publish would reject', async () => {
    await o.sdk.queues.create({ FifoQueue: 'true' }, 'strict');
    expect((await polymq('send sqs.strict.fifo hi --dry-run')).error).toContain('MessageGroupId');
    expect((await polymq('send sqs.strict.fifo hi --routing-key k')).error).toContain('Only an exchange');
  });
});

describe('dead letters', () => {
  it('of an SQS FIFO queue return to their group, edited or not', async () => {
    const { queues } = o.sdk;
    const fifo = { FifoQueue: 'true', ContentBasedDeduplication: 'true' };
    await queues.create(fifo, 'jobs-dlq');
    const RedrivePolicy = JSON.stringify({
      deadLetterTargetArn: queueArn('jobs-dlq.fifo'),
      maxReceiveCount: 1,
    });
    const url = await queues.create({ ...fifo, RedrivePolicy }, 'jobs');
    for (const body of ['a', 'b', 'c'])
      await queues.send(url, body, { MessageGroupId: 'g', MessageAttributes: { n: text('1', 'Number') } });
    await queues.receive(url, { VisibilityTimeout: 0 });
    await expect
      .poll(
        async () => [
          await queues.receive(url, { VisibilityTimeout: 0 }),
          (await browse('sqs.jobs-dlq.fifo')).length,
        ],
        SOON,
      )
      .toEqual([[], 3]);
    const [a, b, c] = (await browse('sqs.jobs-dlq.fifo')) as [Shown, Shown, Shown];
    expect(a).toMatchObject({
      groupId: 'g',
      deadLetter: {
        source: 'sqs.jobs.fifo',
        sourceName: "SQS queue 'jobs.fifo'",
        reason: 'it reached maxReceiveCount',
        deliveryCount: 1,
      },
    });
    expect((await polymq(`redrive sqs.jobs-dlq.fifo ${b.ref} --set n=x`)).code).toBe(1);
    await polymq(`redrive sqs.jobs-dlq.fifo ${b.ref} --body "ä" --set n=2`);
    expect(await polymq(`redrive sqs.jobs-dlq.fifo ${a.ref} ${b.ref}`)).toMatchObject({
      code: 1,
      out: '1 message redriven\n',
    });
    const received = await queues.receive(url, ALL);
    const Attributes = { MessageGroupId: 'g', ApproximateReceiveCount: '1' };
    expect(received).toMatchObject([
      {
        Body: '"ä"',
        MD5OfBody: createHash('md5').update('"ä"').digest('hex'),
        Attributes,
        MessageAttributes: { n: text('2', 'Number') },
      },
      { Body: 'a', MessageId: a.messageId, Attributes },
    ]);
    expect(received[1]?.Attributes).not.toHaveProperty('DeadLetterQueueSourceArn');
    expect(received[0]?.MD5OfMessageAttributes).not.toBe(received[1]?.MD5OfMessageAttributes);
    expect(o.journeys.of(b.messageId).slice(-3)).toMatchObject([
      { event: 'moved', reason: 'edited and redriven through the admin API', target: 'sqs.jobs.fifo' },
      { event: 'enqueued', messageId: received[0]?.MessageId, parentId: b.messageId },
      { event: 'delivered' },
    ]);
    expect(await browse('sqs.jobs-dlq.fifo')).toEqual([c]);
    await polymq(`discard sqs.jobs-dlq.fifo ${c.ref}`);
    expect(o.journeys.lines(c.messageId).at(-1)).toBe(
      'purged sqs.jobs-dlq.fifo: deleted through the admin API',
    );
  });

  it('of an SNS subscription are posted to their endpoint again', async () => {
    const { topics, queues } = o.sdk;
    const hook = await Hook.start();
    onTestFinished(() => hook.stop());
    const topic = await topics.create({}, 'hooked');
    await queues.create({}, 'hooked-dlq');
    await topics.subscribe(topic, hook.url, {
      DeliveryPolicy: JSON.stringify({
        healthyRetryPolicy: { numRetries: 0, minDelayTarget: 1, maxDelayTarget: 1 },
      }),
      RedrivePolicy: JSON.stringify({ deadLetterTargetArn: queueArn('hooked-dlq') }),
    });
    await confirm(hook);
    hook.answer = (_, nth) => (nth === 2 ? 500 : 200);
    await topics.publish(topic, BIG, { Subject: 's', MessageAttributes: { n: text('1', 'Number') } });
    expect(await filled('sqs.hooked-dlq', 1)).toMatchObject([
      { deadLetter: { reason: expect.stringContaining('500') as string, deliveryCount: 1 } },
    ]);
    expect(await polymq('redrive sqs.hooked-dlq --all')).toMatchObject({
      out: '1 message redriven\n',
      error: '',
    });
    const { MessageId, Message, Subject, MessageAttributes } = JSON.parse(
      (await hook.post(2)).body,
    ) as Record<string, unknown>;
    expect(JSON.parse((await hook.post(3)).body)).toMatchObject({
      MessageId,
      Message,
      Subject,
      MessageAttributes,
    });
  });

  it('of an SNS subscription wait until their queue exists again', async () => {
    const { topics, queues } = o.sdk;
    await queues.create({}, 'lost-dlq');
    const QueueUrl = await o.sdk.snsTopic('lost', {
      subscription: {
        RawMessageDelivery: 'true',
        RedrivePolicy: JSON.stringify({ deadLetterTargetArn: queueArn('lost-dlq') }),
      },
    });
    await o.sdk.sqs.send(new DeleteQueueCommand({ QueueUrl }));
    await topics.publish(await topics.create({}, 'lost'), 'hi');
    expect(await browse('sqs.lost-dlq')).toMatchObject([
      {
        deadLetter: { source: 'sqs.lost-inbox', reason: "the subscribed queue 'lost-inbox' does not exist" },
      },
    ]);
    expect((await polymq('redrive sqs.lost-dlq --all')).error).toContain("'sqs.lost-inbox' no longer exists");
    const other = await queues.create({}, 'found');
    await polymq('redrive sqs.lost-dlq --all --to sqs.found');
    expect((await browse('sqs.found'))[0]).not.toHaveProperty('deadLetter');
    expect(bodies(await queues.receive(other))).toEqual(['hi']);
  });

  it('of Pub/Sub return to their subscription without the dead-letter attributes', async () => {
    const { subscriber } = o.sdk.gcp;
    await o.sdk.pubSubTopic('dead');
    const deadLetterPolicy = { deadLetterTopic: topicName('dead'), maxDeliveryAttempts: 5 };
    await o.sdk.pubSubTopic('work', { enableMessageOrdering: true, deadLetterPolicy });
    await polymq('send gcp.work hi --tag a=b --group key');
    const subscription = subscriptionName('work-inbox');
    const pull = async () =>
      (await subscriber.pull({ subscription, maxMessages: 1 }))[0].receivedMessages?.[0];
    for (let i = 0; i < 5; i++)
      await subscriber.modifyAckDeadline({
        subscription,
        ackIds: [(await pull())?.ackId ?? ''],
        ackDeadlineSeconds: 0,
      });
    const [letter] = await filled('gcp.sub.dead-inbox', 1);
    expect(letter).toMatchObject({
      groupId: 'key',
      deadLetter: { source: 'gcp.sub.work-inbox', deliveryCount: 5 },
    });
    expect((await polymq(`redrive gcp.sub.dead-inbox ${letter?.ref} --set goog=1`)).error).toContain(
      'must not begin',
    );
    await polymq(`redrive gcp.sub.dead-inbox ${letter?.ref} --body fixed`);
    const again = await pull();
    expect(again).toMatchObject({
      deliveryAttempt: 1,
      message: { data: Buffer.from('fixed'), orderingKey: 'key' },
    });
    expect(again?.message?.attributes).toEqual({ a: 'b' });
  });

  it('of AMQP return to their own queues with their route, priority and header types', async () => {
    await amqp.assertQueue('parked');
    const sources = ['one', 'two'];
    for (const name of sources) {
      await amqp.assertQueue(name, {
        deadLetterExchange: '',
        deadLetterRoutingKey: 'parked',
        maxPriority: 9,
        durable: name === 'one',
      });
      await amqp.bindQueue(name, 'amq.direct', `key-${name}`);
      amqp.publish('amq.direct', `key-${name}`, Buffer.from(name), {
        headers: { n: 7 },
        priority: 5,
        correlationId: 'c',
      });
      await amqp.waitForConfirms();
      amqp.reject((await amqp.get(name)) as GetMessage, false);
    }
    const letters = await filled('amqp.default.parked', 2);
    expect(letters).toMatchObject(
      sources.map((name) => ({
        deadLetter: { source: `amqp.default.${name}`, reason: 'rejected', deliveryCount: 1 },
      })),
    );
    await polymq('send amqp.default.one ordinary');
    await polymq(`redrive amqp.default.parked ${letters[0]?.ref} --set fixed=yes`);
    await polymq('redrive amqp.default.parked --attribute n=7');
    for (const name of sources)
      expect(await amqp.get(name, { noAck: true })).toMatchObject({
        content: Buffer.from(name),
        fields: { exchange: 'amq.direct', routingKey: `key-${name}`, redelivered: false },
        properties: {
          correlationId: 'c',
          headers: { n: 7, 'x-death': [{ queue: name }], ...(name === 'one' && { fixed: 'yes' }) },
        },
      });
  });

  it('of a native queue get their delivery limit back', async () => {
    const { broker } = o.running;
    const channel = channelName('native');
    const policy = { maxReceiveCount: 1, maxReceiveQueue: channelName('native-dlq') };
    await broker.send([{ channel, body: Buffer.from('a'), tags: new Map([['t', '1']]), policy }], {
      form: 'send',
      createMissing: true,
    });
    for (const body of ['a', 'b']) {
      const tokens = await broker.receive({
        channel,
        max: 1,
        waitMs: 0,
        dispatchMode: { kind: 'lease', leaseMs: 0 },
      });
      await broker.settle({
        tokens,
        settlement: { kind: 'nack', to: 'tail', cause: 'failed' },
        durable: true,
      });
      const [letter] = await filled('native-dlq', 1);
      expect(letter).toMatchObject({
        body,
        attributes: { t: '1' },
        deadLetter: { source: 'native', deliveryCount: 1 },
      });
      await polymq(`redrive native-dlq ${letter?.ref} --body b`);
    }
  });
});
