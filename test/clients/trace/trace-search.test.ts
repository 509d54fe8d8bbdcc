import { gzipSync } from 'node:zlib';
import { connect } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type { RunningBroker } from '../../../src/app/start.ts';
import { SystemClock } from '../../../src/base/clock.ts';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { runCli } from '../../support/broker/cli.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { SdkClients } from '../../support/protocol-helpers/sdk-clients.ts';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { native } from '../../support/uniform-clients/native.ts';
import { queueArn } from '../aws/sns-rig.ts';
import { right, useRuledServer } from '../security/policy-cases.ts';

async function search(running: RunningBroker, query: string, clientId = 'somebody'): Promise<Json<'Trace'>> {
  const answer = await fetch(`${urlOf(running, 'api')}/api/v1/trace?${query}`, {
    headers: { 'x-client-id': clientId },
  });
  return (await answer.json()) as Json<'Trace'>;
}
const topicArn = (name: string): string => `arn:aws:sns:us-east-1:000000000000:${name}`;
const previews = ({ messages }: Json<'Trace'>) => messages?.map(({ preview }) => preview?.text).sort();

describe('a broker that keeps the content of traced messages', () => {
  const server = useServer({ config: { trace: { enable: true, content: true } } });
  const [EU, US] = ['{"order":{"id":"K-101"}}', '{"order":{"id":"K-102"}}'];
  let sdk: SdkClients;
  let euId: string | undefined;
  beforeAll(async () => {
    sdk = new SdkClients(server());
    const topic = await sdk.topics.create({}, 'orders');
    const QueueUrl = await sdk.queues.create({}, 'eu');
    await sdk.topics.subscribe(topic, queueArn('eu'), { FilterPolicy: '{"region":["eu"]}' });
    const publish = (body: string, StringValue: string) =>
      sdk.topics.publish(topic, body, { MessageAttributes: { region: { DataType: 'String', StringValue } } });
    euId = (await publish(EU, 'eu')).MessageId;
    await publish(US, 'us');
    const [copy] = await sdk.queues.receive(QueueUrl, { WaitTimeSeconds: 20, VisibilityTimeout: 3600 });
    await sdk.queues.delete(QueueUrl, copy!);

    const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`);
    const channel = await connection.createConfirmChannel();
    await channel.assertExchange('events', 'topic');
    channel.publish('events', 'order.created', gzipSync('lost'), {
      correlationId: 'req-77',
      timestamp: 1234567,
    });
    await channel.waitForConfirms();
    await connection.close();
  });
  afterAll(() => sdk.close());

  it.each([
    ['text=k-101', [EU]],
    ['text=K-10', [EU, US]],
    ['field=order.id%3DK-102', [US]],
    ['attribute=region%3Deu&field=order.id%3DK-101', [EU]],
    ['attribute=region%3Deu&attribute=other%3Dx', []],
    ['text=LOST', ['lost']],
    ['text=UnsubscribeURL', []],
    ['text=req-77', ['lost']],
    ['attribute=correlation-id%3Dreq-77', ['lost']],
    ['text=1234567', []],
    ['problems=true', ['lost', US]],
    ['problems=true&text=K-10', [US]],
    ['problems=true&channel=amqp.*', ['lost']],
    ['text=K-10&channel=sqs.eu', [EU, US]],
  ])('answers %s', async (query, expected) => {
    const answer = await search(server(), query);
    expect(previews(answer)).toEqual(expected);
    expect(answer.events.length > 0).toBe(expected.length === 1);
    expect(answer.warnings).toBeUndefined();
  });

  it('gives the outcome, with the reason of a problem', async () => {
    expect((await search(server(), 'text=K-102')).messages).toMatchObject([
      {
        resource: 'sns.orders',
        outcome: { state: 'filtered', isProblem: true, reason: expect.stringContaining('"us"') },
      },
    ]);
  });

  it('prints the tree of a single result, and a table of several', async () => {
    const one = await runCli(server(), ['trace', 'K-101']);
    expect(one).toMatchObject({ code: 0, error: '' });
    expect(one.out.startsWith(`${EU}\n`)).toBe(true);
    expect(one.out).toContain(`sns.orders  (message ${euId})\n├─ published`);
    const { out } = await runCli(server(), ['trace', 'K-10']);
    expect(out).toMatch(/sns\.orders +filtered +.*K-102/);
    expect(out).toMatch(new RegExp(`${euId} +sns.orders +acked at sqs.eu +.*K-101`));
    expect((await runCli(server(), ['trace', 'K-10', '-n', '1'])).error).toContain(
      'More than 1 message matched',
    );
    const json = await runCli(server(), ['trace', '--problems', '--field', 'order.id=K-102', '--json']);
    expect(JSON.parse(json.out)).toMatchObject({ preview: { text: US } });
  });

  it.each([
    [['K-999'], 3, 'found no message with that text'],
    [['--attribute', 'region=asia'], 3, 'found no message'],
    [[''], 2, 'Give one of'],
    [['--problems', '--enable'], 2, 'Give one of'],
    [['K-101', '--content'], 2, 'work only with --enable'],
    [['--field', 'order'], 2, 'name=value'],
  ])('explains `polymq trace %s`', async (args, code, text) => {
    expect(await runCli(server(), ['trace', ...args])).toMatchObject({
      code,
      error: expect.stringContaining(text),
    });
  });

  it.each([
    'text=',
    'text=a&text=b',
    'text=a&messageId=b',
    'field=a',
    'field=a%3D1&field=a%3D2',
    'problems=yes',
  ])('refuses the query "%s"', async (query) =>
    expect(await search(server(), query)).toMatchObject({ error: 'invalid-argument' }),
  );
});

describe('a message that waits', () => {
  let skippedMs = 0;
  const clock = Object.assign(new SystemClock(), { now: () => Date.now() + skippedMs });
  const server = useServer({ config: { trace: { enable: true, content: true } }, clock, alone: true });

  it('is a problem when it is stuck, and its trace ends with the reason', async () => {
    const sdk = new SdkClients(server());
    const url = await sdk.queues.create({ FifoQueue: 'true', ContentBasedDeduplication: 'true' }, 'jobs');
    const { MessageId: blockingMessageId } = await sdk.queues.send(url, 'job one', { MessageGroupId: 'g' });
    await sdk.queues.receive(url, { VisibilityTimeout: 3600 });
    const { MessageId = '' } = await sdk.queues.send(url, 'job two', { MessageGroupId: 'g' });
    await sdk.close();
    skippedMs += 30_000;

    const waiting = [
      { resource: 'sqs.jobs.fifo', messageId: MessageId, code: 'group-blocked', blockingMessageId },
    ];
    expect(await search(server(), 'problems=true&text=two')).toMatchObject({
      messages: [{ outcome: { state: 'stuck', reason: expect.stringContaining('is blocked by') } }],
      waiting,
    });
    expect(await search(server(), `messageId=${MessageId}`)).toMatchObject({ waiting });
    for (const asked of ['job two', MessageId])
      expect((await runCli(server(), ['trace', asked])).out).toMatch(
        new RegExp(`\n└─ stuck  its message group is blocked by message ${blockingMessageId}.*\n$`),
      );
    const lines = (await runCli(server(), ['trace', MessageId, '--json'])).out.trim().split('\n');
    expect(JSON.parse(lines.at(-1)!)).toMatchObject({ event: 'enqueued', waiting: waiting[0] });
  });
});

describe('a refused send', () => {
  const server = useServer({ config: { trace: { enable: true, content: true } } });

  it('is found by its text, also among the problems of the queue that was meant', async () => {
    const sdk = new SdkClients(server());
    const url = await sdk.queues.create({}, 'invoices');
    await expect(sdk.queues.send(url.replace('invoices', 'invoces'), 'invoice K-7')).rejects.toThrow();
    await sdk.close();
    expect((await runCli(server(), ['trace', 'K-7'])).out).toMatch(
      /└─ refused .*did you mean sqs.invoices\?\n$/,
    );
    expect((await search(server(), 'problems=true&channel=sqs.invoices')).messages).toMatchObject([
      { resource: 'sqs.invoces', preview: { text: 'invoice K-7' }, outcome: { state: 'refused' } },
    ]);
  });
});

describe('a broker that traces without content', () => {
  const server = useServer({ connectors: [], config: { trace: { enable: true } } });

  it('says how to turn it on, and keeps it only from then until it is turned off', async () => {
    await runCli(server(), ['send', 'orders', 'order 1']);
    expect(await runCli(server(), ['trace', 'order'])).toMatchObject({
      code: 3,
      error: expect.stringContaining('polymq trace --enable --content'),
    });
    expect((await runCli(server(), ['trace', '--enable', '--content'])).out).toContain('with their content');
    await runCli(server(), ['send', 'orders', 'order 2']);
    await runCli(server(), ['trace', '--enable']);
    await runCli(server(), ['send', 'orders', 'order 3']);
    expect(previews(await search(server(), 'text=order'))).toEqual(['order 2']);
  });
});

describe('a search under access rules', () => {
  const server = useRuledServer();

  it('reads only the channels that the client may read, even for the sender', async () => {
    const { running } = server();
    await runCli(running, ['trace', '--enable', '--content']);
    for (const queue of ['open', 'secret'])
      await runCli(running, ['send', queue, `order in ${queue}`, '--client-id', 'shop']);
    const secretId = (await search(running, 'text=secret')).messages![0]!.messageId;

    server().allow([
      right('Queues', 'Read', 'open'),
      right('Queues', 'Write', 'secret'),
      right('Events', 'Read', 'secret'),
    ]);
    for (const clientId of ['shop', 'somebody']) {
      const answer = await search(running, 'text=order&max=1', clientId);
      expect(answer).toMatchObject({ messages: [{ preview: { text: 'order in open' } }], truncated: false });
      const nothing = await search(running, 'text=absent', clientId);
      for (const query of [
        'text=secret',
        `text=${secretId}`,
        'text=order&channel=secret',
        'problems=true&text=secret',
      ])
        expect(await search(running, query, clientId)).toEqual(nothing);
    }
  });

  it('does not quote the binding of a queue that the client may not see', async () => {
    const { running } = server();
    server().allowAll();
    await runCli(running, ['trace', '--enable', '--content']);
    const connection = await connect(`amqp://127.0.0.1:${running.address('amqp').port}`);
    const channel = await connection.createConfirmChannel();
    await channel.assertExchange('news', 'topic');
    for (const name of ['shown', 'hidden']) {
      await channel.assertQueue(name);
      await channel.bindQueue(name, 'news', `${name}.key`);
    }
    channel.publish('news', 'other.key', Buffer.from('headline'), { messageId: 'news-1' });
    await channel.waitForConfirms();
    await connection.close();
    server().allow(['news', 'shown'].map((name) => right('Queues', 'Read', `amqp.default.${name}`)));
    for (const query of ['text=headline', 'messageId=news-1', 'channel=amqp.default.news']) {
      const answer = JSON.stringify(await search(running, query));
      expect(answer).toContain('shown.key');
      expect(answer).not.toContain('hidden');
    }
  });

  it("shows a consumer's connection only to an administrator", async () => {
    const { running } = server();
    server().allowAll();
    await runCli(running, ['trace', '--enable', '--content']);
    const sdk = new SdkClients(running);
    const url = await sdk.queues.create({}, 'held');
    await sdk.queues.send(url, 'held message');
    await sdk.queues.receive(url, { VisibilityTimeout: 3600 });
    await sdk.close();
    expect((await runCli(running, ['trace', 'held message'])).out).toMatch(
      /delivered .*on connection .*127\.0\.0\.1/,
    );
    server().allow([right('Queues', 'Read', 'sqs.held')]);
    const answer = await search(running, 'text=held message');
    expect(answer.waiting).toMatchObject([{ code: 'in-flight' }]);
    expect(JSON.stringify(answer)).not.toContain('127.0.0.1');
  });
});

describe('a search', () => {
  const server = useServer({ config: { trace: { enable: true, content: true } } });
  const found = async (query: string) => (await search(server(), query)).messages?.length;
  const open = (): SdkClients => {
    const sdk = new SdkClients(server());
    onTestFinished(() => sdk.close());
    return sdk;
  };

  it('with the name of a queue finds what its filter or its binding has kept out', async () => {
    const sdk = open();
    await sdk.snsTopic('audit', { subscription: { FilterPolicy: '{"region":["eu"]}' } });
    await sdk.topics.publish(topicArn('audit'), 'A-101', {
      MessageAttributes: { region: { DataType: 'Binary', BinaryValue: Buffer.from('eu') } },
    });
    const { messages } = await search(server(), 'text=A-101&channel=*audit-inbox*');
    expect(messages?.[0]?.outcome.reason).toContain('the message has region as a Binary attribute');

    const connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`);
    onTestFinished(() => connection.close());
    const channel = await connection.createConfirmChannel();
    await channel.assertQueue('us-audit');
    await channel.assertQueue('unbound');
    await channel.bindQueue('us-audit', 'amq.direct', 'us');
    channel.publish('amq.direct', 'eu', Buffer.from('A-102'));
    await channel.waitForConfirms();
    expect(await found('text=A-102&channel=*us-audit*')).toBe(1);
    expect(await found('text=A-102&channel=*us-audit*&problems=true')).toBe(1);
    expect(await found('text=A-102&channel=*unbound*')).toBe(0);
    expect(await found('text=A-101&channel=*us-audit*')).toBe(0);
  });

  it('reads through the escapes of JSON, and the texts for each protocol', async () => {
    const sdk = open();
    await sdk.snsTopic('shop', { subscription: { FilterPolicy: '{"region":["eu"]}' } });
    const escaped = String.raw`{"order":"B\u00dc-1","path":"2027\/55","smile":"\ud83d\ude00"}`;
    await sdk.topics.publish(topicArn('shop'), escaped);
    for (const text of ['bü-1', '2027/55', '😀', String.raw`B\u00dc`])
      expect(await found(`text=${encodeURIComponent(text)}`), text).toBe(1);
    await sdk.topics.publish(topicArn('shop'), '{"default":"none","sqs":"C-303"}', {
      MessageStructure: 'json',
    });
    expect(await found('text=C-303')).toBe(1);
  });
});

describe('a message whose consumer leaves without settling it', () => {
  const server = useServer({ config: { trace: { enable: true, content: true } } });

  it.each([native, amqp].map((one) => [one.name, one] as const))(
    'is not shown as nacked by that %s consumer',
    async (name, protocol) => {
      const client = await protocol.connect({ port: (listener) => server().address(listener).port });
      onTestFinished(() => client.cut());
      await client.create(name);
      await client.send(name, [{ body: `left-${name}` }]);
      const consumer = await client.consume(name);
      await consumer.release(await consumer.take(1, 20_000));
      expect(await consumer.take(1, 20_000)).toHaveLength(1);
      await client.close();
      const returns = async () =>
        (await search(server(), `text=left-${name}`)).events.filter(({ event }) => event === 'nacked');
      await expect.poll(returns).toHaveLength(2);
      const [asked, left] = await returns();
      expect(asked).toHaveProperty('consumer');
      expect(left).not.toHaveProperty('consumer');
      expect(left?.reason).toMatch(/^the broker requeued it, because its consumer closed/);
    },
  );
});
