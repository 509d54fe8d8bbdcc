// The protocols on HTTP/1.1, gRPC, WebSocket and server-sent events.
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { WebSocket } from 'ws';
import { NativeConnection } from '../../client/native.js';
import { ProtoWriter } from '../../client/proto.js';
import { PubSubConnection } from '../../client/pubsub.js';
import { SqsConnection } from '../../client/sqs.js';
import { Aws } from '../../soak/aws-client.js';
import type { Scene } from '../case.js';
import { callHttp, times } from '../clients.js';
import { BODY, ignore, TEXT, type Send, type Target } from './target.js';

/** Writes requests without waiting for their responses, which it discards. */
function pipeline(port: number, requests: string): Socket {
  const socket = connect(port, '127.0.0.1').on('error', ignore).resume();
  socket.write(requests);
  return socket;
}

const queueUrl = (name: string): string => `http://127.0.0.1/000000000000/${name}`;

const nativeQueue = {
  protocol: 'native',
  async create({ port, defer }: Scene, name: string): Promise<void> {
    await callHttp(port('native-rest'), 'POST', '/queue/send', {
      ClientID: 'hoarder',
      Channel: name,
      Body: btoa(name),
    });
    defer(() => callHttp(port('api'), 'DELETE', `/api/v1/queues/${name}?force=true`));
  },
  async openSender({ port, defer }: Scene, name: string): Promise<Send> {
    const connection = await NativeConnection.open(port('native-grpc'));
    const message = new ProtoWriter().text(2, 'hoarder').text(3, name).bytes(5, BODY).finish();
    defer(() => connection.close());
    return () => connection.sendQueueMessage(message);
  },
} as const;

const nativeEvents = {
  listener: 'native-rest',
  isLive: true,
  openSender({ port }: Scene, Channel: string): Send {
    const event = { ClientID: 'hoarder', Channel, Body: btoa(TEXT) };
    return () => callHttp(port('native-rest'), 'POST', '/send/event', event);
  },
} as const;

export const HTTP_TARGETS: readonly Target[] = [
  {
    protocol: 'aws',
    listener: 'aws',
    async create({ port, defer }, name) {
      const aws = new Aws(port('aws'));
      const QueueUrl = await aws.createQueue(name);
      defer(() => aws.sqs('DeleteQueue', { QueueUrl }));
    },
    openSender({ port }, name) {
      const aws = new Aws(port('aws'));
      return () => aws.sqs('SendMessage', { QueueUrl: queueUrl(name), MessageBody: TEXT });
    },
    async consume({ port }, name) {
      const connection = await SqsConnection.open(port('aws'));
      const input = JSON.stringify({ QueueUrl: queueUrl(name), MaxNumberOfMessages: 10 });
      pipeline(port('aws'), connection.request('ReceiveMessage', input).repeat(16));
    },
  },
  {
    protocol: 'eventbridge',
    listener: 'aws',
    openSender({ port }, Source) {
      const aws = new Aws(port('aws'));
      return () =>
        aws.events('PutEvents', { Entries: [{ Source, DetailType: 'large', Detail: `{"text":"${TEXT}"}` }] });
    },
  },
  {
    protocol: 'pubsub',
    listener: 'gcp',
    async create({ port, defer }, name) {
      const topic = `projects/p/topics/${name}`;
      for (const [path, body] of [
        [topic, {}],
        [`projects/p/subscriptions/${name}`, { topic }],
      ] as const) {
        await callHttp(port('gcp'), 'PUT', `/v1/${path}`, body);
        defer(() => callHttp(port('gcp'), 'DELETE', `/v1/${path}`));
      }
    },
    async openSender({ port }, name) {
      const connection = await PubSubConnection.open(port('gcp'));
      const message = new ProtoWriter().bytes(1, BODY).finish();
      const request = new ProtoWriter().text(1, `projects/p/topics/${name}`).bytes(2, message).finish();
      return () => connection.publish(request);
    },
    async consume({ port }, name) {
      const connection = await PubSubConnection.open(port('gcp'));
      const subscription = `projects/p/subscriptions/${name}`;
      times(4, () => connection.streamingPull({ subscription, onMessages: ignore, onEnd: ignore }));
    },
  },
  {
    ...nativeQueue,
    listener: 'native-grpc',
    async consume({ port }, name) {
      const stream = (await NativeConnection.open(port('native-grpc'))).openDownstream(ignore, ignore);
      times(16, () => stream.get(name, 1000, 10_000));
    },
  },
  {
    ...nativeQueue,
    variant: 'admin-api',
    listener: 'api',
    async consume({ port }, name) {
      const body = JSON.stringify({ max: 1000 });
      const head = `POST /api/v1/queues/${name}/receive HTTP/1.1\r\nhost: 127.0.0.1\r\ncontent-type: application/json`;
      await once(
        pipeline(port('api'), `${head}\r\ncontent-length: ${body.length}\r\n\r\n${body}`.repeat(4)),
        'connect',
      );
    },
  },
  {
    ...nativeEvents,
    protocol: 'native',
    variant: 'websocket',
    consume({ port }, name) {
      const query = `client_id=hoarder&channel=${name}&subscribe_type=events`;
      return once(
        new WebSocket(`ws://127.0.0.1:${port('native-rest')}/subscribe/events?${query}`).on('error', ignore),
        'open',
      );
    },
  },
  {
    ...nativeEvents,
    protocol: 'cloudevents',
    consume({ port }, name) {
      const request = `GET /ce/subscribe/events?client_id=hoarder&channel=${name} HTTP/1.1\r\nhost: 127.0.0.1\r\n\r\n`;
      return once(pipeline(port('native-rest'), request), 'data');
    },
  },
];
