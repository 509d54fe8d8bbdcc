import { pubSub, subscriptionOf } from '../../support/uniform-clients/pubsub.ts';
import { MINUTE_MS } from '../script.ts';
import { messages, check, fields, refuses, setting, type Conversation, type Talk } from './talk.ts';

const FILTERS = {
  'attributes.v != "ab"': 'abc cab empty none',
  'attributes.v = ""': 'empty',
  '-attributes:v': 'none',
  'NOT hasPrefix(attributes.v, "ab")': 'cab empty none',
  'hasPrefix(attributes.v, "")': 'ab abc cab empty',
  'NOT attributes.v = "ab" AND (attributes.v = "cab" OR hasPrefix(attributes.v, "a"))': 'abc cab',
};

async function open(t: Talk) {
  const client = await t.world.connect(pubSub);
  const topic = subscriptionOf(await t.create(client)).replace('/subscriptions/', '/topics/');
  const subscribe = async (suffix: string, settings: object) => {
    const name = subscriptionOf(t.name + suffix);
    await client.subscriber.createSubscription({ name, topic, ackDeadlineSeconds: 300, ...settings });
    t.atEnd(() => client.subscriber.deleteSubscription({ subscription: name }));
    return client.consume(t.name + suffix, { prefetch: 0 });
  };
  return { client, subscribe };
}

async function filters(t: Talk): Promise<void> {
  const { client, subscribe } = await open(t);
  const consumers = await Promise.all(
    Object.keys(FILTERS).map((filter, i) => subscribe(`-${i}`, { filter })),
  );
  await client.send(t.name, [
    ...['ab', 'abc', 'cab', ''].map((v) => ({ body: v || 'empty', attributes: { v } })),
    { body: 'none' },
  ]);
  for (const [i, [filter, text]] of Object.entries(FILTERS).entries())
    await t.drains(filter, consumers[i]!, text);
}

async function seekToTime(t: Talk): Promise<void> {
  const { client, subscribe } = await open(t);
  const keeping = await subscribe('-keeping', { retainAckedMessages: true, filter: 'NOT attributes:v' });
  const plain = await subscribe('-plain', {});
  await client.send(t.name, messages('a'));
  const time = { seconds: Math.floor((t.world.broker.now() + 5 * MINUTE_MS) / 1000) };
  await t.advance(10);
  await client.send(t.name, [{ body: 'b' }, { body: 'c', attributes: { v: 'v' } }]);
  await t.drains('Before a seek', keeping, 'a b');
  for (const suffix of ['-keeping', '-plain'])
    await client.subscriber.seek({ subscription: subscriptionOf(t.name + suffix), time });
  await t.drains('After a seek back', keeping, 'b');
  await t.drains('After a seek forward', plain, 'b c');
}

async function detachment(t: Talk): Promise<void> {
  const { client, subscribe } = await open(t);
  const detached = await subscribe('-detached', {});
  const other = await subscribe('-other', {});
  await client.send(t.name, messages('a'));
  await client.publisher.detachSubscription({ subscription: subscriptionOf(`${t.name}-detached`) });
  await client.send(t.name, messages('b'));
  await refuses('A pull', detached.take(1, 0), /detached/);
  check('Messages of a detached subscription', await t.count(`gcp.sub.${t.name}-detached`), 0);
  await t.drains('Another subscription', other, 'a b');
}

/** Each revision has a field that the others lack. */
async function revisions(t: Talk): Promise<void> {
  const client = await t.world.connect(pubSub);
  const ids: string[] = [];
  for (const n of [1, 2, 3, 4]) {
    const schema = {
      type: 'PROTOCOL_BUFFER',
      definition: `syntax = "proto3"; message M { optional int32 f${n} = ${n}; }`,
    };
    const path = n === 1 ? `?schemaId=${t.name}` : `/${t.name}:commit`;
    const response = await fetch(
      `http://127.0.0.1:${t.world.broker.port('gcp')}/v1/projects/polymq/schemas${path}`,
      {
        method: 'POST',
        body: JSON.stringify(n === 1 ? schema : { schema }),
      },
    );
    ids.push(((await response.json()) as { revisionId: string }).revisionId);
  }
  const name = await t.define('pubsub-topic', {
    name: t.name,
    schemaSettings: {
      schema: `projects/polymq/schemas/${t.name}`,
      encoding: 'JSON',
      firstRevisionId: ids[1],
      lastRevisionId: ids[2],
    },
  });
  await t.define('pubsub-subscription', { name, topic: name, ackDeadlineSeconds: 300 });
  for (const text of ['{"f1":1}', '{"f2":1} {"f4":1}'])
    await refuses(text, client.send(name, messages(text)), /INVALID_ARGUMENT/);
  const valid = '{"f2":1} {"f3":1}';
  await client.send(name, messages(valid));
  const got = await t.gets(name, await client.consume(name, { prefetch: 0 }), valid);
  check(
    'Revisions',
    got.map(({ attributes }) => attributes['googclient_schemarevisionid']),
    ids.slice(1, 3),
  );
}

async function orderedBatches(t: Talk): Promise<void> {
  const { client, subscribe } = await open(t);
  const consumer = await subscribe('-ordered', { enableMessageOrdering: true });
  await client.send(t.name, messages('a b c d', { key: 'k' }));
  const [a, b, c] = await t.gets('A batch', consumer, 'a b c d');
  await consumer.ack([c!, a!]);
  await consumer.release([b!]);
  const [first, ...rest] = await t.gets('After a nack', consumer, 'b c d');
  await client.send(t.name, messages('e', { key: 'k' }));
  await consumer.ack(rest);
  await t.gets('While the first is held', consumer, '');
  await consumer.ack([first!]);
  await t.gets('The next batch', consumer, 'e');
}

/** A stream has its own deadline, and takes settlements itself. */
async function streams(t: Talk): Promise<void> {
  const { client, subscribe } = await open(t);
  const pulling = await subscribe('-stream', {});
  const got: { ackId: string }[] = [];
  await client.send(t.name, messages('a b c'));
  const stream = client.subscriber.streamingPull().on('error', () => {});
  stream.on('data', ({ receivedMessages }) => got.push(...receivedMessages));
  stream.write({
    subscription: subscriptionOf(`${t.name}-stream`),
    streamAckDeadlineSeconds: 600,
    maxOutstandingMessages: 2,
  });
  await t.world.until('two messages', () => got.length >= 2);
  await t.advance(5);
  await t.drains('Beyond the flow control', pulling, 'c');
  check("Deliveries within the stream's deadline", got.length, 2);
  stream.write({ modifyDeadlineAckIds: got.map(({ ackId }) => ackId), modifyDeadlineSeconds: [600, 0] });
  await t.world.until('a redelivery', () => got.length >= 3);
  stream.write({ ackIds: [got[0]!.ackId, got[2]!.ackId] });
  await t.world.until('an empty subscription', async () => (await t.count(`gcp.sub.${t.name}-stream`)) === 0);
}

export const PUBSUB: readonly Conversation[] = [
  filters,
  seekToTime,
  detachment,
  setting(revisions, fields('pubsub-topic schemaSettings.', 'firstRevisionId lastRevisionId')),
  orderedBatches,
  streams,
];
