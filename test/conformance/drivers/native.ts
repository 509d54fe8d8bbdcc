import { credentials } from '@grpc/grpc-js';
import { NativeClient } from '../../support/clients/native-client.js';
import { Downstream } from '../../support/clients/native-shapes.js';
import type { DownstreamStream } from '../../support/clients/native-streams.js';
import type { Driver } from './driver.js';
import { beginLargeCall, postNested } from './raw.js';

/** The native API reports most errors inside a successful answer. */
async function checked<T extends { readonly Error: string }>(call: Promise<T>): Promise<T> {
  const answer = await call;
  if (answer.Error !== '') throw new Error(answer.Error);
  return answer;
}

export const nativeDriver: Driver = {
  name: 'native',
  connector: 'native',
  listener: 'native-grpc',
  kind: 'native-queue',
  type: 'queue',
  channelOf: (name) => name,
  declare: (name) => ({ connectors: { native: { queues: [name] } } }),
  errors: {
    unauthenticated: /^16 UNAUTHENTICATED/,
    forbidden: /denied|not allowed|forbidden/i,
    unavailable: /UNAVAILABLE|injected/i,
    tooLarge: /^3 INVALID_ARGUMENT/,
  },
  createsOnSend: { exception: 'As in KubeMQ, the first send creates a queue.' },
  tooLarge: { bytes: 128 * 1024, settings: { GRPC_BODY_LIMIT: '4096' } },
  largeRequest: {
    begin: (port) => beginLargeCall(port, '/kubemq.kubemq/SendQueueMessage'),
    refusal: /^grpc-status 16$/,
  },
  nesting: {
    send: (portOf, depth) => postNested(portOf('native-rest'), '/queue/send', depth),
    refusal: /nest|deep/i,
  },
  connectionsVariable: { exception: 'The limit is fixed at 10,000 for each port.' },
  addressVariable: { exception: "KubeMQ's clients have no common variable for the address." },
  leaseMs: { exception: 'A transaction stays with its stream until that closes.' },

  connect({ port, authority, login }) {
    const client = new NativeClient(
      `${authority === undefined ? '127.0.0.1' : 'localhost'}:${port}`,
      login?.user,
      {
        ...(authority !== undefined && { credentials: credentials.createSsl(Buffer.from(authority)) }),
        ...(login !== undefined && { token: login.token }),
      },
    );
    const manage = (Metadata: string, channel: string) =>
      checked(
        client.ask({
          Channel: 'kubemq.cluster.internal.requests',
          Metadata,
          Tags: { channel_type: 'queues', channel },
        }),
      );
    let opened: DownstreamStream | undefined;
    return {
      create: (name) => manage('create-channel', name),
      remove: (name) => manage('delete-channel', name),
      send: (Channel, body, colour) =>
        checked(client.send({ Channel, Body: Buffer.from(body), Tags: { colour } })),
      async receive(name) {
        const stream = (opened ??= client.downstream());
        const { Messages, TransactionId } = await checked(stream.get(name, { MaxItems: 1, WaitTimeout: 1 }));
        const [message] = Messages;
        if (message === undefined) return undefined;
        return {
          body: message.Body.toString(),
          attributes: message.Tags,
          metadata: message.Metadata,
          ack: () => checked(stream.settle(Downstream.ackAll, TransactionId)),
          release: () => checked(stream.settle(Downstream.nackAll, TransactionId)),
        };
      },
      close() {
        opened?.cancel();
        client.close();
      },
    };
  },
};
