/* State that the model does not have must pass a kill and a clean restart too. */
import { generate, type Packet } from 'mqtt-packet';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { requestsTo } from '../../support/uniform-clients/kafka-requests.ts';
import { kafka } from '../../support/uniform-clients/kafka.ts';
import { encodePublish, type MqttConnection } from '../../support/uniform-clients/mqtt-connection.ts';
import { mqtt, persistent } from '../../support/uniform-clients/mqtt.ts';
import { native } from '../../support/uniform-clients/native.ts';
import { serviceBus } from '../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../support/uniform-clients/sqs.ts';
import { MINUTE_MS } from '../script.ts';
import { holds } from './amqp.ts';
import { idempotentProducer } from './kafka.ts';
import { gets, MANUAL } from './service-bus.ts';
import { tell, type Story } from './stories.ts';
import { check, messages, refuses, words, type Conversation, type Talk } from './talk.ts';
import { longQueue } from './volume.ts';

const leaseMs = 5 * MINUTE_MS;

async function* receiptHandles(t: Talk): Story {
  let client = await t.world.connect(sqs);
  const name = await t.create(client, '', { leaseMs });
  let consumer = await client.consume(name);
  await client.send(name, messages('former'));
  const former = await t.gets(name, consumer, 'former');
  await client.remove(name);
  await client.create(name, { leaseMs });
  await client.send(name, messages('a b c d'));
  const [a, b, c, d] = await t.gets(name, consumer, 'a b c d');
  await consumer.postpone!([c!], 6 * leaseMs);
  yield;
  client = await t.world.connect(sqs);
  consumer = await client.consume(name);
  await t.gets('While all are held', consumer, '');
  await Promise.allSettled([consumer.ack(former)]);
  await consumer.ack([b!]);
  await consumer.release([d!]);
  await t.drains('A handle from before a restart', consumer, 'd');
  yield;
  const [again] = await t.drains(name, await (await t.world.connect(sqs)).consume(name), 'a');
  check(
    'System attributes',
    [again!.id, again!.raw.Attributes],
    [a!.id, { ...a!.raw.Attributes, ApproximateReceiveCount: '2' }],
  );
}

async function* fifoNumbers(t: Talk): Story {
  const name = await t.create(await t.world.connect(sqs), '.fifo', { leaseMs });
  const send = async (id: string) => {
    const { sqs: client, urlOf } = await t.world.connect(sqs);
    const sent = await client.sendMessage({
      QueueUrl: urlOf(name),
      MessageBody: id,
      MessageGroupId: id,
      MessageDeduplicationId: id,
    });
    return { id: sent.MessageId, number: BigInt(sent.SequenceNumber!) };
  };
  const first = await send('a');
  await t.drains(name, await (await t.world.connect(sqs)).consume(name), 'a');
  yield;
  check('The answer to a duplicate', await send('a'), first);
  const second = await send('b');
  yield;
  const third = await send('a');
  check('Rising numbers', [first.number < second.number, second.number < third.number], [true, true]);
  await t.drains(name, await (await t.world.connect(sqs)).consume(name), 'a b');
}

async function* settlements(t: Talk): Story {
  let client = await t.world.connect(serviceBus);
  const name = await t.create(client);
  const sender = await client.sender(name);
  let receiver = client.sdk.createReceiver(name, MANUAL);
  await sender.sendMessages(words('a b c').map((body) => ({ body })));
  const [a, b, c] = await gets(t, receiver, 'a b c');
  await receiver.deferMessage(a!, { n: 1 });
  await receiver.abandonMessage(b!, { n: 2 });
  await receiver.deadLetterMessage(c!, { deadLetterReason: 'why', deadLetterErrorDescription: 'how' });
  const scheduled = await sender.scheduleMessages(
    words('x y d').map((body) => ({ body })),
    new Date(t.world.broker.now() + leaseMs),
  );
  await sender.cancelScheduledMessages(scheduled[0]!);
  yield;
  await (await (await t.world.connect(serviceBus)).sender(name)).cancelScheduledMessages(scheduled[1]!);
  yield;
  client = await t.world.connect(serviceBus);
  receiver = client.sdk.createReceiver(name, MANUAL);
  const [abandoned] = await gets(t, receiver, 'b d');
  const [deferred] = await receiver.receiveDeferredMessages(a!.sequenceNumber!);
  const [dead] = await gets(
    t,
    client.sdk.createReceiver(name, { ...MANUAL, subQueueType: 'deadLetter' }),
    'c',
  );
  check(
    'Changes',
    [
      deferred?.applicationProperties,
      abandoned!.applicationProperties,
      abandoned!.deliveryCount,
      dead!.deadLetterReason,
    ],
    [{ n: 1 }, { n: 2 }, 1, 'why'],
  );
  const identity = (one: typeof a) => [one!.messageId, one!.sequenceNumber, one!.enqueuedTimeUtc];
  check('Ids, numbers and times', [deferred, abandoned, dead].map(identity), [a, b, c].map(identity));
}

async function* sessionStates(t: Talk): Story {
  const { sdk, admin } = await t.world.connect(serviceBus);
  await admin.createQueue(t.name, { requiresSession: true, lockDuration: 'PT5M' });
  const states = Object.entries({ a: 'new', b: null, c: 'other' });
  for (const [id, state] of states) {
    const session = await sdk.acceptSession(t.name, id, MANUAL);
    for (const one of ['old', state]) await session.setSessionState(one);
  }
  yield;
  yield;
  const later = await t.world.connect(serviceBus);
  for (const [id, state] of states)
    check(id, await (await later.sdk.acceptSession(t.name, id, MANUAL)).getSessionState(), state);
}

async function* producers(t: Talk): Story {
  let client = await t.world.connect(kafka);
  const topic = await t.create(client);
  const produce = await idempotentProducer(client, topic);
  for (const sequence of [0, 2]) await produce(client, sequence);
  await (await client.begin(topic)).send(topic, messages('open'));
  await (
    await requestsTo(client, topic, 0)
  )('DeleteRecords', 1, { topics: [{ name: topic, partitions: [{ partitionIndex: 0, offset: 1 }] }] });
  yield;
  client = await t.world.connect(kafka);
  await refuses('A gap', produce(client, 6), /sequence/);
  for (const sequence of [0, 2, 4]) await produce(client, sequence);
  await t.gets('Before an open transaction', await client.consume(topic), '1 2 3');
  const next = await client.begin(topic);
  await next.send(topic, messages('a'));
  await next.commit();
  yield;
  await t.gets('After it', await (await t.world.connect(kafka)).consume(topic), '1 2 3 4 5 a');
}

async function* subscriptions(t: Talk): Story {
  const { name } = t;
  const resume = async () => (await t.world.connect(mqtt)).open(persistent(name, 10));
  let reader = await resume();
  let { connection } = await t.world.connect(mqtt);
  await reader.mqtt.subscribeAsync(name, {
    qos: 2,
    nl: true,
    rap: true,
    properties: { subscriptionIdentifier: 7 },
  });
  await reader.subscribe(`${name}/gone`);
  await reader.unsubscribe(`${name}/gone`);
  for (const body of ['deleted', '']) await connection.publish(`${name}/retained`, { body, retain: true });
  for (const body of words('a b')) await connection.publish(name, { body, qos: 2 });
  const [a, b] = await t.gets(name, reader.inbox, 'a b');
  await reader.ack([a!]);
  yield;
  reader = await resume();
  ({ connection } = await t.world.connect(mqtt));
  await reader.subscribe(`${name}/retained`);
  await reader.publish(name, { body: 'own' });
  await connection.publish(`${name}/gone`, { body: 'gone' });
  await connection.publish(name, { body: 'c', qos: 2, retain: true });
  const [again, c] = (await t.gets(name, reader.inbox, 'b c')).map(({ packet }) => packet);
  check('A repeated packet', [again!.messageId, again!.dup], [b!.packet.messageId, true]);
  check('Options', [c!.qos, c!.retain, c!.properties?.subscriptionIdentifier], [2, true, 7]);
}

/** A packet identifier makes duplicates of later publishes until it is released. */
async function* exactlyOnce(t: Talk): Story {
  const name = await t.create(await t.world.connect(mqtt));
  const resume = async () => (await t.world.connect(mqtt)).open(persistent(`${name}-sender`));
  const exchange = async ({ mqtt: client }: MqttConnection, packet: Packet): Promise<void> => {
    // The library must not see the answer, or it would release the identifier.
    const stream = client.stream.unpipe();
    stream.write(generate(packet, { protocolVersion: 5 }));
    await t.world.until('an answer', () => stream.read() !== null);
  };
  const publish = (body: string) => ({ ...encodePublish(name, { body, qos: 2 }), messageId: 1 });
  let sender = await resume();
  for (const dup of [false, true]) await exchange(sender, { ...publish('a'), dup });
  yield;
  sender = await resume();
  await exchange(sender, { ...publish('a'), dup: true });
  await exchange(sender, { cmd: 'pubrel', messageId: 1 });
  yield;
  await exchange(await resume(), publish('b'));
  await t.gets(name, await (await t.world.connect(mqtt)).consume(name), 'a b');
}

async function* wills(t: Talk): Story {
  const client = await t.world.connect(mqtt);
  const topic = await t.create(client);
  for (const [payload, willDelayInterval] of Object.entries({ late: 300, never: 3600, a: 0, left: 0 })) {
    const will = { topic, payload, qos: 1, properties: { willDelayInterval } } as const;
    const connection = await client.open({ ...persistent(topic + payload), will });
    if (payload === 'left') await connection.close();
  }
  yield;
  yield;
  await t.gets(topic, await (await t.world.connect(mqtt)).consume(topic), 'a late');
}

async function* returnedOrder(t: Talk): Story {
  let client = await t.world.connect(native);
  const { broker } = t.world;
  const alias = `${t.name}-alias`;
  await client.send(t.name, messages('a b c d'));
  await broker.api('POST', '/aliases', { alias, channel: t.name });
  await broker.api('DELETE', `/aliases/${alias}`);
  const consumer = await client.consume(t.name);
  const got = await t.gets(t.name, consumer, 'a b c d');
  for (const part of [got.slice(2), got.slice(0, 2)]) await consumer.release(part);
  const [c, d, ...rest] = await t.gets(t.name, consumer, 'c d a b');
  await consumer.ack([d!]);
  for (const part of [rest, [c!]]) await consumer.release(part);
  yield;
  client = await t.world.connect(native);
  await client.send(alias, messages('elsewhere'));
  await client.send(t.name, messages('e'));
  await t.gets(t.name, await client.consume(t.name), 'a b c e');
}

/** A delayed message and a route's backlog both wait for a binding that does not exist yet. */
async function* lateBindings(t: Talk): Story {
  let client = await t.world.connect(amqp);
  const queue = await t.create(client, '-queue');
  const from = await t.create(client, '-from');
  const delayed = `${t.name}-delayed`;
  const routed = `${t.name}-routed`;
  const unbound = 'amq.fanout';
  await client.channel.assertExchange(delayed, 'x-delayed-message', {
    arguments: { 'x-delayed-type': 'fanout' },
  });
  await client.send(`/exchanges/${delayed}`, messages('c', { delayMs: leaseMs }));
  await client.channel.bindQueue(queue, unbound, '');
  await client.channel.unbindQueue(queue, unbound, '');
  await client.send(from, messages('a b'));
  await t.define('route', { name: t.name, from: amqp.channelOf(from), to: amqp.channelOf(routed) });
  const waits = (reason: string) =>
    t.world.until(`a route that says "${reason}"`, async () =>
      JSON.stringify(await t.world.broker.api('GET', `/resources/route/${t.name}`)).includes(reason),
    );
  await waits('does not exist');
  await client.channel.assertExchange(routed, 'fanout');
  await waits('has no subscription');
  yield;
  client = await t.world.connect(amqp);
  await client.send(`/exchanges/${unbound}`, messages('unbound'));
  for (const exchange of [delayed, routed]) await client.channel.bindQueue(queue, exchange, '');
  await holds(t, client, queue, 'a b');
  yield;
  await holds(t, await t.world.connect(amqp), queue, 'c');
}

function clientState(t: Talk): Promise<void> {
  return tell(t, {}, [
    receiptHandles,
    fifoNumbers,
    settlements,
    sessionStates,
    producers,
    subscriptions,
    exactlyOnce,
    wills,
    returnedOrder,
    lateBindings,
    longQueue,
  ]);
}

export const RESTARTS: readonly Conversation[] = [clientState];
