import { once } from 'node:events';
import { connectAsync } from 'mqtt';
import { generate, parser, type IConnectPacket, type IPublishPacket } from 'mqtt-packet';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import { useServer } from '../../support/broker/server.ts';
import { persistent, RawMqtt, unique } from '../../support/protocol-helpers/mqtt-wire.ts';

const server = useServer({
  connectors: ['mqtt'],
  config: { connectors: { mqtt: { capabilities: { receiveMaximum: 5, maxKeepAliveSeconds: 600 } } } },
});
const port = (): number => server().address('mqtt').port;
const open = (options?: Partial<IConnectPacket>): Promise<RawMqtt> => RawMqtt.open(port(), options);
const hex = (text: string): Buffer => Buffer.from(text.replaceAll(' ', ''), 'hex');

describe('MQTT.js', () => {
  it.each([
    ['mqtt', 'mqtt', 4],
    ['mqtt', 'mqtt', 5],
    ['ws', 'mqtt-ws', 4],
    ['ws', 'mqtt-ws', 5],
  ] as const)(
    'exchanges small and large messages of every QoS in order over %s (%s), level %i',
    async (scheme, listener, protocolVersion) => {
      const client = await connectAsync(`${scheme}://127.0.0.1:${server().address(listener).port}/mqtt`, {
        protocolVersion,
        reconnectPeriod: 0,
      });
      onTestFinished(() => client.endAsync(true));
      const topic = unique('js');
      const got: string[] = [];
      client.on('message', (_, payload, { qos }) => got.push(`${qos} ${payload.length}`));
      await client.subscribeAsync(`${topic}/#`, { qos: 2 });
      const sizes = [0, 1, 200, 300_000];
      for (const qos of [0, 1, 2] as const)
        await Promise.all(sizes.map((size) => client.publishAsync(topic, Buffer.alloc(size), { qos })));
      await expect.poll(() => got).toEqual([0, 1, 2].flatMap((qos) => sizes.map((size) => `${qos} ${size}`)));
    },
  );

  // Paho's C client leaves the further packets of a message unread until more data arrives.
  it('sends each packet in a WebSocket message of its own', async () => {
    const topic = unique('ws');
    const publisher = await open();
    const sizes = [1, 200, 20_000, 1];
    for (const [n, size] of sizes.entries())
      await publisher.publish(`${topic}/${n}`, 'x'.repeat(size), { retain: true });
    const socket = new WebSocket(`ws://127.0.0.1:${server().address('mqtt-ws').port}`, 'mqtt');
    onTestFinished(() => socket.terminate());
    const messages: string[][] = [];
    socket.on('message', (data: Buffer) => {
      const commands: string[] = [];
      parser()
        .on('packet', ({ cmd }) => commands.push(cmd))
        .parse(data);
      messages.push(commands);
    });
    await once(socket, 'open');
    socket.send(generate({ cmd: 'connect', clientId: topic }));
    socket.send(
      generate({ cmd: 'subscribe', messageId: 1, subscriptions: [{ topic: `${topic}/#`, qos: 0 }] }),
    );
    await expect.poll(() => messages.flat()).toHaveLength(2 + sizes.length);
    expect(messages).toEqual([['connack'], ['suback'], ...sizes.map(() => ['publish'])]);
  });

  it('refuses a WebSocket from a page of another site, and a plain request', async () => {
    const address = `127.0.0.1:${server().address('mqtt-ws').port}`;
    const socket = new WebSocket(`ws://${address}`, 'mqtt', { origin: 'https://example.com' });
    expect(String(await new Promise((resolve) => socket.on('error', resolve)))).toContain('403');
    expect((await fetch(`http://${address}`)).status).toBe(426);
  });
});

describe('topics', () => {
  it.each(
    ['a.b/c d', '/', 'x//y/', '*;>%', '~state', '$app/é', 'end.', 'l/'.repeat(30_000)].map((one) => [
      one.slice(0, 12),
      one,
    ]),
  )('carries %s unchanged', async (_, topic) => {
    const [subscriber, publisher] = [await open(), await open()];
    await subscriber.subscribe(topic);
    await publisher.publish(topic, 'hello');
    await subscriber.receive({ topic, payload: 'hello' });
  });

  it('says when no subscription matches, and keeps wildcards away from $', async () => {
    const [subscriber, publisher] = [await open(), await open()];
    await subscriber.subscribe('+/dollar');
    expect(await publisher.publish('$x/dollar', '')).toBe(0x10);
    expect(await publisher.publish('x/dollar', '')).toBe(0);
  });

  it('sends one copy for overlapping subscriptions, with the highest QoS and all identifiers', async () => {
    const [subscriber, publisher, topic] = [await open(), await open(), unique('t')];
    await subscriber.subscribe(`${topic}/#`, { qos: 0 }, 7);
    await subscriber.subscribe(`${topic}/+`, { qos: 1 }, 300);
    await publisher.publish(`${topic}/a`, 'once', { qos: 2 });
    const { properties } = await subscriber.receive({ qos: 1 });
    expect(new Set(properties?.subscriptionIdentifier as number[])).toEqual(new Set([7, 300]));
    expect(await subscriber.rest()).toEqual([]);
  });

  it('honours No Local', async () => {
    const [client, topic] = [await open(), unique('t')];
    await client.subscribe(topic, { nl: true });
    await client.publish(topic, 'own');
    await (await open()).publish(topic, 'other');
    await client.receive({ payload: 'other' });
  });

  it.each([0, 1])('forwards the properties byte for byte with QoS %i', async (qos) => {
    const [subscriber, publisher] = [await open(), await open()];
    await subscriber.subscribe('p', { qos: qos as 0 });
    const chunks: Buffer[] = [];
    subscriber.socket.on('data', (chunk: Buffer) => chunks.push(chunk));
    // b=1, a=2, b=3, a response topic and correlation data.
    const properties = '26 0001 62 0001 31  26 0001 61 0001 32  26 0001 62 0001 33  08 0001 72  09 0001 ff';
    publisher.send(hex(`32 26 0001 70 0001 20 23 0001 ${properties}`));
    await subscriber.receive({ topic: 'p' });
    expect(Buffer.concat(chunks).subarray(-30)).toEqual(hex(`1d ${properties}`));
  });

  it('uses topic aliases in both directions', async () => {
    const [subscriber, publisher, topic] = [
      await open({ properties: { topicAliasMaximum: 1 } }),
      await open(),
      unique('t'),
    ];
    await subscriber.subscribe(`${topic}/#`);
    await publisher.publish(topic, '1', { properties: { topicAlias: 3 } });
    await publisher.publish('', '2', { properties: { topicAlias: 3 } });
    await publisher.publish(`${topic}/b`, '3');
    await subscriber.receive({ topic, properties: { topicAlias: 1 } });
    await subscriber.receive({ topic: '', payload: '2', properties: { topicAlias: 1 } });
    expect((await subscriber.receive({ topic: `${topic}/b` })).properties).toBeUndefined();
  });
});

describe('retained messages', () => {
  it('go to wildcards with the flag, are replaced, and are deleted by an empty payload', async () => {
    const [publisher, topic] = [await open(), unique('r')];
    for (const [level, payload] of [
      ['a', 'old'],
      ['a', 'new'],
      ['b', 'gone'],
      ['b', ''],
      ['c/d', 'deep'],
    ] as const)
      await publisher.publish(`${topic}/${level}`, payload, { retain: true });
    for (const qos of [0, 1] as const) {
      const subscriber = await open({ protocolVersion: 4 });
      await subscriber.subscribe(`${topic}/+`, { qos });
      await subscriber.receive({ topic: `${topic}/a`, payload: 'new', retain: true, qos });
      expect(await subscriber.rest()).toEqual([]);
    }
  });

  it('follow Retain Handling and Retain As Published', async () => {
    const [subscriber, publisher, topic] = [await open(), await open(), unique('r')];
    await publisher.publish(topic, 'kept', { retain: true });
    await subscriber.subscribe(topic, { rh: 1 });
    await subscriber.receive({ retain: true });
    for (const rh of [1, 2]) await subscriber.subscribe(topic, { rh });
    await publisher.publish(topic, 'live', { retain: true });
    await subscriber.receive({ payload: 'live', retain: false });
    await subscriber.subscribe(topic, { rh: 2, rap: true });
    await publisher.publish(topic, 'flagged', { retain: true });
    await subscriber.receive({ payload: 'flagged', retain: true });
  });
});

describe('sessions', () => {
  it('resends in order with the same identifiers, and a PUBREL in place of a received message', async () => {
    const [id, topic, publisher] = [unique('s'), unique('t'), await open()];
    const first = await open(persistent(id));
    await first.subscribe(topic, { qos: 2 });
    for (const qos of [1, 2, 2] as const) await publisher.publish(topic, 'sent', { qos });
    for (const messageId of [1, 2, 3]) await first.expect({ messageId, dup: false });
    first.send({ cmd: 'pubrec', messageId: 2 });
    await first.expect({ cmd: 'pubrel' });
    await first.drop();
    await publisher.publish(topic, 'offline');
    const second = await open(persistent(id));
    expect(second.connack).toMatchObject({ sessionPresent: true });
    await second.expect({ cmd: 'pubrel', messageId: 2 });
    for (const messageId of [1, 3]) await second.expect({ cmd: 'publish', messageId, dup: true });
    await second.expect({ payload: 'offline', dup: false });
  });

  it('passes a repeated QoS 2 message on once, also after a reconnection', async () => {
    const [id, topic, subscriber] = [unique('s'), unique('t'), await open()];
    await subscriber.subscribe(topic);
    const first = await open(persistent(id));
    const packet = first.publishOf(topic, 'once', { qos: 2, messageId: 9 });
    first.send(packet, { ...packet, dup: true });
    for (let i = 0; i < 2; i++) await first.expect({ cmd: 'pubrec', reasonCode: 0 });
    await (await open(persistent(id))).publish(topic, 'once', { qos: 2, messageId: 9, dup: true });
    await (await open(persistent(id))).publish(topic, 'next', { qos: 2, messageId: 9 });
    for (const payload of ['once', 'next']) await subscriber.receive({ payload });
  });

  it('closes the earlier connection, and Clean Start discards the session', async () => {
    const [id, topic] = [unique('s'), unique('t')];
    const first = await open(persistent(id));
    await first.subscribe(topic);
    await (await open()).publish(topic, 'old');
    await first.expect({ payload: 'old' });
    const second = await open({ ...persistent(id), clean: true });
    await first.expect({ cmd: 'disconnect', reasonCode: 0x8e });
    expect(second.connack).toMatchObject({ sessionPresent: false });
    await second.subscribe(topic);
    await (await open()).publish(topic, 'new');
    await second.expect({ payload: 'new', messageId: 1 });
  });

  it("keeps to the client's Receive Maximum and Maximum Packet Size", async () => {
    const [publisher, topic] = [await open(), unique('t')];
    const subscriber = await open({ properties: { receiveMaximum: 1, maximumPacketSize: 100 } });
    await subscriber.subscribe(topic, { qos: 2 });
    for (const payload of ['first', 'x'.repeat(100), 'last'])
      await publisher.publish(topic, payload, { qos: 2 });
    const { messageId = 0 } = await subscriber.expect({ payload: 'first' });
    subscriber.send({ cmd: 'pubrec', messageId });
    expect(await subscriber.rest()).toMatchObject([{ cmd: 'pubrel' }]);
    subscriber.send({ cmd: 'pubcomp', messageId });
    await subscriber.receive({ payload: 'last' });
  });

  it('assigns a client id and shortens a keep-alive', async () => {
    const { connack } = await open({ clientId: '', keepalive: 601 });
    expect(connack?.properties).toMatchObject({
      assignedClientIdentifier: expect.stringMatching(/./),
      serverKeepAlive: 600,
    });
  });
});

describe('wills', () => {
  it('are published unless the client disconnects normally', async () => {
    const [subscriber, topic] = [await open(), unique('w')];
    await subscriber.subscribe(topic);
    const withWill = (payload: string) => open({ will: { topic, payload: Buffer.from(payload), qos: 1 } });
    await (await withWill('normal')).disconnect();
    await (await withWill('asked')).disconnect({ reasonCode: 4 });
    (await withWill('lost')).socket.destroy();
    for (const payload of ['asked', 'lost']) await subscriber.receive({ payload });
  });

  it('are discarded by a DISCONNECT that came just before the socket closed', async () => {
    const [subscriber, topic, client] = [await open(), unique('w'), new RawMqtt(port())];
    await subscriber.subscribe(topic);
    const will = { topic, payload: Buffer.from('will'), qos: 1 } as const;
    client.send(
      { cmd: 'connect', protocolVersion: 5, clientId: unique('c'), will },
      client.publishOf(topic, 'last'),
      { cmd: 'disconnect' },
    );
    client.socket.end();
    await subscriber.receive({ payload: 'last' });
    await (await open()).publish(topic, 'later');
    await subscriber.receive({ payload: 'later' });
  });
});

describe('shared subscriptions', () => {
  it.each([0, 1, 2] as const)('give each message to one member with QoS %i', async (qos) => {
    const [one, other, publisher, topic] = [await open(), await open(), await open(), unique('t')];
    for (const member of [one, other]) await member.subscribe(`$share/g/${topic}`, { qos });
    for (let i = 0; i < 4; i++) await publisher.publish(topic, String(i), { qos: 2 });
    const got: IPublishPacket[] = [];
    for (const member of [one, other, one, other]) got.push(await member.expect({ qos }));
    expect(got.map(({ payload }) => String(payload)).sort()).toEqual(['0', '1', '2', '3']);
  });

  it('hand QoS 1 to another member when a connection ends, and keep QoS 2 for the same session', async () => {
    const [id, topic, publisher, other] = [unique('s'), unique('t'), await open(), await open()];
    const first = await open(persistent(id));
    await first.subscribe(`$share/g/${topic}`, { qos: 2 });
    for (const qos of [1, 2] as const) await publisher.publish(topic, 'work', { qos });
    for (const qos of [1, 2]) await first.expect({ qos });
    await other.subscribe(`$share/g/${topic}`, { qos: 2 });
    await first.drop();
    await other.receive({ qos: 1 });
    await (await open(persistent(id))).receive({ qos: 2, dup: true });
  });
});

describe('violations', () => {
  it.each([
    ['a wildcard in a topic', '30 04 0001 23 00', 0x82],
    ['an empty topic', '30 03 0000 00', 0x82],
    ['invalid UTF-8', '30 04 0001 ff 00', 0x81],
    ['a null character', '30 04 0001 00 00', 0x81],
    ['QoS 3', '36 06 0001 61 0001 00', 0x81],
    ['packet identifier 0', '32 06 0001 61 0000 00', 0x82],
    ['a property twice', '30 08 0001 61 04 0100 0100', 0x82],
    ['a property of another packet', '30 07 0001 61 03 21 0001', 0x81],
    ['topic alias 0', '30 07 0001 61 03 23 0000', 0x94],
    ['an alias that was not set', '30 06 0000 03 23 0001', 0x82],
    ['a misplaced wildcard', '82 08 0001 00 0002 2361 00', 0x81],
    ['wrong flags', 'c1 00', 0x81],
    ['a length that is not the shortest', 'c0 80 00', 0x81],
    ['a second CONNECT', '10 0d 0004 4d515454 05 02 0000 00 0000', 0x82],
    ['a late session expiry', 'e0 07 00 05 11 00000001', 0x82],
    ['too large a packet', '30 ff ff ff 7f', 0x95],
  ])('%s ends only that connection', async (_, bytes, reasonCode) => {
    const [client, old, other] = [await open(), await open({ protocolVersion: 4 }), await open()];
    client.send(hex(bytes));
    await client.expect({ cmd: 'disconnect', reasonCode });
    await Promise.all([client.closed, old.drop()]);
    expect([await old.next(), await other.rest()]).toEqual([undefined, []]);
  });

  it.each([
    [1, ['pubrec']],
    [1, ['pubcomp']],
    [2, ['puback']],
    [2, ['pubcomp']],
    [2, ['pubrec', 'puback']],
  ] as const)('ends a client that answers QoS %i with %j', async (qos, answers) => {
    const [client, publisher, topic] = [await open(), await open(), unique('answers')];
    await client.subscribe(topic, { qos });
    await publisher.publish(topic, '', { qos });
    const { messageId = 0 } = await client.expect({ cmd: 'publish' });
    client.send(...answers.map((cmd) => ({ cmd, messageId })), { cmd: 'pingreq' });
    if (answers.length > 1) await client.expect({ cmd: 'pubrel' });
    await client.expect({ cmd: 'disconnect', reasonCode: 0x82 });
  });

  it('refuses a client whose Maximum Packet Size has no room for the CONNACK, and leaves its session', async () => {
    const clientId = unique('tiny');
    const earlier = await open({ clientId });
    const { connack } = await open({ clientId, properties: { maximumPacketSize: 5 } });
    expect([connack?.reasonCode, await earlier.rest()]).toEqual([0x95, []]);
  });

  it('ends a client that exceeds the Receive Maximum', async () => {
    const client = await open();
    client.send(...Array.from({ length: 6 }, () => client.publishOf('quota', '', { qos: 2 })));
    for (let i = 0; i < 5; i++) await client.expect({ cmd: 'pubrec' });
    await client.expect({ cmd: 'disconnect', reasonCode: 0x93 });
  });

  it.each([
    [4, '10 0c 0004 4d515454 06 02 0000 0000', { returnCode: 1 }],
    [4, '10 0c 0004 4d515454 04 00 0000 0000', { returnCode: 2 }],
    [5, '10 0d 0004 4d515454 05 03 0000 00 0000', { reasonCode: 0x81 }],
    [5, '10 11 0004 4d515454 05 02 0000 04 15 0001 78 0000', { reasonCode: 0x8c }],
  ])('refuses a CONNECT of level %i: %s', async (version, bytes, refusal) => {
    const client = new RawMqtt(port(), version);
    client.send(hex(bytes));
    await client.expect({ cmd: 'connack', ...refusal });
    await client.closed;
  });
});
