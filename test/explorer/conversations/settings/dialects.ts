/* The settings that change how a protocol is spoken, which would disturb the other probes. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import rhea from 'rhea';
import type { WebSocket } from 'ws';
import { amqp } from '../../../support/uniform-clients/amqp.ts';
import { encode } from '../../../support/uniform-clients/amqp10-peer.ts';
import { amqp10 } from '../../../support/uniform-clients/amqp10.ts';
import { mqtt } from '../../../support/uniform-clients/mqtt.ts';
import { eventsStore, native } from '../../../support/uniform-clients/native.ts';
import { sns } from '../../../support/uniform-clients/sns.ts';
import { sqs } from '../../../support/uniform-clients/sqs.ts';
import { openStomp } from '../../../support/uniform-clients/stomp-session.ts';
import { stompWs } from '../../../support/uniform-clients/stomp.ts';
import { check, messages, refuses, type Talk } from '../talk.ts';
import { holds } from './declared.ts';
import { notification } from './defaults.ts';
import { checkHeld } from './limits.ts';
import { probe, type Probe } from './probe.ts';

async function consumerTimeout(t: Talk): Promise<void> {
  const client = await t.world.connect(amqp);
  await client.create(t.name);
  await client.send(t.name, messages('a'));
  const got: unknown[] = [];
  await client.channel.consume(t.name, (one) => got.push(one));
  await t.world.until('the cancellation of a slow consumer', () => got.includes(null));
  await t.world.until(
    'its message',
    async () => (await client.channel.get(t.name, { noAck: true })) !== false,
  );
}

/** The first level of a topic chooses a native pattern, and other topics are logs. */
async function nativeTopics(t: Talk): Promise<void> {
  const { connection } = await t.world.connect(mqtt);
  await connection.publish(`queues/${t.name}`, { body: 'queued' });
  await holds(t, t.name, 1);
  await connection.publish(`${t.name}/log`, { body: 'stored' });
  const reader = await t.world.connect(eventsStore);
  await t.gets('The log', await reader.consume(`${t.name}.log`, { from: 0 }), 'stored');
}

/** A native queue takes a message back from an MQTT consumer after ten minutes without a PUBACK. */
async function queueAckTimeout(t: Talk): Promise<void> {
  const client = await t.world.connect(mqtt);
  await client.connection.publish(`queues/${t.name}`, { body: 'a' });
  const consumer = await client.subscribe(`$share/workers/queues/${t.name}`);
  await t.gets('The first delivery', consumer, 'a');
  await t.advance(5);
  await client.connection.publish(`queues/${t.name}`, { body: 'b' });
  await consumer.ack(await t.gets('Before the timeout', consumer, 'b'));
  await t.advance(6);
  await t.gets('After the timeout', consumer, 'a');
}

async function binaryFrames(t: Talk): Promise<void> {
  const { client, call } = await t.world.connect({
    connect: (endpoint) =>
      openStomp(endpoint, stompWs).then((session) => ({ ...session, cut: session.lifetime.cut })),
  });
  const areBinary: boolean[] = [];
  (client.webSocket as unknown as WebSocket).on('message', (data: ArrayBuffer, isBinary) => {
    if (Buffer.from(data).toString().startsWith('MESSAGE')) areBinary.push(isBinary);
  });
  const destination = `/queue/${t.name}`;
  await call('SUBSCRIBE', { id: 'only', destination });
  await call('SEND', { destination }, Buffer.from('text'));
  await t.world.until('the message', () => areBinary.length > 0);
  check('Whether a text comes in a binary WebSocket message', areBinary, [true]);
}

/** A bare address of AMQP 1.0 is a native log, which refuses a large message. */
async function bareAddress(t: Talk): Promise<void> {
  const { peer } = await t.world.connect(amqp10);
  const sender = await peer.sender(t.name);
  const reader = await t.world.connect(eventsStore);
  await peer.send(sender, encode({ body: 'small' }));
  await t.gets('The log', await reader.consume(t.name, { from: 0 }), 'small');
  const isAccepted = await peer.send(sender, encode({ body: '.'.repeat(2048) })).then(
    (state) => rhea.message.is_accepted(state!['described']()),
    () => false,
  );
  check('Whether a large message is accepted', isAccepted, false);
}

async function unsettledOnLink(t: Talk): Promise<void> {
  await (await t.world.connect(native)).send(t.name, messages('a b c d'));
  const { peer } = await t.world.connect(amqp10);
  await t.take('The receiver', await peer.consume(`queues/${t.name}`, 10, nextTurn), 2);
  await checkHeld(t, t.name, 2);
}

async function capturedText(t: Talk): Promise<void> {
  await (await t.world.connect(sns)).sns.publish({ PhoneNumber: '+15555550100', Message: t.name });
  const captures = await t.world.broker.api('GET', '/captures');
  check('Whether the text is kept', JSON.stringify(captures).includes(t.name), true);
}

/** The strict mode refuses a message that names another user. */
async function strictUserId(t: Talk): Promise<void> {
  const { channel } = await t.world.connect(amqp);
  channel.publish('amq.fanout', '', Buffer.from('a'), { userId: 'somebody-else' });
  await refuses("Another user's id", channel.checkExchange('amq.fanout'), /closed|ended|406/i);
}

/** With this point, it is the next receive that dead-letters a message. */
async function deadLetterAtReceive(t: Talk): Promise<void> {
  const client = await t.world.connect(sqs);
  const dead = await t.create(client, '-dead');
  await client.create(t.name, { leaseMs: 300_000, deadLetter: { name: dead, maxDeliveries: 1 } });
  await client.send(t.name, messages('a'));
  const consumer = await client.consume(t.name);
  await consumer.release(await t.gets('The only delivery', consumer, 'a'));
  check('Messages before the next receive', await t.count(sqs.channelOf(t.name)), 1);
  await t.drains('The next receive', consumer, '');
  await holds(t, sqs.channelOf(dead), 1);
}

export const DIALECTS: readonly Probe[] = [
  probe({ CONNECTORS_AMQP_CONSUMER_TIMEOUT_MS: 50 }, consumerTimeout),
  probe({ CONNECTORS_MQTT_MAPPING: 'kubemq', CONNECTORS_MQTT_DEFAULT_PATTERN: 'store' }, nativeTopics),
  probe({ CONNECTORS_MQTT_QUEUE_ACK_TIMEOUT_SECONDS: 10 * 60 }, queueAckTimeout),
  probe({ CONNECTORS_STOMP_WEB_SOCKET_FRAMES: 'binary' }, binaryFrames),
  probe({ CONNECTORS_AWS_ADVERTISED_HOST: 'broker.localhost:1' }, async (t) => {
    check(
      'The host in the envelope',
      new URL((await notification(t))['UnsubscribeURL']!).host,
      'broker.localhost:1',
    );
  }),
  probe(
    {
      CONNECTORS_AMQP10_DEFAULT_DIALECT: 'kubemq',
      CONNECTORS_AMQP10_DEFAULT_PATTERN: 'events-store',
      CONNECTORS_AMQP10_MAX_MESSAGE_SIZE: 1024,
    },
    bareAddress,
  ),
  probe({ CONNECTORS_AMQP10_MAX_UNSETTLED_PER_LINK: 2 }, unsettledOnLink),
  probe({ CONNECTORS_AWS_CAPTURE_DELIVERIES: true }, capturedText),
  probe({ STRICT_ENABLE: true }, strictUserId),
  probe({ STRICT_POINTS: 'sqs-dead-letter-at-receive' }, deadLetterAtReceive),
];
