import { once } from 'node:events';
import rhea from 'rhea';
import { describe, expect, it, onTestFinished } from 'vitest';
import { RELEASED } from '../../../src/transport/amqp10/delivery-state.ts';
import { encodeMessage, type MessageParts } from '../../../src/transport/amqp10/message/build.ts';
import { as, NULL, of } from '../../../src/transport/amqp10/types/value.ts';
import { startServer, useServer } from '../../support/broker/server.ts';
import {
  data,
  decodeMessage,
  LinkClient,
  type LinkOptions,
  type Received,
} from '../../support/protocol-helpers/amqp10-links.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';

const server = useServer({
  connectors: ['native', 'amqp'],
  config: {
    connectors: {
      amqp10: { enable: true, rpcMaxPending: 2, maxMessageSize: 100_000, maxUnsettledPerLink: 4 },
    },
  },
});

async function connect(containerId = 'test'): Promise<LinkClient> {
  const client = await LinkClient.connect(server().address('amqp').port, { containerId });
  onTestFinished(() => client.close());
  return client;
}

function native(): NativeClient {
  const client = new NativeClient(`127.0.0.1:${server().address('native-grpc').port}`);
  onTestFinished(() => client.close());
  return client;
}

const texts = (messages: readonly Received[]) => messages.map(({ text }) => text);
const sized = (size: number): MessageParts => ({
  applicationProperties: { size: of.int(size) },
  body: data(String(size)),
});
const selector = (text: string): LinkOptions => ({
  filter: new Map([['jms-selector', of.described('apache.org:selector-filter:string', of.string(text))]]),
});
const start = (position: string): LinkOptions => ({
  properties: { 'x-opt-kubemq-start': of.string(position) },
});
const rejected = (condition: string) => ({ kind: 'rejected', error: { condition: `amqp:${condition}` } });

describe('queues/', () => {
  it('keeps the sections and the types of a message', async () => {
    const client = await connect();
    const values = [
      NULL,
      of.ubyte(1),
      of.long(2n ** 62n),
      of.ulong(3),
      of.double(NaN),
      of.symbol('s'),
      of.timestamp(1_001),
      of.binary(Buffer.from([0])),
    ];
    const [sender, receiver] = [await client.sender('queues/types'), await client.receiver('queues/types')];
    for (const value of [of.string('é'), of.binary(Buffer.from([1])), of.list(values)]) {
      const payload = encodeMessage({
        header: { durable: true, priority: 2, ttlMs: 600_000 },
        messageAnnotations: { 'x-own': of.list(values) },
        properties: {
          messageId: of.ulong(7),
          userId: Buffer.from('u'),
          subject: 's',
          creationTime: 1_001,
          groupSequence: 2,
        },
        applicationProperties: new Map(values.map((one, index) => [String(index), one])),
        body: { kind: 'value', value },
        footer: { 'x-check': of.int(1) },
      });
      await sender.send(payload);
      const { sections, header, annotations } = (await receiver.take(1))[0]!;
      const sent = decodeMessage(payload);
      expect([sections.bare, sections.footer, annotations]).toEqual([
        sent.sections.bare,
        sent.sections.footer,
        sent.annotations,
      ]);
      expect(header).toEqual({ ...sent.header, firstAcquirer: true, deliveryCount: 0 });
    }
  });

  it('shares its messages with the native API', async () => {
    const [client, grpc] = [await connect(), native()];
    await (
      await client.sender('queues/shared')
    ).send({ ...sized(3), properties: { messageId: of.string('one') } });
    const stream = grpc.downstream();
    const [message] = (await stream.get('shared', { MaxItems: 1, AutoAck: true })).Messages;
    stream.cancel();
    expect(message).toMatchObject({
      MessageID: 'one',
      Body: Buffer.from('3'),
      Tags: { size: '3', 'amqp10.message_id': 'one' },
    });
    expect(JSON.parse(message!.Metadata)).toEqual({
      amqp10: { props: { message_id: 'one' }, app: { size: { $i32: 3 } }, body_section: 'data' },
    });
    const Metadata = '{"amqp10":{"app":{"size":{"$u8":300}}}}';
    await grpc.send({
      Channel: 'shared',
      MessageID: 'two',
      Body: Buffer.from('b'),
      Tags: { size: '300' },
      Metadata,
    });
    const [foreign] = await (await client.receiver('queues/shared')).take(1);
    expect(foreign).toMatchObject({ text: 'b', properties: { messageId: of.string('two') } });
    expect(Object.fromEntries(foreign!.applicationProperties)).toEqual({
      size: of.string('300'),
      'x-kubemq-metadata': of.string(Metadata),
    });
  });

  it('removes accepted and rejected messages, and requeues released and abandoned ones', async () => {
    const client = await connect();
    const [sender, first] = [
      await client.sender('queues/outcomes'),
      await client.receiver('queues/outcomes'),
    ];
    for (const text of ['accepted', 'rejected', 'released', 'abandoned']) await sender.send(text);
    const [accepted, refused, released] = await first.take(4);
    accepted?.settle();
    refused?.settle({ kind: 'rejected' });
    released?.settle(RELEASED);
    await first.close();
    const second = await client.receiver('queues/outcomes', { isSettled: true });
    const again = await second.take(2);
    expect(again.map(({ text, header }) => `${text} ${header.deliveryCount}`).sort()).toEqual([
      'abandoned 1',
      'released 1',
    ]);
    await second.close();
    expect(await (await client.receiver('queues/outcomes')).drain()).toEqual([]);
  });

  it('keeps to the limit on unsettled messages', async () => {
    const client = await connect();
    const [sender, receiver] = [await client.sender('queues/window'), await client.receiver('queues/window')];
    for (const text of '12345') await sender.send(text);
    const first = await receiver.drain();
    expect(texts(first)).toEqual(['1', '2', '3', '4']);
    first[0]?.settle();
    expect(texts(await receiver.take(1))).toEqual(['5']);
  });

  it('rejects what it cannot store, and keeps the link', async () => {
    const sender = await (await connect()).sender('queues/refusals');
    expect(await sender.send({ body: { kind: 'sequence', sequences: [[]] } })).toMatchObject(
      rejected('not-implemented'),
    );
    expect(await sender.send('x'.repeat(100_001))).toMatchObject(rejected('link:message-size-exceeded'));
    expect(await sender.send(Buffer.from('junk'))).toMatchObject(rejected('decode-error'));
    const eternal = { header: { ttlMs: 0xffff_ffff }, body: data('m') };
    expect(await sender.send(eternal)).toMatchObject(rejected('invalid-field'));
    expect(await sender.send('')).toEqual({ kind: 'accepted' });
  });
});

describe('a receiver is refused', () => {
  it.each<[string, LinkOptions, string]>([
    ['queues/', {}, 'not-found'],
    ['queues/a b', {}, 'not-found'],
    ['events/a.*', {}, 'not-found'],
    ['events/a:b', {}, 'not-found'],
    [`events/${'a'.repeat(256)}`, {}, 'not-found'],
    ['_amqp10.tmp.other', {}, 'not-found'],
    ['responses/a', {}, 'not-allowed'],
    ['queues/a', selector('a = 1'), 'not-implemented'],
    ['queues/a', { distributionMode: 'copy' }, 'invalid-field'],
    ['events/a', selector('a ='), 'invalid-field'],
    ['events-store/a', start('sequence:abc'), 'invalid-field'],
  ])('case %#', async (address, options, condition) => {
    await expect((await connect()).receiver(address, options)).rejects.toThrow(`link amqp:${condition}`);
  });
});

describe('events/', () => {
  it('reaches every subscriber that selects it, and one member of a group', async () => {
    const client = await connect();
    const group = { properties: { 'x-opt-kubemq-group': of.string('workers') } };
    const [all, large, ...members] = await Promise.all(
      [{}, selector('size > 2'), group, group].map((one) => client.receiver('events/sizes', one)),
    );
    const sender = await client.sender('/events/sizes');
    for (const size of [1, 2, 3, 4]) await sender.send(sized(size));
    expect(texts(await all!.take(4))).toEqual(['1', '2', '3', '4']);
    expect(texts(await large!.drain())).toEqual(['3', '4']);
    expect(large?.answer?.source?.filter?.has('jms-selector')).toBe(true);
    expect([...texts(await members[0]!.drain()), ...texts(await members[1]!.drain())].sort()).toEqual([
      '1',
      '2',
      '3',
      '4',
    ]);
  });
});

describe('events-store/', () => {
  it('starts where the link says', async () => {
    const client = await connect();
    const sender = await client.sender('events-store/positions');
    for (const text of '123') await sender.send(text);
    const firsts = {
      first: '1',
      last: '3',
      'sequence:2': '2',
      'time:2001-01-01T00:00:00Z': '1',
      'time-delta:3600': '1',
    };
    for (const [position, text] of Object.entries(firsts))
      expect(
        texts(await (await client.receiver('events-store/positions', start(position))).take(1)),
        position,
      ).toEqual([text]);
    const fresh = await client.receiver('events-store/positions');
    await sender.send('4');
    expect(texts(await fresh.take(1))).toEqual(['4']);
  });

  it('resumes a durable subscription, which one link can have at a time', async () => {
    const durable = { name: 'audit', expiryPolicy: 'never' };
    const [first, second] = [await connect('same'), await connect('same')];
    const receiver = await first.receiver('events-store/durable', durable);
    await expect(second.receiver('events-store/durable', durable)).rejects.toThrow('amqp:not-allowed');
    const sender = await second.sender('events-store/durable');
    await sender.send('seen');
    await receiver.take(1);
    await sender.send('without credit');
    await receiver.close();
    await sender.send('missed');
    expect(texts(await (await second.receiver('events-store/durable', durable)).take(2))).toEqual([
      'without credit',
      'missed',
    ]);
  });
});

describe('commands/ and queries/', () => {
  async function pair(address: string) {
    const [requester, responder] = [await connect(), await connect()];
    const requests = (await responder.receiver(address)).grant(10);
    // The relay is the responder's first link without a name, and finds this dialect by each message's `to`.
    const relay = await responder.sender(undefined);
    const replies = (await requester.receiver(undefined, { dynamic: true })).grant(10);
    const sender = await requester.sender(address);
    const ask = (id: string, ttlMs?: number, replyTo = replies.answer?.source?.address) =>
      sender.send({ header: { ttlMs }, properties: { messageId: of.string(id), replyTo }, body: data(id) });
    const answer = async (parts: MessageParts = {}) => {
      const { properties, text } = await requests.next();
      await relay.send({ ...parts, properties: { to: properties.replyTo }, body: data(`re ${text}`) });
    };
    return { ask, answer, replies };
  }
  const outcomeOf = ({ properties, applicationProperties: fields }: Received) => [
    as.text(properties.correlationId),
    as.boolean(fields.get('x-opt-kubemq-executed')),
    as.text(fields.get('x-opt-kubemq-error')),
  ];

  it.each(['commands/mixed', 'queries/mixed'])(
    'leaves a request of %s for its receiver to settle',
    async (source) => {
      const { port } = server().address('amqp');
      const connection = rhea.create_container().connect({ host: '127.0.0.1', port, reconnect: false });
      onTestFinished(() => connection.on('disconnected', () => undefined).close());
      const receiver = connection.open_receiver({ source, autoaccept: false });
      await once(receiver, 'receiver_open');
      const requester = await connect();
      const replyTo = (await requester.receiver(undefined, { dynamic: true })).answer?.source?.address;
      const received = once(receiver, 'message');
      await (
        await requester.sender(source)
      ).send({ properties: { messageId: of.string('m'), replyTo }, body: data('m') });
      expect((await received)[0].delivery.remote_settled).toBe(false);
    },
  );

  it('always answers a command, even one that times out', async () => {
    const { ask, answer, replies } = await pair('commands/run');
    await ask('good');
    await answer();
    expect(outcomeOf(await replies.next())).toEqual(['good', true, undefined]);
    await ask('bad');
    await answer({ applicationProperties: { 'x-opt-kubemq-error': of.string('no') } });
    expect(outcomeOf(await replies.next())).toEqual(['bad', false, 'no']);
    await ask('late', 1);
    expect(outcomeOf(await replies.next())).toEqual(['late', false, expect.stringMatching(/timeout/i)]);
  });

  it('answers a query with its body alone, and bounds the requests that wait', async () => {
    const { ask, answer, replies } = await pair('queries/find');
    await ask('one');
    await ask('two');
    expect(await ask('three')).toMatchObject(rejected('resource-limit-exceeded'));
    await answer();
    const reply = await replies.next();
    expect([reply.text, ...outcomeOf(reply)]).toEqual(['re one', 'one', undefined, undefined]);
  });

  it("refuses another connection's node as the reply address", async () => {
    const [own, other] = [await pair('queries/own'), await pair('queries/other')];
    expect(await own.ask('a', undefined, other.replies.answer?.source?.address)).toMatchObject(
      rejected('not-allowed'),
    );
  });

  it('lets a native client ask a responder', async () => {
    const { answer } = await pair('queries/mixed');
    const asking = native().ask({ Channel: 'mixed', Body: Buffer.from('native') });
    await answer();
    expect(await asking).toMatchObject({ Executed: true, Body: Buffer.from('re native') });
  });
});

it('keeps a connection open at a stop until a consumer on another has settled what it holds', async () => {
  const config = { connectors: { amqp10: { enable: true } } };
  const running = await startServer({ connectors: ['native', 'amqp'], alone: true, config });
  onTestFinished(() => running.stop(0));
  const open = () => LinkClient.connect(running.address('amqp').port);
  const [sender, receiver] = [
    await (await open()).sender('queues/a'),
    await (await open()).receiver('queues/a'),
  ];
  await sender.send('original');
  const held = await receiver.grant(10).next();
  const stopped = running.stop();
  for (const copy of ['a', 'b', 'c']) expect(await sender.send(copy)).toMatchObject({ kind: 'accepted' });
  expect(await receiver.drain()).toEqual([]);
  held.settle();
  await stopped;
});
