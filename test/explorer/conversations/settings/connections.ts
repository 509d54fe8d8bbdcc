/*
 * The settings that act on a connection after some real time, which the test clock does not move. Heartbeats, buffers and the
 * expiration of ids must make no difference to an active client. `test/clients/cross-protocol/silent-clients.test.ts` has the other clients.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { amqp10 } from '../../../support/uniform-clients/amqp10.ts';
import { kafka } from '../../../support/uniform-clients/kafka.ts';
import { mqtt } from '../../../support/uniform-clients/mqtt.ts';
import { native } from '../../../support/uniform-clients/native.ts';
import { pubSub } from '../../../support/uniform-clients/pubsub.ts';
import { bodies, check, messages, words, type Talk } from '../talk.ts';
import { probe, type Probe } from './probe.ts';

/** Differs from each default, and is longer than a script may take. */
const SILENCE_SECONDS = 400;
const BUFFER_MESSAGES = 5;
const EVENTS = 'a b c d e f g h';

/** Subscribes to the events of the channel `t.name`. The result grows as they arrive. */
async function openEventStream(t: Talk): Promise<{ text: string; isEnded: boolean }> {
  const query = new URLSearchParams({ client_id: t.name, channel: t.name }).toString();
  const { body } = await fetch(
    `http://127.0.0.1:${t.world.broker.port('native-rest')}/ce/subscribe/events?${query}`,
  );
  const stream = { text: '', isEnded: false };
  const read = async (): Promise<void> => {
    for await (const text of body!.pipeThrough(new TextDecoderStream())) stream.text += text;
  };
  void Promise.allSettled([read()]).then(() => (stream.isEnded = true));
  return stream;
}

async function idleEventStream(t: Talk): Promise<void> {
  const stream = await openEventStream(t);
  await t.world.until('the end of an idle stream', () => stream.isEnded);
  check('Whether it names the reason', stream.text.includes('stream idle timeout'), true);
}

/** The next message waits for another consumer. */
async function agedPullStream(t: Talk): Promise<void> {
  const client = await t.world.connect(pubSub);
  await client.create(t.name);
  const stream = await client.consume(t.name);
  await t.world.until('the end of the stream', () =>
    stream.take(1, 0).then(
      () => false,
      (error: unknown) => /stream has been closed/.test(String(error)),
    ),
  );
  await client.send(t.name, messages('a'));
  await t.drains('A Pull', await client.consume(t.name, { prefetch: 0 }), 'a');
}

async function amqpHeartbeat(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp10);
  await client.create(t.name);
  await (await t.world.connect(amqp)).send(t.name, messages('a'));
  await t.gets('The consumer', await client.consume(t.name), 'a');
  check('The idle timeout that it was told', client.peer.connection.idle_time_out, SILENCE_SECONDS * 1000);
}

async function nativeIdleTimeout(t: Talk): Promise<void> {
  await (await t.world.connect(native)).send(t.name, messages('a'));
  const { peer } = await t.world.connect(amqp10);
  await t.gets('The consumer', await peer.consume(`queues/${t.name}`, 1, nextTurn), 'a');
  // AMQP 1.0 recommends to announce half of the real limit.
  check('The idle timeout that it was told', peer.connection.idle_time_out, SILENCE_SECONDS * 500);
}

async function mqttKeepAlive(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  const reader = await client.open({ keepalive: 2 * SILENCE_SECONDS });
  await reader.subscribe(t.name);
  await client.send(t.name, messages('a'));
  await t.gets('The subscriber', reader.inbox, 'a');
  check('The keep-alive that it was given', reader.mqtt.keepalive, SILENCE_SECONDS);
}

/** A jump of the test clock beyond the expiration leaves an open transaction alone. */
async function transactionalId(t: Talk): Promise<void> {
  const client = await t.world.connect(kafka);
  await client.create(t.name);
  const transaction = await client.begin();
  await transaction.send(t.name, messages('a'));
  await t.advance(30);
  await transaction.commit();
  await t.gets('The committed record', await client.consume(t.name, { from: 0 }), 'a');
}

/** Subscribers over gRPC, REST and MQTT get a burst that is larger than their buffers. */
async function burstOfEvents(t: Talk): Promise<void> {
  const { native: client } = await t.world.connect(native);
  const send = (body: string) => client.sendEvent({ Channel: t.name, Body: Buffer.from(body) });
  const { events } = client.listen({ Channel: t.name });
  // A subscription has no answer.
  await t.world.until('a subscriber', () => send('probe').then(() => events.length > 0));
  const stream = await openEventStream(t);
  const consumer = await (await t.world.connect(mqtt)).subscribe(`events/${t.name}`);
  await Promise.all(words(EVENTS).map(send));
  const got = await t.take('The MQTT subscriber', consumer, words(EVENTS).length);
  check('The events over MQTT', bodies(got).sort(), words(EVENTS));
  await t.world.until('the events over gRPC and REST', () =>
    words(EVENTS).every(
      (one) => events.some(({ Body }) => String(Body) === one) && stream.text.includes(`"${btoa(one)}"`),
    ),
  );
}

export const CONNECTIONS: readonly Probe[] = [
  // Each waits for a second, so they run side by side.
  probe({ CONNECTORS_CE_MAX_SSE_IDLE_SECONDS: 1, CONNECTORS_PUB_SUB_STREAM_CLOSE_SECONDS: 1 }, async (t) => {
    await Promise.all([idleEventStream(t), agedPullStream(t)]);
  }),
  probe({ CONNECTORS_AMQP_HEARTBEAT_SECONDS: SILENCE_SECONDS }, amqpHeartbeat),
  probe({ CONNECTORS_MQTT_CAPABILITIES_MAX_KEEP_ALIVE_SECONDS: SILENCE_SECONDS }, mqttKeepAlive),
  probe({ CONNECTORS_KAFKA_TRANSACTIONAL_ID_EXPIRATION_MS: SILENCE_SECONDS * 1000 }, transactionalId),
];

/** Other probes of the broker must choose KubeMQ's dialects of AMQP 1.0 and MQTT. */
export const NATIVE_CONNECTIONS: readonly Probe[] = [
  probe({ CONNECTORS_AMQP10_IDLE_TIMEOUT_SECONDS: SILENCE_SECONDS }, nativeIdleTimeout),
  probe(
    {
      GRPC_SUB_BUFF_SIZE: BUFFER_MESSAGES,
      REST_SUB_BUFF_SIZE: BUFFER_MESSAGES,
      CONNECTORS_MQTT_SUB_BUFF_SIZE: BUFFER_MESSAGES,
    },
    burstOfEvents,
  ),
];
