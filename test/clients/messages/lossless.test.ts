import { connect, type ChannelModel, type ConfirmChannel, type GetMessage } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { channelName } from '../../../src/core/channel-name.ts';
import { runCli } from '../../support/broker/cli.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import { useObservedServer } from '../events/observed-server.ts';
import { subscriptionName, topicName } from '../gcp/clients.ts';

const o = useObservedServer();
const polymq = (line: string, input?: string) => runCli(o.running, line.split(' '), input);
const ALL = { MessageAttributeNames: ['All'], MessageSystemAttributeNames: ['All' as const] };
const BINARY = Buffer.from([0xff, 0, 13, 10, 0xc3]);
const AWKWARD = '\ufeffa\r\nb\rc\n';
const BODIES = [BINARY, Buffer.alloc(0), Buffer.from(`${AWKWARD}\0`)];

async function copy(from: string, to: string, edit = (lines: string) => lines): Promise<void> {
  const { out } = await polymq(`search ${from} --json`);
  expect(await polymq(`send ${to} --jsonl`, edit(out))).toMatchObject({ code: 0, error: '' });
}

async function redrive(from: string, options: string): Promise<void> {
  const { ref } = JSON.parse((await polymq(`search ${from} --json -n 1`)).out) as { ref: string };
  expect(await polymq(`redrive ${from} ${ref} ${options}`)).toMatchObject({ code: 0, error: '' });
}

describe('an AMQP message', () => {
  let connection: ChannelModel;
  let amqp: ConfirmChannel;
  beforeAll(async () => {
    connection = await connect(`amqp://127.0.0.1:${o.running.address('amqp').port}`);
    amqp = await connection.createConfirmChannel();
  });
  afterAll(() => connection.close());

  const typed = (type: string, value: unknown) => ({ '!': type, value });
  const headers = {
    text: AWKWARD,
    constructor: 'c',
    bytes: BINARY,
    flag: true,
    short: typed('short', 7),
    double: typed('double', 1),
    time: typed('timestamp', 1700),
    price: typed('decimal', { places: 2, digits: 1990 }),
    none: null,
    nested: { list: [typed('long', 1), BINARY], note: 'old' },
  };
  const options = {
    headers,
    contentType: 'application/x-protobuf',
    contentEncoding: 'gzip',
    persistent: false,
    priority: 3,
    correlationId: 'Request-42',
    replyTo: 'replies',
    expiration: '600000',
    messageId: 'm-1',
    timestamp: 1700,
    type: 'order',
    userId: 'guest',
    appId: 'shop',
  };
  const take = async (queue: string) => {
    const { content, properties, fields } = (await amqp.get(queue, { noAck: true })) as GetMessage;
    return { content, properties, exchange: fields.exchange, routingKey: fields.routingKey };
  };
  /** amqplib hides the width of a number, so the stored bytes are compared too. */
  const stored = async (queue: string): Promise<unknown> =>
    (await o.running.broker.peek(channelName(`amqp.default.${queue}`), 10)).map(({ message }) =>
      Buffer.from(message.origin?.bytes ?? []).toString('hex'),
    );
  async function publish(queue: string, body: Buffer, given: object = options): Promise<void> {
    for (const name of [queue, `${queue}-2`]) await amqp.assertQueue(name);
    await amqp.bindQueue(queue, 'amq.direct', queue);
    amqp.publish('amq.direct', queue, body, given);
    await amqp.waitForConfirms();
  }

  it('is restored with its route, properties and header types, and is not copied to its CC again', async () => {
    for (const body of BODIES) await publish('a', body);
    await publish('a', BINARY, {});
    await publish('a', BINARY, { CC: ['a'] });
    await copy('amqp.default.a', 'amqp.default.a-2');
    expect(await stored('a-2')).toEqual(await stored('a'));
    for (let i = 0; i < 5; i++) expect(await take('a-2')).toEqual(await take('a'));
    expect(await amqp.get('a')).toBe(false);
  });

  it('is restored through an exchange, with the changes that were made in the file', async () => {
    await publish('b', BINARY);
    await copy('amqp.default.b', 'amq.direct --to exchange', (line) =>
      line.replace('"short":"7"', '"short":"8"').replace('Request-42', 'Request-43'),
    );
    const { properties, ...rest } = await take('b');
    const changed = {
      ...properties,
      correlationId: 'Request-43',
      headers: { ...properties.headers, short: 8 },
    };
    expect(await take('b')).toEqual({ ...rest, properties: changed });
  });

  it('keeps the types of changed and renamed headers, and all else, in an edit', async () => {
    await publish('c', BINARY);
    await redrive(
      'amqp.default.c',
      `--to amqp.default.c-2 --set short=8 --set nested={"list":[1,"${BINARY.toString('base64')}"],"note":"new"} --set on=true --unset flag`,
    );
    const { flag, ...kept } = headers;
    const expected = {
      ...kept,
      short: typed('short', 8),
      nested: { ...headers.nested, note: 'new' },
      on: flag,
    };
    await publish('c', BINARY, { ...options, headers: expected });
    expect(await stored('c-2')).toEqual(await stored('c'));
  });

  it('keeps its properties when it is edited in a native queue', async () => {
    await publish('d', BINARY);
    const before = await stored('d');
    await o.post('/resources/native-queue', { name: 'parking' });
    await polymq('move amqp.default.d parking');
    await redrive('parking', '--to amqp.default.d --body fixed');
    expect(await stored('d')).toEqual(before);
    expect((await take('d')).content.toString()).toBe('fixed');
  });

  it('is found by its properties', async () => {
    await publish('e', BINARY);
    const code = async (filter: string) => (await polymq(`search amqp.default.e ${filter}`)).code;
    const filters = [
      'request-42',
      'replies',
      '--attribute correlation-id=Request-42',
      'request-43',
      '600000',
    ];
    expect(await Promise.all(filters.map(code))).toEqual([0, 0, 0, 3, 3]);
  });

  it('warns when it is restored to another protocol', async () => {
    await publish('f', Buffer.from('text'), { correlationId: 'c' });
    await o.sdk.queues.create({}, 'other');
    const { out } = await polymq('search amqp.default.f --json');
    expect((await polymq('send sqs.other --jsonl', out)).error).toContain('may be lost');
  });
});

describe('an SQS message', () => {
  const MessageAttributes = {
    total: { DataType: 'Number.money', StringValue: '19.90' },
    blob: { DataType: 'Binary.gzip', BinaryValue: BINARY },
    sqs_group_id: { DataType: 'String', StringValue: AWKWARD },
    constructor: { DataType: 'String.Array', StringValue: '[1]' },
  };
  const AWSTraceHeader = 'Root=1-5759e988-bd862e3fe1be46a994272793';
  const send = (url: string) =>
    o.sdk.queues.send(url, AWKWARD, {
      MessageAttributes,
      MessageSystemAttributes: { AWSTraceHeader: { DataType: 'String', StringValue: AWSTraceHeader } },
      MessageGroupId: 'g*;1',
      MessageDeduplicationId: 'once',
    });
  const create = (name: string) => o.sdk.queues.create({ FifoQueue: 'true' }, name);

  it('is restored with its types, group, deduplication id and trace header', async () => {
    const [from, to] = [await create('a'), await create('a-2')];
    const { MD5OfMessageAttributes } = await send(from);
    await copy('sqs.a.fifo', 'sqs.a-2.fifo');
    const Attributes = { MessageGroupId: 'g*;1', MessageDeduplicationId: 'once', AWSTraceHeader };
    expect(await o.sdk.queues.receive(to, ALL)).toMatchObject([
      { Body: AWKWARD, MD5OfMessageAttributes, Attributes },
    ]);
  });

  it('is not dropped as a duplicate of itself, however often it is restored', async () => {
    await send(await create('b'));
    const { out } = await polymq('search sqs.b.fifo --json');
    await polymq('send sqs.b.fifo --jsonl', out + out);
    expect((await polymq('receive sqs.b.fifo -n 9')).out).toBe(`${AWKWARD}\n`.repeat(3));
    expect((await polymq('search sqs.b.fifo --state in-flight')).code).toBe(3);
  });

  it('keeps its other attributes in an edit', async () => {
    const [from, to] = [await create('c'), await create('c-2')];
    await send(from);
    await redrive('sqs.c.fifo', '--to sqs.c-2.fifo --set sum=19.90 --unset total');
    const { total: sum, ...kept } = MessageAttributes;
    const { MD5OfMessageAttributes } = await o.sdk.queues.send(from, 'x', {
      MessageAttributes: { ...kept, sum },
      MessageGroupId: 'g',
      MessageDeduplicationId: 'twice',
    });
    expect(await o.sdk.queues.receive(to, ALL)).toMatchObject([{ Body: AWKWARD, MD5OfMessageAttributes }]);
  });

  it("keeps another protocol's binary body and typed tags in an edit", async () => {
    for (const name of ['d', 'd-2']) await o.sdk.queues.create({}, name);
    const tags = new Map([
      ['sqs_attr_n', 'Number|1'],
      ['sqs_attr_m', 'Number|2'],
      ['not valid', 'x'],
    ]);
    await o.running.broker.send([{ channel: channelName('sqs.d'), body: BINARY, tags }], { form: 'send' });
    await redrive('sqs.d', '--to sqs.d-2 --set n=5');
    const [peeked] = await o.running.broker.peek(channelName('sqs.d-2'), 1);
    expect(peeked?.message.tags).toEqual(new Map([...tags, ['sqs_attr_n', 'Number|5']]));
    expect(Buffer.from(peeked?.message.body ?? [])).toEqual(BINARY);
  });
});

describe('a Pub/Sub message', () => {
  it('is restored and edited with its attributes and ordering key', async () => {
    const { publisher, subscriber } = o.sdk.gcp;
    for (const name of ['from', 'onto']) await o.sdk.pubSubTopic(name, { enableMessageOrdering: true });
    const attributes = { text: AWKWARD, empty: '', constructor: 'c' };
    const messages = BODIES.map((data) => ({ data, attributes, orderingKey: 'key 1' }));
    await publisher.publish({ topic: topicName('from'), messages });
    await copy('gcp.sub.from-inbox', 'gcp.onto');
    await redrive('gcp.sub.from-inbox', '--to gcp.sub.onto-inbox --set fixed=yes');
    const [{ receivedMessages }] = await subscriber.pull({
      subscription: subscriptionName('onto-inbox'),
      maxMessages: 9,
    });
    expect(receivedMessages?.map(({ message }) => message)).toMatchObject([
      ...messages,
      { ...messages[0], attributes: { ...attributes, fixed: 'yes' } },
    ]);
  });
});

describe('a native message', () => {
  it('is restored with its id, sender, metadata, tags and policy', async () => {
    const client = new NativeClient(`127.0.0.1:${o.running.address('native-grpc').port}`);
    onTestFinished(() => client.close());
    const Policy = { MaxReceiveCount: 3, MaxReceiveQueue: 'failed', ExpirationSeconds: 600 };
    for (const Body of BODIES)
      await client.send({ Channel: 'n', Body, Metadata: AWKWARD, Tags: { constructor: AWKWARD }, Policy });
    await o.post('/resources/native-queue', { name: 'n-2' });
    await copy('n', 'n-2');
    const take = async (channel: string) =>
      (await client.receive(channel, { max: 3 })).Messages.map((one) => ({
        ...one,
        Channel: '',
        Attributes: {},
      }));
    const originals = await take('n');
    expect(originals).toHaveLength(3);
    expect(await take('n-2')).toEqual(originals);
  });

  it('is restored from the output of receive, also with a tag named __proto__', async () => {
    await polymq('send p hi --tag __proto__x=1 --metadata m');
    const { out } = await polymq('receive p --json');
    await polymq('send p --jsonl', out.replace('__proto__x', '__proto__'));
    expect((await polymq('peek p --json')).out).toContain('"metadata":"m","tags":{"__proto__":"1"}');
  });
});

describe('a file of saved messages', () => {
  it.each([
    ['{"body":"a"', 'Cannot read message 2: it is not a JSON object'],
    ['{"body":"a","truncated":true}', 'Cannot read message 2: truncated'],
    ['{"body":"YQ==YQ==","bodyEncoding":"base64"}', 'not valid base64'],
    ['{"body":"a","atributes":{}}', "ignores the unknown field 'atributes'"],
  ])('reports %s', async (line, text) => {
    await polymq('send lines first');
    expect((await polymq('send lines --jsonl', `{"body":"a"}\r \n${line}`)).error).toContain(text);
  });
});

describe('a name without its prefix', () => {
  beforeAll(async () => {
    await o.sdk.queues.create({}, 'billing');
    await o.sdk.pubSubTopic('news');
    await o.post('/resources/amqp-queue', { name: 'jobs' });
    await o.post('/resources/amqp-exchange', { name: 'fan', type: 'fanout' });
  });

  it('gets a suggestion from every command, before and after the native queue exists', async () => {
    const lines = ['peek', 'search', 'receive', 'purge', 'tail'].map((command) => `${command} billing`);
    const others = ['move billing sqs.billing', 'redrive billing --all', 'discard billing --all --yes'];
    for (const line of [
      ...lines,
      ...others,
      'send billing hi',
      ...lines,
      ...others,
      'send billing {"body":""} --jsonl',
    ])
      expect([line, (await polymq(line)).error]).toEqual([
        line,
        expect.stringContaining("Did you mean 'sqs.billing'"),
      ]);
  });

  it.each([
    ['news', "'gcp.news'"],
    ['news-inbox', "'gcp.sub.news-inbox'"],
    ['jobs', "'amqp.default.jobs'"],
    ['fan', '--to exchange'],
  ])('is recognized for %s', async (name, advice) => {
    expect((await polymq(`send ${name} hi`)).error).toContain(advice);
  });

  it('gets no warning if it is an alias, or if nothing else has the name', async () => {
    await o.sdk.queues.create({}, 'aliased');
    await polymq('alias add aliased sqs.aliased');
    for (const name of ['aliased', 'unique']) expect((await polymq(`send ${name} hi`)).error).toBe('');
  });
});
