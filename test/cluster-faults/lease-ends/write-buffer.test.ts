/* Deliveries that are still in the broker's own buffers when their leases end. No client can have seen them, so no limit may remove them. */
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { WebSocket } from 'ws';
import { ManualClock } from '../../../src/base/clock.ts';
import { amqp } from '../../support/uniform-clients/amqp.ts';
import { Peer } from '../../support/uniform-clients/amqp10-peer.ts';
import { amqp10 } from '../../support/uniform-clients/amqp10.ts';
import type { Endpoint, Protocol } from '../../support/uniform-clients/client.ts';
import { MqttConnection } from '../../support/uniform-clients/mqtt-connection.ts';
import { native } from '../../support/uniform-clients/native.ts';
import { stomp, stompWs } from '../../support/uniform-clients/stomp.ts';
import type { BrokerNode } from '../../support/deployments/deployment.ts';
import { until } from '../../support/harness/patience.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { watchThreadSockets } from '../../support/broker/thread-sockets.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { ShareMember } from '../../support/kafka/share-member.ts';
import { SHARE_LIMIT } from './share-limit.ts';

const MESSAGES = 4;
const BODY_BYTES = 1_000;
const ACK_TIMEOUT_SECONDS = 30;

const clock = new ManualClock(Date.now());
const server = useServer({
  alone: true,
  clock,
  config: {
    // The disk's journal may wait for this clock before it writes.
    store: { engine: 'memory' },
    connectors: {
      amqp10: { enable: true, port: 0 },
      stomp: { enable: true, webSocketEnable: true },
      mqtt: { mapping: 'kubemq', queueAckTimeoutSeconds: ACK_TIMEOUT_SECONDS },
    },
  },
});
const endpoint: Endpoint = { port: (listener) => server().address(listener).port };

/** The broker's side of the connections. Corking one keeps its output in the broker, as a full network does. */
const accepted: Socket[] = [];
const onAccepted = (event: unknown) => accepted.push((event as { socket: Socket }).socket);
beforeAll(() => subscribe('net.server.socket', onAccepted));
afterAll(() => void unsubscribe('net.server.socket', onAccepted));
let threadSockets: () => readonly Socket[];
beforeEach(() => void (threadSockets = watchThreadSockets()));
const brokerEnds = () => [...accepted, ...threadSockets()];

const cuts: (() => void)[] = [];
afterEach(() => cuts.splice(0).forEach((cut) => cut()));

function kept<Client extends { cut(): void }>(client: Client): Client {
  cuts.push(() => client.cut());
  return client;
}

function lastSocketOf(listener: string): Socket {
  return brokerEnds().findLast(({ localPort }) => localPort === endpoint.port(listener))!;
}

type Counts = Record<'ready' | 'inFlight', number>;

async function countsOf(channel: string): Promise<Counts> {
  const response = await fetch(`${urlOf(server(), 'api')}/api/v1/queues/${channel}`);
  return (await response.json()) as Counts;
}

const untilInFlight = (channel: string, count: number) =>
  until(`${count} messages in flight`, async () => (await countsOf(channel)).inFlight === count);

function streamRequest(Channel: string) {
  return {
    ClientID: 'worker',
    StreamRequestTypeData: 1,
    Channel,
    VisibilitySeconds: 600,
    WaitTimeSeconds: 600,
  };
}

/** A queue whose messages have one delivery, and no dead-letter queue. */
interface Queue {
  readonly name: string;
  readonly channel: string;
  send(count: number): Promise<void>;
}

let queues = 0;

async function quorumQueue(): Promise<Queue> {
  const name = `jobs-${++queues}`;
  const client = kept(await amqp.connect(endpoint));
  await client.channel.assertQueue(name, { arguments: { 'x-queue-type': 'quorum', 'x-delivery-limit': 0 } });
  const send = (length: number) =>
    client.send(
      name,
      Array.from({ length }, () => ({ body: Buffer.alloc(BODY_BYTES) })),
    );
  return { name, channel: amqp.channelOf(name), send };
}

async function nativeQueue(): Promise<Queue> {
  const name = `jobs-${++queues}`;
  const client = kept(await native.connect(endpoint));
  await client.create(name);
  const message = { body: Buffer.alloc(BODY_BYTES), deadLetter: { name: '', maxDeliveries: 1 } };
  return { name, channel: name, send: (length) => client.send(name, Array(length).fill(message)) };
}

interface Consumer {
  readonly name: string;
  readonly listener: string;
  readonly queue: () => Promise<Queue>;
  /** Connects, and asks for each of `MESSAGES` messages. */
  start(queue: string): Promise<unknown>;
}

const pushing = (protocol: Protocol): Consumer => ({
  name: protocol.name,
  listener: protocol.listener,
  queue: quorumQueue,
  start: async (queue) => kept(await protocol.connect(endpoint)).consume(queue),
});

async function mqttWorker(queues: readonly string[], receiveMaximum: number): Promise<MqttConnection> {
  const connection = await MqttConnection.open(endpoint, { properties: { receiveMaximum } });
  kept(connection.lifetime);
  for (const queue of queues) await connection.subscribe(`$share/workers/queues/${queue}`);
  return connection;
}

const CONSUMERS: readonly Consumer[] = [
  ...[amqp, amqp10, stomp, stompWs].map(pushing),
  {
    name: "KubeMQ's AMQP 1.0",
    listener: 'amqp',
    queue: nativeQueue,
    async start(queue) {
      const peer = await Peer.open(endpoint, { listener: 'amqp' });
      kept(peer.lifetime);
      await peer.consume(`queues/${queue}`, MESSAGES, () => Promise.resolve());
    },
  },
  { name: 'MQTT', listener: 'mqtt', queue: nativeQueue, start: (queue) => mqttWorker([queue], MESSAGES) },
  {
    name: 'QueuesDownstream',
    listener: native.listener,
    queue: nativeQueue,
    async start(queue) {
      const client = kept(await native.connect(endpoint));
      const stream = client.native.downstream();
      for (let i = 0; i < MESSAGES; i++) stream.get(queue, { MaxItems: 1 }).catch(() => undefined);
      await client.create(queue);
    },
  },
  {
    name: 'StreamQueueMessage',
    listener: native.listener,
    queue: nativeQueue,
    async start(queue) {
      const client = kept(await native.connect(endpoint));
      for (let i = 0; i < MESSAGES; i++) client.native.streamQueueMessage().write(streamRequest(queue));
      await client.create(queue);
    },
  },
];

describe.each(CONSUMERS)('when a connection of $name is lost', (consumer) => {
  async function loseWith(output: 'sent' | 'held back'): Promise<number> {
    const queue = await consumer.queue();
    await consumer.start(queue.name);
    const socket = lastSocketOf(consumer.listener);
    if (output === 'held back') socket.cork();
    const before = socket.bytesWritten;
    await queue.send(MESSAGES);
    await untilInFlight(queue.channel, MESSAGES);
    await until('the first write', () => socket.bytesWritten > before + BODY_BYTES);
    if (output === 'sent') {
      const bytes = before + MESSAGES * BODY_BYTES;
      await until('the last write', () => socket.bytesWritten > bytes && socket.writableLength === 0);
    }
    socket.destroy();
    await untilInFlight(queue.channel, 0);
    return (await countsOf(queue.channel)).ready;
  }

  it('counts the deliveries that it has sent', async () => {
    expect(await loseWith('sent')).toBe(0);
  });

  it('spares those behind the one that it was sending', async () => {
    expect(await loseWith('held back')).toBe(MESSAGES - 1);
  });
});

describe('an AMQP consumer whose output is held back', () => {
  async function holdBack(options: object = {}) {
    const queue = await quorumQueue();
    const client = kept(await amqp.connect(endpoint));
    const socket = lastSocketOf(amqp.listener);
    await client.channel.consume(queue.name, () => undefined, options);
    socket.cork();
    await queue.send(MESSAGES);
    await until('the write', () => socket.writableLength > MESSAGES * BODY_BYTES);
    return { client, channel: queue.channel };
  }

  it('uses up only the first delivery at its timeout', async () => {
    const { channel } = await holdBack({ arguments: { 'x-consumer-timeout': 1_000 } });
    clock.advance(10_000);
    await untilInFlight(channel, 0);
    expect((await countsOf(channel)).ready).toBe(MESSAGES - 1);
  });

  it('uses up only the first delivery when it closes its channel', async () => {
    const { client, channel } = await holdBack();
    client.channel.close().catch(() => undefined);
    await untilInFlight(channel, 0);
    expect((await countsOf(channel)).ready).toBe(MESSAGES - 1);
  });
});

it('does not count the timeout for what is still in the buffer of an MQTT worker', async () => {
  const queue = await nativeQueue();
  const worker = await mqttWorker([queue.name], MESSAGES);
  const socket = lastSocketOf('mqtt');
  socket.cork();
  await queue.send(MESSAGES);
  await until('the write', () => socket.writableLength > MESSAGES * BODY_BYTES);
  worker.mqtt.unsubscribe(`$share/workers/queues/${queue.name}`);
  const before = socket.writableLength;
  await until('the end of the subscription', () => socket.writableLength > before);
  clock.advance((ACK_TIMEOUT_SECONDS * 1000 * 7) / 8);
  await untilInFlight(queue.channel, 1);
  clock.advance(ACK_TIMEOUT_SECONDS * 1000);
  await untilInFlight(queue.channel, 0);
  expect((await countsOf(queue.channel)).ready).toBe(MESSAGES - 1);
});

it('does not count what a closing WebSocket discards', async () => {
  const queue = await quorumQueue();
  await pushing(stompWs).start(queue.name);
  const socket = lastSocketOf(stompWs.listener);
  socket.cork();
  await queue.send(MESSAGES);
  await until('the write', () => socket.writableLength > BODY_BYTES);
  await queue.send(MESSAGES);
  await untilInFlight(queue.channel, 2 * MESSAGES);
  // A masked close frame without a status.
  socket.emit('data', Buffer.of(0x88, 0x80, 0, 0, 0, 0));
  socket.uncork();
  await untilInFlight(queue.channel, 0);
  expect((await countsOf(queue.channel)).ready).toBeGreaterThanOrEqual(MESSAGES);
});

it('counts what an MQTT client has been sent, although its buffer is never empty', async () => {
  const queue = await nativeQueue();
  await mqttWorker([queue.name], MESSAGES);
  const socket = lastSocketOf('mqtt');
  // Each write ends only when the next one waits, as with a client that is always behind.
  const write = socket._write.bind(socket);
  let end: (() => void) | undefined;
  socket._write = (chunk: Buffer, encoding, done) => write(chunk, encoding, () => (end = done));
  for (let i = 0; i < MESSAGES; i++) {
    const before = socket.writableLength;
    await queue.send(1);
    await until('the write', () => socket.writableLength > before && end !== undefined);
    if (i === 1 || i === 2) end!();
  }
  socket.destroy();
  end!();
  await untilInFlight(queue.channel, 0);
  expect((await countsOf(queue.channel)).ready).toBe(1);
});

it('spares what a full network has left in the broker', async () => {
  const queue = await quorumQueue();
  const client = kept(await amqp.connect(endpoint));
  const socket = lastSocketOf(amqp.listener);
  await client.channel.consume(queue.name, () => undefined);
  (client.channel.connection as unknown as { stream: Socket }).stream.removeAllListeners('readable').pause();
  let sent = 0;
  while (socket.writableLength < 100 * BODY_BYTES) {
    await queue.send(500);
    sent += 500;
  }
  const heldBytes = socket.writableLength;
  socket.destroy();
  await untilInFlight(queue.channel, 0);
  const { ready } = await countsOf(queue.channel);
  expect(ready).toBeGreaterThan(heldBytes / (2 * BODY_BYTES));
  expect(ready).toBeLessThan(sent);
});

it('spares the records of a share fetch whose response waits behind another', async () => {
  const own = connect(endpoint.port('kafka'), '127.0.0.1');
  const wire = new KafkaWireClient(own);
  cuts.push(() => own.destroy());
  const node = { host: '127.0.0.1', ...endpoint } as unknown as BrokerNode;
  const members = ['first', 'second'].map(
    (group) => [group, new ShareMember(wire, 'member', group)] as const,
  );
  for (const [group] of members) await SHARE_LIMIT.create(node, group, 30_000);
  for (const [group, member] of members) {
    await member.join(group);
    expect(await member.fetch({ maxWaitMs: 0 })).toMatch(/^0-0/);
    expect(await member.ack(0, 0, 'release')).toBe('NONE');
  }
  const socket = brokerEnds().findLast(({ remotePort }) => remotePort === own.localPort)!;
  socket.cork();
  for (const [, member] of members) {
    const before = socket.writableLength;
    member.fetch({ maxWaitMs: 0 }).catch(() => undefined);
    await until('the response', () => socket.writableLength > before);
  }
  socket.destroy();
  await until('the limit', async () => (await SHARE_LIMIT.stateOf(node, 'first')) === 'gone');
  const next = await SHARE_LIMIT.open(node, 'second', {});
  cuts.push(() => next.cut());
  expect(await next.take(0)).toBe(true);
});

it('counts a delivery over the WebSocket of the native API', async () => {
  const queue = await nativeQueue();
  await queue.send(1);
  const socket = new WebSocket(`${urlOf(server(), 'native-rest').replace('http', 'ws')}/queue/stream`);
  await once(socket, 'open');
  socket.send(JSON.stringify(streamRequest(queue.name)));
  await once(socket, 'message');
  socket.terminate();
  await untilInFlight(queue.channel, 0);
  expect((await countsOf(queue.channel)).ready).toBe(0);
});

it("does not let a message's acknowledgement timeout pass while it waits for an MQTT client's Receive Maximum", async () => {
  const first = await nativeQueue();
  const second = await nativeQueue();
  const worker = await mqttWorker([first.name, second.name], 1);
  await first.send(1);
  const held = await worker.inbox.take(1, 10_000);
  await second.send(1);
  for (let seconds = 0; seconds < 2 * ACK_TIMEOUT_SECONDS; seconds += 5) {
    await untilInFlight(second.channel, 1);
    clock.advance(5_000);
  }
  await worker.ack(held);
  const [next] = await worker.inbox.take(1, 10_000);
  expect(next?.packet.topic).toContain(second.name);
  expect((await countsOf(second.channel)).inFlight).toBe(1);
});
