/* The native API on grpc-js, from its contract. The published client cannot wait for a settlement, and reconnects by itself. */
import { randomUUID } from 'node:crypto';
import { status } from '@grpc/grpc-js';
import { NativeClient } from '../protocol-helpers/native-client.ts';
import {
  Downstream,
  type DownstreamResponse,
  type ReceivedEvent,
} from '../protocol-helpers/native-shapes.ts';
import type { Client, Consumer, Delivery, Endpoint, Message, Protocol } from './client.ts';
import { credentialsOf, isRetryableInGrpc } from './grpc.ts';
import { statusOfText } from './native-codes.ts';
import { addressOf, defined, Inbox, Lifetime, mapValues, toBuffer, toSeconds } from './parts.ts';

const START_AT_SEQUENCE = 4;
const TAKE_MAX = 1000;
/** A failover ends transactions and streams between nodes. Their next use is refused, though not as an outage. */
const ENDED = /invalid ack sequence|stream between nodes after ending it/;

interface NativeApiClient extends Client {
  readonly native: NativeClient;
}

interface QueueDelivery extends Delivery {
  readonly transaction: string;
  readonly sequence: string;
}

/** The native API reports most errors as text inside a successful answer. */
class Refusal extends Error {}

function checked<T extends { readonly Error: string }>(answer: T): T {
  if (answer.Error !== '') throw new Refusal(answer.Error);
  return answer;
}

function encode(Channel: string, { body, attributes, metadata = '' }: Message) {
  return { Channel, Body: toBuffer(body), Metadata: metadata, Tags: mapValues(attributes, String) };
}

function decode({ Body, Tags, Metadata }: Pick<ReceivedEvent, 'Body' | 'Tags' | 'Metadata'>): Delivery {
  return { body: Body, attributes: Tags, metadata: Metadata };
}

function open(endpoint: Endpoint, lifetime: Lifetime, type: 'queues' | 'events_store') {
  const { host, port } = addressOf(endpoint, native);
  const options = defined({
    credentials: credentialsOf(endpoint, lifetime),
    token: endpoint.login?.bearer ?? endpoint.login?.token,
  });
  const client = new NativeClient(`${host}:${port}`, endpoint.login?.user, options);
  lifetime.onEnd(() => client.close());
  const manage = async (Metadata: string, channel: string): Promise<void> => {
    const request = {
      Channel: 'kubemq.cluster.internal.requests',
      Metadata,
      Tags: { channel_type: type, channel },
    };
    checked(await lifetime.run(() => client.ask(request)));
  };
  return {
    native: client,
    create: (name: string) => manage('create-channel', name),
    remove: (name: string) => manage('delete-channel', name),
    close: async () => lifetime.cut(),
    cut: lifetime.cut,
  };
}

async function consumeQueue(
  client: NativeClient,
  lifetime: Lifetime,
  name: string,
): Promise<Consumer<QueueDelivery>> {
  const stream = client.downstream();
  const ask = async (request: () => Promise<DownstreamResponse>): Promise<DownstreamResponse> => {
    const answer = checked(await lifetime.run(request));
    if (answer.RequestTypeData === Downstream.closeByServer) throw new Error('The broker closed the stream');
    return answer;
  };
  const settling =
    (type: number, more: object = {}) =>
    async (deliveries: readonly QueueDelivery[]) => {
      for (const id of new Set(deliveries.map(({ transaction }) => transaction))) {
        const SequenceRange = deliveries.filter((one) => one.transaction === id).map((one) => one.sequence);
        await ask(() => stream.settle(type, id, { SequenceRange, ...more }));
      }
    };
  return {
    async take(max, waitMs) {
      const request = { MaxItems: Math.min(max, TAKE_MAX), WaitTimeout: Math.max(waitMs, 1) };
      const { Messages, TransactionId } = await ask(() => stream.get(name, request));
      return Messages.map((message) => ({
        ...decode(message),
        id: message.MessageID,
        deliveryCount: message.Attributes.ReceiveCount - 1,
        transaction: TransactionId,
        sequence: message.Attributes.Sequence,
      }));
    },
    ack: settling(Downstream.ackRange),
    postpone: (deliveries, ms) =>
      settling(Downstream.nackRange, {
        Metadata: { 'polymq.confirm': 'true', 'polymq.delay-ms': String(ms) },
      })(deliveries),
    release: settling(Downstream.nackRange),
  };
}

export const native: Protocol<NativeApiClient> = {
  name: 'native',
  listener: 'native-grpc',
  // A requeued message may arrive after later ones, and nothing flags it as a redelivery.
  guarantees: { order: 'none', deduplicatesMs: 0, ack: 'durable', hasLease: false, deadLetters: 'released' },
  channelOf: (name) => name,
  isRetryable: (error) =>
    error instanceof Refusal
      ? ENDED.test(error.message) || isRetryableInGrpc({ code: statusOfText(error.message) })
      : isRetryableInGrpc(error),
  async connect(endpoint, signal) {
    const lifetime = new Lifetime(signal);
    const common = open(endpoint, lifetime, 'queues');
    const client = common.native;
    let upstream: ReturnType<NativeClient['upstream']> | undefined;
    return {
      ...common,
      async send(name, messages) {
        const Messages = messages.map((message) => ({
          ...encode(name, message),
          ClientID: client.clientId,
          Policy: defined({
            DelaySeconds: toSeconds(message.delayMs),
            ExpirationSeconds: toSeconds(message.ttlMs),
            MaxReceiveCount: message.deadLetter?.maxDeliveries,
            MaxReceiveQueue: message.deadLetter?.name,
          }),
        }));
        const results = await lifetime.run(async () => {
          if (Messages.length === 1) return [await client.send(Messages[0]!)];
          upstream ??= client.upstream();
          const answer = await upstream.request({ Messages });
          return [...answer.Results, answer];
        });
        for (const result of results) checked(result);
      },
      consume: (name) => lifetime.run(() => consumeQueue(client, lifetime, name)),
    };
  },
};

/** A group promises no order, and may repeat events after a failover. A gap holds back all later events, so they count as lost. */
function inSequence(first: number): (event: ReceivedEvent) => ReceivedEvent[] {
  const early = new Map<number, ReceivedEvent>();
  let next = first;
  return (event) => {
    if (Number(event.Sequence) >= next) early.set(Number(event.Sequence), event);
    const due: ReceivedEvent[] = [];
    for (; early.has(next); next++) {
      due.push(early.get(next)!);
      early.delete(next);
    }
    return due;
  };
}

/** A consumer starts at `from`, or at the first event. The broker keeps no position for it. */
export const eventsStore: Protocol<NativeApiClient> = {
  ...native,
  name: 'events-store',
  guarantees: { order: 'strict', deduplicatesMs: 0, ack: 'unanswered', hasLease: false, isLog: true },
  async connect(endpoint, signal) {
    const lifetime = new Lifetime(signal);
    const common = open(endpoint, lifetime, 'events_store');
    const client = common.native;
    return {
      ...common,
      async send(name, messages) {
        for (const message of messages)
          checked(await lifetime.run(() => client.sendEvent({ ...encode(name, message), Store: true })));
      },
      async consume(Channel, { from = 0 } = {}) {
        const start = from > 0 && { EventsStoreTypeData: START_AT_SEQUENCE, EventsStoreTypeValue: from };
        // A login replaces the client id, so only a new group has no stored position.
        const group = endpoint.login && { Group: randomUUID() };
        const subscription = client.subscribe({ Channel, ClientID: randomUUID(), ...group, ...start });
        const inbox = new Inbox<Delivery>(lifetime);
        const arrange = group ? inSequence(Math.max(from, 1)) : (event: ReceivedEvent) => [event];
        const forward = (): void => {
          for (const event of subscription.events.splice(0).flatMap(arrange))
            inbox.add({ ...decode(event), id: event.EventID, position: Number(event.Sequence) });
          void subscription.has(1).then(forward);
        };
        forward();
        void subscription.ended.then(({ code, details }) =>
          inbox.fail(Object.assign(new Error(`The subscription ended: ${code} ${details}`), { code })),
        );
        return {
          take: inbox.take,
          untaken: inbox.untaken,
          ack: () => Promise.resolve(),
          release: () =>
            Promise.reject(
              Object.assign(new Error('An event cannot be released. Consume from its position instead.'), {
                code: status.UNIMPLEMENTED,
              }),
            ),
          stop: async () => subscription.cancel(),
        };
      },
    };
  },
};
