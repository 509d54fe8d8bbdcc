import { describe, expect, it } from 'vitest';
import type { Json } from '../../../src/ops/api/responses/json.ts';
import { cli, KafkaAdminApi } from './admin-support.ts';
import { ORDERS, PATIENT, startKafkaKit } from './kit-rig.ts';
import { avroOf, ORDER, ORDER_KEY, prefixed, produceTo, register, startWithSchemas } from './schema-rig.ts';

const PAID = { order: 'A-101', total: 1234, state: 'PAID' };
const PAID_JSON = JSON.stringify(PAID);
const PROTO = 'syntax = "proto3"; message Other { bool no = 9; } message Order { string order = 1; }';
const WITH_ANY = `syntax = "proto3"; import "google/protobuf/any.proto";
  message Event { google.protobuf.Any data = 1; } message Paid { string order = 1; }`;
const ANY_PAID = '\x00\x0a\x0c\x0a\x05/Paid\x12\x03\x0a\x01A';
const NOW = { channel: ORDERS, timeoutMs: 0 };

describe('waits and traces', () => {
  it('see the values of every format, with a prefix or a header', async () => {
    const mq = await startKafkaKit();
    const [url, send] = [mq.env['SCHEMA_REGISTRY_URL']!, await mq.producer()];
    const avro = await register(url, 'avro', ORDER);
    const proto = await register(url, 'proto', PROTO, { schemaType: 'PROTOBUF' });
    const json = await register(url, 'json', { type: 'object' }, { schemaType: 'JSON' });
    const withHeader = (header: Buffer, value: Buffer | string) => ({
      value,
      headers: { __value_schema_id: header },
    });
    await send(
      { value: prefixed(avro.id, avroOf(ORDER, { ...PAID, order: '1' })) },
      withHeader(avro.header, avroOf(ORDER, { ...PAID, order: '2' })),
      { value: prefixed(proto.id, '\x02\x02\x0a\x013') },
      { value: prefixed(proto.id, '\x0a\x014') },
      withHeader(Buffer.concat([proto.header, Buffer.of(2, 2)]), '\x0a\x015'),
      { value: prefixed(json.id, '{"order":"6"}') },
      withHeader(json.header, '{"order":"7"}'),
    );
    const encodings = [];
    for (const order of '1234567')
      encodings.push(
        (await mq.waitForMessage({ channel: ORDERS, body: { order }, ...PATIENT })).decoded?.encodings[0],
      );
    expect(encodings.join()).toBe(
      'Avro,Avro,protobuf,protobuf,protobuf,Schema Registry JSON,Schema Registry JSON',
    );
    await mq.expectNoMessage({ ...NOW, body: { order: '8' } });
    await expect(mq.expectNoMessage({ ...NOW, text: 'PAID' })).rejects.toThrow('Expected no message');
    await expect(mq.waitForMessage({ ...NOW, body: { order: '8' } })).rejects.toThrow(
      'body.order is "5", not "8"',
    );
    expect((await mq.trace('PAID')).messages).toHaveLength(2);
  });

  it('match an Any in both forms, and cannot know about one of an unknown type', async () => {
    const mq = await startKafkaKit();
    const { id } = await register(mq.env['SCHEMA_REGISTRY_URL']!, 'any', WITH_ANY, {
      schemaType: 'PROTOBUF',
    });
    const send = await mq.producer();
    await send({ value: prefixed(id, ANY_PAID) });
    for (const data of [{ '@type': '/Paid', order: 'A' }, { type_url: '/Paid' }])
      await mq.waitForMessage({ channel: ORDERS, body: { data }, ...PATIENT });
    const other = { ...NOW, body: { data: { order: 'B' } } };
    await mq.expectNoMessage(other);
    await send({ value: prefixed(id, ANY_PAID.replace('Paid', 'Lost')) });
    await mq.waitForMessage({ channel: ORDERS, count: 2, ...PATIENT });
    await expect(mq.expectNoMessage(other)).rejects.toThrow('Cannot know');
  });

  it('see keys, also of a tombstone', async () => {
    const mq = await startKafkaKit();
    const [url, send] = [mq.env['SCHEMA_REGISTRY_URL']!, await mq.producer()];
    const [text, shop] = [await register(url, 'text', '"string"'), await register(url, 'shop', ORDER_KEY)];
    await send(
      { key: prefixed(text.id, avroOf('string', 'A-1011')), value: 'plain' },
      { key: prefixed(shop.id, avroOf(ORDER_KEY, { shop: 7654321 })), value: null },
      {
        key: avroOf(ORDER_KEY, { shop: 7654322 }),
        value: 'plain',
        headers: { __key_schema_id: shop.header },
      },
    );
    const keyOf = async (attributes: object) =>
      (await mq.waitForMessage({ channel: ORDERS, attributes, ...PATIENT })).decodedKey;
    expect(await keyOf({ key: 'A-1011' })).toEqual({ encoding: 'Avro', text: 'A-1011', json: 'A-1011' });
    expect(await keyOf({ 'key.shop': 7654321 })).toMatchObject({ json: { shop: 7654321 } });
    expect(await keyOf({ 'key.shop': 7654322 })).toMatchObject({ text: '{"shop":7654322}' });
    await mq.expectNoMessage({ ...NOW, attributes: { key: 'A-101' } });
    await mq.expectNoMessage({ ...NOW, attributes: { 'key.shop': 1 } });
    expect((await mq.trace('7654321')).messages).toHaveLength(1);
  });

  it('cannot know about a condition in another JSON form', async () => {
    const mq = await startKafkaKit();
    const [url, send] = [mq.env['SCHEMA_REGISTRY_URL']!, await mq.producer()];
    const price = `syntax = "proto3"; import "google/protobuf/timestamp.proto"; enum State { NEW = 0; }
      message Price { string order_id = 1; int64 cents = 2; google.protobuf.Timestamp at = 3; State state = 4; }`;
    const fields = [
      { name: 'note', type: ['null', 'string'] },
      { name: 'at', type: { type: 'long', logicalType: 'timestamp-millis' } },
    ];
    const note = { type: 'record', name: 'Note', fields };
    const proto = await register(url, 'proto', price, { schemaType: 'PROTOBUF' });
    const avro = await register(url, 'avro', note);
    const data = prefixed(proto.id, Buffer.from('000a01501081808080808080101a020801', 'hex'));
    await send(
      { key: data, value: data },
      { value: prefixed(avro.id, avroOf(note, { note: 'n', at: 2000 })) },
    );
    await mq.waitForMessage({ channel: ORDERS, count: 2, ...PATIENT });
    for (const condition of [
      { body: { orderId: 'P' } },
      { body: { cents: '9007199254740993' } },
      { body: { at: '1970-01-01T00:00:01.000Z' } },
      { body: { order_id: 'P', state: 0 } },
      { body: { note: { string: 'n' } } },
      { body: { at: '1970-01-01T01:00:02+01:00' } },
      { body: { note: 'n', at: 2000 } },
      { attributes: { 'key.orderId': 'P' } },
    ])
      await expect(mq.expectNoMessage({ ...NOW, ...condition }), JSON.stringify(condition)).rejects.toThrow(
        /Cannot know.*another form/,
      );
    for (const condition of [
      { body: { orderId: 'Q' } },
      { body: { orderId: 'P', cents: '9007199254740992' } },
      { body: { at: '1970-01-01T00:00:01.001Z' } },
      { body: { note: { string: 'm' } } },
      { body: { orderId: 'P' }, text: 'other' },
      { attributes: { 'key.orderId': 'Q' } },
      { attributes: { 'key.orderId': 'P' }, body: { order_id: 'Q' } },
    ])
      await mq.expectNoMessage({ ...NOW, ...condition });
  });

  it('see a key that a route has made the message group, or cannot know', async () => {
    const config = {
      connectors: { aws: { queues: ['json', 'raw'] }, kafka: { topics: ['orders'] } },
      routes: [
        { from: ORDERS, to: 'sqs.json', decode: true },
        { from: ORDERS, to: 'sqs.raw', encode: true },
      ],
    };
    const mq = await startKafkaKit({}, config, ['aws']);
    await register(mq.env['SCHEMA_REGISTRY_URL']!, 'key', ORDER_KEY);
    // The second key is not UTF-8 in Avro.
    for (const [index, shop] of [7, 4711].entries()) {
      const message = { body: '{}', keySchema: { subject: 'key' }, properties: { key: `{"shop":${shop}}` } };
      const { status } = await fetch(`${mq.env['POLYMQ_API']!}/api/v1/queues/${ORDERS}/publish`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(message),
      });
      expect(status).toBe(201);
      const attributes = { 'key.shop': shop };
      await mq.waitForMessage({ channel: 'sqs.json', attributes, ...PATIENT });
      await mq.waitForMessage({ channel: 'sqs.raw', count: index + 1, ...PATIENT });
      await expect(mq.expectNoMessage({ ...NOW, channel: 'sqs.raw', attributes })).rejects.toThrow(
        /Cannot know|Expected no/,
      );
    }
    await mq.expectNoMessage({ ...NOW, channel: 'sqs.json', attributes: { 'key.shop': 8 } });
  });

  it('cannot know about a record that is not decoded', async () => {
    const mq = await startKafkaKit({}, { strict: { enable: true } });
    const send = await mq.producer();
    const { id, header } = await register(mq.env['SCHEMA_REGISTRY_URL']!, 'avro', ORDER);
    const data = avroOf(ORDER, PAID);
    const unknown = Buffer.concat([header.subarray(0, 9), Buffer.alloc(8, 0xff)]);
    const cases = [
      [{ value: prefixed(77, data) }, 'schema 77, which the registry does not have'],
      [{ value: prefixed(id, data.subarray(0, 7)) }, 'the data is truncated'],
      [{ value: '\x0aA-101', headers: { __value_schema_id: unknown } }, 'which the registry does not have'],
    ] as const;
    for (const [message, reason] of cases) {
      await mq.reset({});
      await send(message);
      await mq.waitForMessage({ channel: ORDERS, ...PATIENT });
      for (const condition of [{ body: { total: 1234 } }, { text: 'PAID' }])
        await expect(mq.expectNoMessage({ ...NOW, ...condition })).rejects.toThrow(
          new RegExp(`Cannot know.*${reason}`),
        );
      expect((await mq.trace('PAID')).warnings?.join()).toContain(
        'Only the raw bytes of 1 message were searched',
      );
    }
    await send({ key: prefixed(77, avroOf('long', 42)), value: '' });
    await mq.waitForMessage({ channel: ORDERS, count: 2, ...PATIENT });
    for (const attributes of [{ key: 42 }, { key: 'PAID' }, { 'key.shop': 42 }])
      await expect(mq.expectNoMessage({ ...NOW, attributes })).rejects.toThrow(/Cannot know.*schema 77/);
  });

  it('cannot rule out a text in a record without its schema, and take a key of eight bytes for a long', async () => {
    const mq = await startKafkaKit();
    const send = await mq.producer();
    await send(
      { value: prefixed(77, avroOf(ORDER, PAID)) },
      { key: Buffer.from('0000018bcfe56800', 'hex'), value: '' },
    );
    await mq.waitForMessage({ channel: ORDERS, count: 2, ...PATIENT });
    await expect(mq.expectNoMessage({ ...NOW, text: 'A-102' })).rejects.toThrow(
      /^Cannot know .*schema 77, which the registry does not have/,
    );
    await mq.expectNoMessage({ ...NOW, attributes: { key: 42 } });
  });
});

async function startWithOrders(config = {}) {
  const started = await startWithSchemas({}, config);
  const value = await register(started.registryUrl, 'orders-value', ORDER);
  const key = await register(started.registryUrl, 'orders-key', ORDER_KEY);
  return { ...started, value, key };
}

describe('the command line', () => {
  it('encodes JSON as a serializer does, and shows and searches it decoded', async () => {
    const { running, api, value, key } = await startWithOrders();
    const stop = new AbortController();
    const watch = cli(running, 'tail kafka.orders --watch', {
      signal: stop.signal,
      seen: () => stop.abort(),
    });
    const send = `send kafka.orders ${PAID_JSON} --schema orders-value --key-schema orders-key --property key={"shop":4711}`;
    // The watch has begun when it has shown a record.
    await expect
      .poll(async () => [(await cli(running, send)).error, stop.signal.aborted], { timeout: 60_000 })
      .toEqual(['', true]);
    expect((await watch).out).toContain(`({"shop":4711})  [Avro] ${PAID_JSON}`);
    const [first] = (await api.records('orders')).records;
    expect([Buffer.from(first!.body, 'base64'), Buffer.from(first!.key!, 'base64')]).toEqual([
      prefixed(value.id, avroOf(ORDER, PAID)),
      prefixed(key.id, avroOf(ORDER_KEY, { shop: 4711 })),
    ]);
    for (const line of [
      'peek kafka.orders',
      'search kafka.orders --field total=1234',
      'search kafka.orders --text 4711',
      'peek kafka.orders --record-key {"shop":4711}',
    ])
      expect((await cli(running, line)).out).toMatch(/\{"shop":4711\} +\[Avro\] \{"order":"A-101"/);
    await produceTo(running, { value: prefixed(77, '\x02') });
    expect((await cli(running, 'search kafka.orders --text other')).error).toContain(
      "1 message did not match, but could not be decoded whole. The value names Schema Registry's schema 77",
    );
  });

  it('refuses what does not fit, and lists subjects and versions', async () => {
    const { running, api, registryUrl } = await startWithOrders();
    await register(registryUrl, 'orders-value', { ...ORDER, fields: ORDER.fields.slice(1) });
    const errorOf = async (rest: string) => (await cli(running, `send kafka.orders ${rest}`)).error;
    expect(await errorOf(`${PAID_JSON} --schema orders-value`)).toContain(
      "version 2 of subject 'orders-value': order is not a field of Order",
    );
    expect(await errorOf('text --schema orders-value')).toContain('it is not JSON');
    expect(await errorOf('{} --schema other')).toContain("There is no subject 'other'");
    expect(await errorOf('{} --schema orders-value --schema-version 9')).toContain('has no version 9');
    expect(await errorOf('{} --key-schema orders-key')).toContain('needs the property `key`');
    await api.create('sqs-queue', { name: 'texts' });
    expect(
      (await cli(running, `send sqs.texts ${PAID_JSON} --schema orders-value --schema-version 1`)).error,
    ).toContain('A schema makes the body binary');
    expect(await api.values('orders')).toEqual([]);
    expect(await errorOf(`${PAID_JSON} --schema orders-value --schema-version 1`)).toBe('');
    expect((await cli(running, 'schemas --search VALUE')).out).toMatch(
      /TOPIC\norders-value +AVRO +2 +3 +kafka.orders\n$/,
    );
    expect(JSON.parse((await cli(running, 'schemas orders-value --schema-version 1')).out)).toEqual(ORDER);
    const other = await startWithSchemas({ externalSchemaRegistry: { url: registryUrl } });
    expect((await cli(other.running, 'schemas')).out).toMatch(/orders-value +AVRO +2 +3 /);
  });
});

async function browse(api: KafkaAdminApi, queue: string, count: number) {
  const read = async () => (await api.call<Json<'BrowsePage'>>('GET', `queues/${queue}/browse`)).messages;
  await expect.poll(() => read().catch(() => []), { timeout: 60_000 }).toHaveLength(count);
  return read();
}

describe('a route', () => {
  it('delivers JSON, filters by it, and dead-letters the original of what it cannot decode or deliver', async () => {
    const { running, api, value, key } = await startWithOrders();
    await api.create('sqs-queue', { name: 'orders', attributes: { MaximumMessageSize: '1024' } });
    const filter = { body: { total: [{ numeric: ['>', 100] }] } };
    await api.create('route', { name: 'json', from: ORDERS, to: 'sqs.orders', decode: true, filter });
    const unknown = prefixed(77, avroOf(ORDER, PAID));
    const large = prefixed(value.id, avroOf(ORDER, { ...PAID, order: 'x'.repeat(2000) }));
    await produceTo(
      running,
      {
        key: prefixed(key.id, avroOf(ORDER_KEY, { shop: 7 })),
        value: prefixed(value.id, avroOf(ORDER, PAID)),
      },
      { value: prefixed(value.id, avroOf(ORDER, { ...PAID, total: 1 })) },
      { value: unknown },
      { value: large },
      { value: avroOf(ORDER, PAID), headers: [{ name: '__value_schema_id', value: value.header }] },
      { value: Buffer.from('{"total":101}') },
    );
    const delivered = await browse(api, 'sqs.orders', 3);
    expect(delivered.map(({ body }) => body)).toEqual([PAID_JSON, PAID_JSON, '{"total":101}']);
    expect([delivered[0]?.groupId, delivered[1]?.attributes['__value_schema_id']]).toEqual([
      '{"shop":7}',
      undefined,
    ]);
    const letters = await browse(api, 'routes.json.dead-letters', 2);
    expect(letters.map(({ body }) => Buffer.from(body, 'base64'))).toEqual([unknown, large]);
    expect(letters[0]?.attributes['polymq-reason']).toContain('schema 77, which the registry does not have');
  });

  it("filters by the record's type, and writes standard JSON on request", async () => {
    const { running, api, registryUrl, value } = await startWithOrders();
    const { id } = await register(registryUrl, 'any', WITH_ANY, { schemaType: 'PROTOBUF' });
    await api.create('native-queue', { name: 'out' });
    const attributes = { 'polymq-record-type': 'Event' };
    await api.create('route', {
      from: ORDERS,
      to: 'out',
      decode: true,
      standardJson: true,
      filter: { attributes },
    });
    await produceTo(
      running,
      { value: prefixed(value.id, avroOf(ORDER, PAID)) },
      { value: prefixed(id, ANY_PAID) },
    );
    expect(await browse(api, 'out', 1)).toMatchObject([
      { body: '{"data":{"@type":"/Paid","order":"A"}}', attributes },
    ]);
  });

  it("decodes a key of eight bytes only with its topic's key schema, and keeps binary headers", async () => {
    const { running, api, registryUrl, value, key } = await startWithOrders();
    const other = await register(registryUrl, 'other-key', '"string"');
    await api.create('native-queue', { name: 'out' });
    await api.create('route', { from: ORDERS, to: 'out', decode: true });
    const longs = [prefixed(value.id, '\0\0\0'), prefixed(other.id, '\x04ab'), prefixed(99, '"a"')];
    const headers = [
      { name: '__value_schema_id', value: value.header },
      { name: 'raw', value: Buffer.of(255) },
    ];
    const keys = [...longs, prefixed(key.id, avroOf(ORDER_KEY, { shop: 10_000 }))];
    await produceTo(running, ...keys.map((one) => ({ key: one, value: avroOf(ORDER, PAID), headers })));
    const delivered = await browse(api, 'out', 4);
    expect(delivered.map(({ attributes }) => attributes['polymq-key'])).toEqual([
      ...longs.map(String),
      '{"shop":10000}',
    ]);
    expect(delivered[0]?.attributes['kafka_headers']).toBe('[["raw","/w=="]]');
  });

  it('dead-letters the original if its filter needs a key that it cannot decode', async () => {
    const { running, api, value } = await startWithOrders();
    await api.create('native-queue', { name: 'out' });
    await api.create('route', { name: 'r', from: ORDERS, to: 'out', decode: true, filter: { key: 'shop' } });
    const data = prefixed(value.id, avroOf(ORDER, PAID));
    await produceTo(running, { key: prefixed(99, '\x08shop'), value: data });
    expect(await browse(api, 'routes.r.dead-letters', 1)).toMatchObject([
      {
        body: data.toString('base64'),
        attributes: { 'polymq-reason': expect.stringMatching(/^Cannot tell.*schema 99/) },
      },
    ]);
  });

  it('names `encode` when it dead-letters a tombstone for SQS', async () => {
    const { api } = await startWithOrders();
    await api.create('sqs-queue', { name: 'orders' });
    await api.create('route', { name: 'json', from: ORDERS, to: 'sqs.orders', decode: true });
    await api.call('POST', `queues/${ORDERS}/publish`, {
      body: '',
      properties: { key: 'k', tombstone: 'true' },
    });
    const [letter] = await browse(api, 'routes.json.dead-letters', 1);
    expect(letter?.attributes['polymq-reason']).toMatch(/tombstone.*`encode`/);
  });

  it('without `decode` takes the bytes to another protocol, where they are still shown decoded', async () => {
    const { running, api, value, key } = await startWithOrders();
    await api.create('native-queue', { name: 'copies' });
    await api.create('route', { from: ORDERS, to: 'copies' });
    await api.create('sqs-queue', { name: 'texts' });
    await api.create('route', { from: ORDERS, to: 'sqs.texts', encode: true });
    const headers = [{ name: '__value_schema_id', value: value.header }];
    await produceTo(running, {
      key: prefixed(key.id, avroOf(ORDER_KEY, { shop: 4711 })),
      value: avroOf(ORDER, PAID),
      headers,
    });
    expect((await browse(api, 'copies', 1))[0]?.decoded).toMatchObject({
      body: PAID_JSON,
      key: { text: '{"shop":4711}' },
    });
    expect((await browse(api, 'sqs.texts', 1))[0]?.decoded?.body).toBe(PAID_JSON);
    expect((await cli(running, 'peek sqs.texts')).out).toContain('[Avro]');
    expect((await cli(running, 'search copies --field state=PAID')).out).toContain('[Avro]');
  });
});

describe('access rules', () => {
  it("keep a schema from a user without a right to its subject, also if the user's own message names it", async () => {
    const all = { Queues: true, EventsStore: true, Read: true, Write: true };
    const rules = [
      { ...all, ClientID: '^(?!guest$).*', Channel: '.*' },
      { ...all, ClientID: 'guest', Channel: 'own|copies|routes\\..*|kafka\\.shared' },
    ];
    const { running, api, registryUrl, value } = await startWithOrders({
      authorization: { enable: true, policyData: JSON.stringify(rules) },
    });
    const shared = await register(registryUrl, 'shared-value', '"int"');
    const guest = new KafkaAdminApi(running, 'guest');
    const messages = [prefixed(value.id, avroOf(ORDER, PAID)), prefixed(shared.id, '\x0e')].map((bytes) => ({
      body: bytes.toString('base64'),
      bodyEncoding: 'base64',
    }));
    await guest.call('POST', 'queues/own/messages', { messages });
    const bodies = async (one: KafkaAdminApi) =>
      (await browse(one, 'own', 2)).map(({ decoded }) => decoded?.body);
    expect([await bodies(api), await bodies(guest)]).toEqual([
      [PAID_JSON, '7'],
      [undefined, '7'],
    ]);
    const found = async (one: KafkaAdminApi) =>
      (await one.call<Json<'Trace'>>('GET', 'trace?text=PAID')).messages;
    expect([(await found(api))?.length, (await found(guest))?.length]).toEqual([1, 0]);
    expect(await guest.call('GET', 'subjects')).toMatchObject({
      subjects: [{ name: 'shared-value' }],
      total: 1,
    });
    await expect(guest.call('GET', 'subjects/orders-value')).rejects.toThrow('404');
    await expect(
      guest.call('POST', 'queues/own/publish', { body: '{}', schema: { subject: 'orders-value' } }),
    ).rejects.toThrow('404');
    await api.create('native-queue', { name: 'copies' });
    await guest.create('route', { name: 'peek', from: 'own', to: 'copies', decode: true });
    expect((await browse(guest, 'copies', 1))[0]?.body).toBe('7');
    await browse(guest, 'routes.peek.dead-letters', 1);
  });
});
