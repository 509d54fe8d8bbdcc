/* The settings that decide how long the broker waits for a client that sends or reads nothing, and what it keeps for that client. */
import { once } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import kafkajs from 'kafkajs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { TRANSACTION_KIND } from '../../../src/connectors/kafka/transactions/transaction.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { LIVE_LIMITS } from '../../../src/core/live/limits.ts';
import { NO_TAGS } from '../../../src/core/message.ts';
import { kafka } from '../../support/uniform-clients/kafka.ts';
import { mqtt } from '../../support/uniform-clients/mqtt.ts';
import { until } from '../../support/harness/patience.ts';
import { startServer } from '../../support/broker/server.ts';
import { LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';
import { RawMqtt } from '../../support/protocol-helpers/mqtt-wire.ts';
import { NativeClient } from '../../support/protocol-helpers/native-client.ts';
import { openHttp, sendHttp } from '../../support/protocol-helpers/raw-requests.ts';

const MINUTE_MS = 60_000;
const KUBEMQ_TOPICS = { mapping: 'kubemq' } as const;

async function start(config: ConfigOverrides) {
  const clock = new ManualClock(Date.now());
  const server = await startServer({
    connectors: ['native', 'amqp', 'mqtt', 'kafka'],
    alone: true,
    clock,
    config: { store: { engine: 'memory' }, ...config },
  });
  onTestFinished(() => server.stop(0));
  const port = (listener: string): number => server.address(listener).port;
  return { clock, server, port };
}

type Rig = Awaited<ReturnType<typeof start>>;

describe('a consumer that falls silent', () => {
  const SILENCE_SECONDS = 600;
  /** Each takes one message of the queue, and then sends nothing. */
  const takeOverAmqp10 = (address: string) => async (rig: Rig) => {
    const client = await LinkClient.connect(rig.port('amqp'));
    await (await client.receiver(address)).grant(1).next();
  };
  const takeOverMqtt = async (rig: Rig) => {
    const client = await RawMqtt.open(rig.port('mqtt'));
    await client.subscribe('$share/workers/queues/jobs');
    await client.expect({ cmd: 'publish' });
  };

  it.each<[string, ConfigOverrides['connectors'], string, (rig: Rig) => Promise<void>]>([
    [
      'CONNECTORS_AMQP10_IDLE_TIMEOUT_SECONDS',
      { amqp10: { enable: true, defaultDialect: 'kubemq', idleTimeoutSeconds: SILENCE_SECONDS } },
      'jobs',
      takeOverAmqp10('queues/jobs'),
    ],
    [
      'two intervals of CONNECTORS_AMQP_HEARTBEAT_SECONDS',
      { amqp: { heartbeatSeconds: SILENCE_SECONDS / 2, queues: ['jobs'] } },
      'amqp.default.jobs',
      takeOverAmqp10('/queues/jobs'),
    ],
    [
      'one and a half intervals of CONNECTORS_MQTT_CAPABILITIES_MAX_KEEP_ALIVE_SECONDS',
      {
        mqtt: {
          ...KUBEMQ_TOPICS,
          queueAckTimeoutSeconds: 10 * SILENCE_SECONDS,
          capabilities: { maxKeepAliveSeconds: SILENCE_SECONDS / 1.5 },
        },
      },
      'jobs',
      takeOverMqtt,
    ],
  ])('loses its message after %s', async (_setting, connectors, queue, take) => {
    const rig = await start({ connectors });
    const { clock, server, port } = rig;
    const channel = channelName(queue);
    const counts = () => server.broker.queueStats(channel);
    await server.broker.send([{ channel, body: Buffer.from('a') }], { form: 'send', createMissing: true });
    await take(rig);
    clock.advance((SILENCE_SECONDS - 1) * 1000);
    // The answer shows that the broker has had time to close the connection.
    await sendHttp(port('native-rest'), 'GET /ping', '');
    expect(counts()).toMatchObject({ ready: 0, inFlight: 1 });
    // The broker looks for silence only a few times in each period.
    clock.advance((SILENCE_SECONDS / 2 + 1) * 1000);
    await until('the release of the message', () => counts()?.ready === 1);
  });
});

describe('a subscriber that reads nothing', () => {
  const BUFFER_MESSAGES = 3;
  /** More than the buffers of a socket and of HTTP/2 hold. */
  const LARGE = Buffer.alloc(16 * 2 ** 20, '.');

  /** Subscribes to the channel `news`, and returns a function that lists the bodies so far. */
  type Subscribe = (rig: Rig) => Promise<() => readonly Buffer[]>;

  const overGrpc: Subscribe = async ({ port }) => {
    const client = new NativeClient(`127.0.0.1:${port('native-grpc')}`);
    onTestFinished(() => client.close());
    const { events } = client.listen({ Channel: 'news' });
    return () => events.map(({ Body }) => Body);
  };

  const overRest: Subscribe = async ({ port }) => {
    const path = '/subscribe/events?subscribe_type=events&client_id=reader&channel=news';
    const socket = new WebSocket(`ws://127.0.0.1:${port('native-rest')}${path}`).on('error', () => undefined);
    onTestFinished(() => socket.terminate());
    const bodies: Buffer[] = [];
    socket.on('message', (frame: Buffer) =>
      bodies.push(Buffer.from(JSON.parse(String(frame)).Body, 'base64')),
    );
    await once(socket, 'open');
    return () => bodies;
  };

  const overMqtt: Subscribe = async ({ port }) => {
    const client = await mqtt.connect({ port });
    onTestFinished(() => client.cut());
    const bodies: Buffer[] = [];
    client.connection.mqtt.on('message', (_topic, payload) => bodies.push(payload));
    await client.connection.subscribe('events/news', 0);
    return () => bodies;
  };

  it.each<[string, ConfigOverrides, Subscribe]>([
    ['GRPC_SUB_BUFF_SIZE', { grpc: { subBuffSize: BUFFER_MESSAGES } }, overGrpc],
    ['REST_SUB_BUFF_SIZE', { rest: { subBuffSize: BUFFER_MESSAGES } }, overRest],
    [
      'CONNECTORS_MQTT_SUB_BUFF_SIZE',
      { connectors: { mqtt: { ...KUBEMQ_TOPICS, subBuffSize: BUFFER_MESSAGES, maxBufferedBytes: 1024 } } },
      overMqtt,
    ],
  ])('later gets as many events as %s keeps', async (_setting, config, subscribe) => {
    const rig = await start(config);
    const { live } = rig.server.broker;
    const publish = (body: Buffer | string) =>
      live.publish({
        id: '',
        clientId: 'sender',
        channel: channelName('news'),
        metadata: '',
        tags: NO_TAGS,
        body: Buffer.from(body),
      });
    const bodies = await subscribe(rig);
    const texts = () =>
      bodies()
        .filter(({ length }) => length < LARGE.length)
        .map(String);
    await until('the subscription', () => live.stats().subscribers === 1);
    // The subscriber is in this process, so it can read nothing until the test awaits again.
    publish(LARGE);
    publish('a');
    rig.clock.advance(LIVE_LIMITS.graceMs);
    for (const text of 'bcde') publish(text);
    await until('the buffered events', () => texts().length >= BUFFER_MESSAGES);
    publish('end');
    await until('the last event', () => texts().includes('end'));
    expect(texts()).toEqual(['a', 'b', 'c', 'end']);
  });
});

it('a Kafka producer cannot go on after CONNECTORS_KAFKA_TRANSACTIONAL_ID_EXPIRATION_MS without a transaction', async () => {
  const { clock, server, port } = await start({
    connectors: { kafka: { transactionalIdExpirationMs: 20 * MINUTE_MS } },
  });
  const client = await kafka.connect({ port });
  onTestFinished(() => client.cut());
  await client.create('orders');
  const producer = client.cluster.kafka.producer({
    transactionalId: 'idle',
    createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
    retry: { retries: 5 },
  });
  const stateOfId = () =>
    server.broker.registry.get<{ state: string }>(TRANSACTION_KIND, 'idle')?.value.state;
  const send = async (): Promise<void> => {
    const transaction = await producer.transaction();
    await transaction.send({ topic: 'orders', messages: [{ value: 'a' }] });
    await transaction.commit();
    await until('the end of the transaction', () => stateOfId() === 'CompleteCommit');
  };
  // The broker closes idle connections meanwhile, and kafkajs fails if it uses one before it has noticed that.
  const rest = async (ms: number): Promise<void> => {
    await producer.disconnect();
    clock.advance(ms);
    await producer.connect();
  };
  await producer.connect();
  await send();
  await rest(15 * MINUTE_MS);
  await send();
  await rest(30 * MINUTE_MS);
  await until('the expiry of the id', () => stateOfId() === undefined);
  await expect(send()).rejects.toThrow(/producer id which is not currently assigned/i);
});

it.each([
  ['stores its message within', 1, /^200 /],
  ['is cut off after', 0, /hang up|ECONNRESET/],
])('a sender that is slow during a stop %s SHUTDOWN_GRACE_MS', async (_title, leftMs, answer) => {
  const graceMs = 3_000;
  const { clock, server, port } = await start({ shutdown: { graceMs } });
  const body = JSON.stringify({ Channel: 'jobs', ClientID: 'slow', Body: btoa('a') });
  const request = openHttp(port('native-rest'), 'POST /queue/send', body.length, { expect: '100-continue' });
  await once(request.stream, 'continue');
  const stopped = server.stop();
  await nextTurn();
  clock.advance(graceMs - leftMs);
  if (leftMs > 0) request.stream.end(body);
  expect(await request.answer).toMatch(answer);
  await stopped;
});
