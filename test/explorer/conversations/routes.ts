import { createHash } from 'node:crypto';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { eventBridge } from '../../support/uniform-clients/eventbridge.ts';
import { kafka } from '../../support/uniform-clients/kafka.ts';
import { native } from '../../support/uniform-clients/native.ts';
import { pubSub } from '../../support/uniform-clients/pubsub.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { holds } from './amqp.ts';
import { consume } from './native.ts';
import { bodies, check, words, contains, messages, type Conversation, type Talk } from './talk.ts';

/** Returns the channel of its dead letters. */
async function route(t: Talk, suffix: string, definition: object): Promise<string> {
  const name = `${t.name}-${suffix}`;
  await t.define('route', { name, ...definition });
  return `routes.${name}.dead-letters`;
}

async function records(t: Talk): Promise<void> {
  const client = await t.world.connect(kafka);
  const queues = await t.world.connect(sqs);
  const from = `kafka.${await t.create(client, '', { partitions: 3 })}`;
  const copy = await t.create(client, '-copy', { partitions: 3 });
  const far = await t.create(client, '-far');
  const fifo = await t.create(queues, '.fifo');
  const middle = await t.create(await t.world.connect(native));
  for (const [i, to] of [`kafka.${copy}`, `sqs.${fifo}`, middle].entries())
    await route(t, String(i), { from, to });
  await route(t, 'back', { from: middle, to: `kafka.${far}` });
  const sent = [
    { partition: 0, key: Buffer.from('a key'), value: Buffer.from('a'), timestamp: '1700000000001' },
    { partition: 1, key: Buffer.from([255, 0]), value: null, timestamp: '1700000000002' },
    { partition: 2, key: null, value: Buffer.from('c'), timestamp: '1700000000003' },
  ];
  await client.send(
    t.name,
    sent.map((record) => ({ body: '', record })),
  );
  for (const topic of [copy, far]) {
    const got = (await t.take(topic, await client.consume(topic, { from: 0 }), sent.length))
      .map(({ partition, record: { key, value, timestamp } }) => ({ partition, key, value, timestamp }))
      .sort((a, b) => a.timestamp.localeCompare(b.timestamp));
    check(topic, got, topic === copy ? sent : sent.map((one) => ({ ...one, partition: 0 })));
  }
  const groups = (await t.drains(fifo, await queues.consume(fifo), 'a c')).map(({ key }) => key);
  check('Groups', groups.sort(), [createHash('sha256').update('a key').digest('hex'), `${t.name}-1`]);
}

/** Properties pass SQS as attributes, in an encoding, or by way of the dead letters. */
async function roundTrips(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const queues = await t.world.connect(sqs);
  const end = await t.create(client);
  const properties = { id: 'id', contentType: 'a/b', correlationId: 'c', subject: 'paid', priority: 3 };
  const typed = { f: false, n: 1.5, b: Buffer.from([255]) };
  const many = Object.fromEntries(words('a b c d e f g h i j k:l').map((name) => [name, name]));
  const ways = [
    [{ keepTypes: true }, typed],
    [{ encode: true }, many],
    [{}, many],
  ] as const;
  for (const [i, [options, attributes]] of ways.entries()) {
    const entry = await t.create(client, `-${i}`);
    const to = `sqs.${await t.create(queues, `-${i}`)}`;
    const dead = await route(t, `in${i}`, { from: amqp.channelOf(entry), to, ...options });
    await route(t, `out${i}`, { from: i === 2 ? dead : to, to: amqp.channelOf(end), ...options });
    await client.send(entry, [{ body: 'a', attributes, ...properties }]);
    const [got] = await holds(t, client, end, 'a');
    check(JSON.stringify(options), got, {
      ...got,
      ...properties,
      attributes: { ...got!.attributes, ...attributes },
    });
  }
}

async function filters(t: Talk): Promise<void> {
  const client = await t.world.connect(native);
  const from = await t.create(client);
  const to = await t.create(client, '-to');
  const dead = await route(t, 'r', {
    from,
    to,
    filter: { attributes: { v: ['ab*b*ba', 'x*x', 'a.c'], w: '*' }, body: { n: [1] } },
  });
  const body = '{"n":1}';
  const attributes = { v: 'xx', w: '' };
  await client.send(from, [
    ...words('abba x abc a.cd XX xxy yxx abbba a.c').map((v) => ({ body, attributes: { ...attributes, v } })),
    { body, attributes: { v: 'x-x' } },
    { body: '{"n":', attributes: { v: 'other' } },
    { body: `[${body}]`, attributes },
    { body, attributes: { ...attributes, 'polymq-hops': '16' } },
    { body: ` \n${body}`, attributes: { ...attributes, v: 'x15x', 'polymq-hops': '15' } },
    { body: Buffer.from(`\ufeff${body}`), attributes },
  ]);
  const got = await t.take('A filter', await client.consume(to), 4);
  check(
    'A filter',
    got.map((one) => one.attributes['v']),
    words('abbba a.c x15x xx'),
  );
  check('Dead letters', bodies(await t.take(dead, await client.consume(dead), 1)), [body]);
}

async function events(t: Talk): Promise<void> {
  const client = await t.world.connect(eventBridge);
  const queues = await t.world.connect(native);
  const from = `eventbridge.${await t.create(client)}`;
  await route(t, 'r', {
    from,
    to: await t.create(queues),
    filter: { attributes: { source: 'rig', 'detail-type': 'test' } },
  });
  await client.put(t.name, ['{"n":1}']);
  const [got] = await t.take('An event', await queues.consume(t.name), 1);
  check('An event', JSON.parse(got!.body.toString()).detail, { n: 1 });
}

/** A key gets the partition that Kafka's clients give it, and a partition that is added later is read from its start. */
async function partitions(t: Talk): Promise<void> {
  const client = await t.world.connect(kafka);
  const from = await t.create(client);
  const to = await t.create(client, '-to', { partitions: 5 });
  const sent = words('a bb ccc dddd eeeee ffffff ggggggg ü').map((key) => ({ key, body: key }));
  const consumer = await client.consume(to);
  const places = async () =>
    (await t.take(to, consumer, sent.length)).map(({ key, partition }) => `${key!} ${partition}`).sort();
  await client.send(to, sent);
  const expected = await places();
  await route(t, 'r', { from: `kafka.${from}`, to: `kafka.${to}` });
  await t.world.broker.api('PATCH', `/resources/kafka-topic/${from}`, { partitions: 3 });
  await (await t.world.connect(kafka)).send(from, sent);
  check('Partitions', await places(), expected);
}

/** An edit keeps a route's position, and a new route of the same name does not. */
async function positions(t: Talk): Promise<void> {
  const log = await t.world.connect(kafka);
  const client = await t.world.connect(native);
  const { broker } = t.world;
  const ends = { from: `kafka.${await t.create(log)}`, to: await t.create(client) };
  const consumer = await consume(t, client, ends.to);
  const path = `/resources/route/${t.name}-r`;
  await log.send(t.name, messages('a'));
  await t.advance(1);
  await route(t, 'r', { ...ends, paused: true });
  await log.send(t.name, messages('b', { attributes: { v: ['first', 'last'] } }));
  await t.advance(1);
  await broker.api('PATCH', path, { paused: false });
  check('A repeated header', (await t.drains('After an edit', consumer, 'b'))[0]!.attributes['v'], 'last');
  await broker.api('DELETE', path);
  await broker.api('POST', '/resources/route', { name: `${t.name}-r`, ...ends, start: 'first' });
  await t.drains('A new route', consumer, 'a b');
}

async function littleRoom(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  const queues = await t.world.connect(sqs);
  const from = amqp.channelOf(await t.create(client));
  await route(t, 'r', { from, to: `sqs.${await t.create(queues)}` });
  for (const count of [8, 9, 10]) {
    const names = words('a b c d e f g h i j').slice(0, count);
    const attributes = Object.fromEntries(names.map((name) => [name, 'v']));
    await client.send(
      t.name,
      messages('a', { attributes, contentType: 'a/b', correlationId: 'c', subject: 'paid' }),
    );
    const [got] = await t.drains(`${count} attributes`, await queues.consume(t.name), 'a');
    check(
      'Attributes',
      Object.keys(got!.attributes).sort(),
      [...names, 'polymq-content-type', 'polymq-correlation-id'].slice(0, 10),
    );
  }
}

async function longEncoding(t: Talk): Promise<void> {
  const client = await t.world.connect(native);
  const topic = await t.create(await t.world.connect(pubSub));
  const to = await t.create(client, '-to');
  await route(t, 'in', { from: await t.create(client), to: `gcp.${topic}`, encode: true });
  await route(t, 'out', { from: `gcp.sub.${topic}`, to });
  const attributes = { long: 'ü123'.repeat(300), goog: 'v' };
  await client.send(t.name, messages('a', { attributes }));
  contains(
    'An encoding in parts',
    (await t.gets(to, await client.consume(to), 'a'))[0]!.attributes,
    attributes,
  );
}

export const ROUTES: readonly Conversation[] = [
  records,
  roundTrips,
  filters,
  events,
  partitions,
  positions,
  littleRoom,
  longEncoding,
];
