/* The limits on the size of a message, on the messages that a consumer holds, and on those that the broker keeps. */
import { generate } from 'mqtt-packet';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import type { Client, Protocol } from '../../../support/uniform-clients/client.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { encodePublish } from '../../../support/uniform-clients/mqtt-connection.ts';
import { mqtt, persistent } from '../../../support/uniform-clients/mqtt.ts';
import { eventsStore, native } from '../../../support/uniform-clients/native.ts';
import { pubSub, subscriptionOf } from '../../../support/uniform-clients/pubsub.ts';
import { serviceBus } from '../../../support/uniform-clients/service-bus.ts';
import { sqs } from '../../../support/uniform-clients/sqs.ts';
import { takeFromLog } from '../../clients/translate.ts';
import { countQueues } from '../../invariants.ts';
import { MINUTE_MS } from '../../script.ts';
import { bodies, check, messages, refuses, type Talk } from '../talk.ts';
import { probe, type Probe } from './probe.ts';

const KIB = 1024;
const TOO_LARGE = /large|size|exceed|long|413/i;
const leaseMs = 5 * MINUTE_MS;

/** A body that the default would allow is refused, and one of a quarter of its size arrives. */
function sizeLimit(settings: Probe['settings'], protocol: Protocol, body: string, options = {}): Probe {
  return probe(settings, async (t) => {
    const client = await t.world.connect(protocol);
    await client.create(t.name, options);
    await client.send(t.name, [{ body: body.slice(0, body.length / 4) }]);
    const [got] = await t.take('A smaller message', await client.consume(t.name, { from: 0 }), 1);
    check('Its size', got!.body.length, body.length / 4);
    await refuses(Object.keys(settings).join(), client.send(t.name, [{ body }]), TOO_LARGE);
  });
}

async function restBodyLimit(t: Talk): Promise<void> {
  const send = async (bytes: number): Promise<boolean> => {
    const message = { Channel: t.name, ClientID: 'explorer', Body: Buffer.alloc(bytes).toString('base64') };
    const response = await fetch(`http://127.0.0.1:${t.world.broker.port('native-rest')}/queue/send`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify(message),
    });
    return !response.ok || ((await response.json()) as { is_error: boolean }).is_error;
  };
  check('Errors', [await send(KIB), await send(8 * KIB)], [false, true]);
  check('Stored messages', await t.count(t.name), 1);
}

export async function checkHeld(t: Talk, channel: string, held: number): Promise<void> {
  const { ready, inFlight } = (await countQueues(t.world)).get(channel)!;
  check(`The messages of ${channel} that wait and are in flight`, [ready, inFlight], [4 - held, held]);
}

/** A consumer that would take all four messages holds only `held`, and gets the others when it has acknowledged those. */
function heldLimit(variable: string, held: number, protocol: Protocol, prefetch: number): Probe {
  return probe({ [variable]: held }, async (t) => {
    const client = await t.world.connect(protocol);
    await client.create(t.name, { leaseMs });
    await client.send(t.name, messages('a b c d'));
    const consumer = await client.consume(t.name, { prefetch });
    const first = await t.take(variable, consumer, held);
    await checkHeld(t, protocol.channelOf(t.name), held);
    await consumer.ack(first);
    await t.take(variable, consumer, 4 - held);
  });
}

async function unackedWithoutPrefetch(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  await client.create(t.name);
  await client.send(t.name, messages('a b c d'));
  const got: unknown[] = [];
  await client.channel.consume(t.name, (one) => got.push(one));
  await t.world.until('two messages', () => got.length >= 2);
  await checkHeld(t, amqp.channelOf(t.name), 2);
}

/** One of two Pull calls is refused, and the other one waits for the next message. */
async function waitingPulls(t: Talk): Promise<void> {
  const client = await t.world.connect(pubSub);
  await client.create(t.name);
  const request = { subscription: subscriptionOf(t.name), maxMessages: 1 };
  const pulls = [1, 2].map(() => client.subscriber.pull(request, { retry: null }));
  await refuses('A second Pull', Promise.race(pulls), /MAX_CONCURRENT_POLLS/);
  await client.send(t.name, messages('a'));
  const [{ receivedMessages }] = await Promise.any(pulls);
  check('The message of the first Pull', String(receivedMessages![0]?.message!.data), 'a');
}

/** A subscriber holds one message that fills its buffer, although it would take more. */
async function bufferedBytes(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  await client.create(t.name);
  await client.send(t.name, [{ body: '.'.repeat(KIB + 1) }, ...messages('b c d')]);
  const consumer = await client.consume(t.name, { prefetch: 10 });
  const first = await t.take('The large message', consumer, 1);
  await checkHeld(t, mqtt.channelOf(t.name), 1);
  await consumer.ack(first);
  await t.take('The next message', consumer, 1);
}

/** The third message with QoS 2 that waits for its PUBREL ends the connection, and is not delivered. */
async function unreleasedPublishes(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  const reader = await client.open();
  await reader.subscribe(t.name, 0);
  const sender = await client.open();
  const packets = messages('a b c').map((one, i) => ({
    ...encodePublish(t.name, { ...one, qos: 2 }),
    messageId: i + 1,
  }));
  // In one write, the library cannot release a message before the broker has read the next one.
  sender.mqtt.stream.write(Buffer.concat(packets.map((one) => generate(one, { protocolVersion: 5 }))));
  await refuses('A third unreleased message', sender.roundTrip(), /More than 2 QoS 2 messages/);
  await client.send(t.name, messages('end'));
  await t.gets('The subscriber', reader.inbox, 'a b end');
}

/** Only the first topic gets an alias, although the subscriber allows more. */
async function topicAliases(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  const reader = await client.open({ properties: { topicAliasMaximum: 10 } });
  await reader.subscribe(`${t.name}/#`, 0);
  for (const key of 'ab') await client.send(t.name, messages(key, { key }));
  const got = await t.gets('Two topics', reader.inbox, 'a b');
  check(
    'Their aliases',
    got.map(({ packet }) => packet.properties?.topicAlias),
    [1, undefined],
  );
}

function logHolds(t: Talk, client: Client, name: string, first: string): Promise<void> {
  return t.world.until(`${name} to begin with ${first}`, async () =>
    bodies(await takeFromLog(t.world, client, name, 1))[0]!.startsWith(first),
  );
}

function logLimit(settings: Probe['settings'], fill: (client: Client, t: Talk) => Promise<void>): Probe {
  return probe(settings, async (t) => {
    const client = await t.world.connect(eventsStore);
    await client.create(t.name);
    await client.send(t.name, [{ body: 'old'.padEnd(30 * KIB) }]);
    await fill(client, t);
    await logHolds(t, client, t.name, 'new');
  });
}

async function queuedBytes(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  await client.create(t.name);
  for (const letter of 'abcd') await client.send(t.name, [{ body: letter.repeat(KIB) }]);
  check('The messages that wait', await t.count(mqtt.channelOf(t.name)), 2);
}

async function retainedLimits(t: Talk): Promise<void> {
  const retain = async (topic: string, body: string): Promise<void> =>
    (await t.world.connect(mqtt)).connection.publish(`${t.name}/${topic}`, { body, retain: true });
  await retain('a', 'a');
  await refuses('Too many retained bytes', retain('b', 'b'.repeat(8 * KIB)), /quota/i);
  await retain('b', 'b');
  await refuses('A third retained message', retain('c', 'c'), /quota/i);
}

/** The client asks for a session that never expires, and sends messages without an expiry. */
async function mqttExpiry(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  await client.create(t.name);
  await client.send(t.name, messages('old'));
  await t.advance(10);
  await client.send(t.name, messages('new'));
  const reader = await client.open(persistent(t.name, 10));
  await t.gets('After the longest expiry of a message', reader.inbox, 'new');
  await reader.close();
  await t.advance(20);
  await t.world.until(
    'the end of the session',
    async () => !(await countQueues(t.world)).has(mqtt.channelOf(t.name)),
  );
}

export const LIMITS: readonly Probe[] = [
  sizeLimit({ GRPC_BODY_LIMIT: 64 * KIB }, native, '.'.repeat(240 * KIB)),
  probe({ REST_BODY_LIMIT: 4 * KIB }, restBodyLimit),
  // JSON doubles the size of quotes.
  sizeLimit({ CONNECTORS_AWS_BODY_BYTES_MAX: KIB * KIB }, sqs, '"'.repeat(600 * KIB)),
  sizeLimit({ CONNECTORS_SERVICE_BUS_MAX_MESSAGE_KILOBYTES: 8 }, serviceBus, '.'.repeat(12 * KIB)),
  sizeLimit({ CONNECTORS_KAFKA_MAX_MESSAGE_BYTES: 8 * KIB }, kafka, '.'.repeat(12 * KIB)),
  sizeLimit({ CONNECTORS_KAFKA_MAX_REQUEST_BYTES: 64 * KIB }, kafka, '.'.repeat(80 * KIB), {
    configs: { 'max.message.bytes': String(KIB * KIB) },
  }),
  heldLimit('CONNECTORS_AWS_IN_FLIGHT_MAX', 2, sqs, 0),
  heldLimit('CONNECTORS_PUB_SUB_MAX_INFLIGHT_PER_SUBSCRIPTION', 3, pubSub, 0),
  heldLimit('CONNECTORS_PUB_SUB_MAX_OUTSTANDING_MESSAGES', 2, pubSub, 10),
  heldLimit('CONNECTORS_MQTT_CAPABILITIES_MAX_INFLIGHT', 2, mqtt, 10),
  probe({ CONNECTORS_AMQP_MAX_UNACKED: 2 }, unackedWithoutPrefetch),
  probe({ CONNECTORS_PUB_SUB_MAX_CONCURRENT_POLLS: 1 }, waitingPulls),
  probe({ CONNECTORS_MQTT_MAX_BUFFERED_BYTES: KIB }, bufferedBytes),
  probe({ CONNECTORS_MQTT_CAPABILITIES_RECEIVE_MAXIMUM: 2 }, unreleasedPublishes),
  probe({ CONNECTORS_MQTT_CAPABILITIES_TOPIC_ALIAS_MAXIMUM: 1 }, topicAliases),
  probe({ CONNECTORS_MQTT_MAX_QUEUED_BYTES: 2 * KIB }, queuedBytes),
  probe(
    { CONNECTORS_MQTT_MAX_RETAINED_MESSAGES: 2, CONNECTORS_MQTT_MAX_RETAINED_BYTES: 4 * KIB },
    retainedLimits,
  ),
  logLimit({ STORE_MAX_MESSAGES: 3 }, (client, t) => client.send(t.name, messages('new new new'))),
  logLimit({ STORE_MAX_QUEUE_SIZE: 50 * KIB }, (client, t) =>
    client.send(t.name, [{ body: 'new'.padEnd(30 * KIB) }]),
  ),
  logLimit({ STORE_MAX_RETENTION: 15 }, async (client, t) => {
    await t.advance(10);
    await client.send(t.name, messages('new'));
    await t.advance(10);
  }),
  probe(
    {
      CONNECTORS_MQTT_CAPABILITIES_MAX_MESSAGE_EXPIRY_SECONDS: 5 * 60,
      CONNECTORS_MQTT_CAPABILITIES_MAX_SESSION_EXPIRY_SECONDS: 15 * 60,
    },
    mqttExpiry,
  ),
];

/** A send that takes a minute's worth of the rate is stored, and the next one is refused. */
function rateLimit(settings: Probe['settings'], protocol: Protocol, count: number, bytes: number): Probe {
  return probe(settings, async (t) => {
    const client = await t.world.connect(protocol);
    await client.create(t.name);
    await client.send(
      t.name,
      Array.from({ length: count }, () => ({ body: '.'.repeat(bytes) })),
    );
    await refuses('A send over the rate', client.send(t.name, messages('refused')), /quota|throttl|rate/i);
    check('Stored messages', await t.count(protocol.channelOf(t.name)), count);
  });
}

/** A user without a limit of bytes sends again at once, after a minute's worth of the others' rate. */
async function exemptUser(t: Talk): Promise<void> {
  const client = await t.world.connect({
    connect: (broker) =>
      sqs.connect({ port: (name) => broker.port(name), login: { user: 'exempt', token: 'any' } }),
  });
  await client.create(t.name);
  for (const body of ['.'.repeat(600 * KIB), 'next']) await client.send(t.name, [{ body }]);
  check('Stored messages', await t.count(sqs.channelOf(t.name)), 2);
}

/** The clients are different users. */
export const RATES: readonly Probe[] = [
  rateLimit({ QUOTAS_MESSAGES_PER_SECOND: 2 }, pubSub, 120, 1),
  rateLimit({ QUOTAS_BYTES_PER_SECOND: 10 * KIB }, sqs, 1, 600 * KIB),
  probe({ QUOTAS_USERS: [{ name: 'exempt', bytesPerSecond: 0 }] }, exemptUser),
];

export const FULL_DISK: readonly Probe[] = [
  probe({ STORE_MIN_FREE_BYTES: Number.MAX_SAFE_INTEGER }, async (t) => {
    const client = await t.world.connect(native);
    await refuses('A send without free space', client.send(t.name, messages('a')), /disk|space/i);
    check('Stored messages', await t.count(t.name), 0);
  }),
];
