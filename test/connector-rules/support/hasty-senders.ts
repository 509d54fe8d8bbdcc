import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect, type Socket } from 'node:net';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { generate } from 'mqtt-packet';
import { onTestFinished } from 'vitest';
import { WebSocket } from 'ws';
import * as pubSub from '../../../src/connectors/gcp/wire/gen/google/pubsub/v1/pubsub_pb.ts';
import * as native from '../../../src/connectors/native/wire/messages.ts';
import { batchOf } from '../../clients/kafka/kafka-server.ts';
import { text, WirePeer } from '../../clients/service-bus/wire-peer.ts';
import { LinkClient } from '../../support/protocol-helpers/amqp10-links.ts';
import { WireClient } from '../../support/protocol-helpers/amqp10-wire.ts';
import { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';
import { RawStomp } from '../../support/protocol-helpers/raw-stomp.ts';
import { subscriptionOf, topicOf } from '../../support/uniform-clients/pubsub.ts';

/** A client that sends without waiting for answers. */
export interface HastySender {
  /** The driver that creates the queue. */
  readonly driver: string;
  /** Default: the driver's. */
  readonly listener?: string;
  readonly alpn?: string;
  readonly webSocketPath?: string;
  /** The channel that it sends to, if that is not the driver's queue. */
  readonly channelOf?: (name: string) => string;
  /** Each send removes a message from a queue that has been filled. */
  readonly acknowledges?: true;
  /** No quota holds up what it has sent. AMQP 1.0 withholds credit instead, and Service Bus its answer. */
  readonly passesQuota?: true;
  /** Connects in plain text, and returns a function that sends one message. */
  open(port: number, name: string, count: number): Promise<() => void>;
}

const BODY = Buffer.from('job');

async function dial(port: number): Promise<Socket> {
  const socket = connect({ port, host: '127.0.0.1', noDelay: true }).on('error', () => undefined);
  await once(socket, 'connect');
  return socket;
}

/** Pipelines HTTP/1.1 requests. */
function posting(
  request: (name: string) => [path: string, body: object, header?: string],
): HastySender['open'] {
  return async (port, name) => {
    const socket = await dial(port);
    // A port may choose its protocol by the first bytes.
    socket.write('GET /ping HTTP/1.1\r\nHost: localhost\r\n\r\n');
    await once(socket, 'data');
    const [path, body, header = 'Content-Type: application/json'] = request(name);
    const json = JSON.stringify(body);
    const head = `POST ${path} HTTP/1.1\r\nHost: localhost\r\n${header}\r\nContent-Length: ${json.length}`;
    return () => void socket.write(`${head}\r\n\r\n${json}`);
  };
}

function framed(message: Uint8Array): Buffer {
  const head = Buffer.alloc(5);
  head.writeUInt32BE(message.length, 1);
  return Buffer.concat([head, message]);
}

/** Returns a function that opens a gRPC call. */
async function grpc(port: number) {
  const socket = await dial(port);
  const session = connectHttp2('http://localhost', { createConnection: () => socket });
  onTestFinished(() => session.destroy());
  await once(
    session.on('error', () => undefined),
    'localSettings',
  );
  return (path: string) =>
    session
      .request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' })
      .on('error', () => undefined);
}

function nativeStream(method: string, request: (name: string) => Uint8Array): HastySender['open'] {
  return async (port, name) => {
    const stream = (await grpc(port))(`/kubemq.kubemq/${method}`).resume();
    return () => void stream.write(framed(request(name)));
  };
}

const streamingPull: HastySender['open'] = async (port, name, count) => {
  const stream = (await grpc(port))('/google.pubsub.v1.Subscriber/StreamingPull');
  const write = (request: object): void => {
    const schema = pubSub.StreamingPullRequestSchema;
    stream.write(framed(toBinary(schema, create(schema, request))));
  };
  const ackIds: string[] = [];
  const received = Promise.withResolvers<undefined>();
  let rest = Buffer.alloc(0);
  stream.on('data', (chunk: Buffer) => {
    rest = Buffer.concat([rest, chunk]);
    for (
      let end;
      rest.length >= 5 && rest.length >= (end = 5 + rest.readUInt32BE(1));
      rest = rest.subarray(end)
    ) {
      const { receivedMessages } = fromBinary(pubSub.StreamingPullResponseSchema, rest.subarray(5, end));
      ackIds.push(...receivedMessages.map(({ ackId }) => ackId));
    }
    if (ackIds.length === count) received.resolve(undefined);
  });
  write({ subscription: subscriptionOf(name), streamAckDeadlineSeconds: 600 });
  await received.promise;
  return () => write({ ackIds: ackIds.splice(0, 1) });
};

const stomp: HastySender['open'] = async (port, name) => {
  const client = new RawStomp(await dial(port));
  await client.call('CONNECT', ['accept-version:1.2']);
  return () => client.send('SEND', [`destination:/amq/queue/${name}`], 'job');
};

const mqtt: HastySender['open'] = async (port, topic) => {
  const socket = await dial(port);
  socket.write(generate({ cmd: 'connect', clientId: `sender-of-${topic}` }));
  await once(socket, 'data');
  const packet = { cmd: 'publish', topic, payload: BODY, qos: 1, dup: false, retain: false } as const;
  let messageId = 0;
  return () => void socket.write(generate({ ...packet, messageId: ++messageId }));
};

const amqp: HastySender['open'] = async (port, name) => {
  const client = await RawAmqp.open(port);
  return () => client.publish(name, 'job');
};

const amqp10: HastySender['open'] = async (port, name) => {
  const wire = await new WireClient(await dial(port)).open({ sasl: { mechanism: 'ANONYMOUS' } });
  const client = new LinkClient(wire);
  const link = await client.sender(`/queues/${name}`);
  // The answer to another attach shows that the credit has arrived.
  await client.sender(`/queues/${name}`);
  return () => void wire.send(link.handle, text('job'), { isSettled: true });
};

const serviceBus: HastySender['open'] = async (port, name) => {
  const sasl = { mechanism: 'PLAIN', response: '\0any\0secret' };
  const peer = new WirePeer(await new WireClient(await dial(port)).open({ sasl }));
  const handle = await peer.sender(name);
  return () => void peer.wire.send(handle, text('job'), { isSettled: true });
};

const queueMessage = (channel: string) => ({ channel, clientId: 'sender', body: BODY });
const publishRequest = (name: string) => ({ topic: topicOf(name), messages: [{ data: BODY }] });

export const HASTY_SENDERS: Readonly<Record<string, HastySender>> = {
  STOMP: { driver: 'STOMP', open: stomp },
  'STOMP over WebSocket': { driver: 'STOMP', listener: 'stomp-websocket', webSocketPath: '/ws', open: stomp },
  MQTT: { driver: 'MQTT', open: mqtt },
  'MQTT over WebSocket': { driver: 'MQTT', listener: 'mqtt-ws', webSocketPath: '/', open: mqtt },
  'AMQP 0-9-1': { driver: 'AMQP', open: amqp },
  'AMQP 0-9-1 over WebSocket': { driver: 'AMQP', listener: 'amqp-websocket', webSocketPath: '/', open: amqp },
  'AMQP 1.0': { driver: 'AMQP 1.0', passesQuota: true, open: amqp10 },
  'Service Bus': { driver: 'Service Bus', passesQuota: true, open: serviceBus },
  'Service Bus over WebSocket': {
    driver: 'Service Bus',
    webSocketPath: '/$servicebus/websocket',
    passesQuota: true,
    open: serviceBus,
  },
  Kafka: {
    driver: 'Kafka',
    async open(port, name) {
      const wire = await KafkaWireClient.connect(port);
      onTestFinished(() => wire.close());
      await wire.call('Metadata', 12, { topics: [{ name }] });
      const topicData = [{ name, partitionData: [{ index: 0, records: batchOf(['job']) }] }];
      return () => void wire.send('Produce', 11, { acks: 0, topicData });
    },
  },
  SQS: {
    driver: 'SQS',
    open: posting((name) => [
      '/',
      { QueueUrl: `http://localhost/000000000000/${name}`, MessageBody: 'job' },
      'Content-Type: application/x-amz-json-1.0\r\nX-Amz-Target: AmazonSQS.SendMessage',
    ]),
  },
  'Pub/Sub over REST': {
    driver: 'Pub/Sub',
    open: posting((name) => [`/v1/${topicOf(name)}:publish`, { messages: [{ data: 'am9i' }] }]),
  },
  'Pub/Sub over gRPC': {
    driver: 'Pub/Sub',
    alpn: 'h2',
    async open(port, name) {
      const call = await grpc(port);
      const schema = pubSub.PublishRequestSchema;
      const request = framed(toBinary(schema, create(schema, publishRequest(name))));
      return () => void call('/google.pubsub.v1.Publisher/Publish').resume().end(request);
    },
  },
  StreamingPull: {
    driver: 'Pub/Sub',
    alpn: 'h2',
    acknowledges: true,
    passesQuota: true,
    open: streamingPull,
  },
  'native REST': {
    driver: 'native',
    listener: 'native-rest',
    open: posting((Channel) => ['/queue/send', { Channel, ClientID: 'sender', Body: 'am9i' }]),
  },
  'native WebSocket': {
    driver: 'native',
    listener: 'native-rest',
    channelOf: (name) => `${name}-events`,
    async open(port, name) {
      const socket = new WebSocket(`ws://127.0.0.1:${port}/send/stream`).on('error', () => undefined);
      await once(socket, 'open');
      const event = { Channel: `${name}-events`, ClientID: 'sender', Body: 'am9i', Store: true };
      return () => socket.send(JSON.stringify(event));
    },
  },
  QueuesUpstream: {
    driver: 'native',
    alpn: 'h2',
    open: nativeStream('QueuesUpstream', (name) =>
      native.QueuesUpstreamRequest.encode({ requestId: 'one', messages: [queueMessage(name)] }),
    ),
  },
  SendEventsStream: {
    driver: 'native',
    alpn: 'h2',
    channelOf: (name) => `${name}-events`,
    open: nativeStream('SendEventsStream', (name) =>
      native.Event.encode({ ...queueMessage(`${name}-events`), store: true }),
    ),
  },
};
