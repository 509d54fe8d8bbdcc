// The protocols on HTTP/1.1, gRPC, WebSocket and server-sent events. The consumers are raw, because libraries limit what they ask for.
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { WebSocket } from 'ws';
import { eventBridge } from '../../../test/support/uniform-clients/eventbridge.ts';
import { native } from '../../../test/support/uniform-clients/native.ts';
import { pubSub, subscriptionOf } from '../../../test/support/uniform-clients/pubsub.ts';
import { sqs } from '../../../test/support/uniform-clients/sqs.ts';
import { callHttp } from '../../client/call-http.ts';
import { NativeConnection } from '../../client/native.ts';
import { PubSubConnection } from '../../client/pubsub.ts';
import { SqsConnection } from '../../client/sqs.ts';
import type { Scene } from '../case.ts';
import { open, times } from '../clients.ts';
import { creates, ignore, sends, TEXT, type Send, type Target } from './target.ts';

/** Writes requests without waiting for their responses, which it discards. */
function pipeline(port: number, requests: string): Socket {
  const socket = connect(port, '127.0.0.1').on('error', ignore).resume();
  socket.write(requests);
  return socket;
}

const queueUrl = (name: string): string => `http://127.0.0.1/000000000000/${name}`;

const nativeQueue = { protocol: 'native', create: creates(native), openSender: sends(native) } as const;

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
    create: creates(sqs),
    openSender: sends(sqs),
    async consume({ port }, name) {
      const connection = await SqsConnection.open(port('aws'));
      const input = JSON.stringify({ QueueUrl: queueUrl(name), MaxNumberOfMessages: 10 });
      pipeline(port('aws'), connection.request('ReceiveMessage', input).repeat(16));
    },
  },
  {
    protocol: 'eventbridge',
    listener: 'aws',
    async openSender(scene) {
      const client = await open(scene, eventBridge);
      return () => client.send('default', [{ body: TEXT }]);
    },
  },
  {
    protocol: 'pubsub',
    listener: 'gcp',
    create: creates(pubSub),
    openSender: sends(pubSub),
    async consume({ port }, name) {
      const connection = await PubSubConnection.open(port('gcp'));
      const subscription = subscriptionOf(name);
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
