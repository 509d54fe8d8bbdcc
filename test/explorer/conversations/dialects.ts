/* The further ways into a connector: REST, Query requests, CloudEvents, older versions and other dialects. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import rhea from 'rhea';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { encode } from '../../support/uniform-clients/amqp10-peer.ts';
import { amqp10 } from '../../support/uniform-clients/amqp10.ts';
import { mqtt } from '../../support/uniform-clients/mqtt.ts';
import { native } from '../../support/uniform-clients/native.ts';
import { pubSub, subscriptionOf, topicOf } from '../../support/uniform-clients/pubsub.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { MINUTE_MS } from '../script.ts';
import { holds } from './amqp.ts';
import { consume } from './native.ts';
import { check, contains, messages, words, type Conversation, type Talk } from './talk.ts';

const leaseMs = 5 * MINUTE_MS;

const poster =
  (t: Talk, listener: string) =>
  async (path: string, body: object, headers: object = {}): Promise<string> => {
    const response = await fetch(`http://127.0.0.1:${t.world.broker.port(listener)}${path}`, {
      method: 'POST',
      ...(body instanceof URLSearchParams
        ? { body }
        : { body: JSON.stringify(body), headers: { 'content-type': 'application/json', ...headers } }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${path}: ${response.status} ${text}`);
    return text;
  };

async function nativeRest(t: Talk): Promise<void> {
  const client = await t.world.connect(native);
  const post = poster(t, 'native-rest');
  const queue = { Channel: await t.create(client), ClientID: 'rest' };
  const message = { ...queue, MessageID: 'id', Metadata: 'note', Body: '/w==', Tags: { n: 'v' } };
  await post('/queue/send', { ...message, Policy: { DelaySeconds: 300, ExpirationSeconds: 3600 } });
  await t.gets('Within its delay', await consume(t, client, t.name), '');
  await t.advance(6);
  for (const IsPeak of [true, false]) {
    const { data } = JSON.parse(
      await post('/queue/receive', { ...queue, IsPeak, MaxNumberOfMessages: 1, WaitTimeSeconds: 30 }),
    );
    contains('A message', data.Messages?.[0], message);
  }
  const event = { specversion: '1.0', id: 'e', type: 'paid', source: 'shop', subject: t.name, own: 'a b' };
  const headers = Object.entries(event).map(([name, value]) => [`ce-${name}`, encodeURIComponent(value)]);
  await post('/ce/queue/send', { n: 1 }, Object.fromEntries(headers));
  await post(
    '/ce/queue/send',
    { ...event, data_base64: '/w==' },
    { 'content-type': 'application/cloudevents+json' },
  );
  for (const content of [{ data: { n: 1 } }, { data_base64: '/w==' }]) {
    const { data } = JSON.parse(await post(`/ce/queue/receive?channel=${t.name}&client_id=rest`, {}));
    contains('A CloudEvent', data.messages[0], { ...event, ...content });
  }
}

async function pubSubRest(t: Talk): Promise<void> {
  const name = await t.create(await t.world.connect(pubSub), '', { leaseMs });
  const post = poster(t, 'gcp');
  const sent = ['/w==', '+w=='].map((data) => ({ data, attributes: { a_b: 'v' }, orderingKey: 'k' }));
  const { messageIds } = JSON.parse(await post(`/v1/${topicOf(name)}:publish`, { messages: sent }));
  await t.advance(10);
  for (const [i, one] of sent.entries()) {
    const [{ message }] = JSON.parse(
      await post(`/v1/${subscriptionOf(name)}:pull`, { maxMessages: 1 }),
    ).receivedMessages;
    contains('A message', message, { ...one, messageId: messageIds[i] });
    check(
      'Its age in tens of minutes',
      Math.round((t.world.broker.now() - Date.parse(message.publishTime)) / (10 * MINUTE_MS)),
      1,
    );
  }
}

/** One entry of the batch is invalid. */
async function sqsQuery(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  const name = await t.create(client, '', { leaseMs });
  const form = new URLSearchParams({
    Action: 'SendMessageBatch',
    Version: '2012-11-05',
    QueueUrl: client.urlOf(name),
  });
  for (const [i, MessageBody] of ['a+&b', '\0', 'c'].entries())
    for (const [field, value] of Object.entries({
      Id: `e${i}`,
      MessageBody,
      'MessageAttribute.1.Name': 'n',
      'MessageAttribute.1.Value.DataType': 'String.own',
      'MessageAttribute.1.Value.StringValue': 'a b',
    }))
      form.set(`SendMessageBatchRequestEntry.${i + 1}.${field}`, value);
  const answer = await poster(t, 'aws')('/', form);
  const got = await t.gets(name, await client.consume(name), 'a+&b c');
  contains('An attribute', got[0]!.raw.MessageAttributes!['n'], {
    DataType: 'String.own',
    StringValue: 'a b',
  });
  check(
    'Confirmed entries',
    Array.from(answer.matchAll(/<Id>(\w+)<\/Id><MessageId>([^<]+)/g), (found) => found.slice(1)),
    [
      ['e0', got[0]!.id],
      ['e2', got[1]!.id],
    ],
  );
}

async function mqtt311(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  const open = (clean: boolean) => client.open({ protocolVersion: 4, clientId: t.name, clean });
  t.atEnd(() => client.remove(t.name));
  for (const clean of [false, true]) {
    const first = await open(clean);
    await first.subscribe(t.name);
    await first.mqtt.endAsync();
    await client.send(t.name, messages('a'));
    await t.advance(60);
    const second = await open(false);
    check('Session Present', second.isSessionPresent, !clean);
    await second.subscribe(t.name);
    await second.publish(t.name, { body: 'b' });
    await t.gets('A resumed session', second.inbox, clean ? 'b' : 'a b');
  }
}

async function kubeMqDialect(t: Talk): Promise<void> {
  const client = await t.world.connect(native);
  const { peer } = await t.world.connect(amqp10);
  const address = `queues/${await t.create(client)}`;
  const content = { id: 'id', subject: 'paid', attributes: { n: 1, f: false } };
  for (const one of [
    { body: 'expired', ttlMs: leaseMs },
    ...messages('a b c', { ...content, ttlMs: 3 * leaseMs }),
  ])
    await peer.send(await peer.sender(address), encode(one));
  await t.advance(6);
  const consumer = await peer.consume(address, 10, nextTurn);
  const [a, b, c] = await t.gets(address, consumer, 'a b c');
  contains('A message', a, content);
  await consumer.ack([a!]);
  await consumer.reject!([b!]);
  await consumer.release([c!]);
  await t.gets('A returned message', consumer, 'c');
  await peer.close();
  contains('Its tags', (await t.drains(address, await consume(t, client, t.name), 'c'))[0]!.attributes, {
    n: '1',
  });
}

async function selectors(t: Talk): Promise<void> {
  const old = await t.world.connect(amqp);
  const queue = await t.create(old);
  const rows = {
    'n BETWEEN 1 AND 2': 'b c',
    "JMSPriority > 2 OR JMSCorrelationID = 'a'": 'a d',
    'NOT (missing = 1) OR n * 2 - 1 = 3': 'c',
    'n NOT BETWEEN 1 AND 2 AND n <= 0': 'a',
  };
  const all = words('a b c d');
  const send = (from: number, to: number) =>
    old.send(
      queue,
      all.map((body, n) => ({ body, correlationId: body, priority: n, attributes: { n } })).slice(from, to),
    );
  for (const [selector, text] of Object.entries(rows)) {
    const { peer } = await t.world.connect(amqp10);
    await send(0, 2);
    const consumer = await peer.consume(
      { address: `/queues/${queue}`, filter: rhea.filter.selector(selector) },
      10,
      nextTurn,
    );
    await send(2, 4);
    await consumer.release(await t.gets(selector, consumer, text));
    await t.drains(`${selector}, again`, consumer, text);
    await peer.close();
    await holds(t, old, queue, all.filter((one) => !text.includes(one)).join(' '));
  }
}

export const DIALECTS: readonly Conversation[] = [
  nativeRest,
  pubSubRest,
  sqsQuery,
  mqtt311,
  kubeMqDialect,
  selectors,
];
