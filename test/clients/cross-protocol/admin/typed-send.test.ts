import { ReceiveMessageCommand } from '@aws-sdk/client-sqs';
import { connect, type Channel, type ChannelModel, type GetMessage } from 'amqplib';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { channelName } from '../../../../src/core/channel-name.ts';
import { runCli } from '../../../support/broker/cli.ts';
import { useServer } from '../../../support/broker/server.ts';
import { AdminApi } from '../../../support/protocol-helpers/admin-api.ts';
import { SdkClients } from '../../../support/protocol-helpers/sdk-clients.ts';
import { SHOP_CONFIG } from '../../../support/console/shop.ts';

type Typed = readonly (readonly [name: string, type: string, text: string, ...unknown[]])[];

describe('a send with types and properties', () => {
  const server = useServer({ config: SHOP_CONFIG, alone: true });
  let sdk: SdkClients;
  let connection: ChannelModel;
  let amqp: Channel;
  beforeAll(async () => {
    sdk = new SdkClients(server());
    connection = await connect(`amqp://127.0.0.1:${server().address('amqp').port}`);
    amqp = await connection.createChannel();
    await amqp.assertQueue('jobs');
    await sdk.queues.create({}, 'plain');
    await sdk.pubSubTopic('views');
  });
  afterAll(() => Promise.all([sdk.close(), connection.close()]));

  const send = (channel: string, typed: Typed, properties: Record<string, string> = {}, ...more: string[]) =>
    runCli(server(), [
      ...['send', channel, 'hi', ...more],
      ...typed.flatMap(([name, type, text]) => ['--tag', `${name}=${text}`, '--tag-type', `${name}=${type}`]),
      ...Object.entries(properties).flatMap(([name, value]) => ['--property', `${name}=${value}`]),
    ]);
  const receive = async (QueueUrl: string) => {
    const all = { MessageAttributeNames: ['All'], MessageSystemAttributeNames: ['All' as const] };
    return (await sdk.sqs.send(new ReceiveMessageCommand({ QueueUrl, WaitTimeSeconds: 10, ...all })))
      .Messages?.[0];
  };

  it('reaches an SQS client', async () => {
    const url = await sdk.queues.create({}, 'typed');
    const AWSTraceHeader = 'Root=1-5759e988-bd862e3fe1be46a994272793';
    await send(
      'sqs.typed',
      [
        ['total', 'Number.int', '12'],
        ['raw', 'Binary', '/wA='],
      ],
      { AWSTraceHeader },
    );
    expect(await receive(url)).toMatchObject({
      Attributes: { AWSTraceHeader },
      MessageAttributes: {
        total: { DataType: 'Number.int', StringValue: '12' },
        raw: { DataType: 'Binary', BinaryValue: new Uint8Array([255, 0]) },
      },
    });
  });

  it('passes the filter of an SNS subscription by its types', async () => {
    const FilterPolicy = JSON.stringify({ total: [{ numeric: ['>', 10] }], regions: ['eu'] });
    const url = await sdk.snsTopic('orders', { subscription: { FilterPolicy } });
    await send(
      'sns.orders',
      [
        ['total', 'Number', '12'],
        ['regions', 'String.Array', '["us","eu"]'],
      ],
      { Subject: 'New' },
    );
    expect(JSON.parse((await receive(url))?.Body ?? '')).toMatchObject({
      Subject: 'New',
      MessageAttributes: { total: { Type: 'Number' }, regions: { Type: 'String.Array' } },
    });
  });

  it.each([
    ['a queue', 'amqp.default.jobs', []],
    ['an exchange', 'amq.direct', ['--to', 'exchange', '--routing-key', 'job']],
  ])('reaches an AMQP client through %s', async (_way, channel, flags) => {
    await amqp.bindQueue('jobs', 'amq.direct', 'job');
    const headers: Typed = [
      ['s', 'string', '7', '7'],
      ['t', 'boolean', 'true', true],
      ...['int8', 'int16', 'int32', 'int64'].map((type) => [type, type, '-7', -7] as const),
      ...['uint8', 'uint16', 'uint32'].map((type) => [type, type, '200', 200] as const),
      ...['float', 'double'].map((type) => [type, type, '1.5', 1.5] as const),
      ['D', 'decimal', '1.25', { '!': 'decimal', value: { places: 2, digits: 125 } }],
      ['T', 'timestamp', '60', { '!': 'timestamp', value: 60 }],
      ['x', 'binary', '/wA=', Buffer.from([255, 0])],
      ['F', 'table', '{"a":[1]}', { a: [1] }],
      ['A', 'array', '["a"]', ['a']],
      ['V', 'void', '', null],
    ];
    const properties = {
      'content-type': 'text/plain',
      'correlation-id': '42',
      'reply-to': 'answers',
      priority: '3',
    };
    expect(await send(channel, headers, properties, ...flags)).toMatchObject({ code: 0, error: '' });
    const saved = JSON.parse((await runCli(server(), ['search', 'amqp.default.jobs', '--json'])).out);
    expect(saved.attributeTypes).toEqual(Object.fromEntries(headers.map(([name, type]) => [name, type])));
    expect(((await amqp.get('jobs', { noAck: true })) as GetMessage).properties).toMatchObject({
      headers: Object.fromEntries(headers.map(([name, , , value]) => [name, value])),
      contentType: 'text/plain',
      correlationId: '42',
      replyTo: 'answers',
      priority: 3,
      deliveryMode: 2,
      messageId: expect.stringMatching(/.{36}/),
    });
  });

  it('stores them in an AMQP stream', async () => {
    await amqp.assertQueue('history', { arguments: { 'x-queue-type': 'stream' } });
    await send('amqp.default.history', [['n', 'int32', '7']], { 'correlation-id': '42' });
    await amqp.prefetch(1);
    const properties = await new Promise((resolve, reject) => {
      amqp
        .consume('history', (message) => resolve(message?.properties), {
          arguments: { 'x-stream-offset': 'first' },
        })
        .catch(reject);
    });
    expect(properties).toMatchObject({ correlationId: '42', headers: { n: 7 } });
  });

  it('gives a native message its dead-letter queue', async () => {
    await send('work', [], { metadata: 'm', maxReceiveCount: '2', maxReceiveQueue: 'failed' });
    const [found] = await server().broker.peek(channelName('work'), 1);
    expect([found?.message.metadata, found?.message.policy]).toMatchObject([
      'm',
      { maxReceiveCount: 2, maxReceiveQueue: 'failed' },
    ]);
  });

  it("does not take another protocol's saved types for those of SQS", async () => {
    const url = await sdk.queues.create({}, 'restored');
    const line = JSON.stringify({
      body: 'hi',
      protocol: 'amqp',
      attributes: { n: '7' },
      attributeTypes: { n: 'int32' },
    });
    await runCli(server(), ['send', 'sqs.restored', '--jsonl'], line);
    expect((await receive(url))?.MessageAttributes).toMatchObject({ n: { DataType: 'String' } });
  });

  it.each([
    [
      'sqs.plain',
      { properties: { 'reply-to': 'x' } },
      "no property 'reply-to'. The properties are: AWSTraceHeader.",
    ],
    ['sqs.plain', { attributes: { n: 'x' }, attributeTypes: { n: 'Number' } }, 'number'],
    ['sqs.plain', { attributeTypes: { n: 'Number' } }, "a type for the attribute 'n', but no value"],
    ['gcp.views', { attributes: { n: '1' }, attributeTypes: { n: 'Number' } }, 'have no types'],
    [
      'amqp.default.jobs',
      { attributes: { n: '300' }, attributeTypes: { n: 'int8' } },
      'not of the type int8',
    ],
    [
      'amqp.default.jobs',
      { attributes: { n: '1e40' }, attributeTypes: { n: 'float' } },
      'not of the type float',
    ],
    [
      'amqp.default.jobs',
      { attributes: { n: '1' }, attributeTypes: { n: 'Number' } },
      'The types are: string,',
    ],
    ['amqp.default.jobs', { properties: { priority: 'high' } }, 'priority must be a whole number'],
    ['amqp.default.jobs', { properties: { expiration: 'soon' } }, 'invalid expiration'],
  ])('is refused by %s, also in a dry run, for %j', async (channel, fields, reason) => {
    for (const dryRun of [true, false])
      await expect(
        new AdminApi(server()).call('POST', `queues/${channel}/publish`, { body: 'hi', dryRun, ...fields }),
      ).rejects.toThrow(new RegExp(`^400 .*${reason}`, 'i'));
  });
});
