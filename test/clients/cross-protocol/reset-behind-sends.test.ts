import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { generate } from 'mqtt-packet';
import { expect, it, onTestFinished } from 'vitest';
import { createWebSocketStream, WebSocket } from 'ws';
import { inputOf } from '../../../src/transport/net/connection-input.ts';
import { urlOf, useServer } from '../../support/broker/server.ts';
import { LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';
import { WireClient } from '../../support/protocol-helpers/amqp10-wire.ts';
import { RawMqtt } from '../../support/protocol-helpers/mqtt-wire.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';
import { autoCreate, batchOf, fetchFrom, wireOf } from '../kafka/kafka-server.ts';
import { Namespace } from '../service-bus/namespace.ts';
import { text, WirePeer } from '../service-bus/wire-peer.ts';

const MESSAGES = 5;

const server = useServer({ alone: true, config: { connectors: { stomp: { enable: true } } } });
const port = (listener: string): number => server().address(listener).port;

/** A client that has logged in, and sends without asking for an answer. */
interface Sender {
  readonly socket: Socket;
  send(): void;
  countStored(): Promise<number>;
}

async function depthOf(queue: string): Promise<number> {
  const response = await fetch(`${urlOf(server(), 'api')}/api/v1/queues/${queue}`);
  return ((await response.json()) as { ready?: number }).ready ?? 0;
}

/** With a path, the stream is that of a WebSocket. */
async function dial(listener: string, path?: string): Promise<{ socket: Socket; stream: Duplex }> {
  const socket = connect({ port: port(listener), host: '127.0.0.1', noDelay: true });
  if (path === undefined) return { socket, stream: socket };
  const url = `ws://127.0.0.1:${port(listener)}${path}`;
  const webSocket = new WebSocket(url, { createConnection: () => socket });
  await once(webSocket, 'open');
  return { socket, stream: createWebSocketStream(webSocket).on('error', () => undefined) };
}

async function declared(queue: string): Promise<RawAmqp> {
  const client = await RawAmqp.open(port('amqp'));
  onTestFinished(() => void client.socket.destroy());
  await client.declare(queue);
  return client;
}

async function stomp(name: string, listener: string, path?: string): Promise<Sender> {
  const { socket, stream } = await dial(listener, path);
  const client = new RawStomp(stream);
  await client.call('CONNECT', ['accept-version:1.2']);
  return {
    socket,
    send: () => client.send('SEND', [`destination:/queue/${name}`], 'job'),
    countStored: () => depthOf(`amqp.default.${name}`),
  };
}

async function mqtt(topic: string, listener: string, path?: string): Promise<Sender> {
  const reader = await RawMqtt.open(port('mqtt'));
  onTestFinished(() => reader.drop());
  await reader.subscribe(topic, { qos: 0 });
  const { socket, stream } = await dial(listener, path);
  stream.write(generate({ cmd: 'connect', clientId: topic }));
  await once(stream, 'data');
  const packet = generate({ cmd: 'publish', topic, payload: 'job', qos: 0, dup: false, retain: false });
  let received = 0;
  return {
    socket,
    send: () => void stream.write(packet),
    countStored: async () => (received += (await reader.rest()).length),
  };
}

async function amqp10(address: string, queue: string): Promise<Sender> {
  const { socket } = await dial('amqp');
  const client = new LinkClient(await new WireClient(socket).open({ sasl: { mechanism: 'ANONYMOUS' } }));
  const link = await client.sender(address);
  // The answer to another attach shows that the credit has arrived.
  await client.sender(address);
  return {
    socket,
    send: () => void client.wire.send(link.handle, text('job'), { isSettled: true }),
    countStored: () => depthOf(queue),
  };
}

async function serviceBus(path?: string): Promise<Sender> {
  const name = await new Namespace(server).create('queue');
  const { socket, stream } = await dial('service-bus', path);
  const peer = new WirePeer(
    await new WireClient(stream).open({ sasl: { mechanism: 'PLAIN', response: '\0any\0secret' } }),
  );
  const handle = await peer.sender(name);
  return {
    socket,
    send: () => void peer.wire.send(handle, text('job'), { isSettled: true }),
    countStored: () => depthOf(`servicebus.${name.toLowerCase()}`),
  };
}

const SENDERS: Readonly<Record<string, (name: string) => Promise<Sender>>> = {
  STOMP: (name) => stomp(name, 'stomp'),
  'STOMP over WebSocket': (name) => stomp(name, 'stomp-websocket', '/ws'),
  MQTT: (name) => mqtt(name, 'mqtt'),
  'MQTT over WebSocket': (name) => mqtt(name, 'mqtt-ws', '/'),
  async 'AMQP 0-9-1'(name) {
    const client = await declared(name);
    return {
      socket: client.socket,
      send: () => client.publish(name, 'job'),
      countStored: () => depthOf(`amqp.default.${name}`),
    };
  },
  async 'AMQP 1.0'(name) {
    await declared(name);
    return amqp10(`/queues/${name}`, `amqp.default.${name}`);
  },
  'Service Bus': () => serviceBus(),
  'Service Bus over WebSocket': () => serviceBus('/$servicebus/websocket'),
  async Kafka(name) {
    const reader = await wireOf(server());
    const wire = await wireOf(server());
    await autoCreate(wire, name);
    const topicData = [{ name, partitionData: [{ index: 0, records: batchOf(['job']) }] }];
    return {
      socket: wire.socket,
      send: () => void wire.send('Produce', 11, { acks: 0, topicData }),
      countStored: async () => (await fetchFrom(reader, name, 0)).highWatermark,
    };
  },
};

/** Opens a sender, and finds the broker's end of its connection. */
async function connectBothEnds(protocol: string, name: string): Promise<[Sender, Socket]> {
  const accepted: Socket[] = [];
  const note = (message: unknown): void => void accepted.push((message as { socket: Socket }).socket);
  subscribe('net.server.socket', note);
  onTestFinished(() => void unsubscribe('net.server.socket', note));
  const sender = await SENDERS[protocol]!(name);
  return [sender, accepted.findLast(({ remotePort }) => remotePort === sender.socket.localPort)!];
}

/** Each message becomes a chunk of its own in the buffer of the broker's paused socket. */
async function sendAndReset(sender: Sender, brokerEnd: Socket): Promise<void> {
  inputOf(brokerEnd).set('bulk-input', true);
  for (let sent = 0; sent < MESSAGES; sent++) {
    const before = brokerEnd.readableLength;
    sender.send();
    await expect.poll(() => brokerEnd.readableLength, { interval: 2 }).toBeGreaterThan(before);
  }
  const closed = new Promise((resolve) => brokerEnd.once('close', resolve));
  sender.socket.resetAndDestroy();
  await closed;
}

it.each(Object.keys(SENDERS))(
  'stores what a paused %s connection had read when its client reset it',
  async (protocol) => {
    const [sender, brokerEnd] = await connectBothEnds(protocol, protocol.replaceAll(/\W/g, '').toLowerCase());
    await sendAndReset(sender, brokerEnd);
    await expect.poll(() => sender.countStored(), { timeout: 5_000 }).toBe(MESSAGES);
  },
);
