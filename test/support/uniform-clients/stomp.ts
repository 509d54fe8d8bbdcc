import { setTimeout as sleep } from 'node:timers/promises';
import type { Client as StompJs, IMessage } from '@stomp/stompjs';
import {
  PREFETCH,
  type Consumer,
  type Delivery,
  type Message,
  type Protocol,
  type Transaction,
  type TransactionalClient,
} from './client.ts';
import { Inbox, toBuffer } from './parts.ts';
import { queueArguments, RABBITMQ_QUEUES, routeOf } from './rabbitmq.ts';
import { openStomp, WEBSOCKET_LISTENER, type Headers, type StompSession } from './stomp-session.ts';

const FINAL = /\bERROR (?!connection_forced|resource_error)/;

/** `send` also takes a destination, such as `/queue/NAME`, which declares the queue. */
export interface StompClient extends TransactionalClient {
  readonly stomp: StompJs;
}

/** The library escapes the values of headers, but not their names. */
function replaceInNames(table: object, from: string, to: string): Record<string, string> {
  return Object.fromEntries(
    Object.entries(table).map(([name, value]) => [name.replaceAll(from, to), String(value)]),
  );
}

function destinationOf(name: string, message: Message): string {
  const [exchange, key] = routeOf(name, message);
  if (exchange !== '') return `/exchange/${exchange}${key && `/${key.replaceAll('/', '%2F')}`}`;
  return name.startsWith('/') ? name : `/amq/queue/${name}`;
}

function encode(name: string, message: Message): Headers {
  return {
    ...replaceInNames(message.attributes ?? {}, ':', '\\c'),
    destination: destinationOf(name, message),
    persistent: 'true',
    'content-encoding': message.contentEncoding,
    type: message.subject,
    priority: message.priority,
    expiration: message.ttlMs,
    'content-type': message.contentType,
    'correlation-id': message.correlationId,
    'amqp-message-id': message.id,
  };
}

function decode({ headers, binaryBody }: IMessage): Delivery {
  return {
    body: toBuffer(binaryBody),
    attributes: replaceInNames(headers, '\\c', ':'),
    id: headers['amqp-message-id'],
    contentType: headers['content-type'],
    correlationId: headers['correlation-id'],
    contentEncoding: headers['content-encoding'],
    subject: headers['type'],
    priority: 'priority' in headers ? Number(headers['priority']) : undefined,
    isRedelivered: headers['redelivered'] === 'true',
  };
}

function createClient({ client, lifetime, newId, write, call }: StompSession): StompClient {
  const inboxes = new Map<string | undefined, Inbox<Delivery>>();
  client.onUnhandledMessage = (message) => inboxes.get(message.headers['subscription'])?.add(decode(message));

  async function subscribe(
    destination: string,
    headers: Headers = {},
    inbox?: Inbox<Delivery>,
  ): Promise<string> {
    const id = newId();
    if (inbox) inboxes.set(id, inbox);
    await call('SUBSCRIBE', { id, destination, ack: 'client-individual', 'prefetch-count': 1, ...headers });
    return id;
  }

  function unsubscribe(id: string, headers: Headers = {}): Promise<void> {
    inboxes.delete(id);
    return call('UNSUBSCRIBE', { id, ...headers });
  }

  const settling =
    (command: string, headers: Headers = {}) =>
    async (deliveries: readonly Delivery[]) => {
      await Promise.all(
        deliveries.map(({ attributes }) => call(command, { id: String(attributes['ack']), ...headers })),
      );
    };

  async function send(name: string, messages: readonly Message[]): Promise<void> {
    await Promise.all(messages.map((one) => call('SEND', encode(name, one), toBuffer(one.body))));
  }

  const roundTrip = async (): Promise<void> => (await begin()).rollback();

  async function begin(): Promise<Required<Transaction>> {
    const transaction = newId();
    await call('BEGIN', { transaction });
    return {
      // Their own receipts would come only with the commit.
      send(name, messages) {
        for (const one of messages) write('SEND', { ...encode(name, one), transaction }, toBuffer(one.body));
        return roundTrip();
      },
      ack: settling('ACK', { transaction }),
      commit: () => call('COMMIT', { transaction }),
      rollback: () => call('ABORT', { transaction }),
    };
  }

  /** STOMP has no request for a single message, so each one gets a subscription of its own. */
  function consumeSingly(destination: string, inbox: Inbox<Delivery>): Consumer {
    const release = async (deliveries: readonly Delivery[]): Promise<void> => {
      for (const { attributes } of deliveries) await unsubscribe(String(attributes['subscription']));
    };
    return {
      async take(_max, waitMs) {
        const id = await subscribe(destination, {}, inbox);
        // This gives a ready message the time to arrive.
        await roundTrip();
        const taken = inbox.untaken();
        return taken.length > 0 ? taken : unsubscribe(id).then(() => sleep(waitMs, []));
      },
      // The commit follows UNSUBSCRIBE, so that the subscription does not get the next message.
      async ack(deliveries) {
        const transaction = await begin();
        await transaction.ack(deliveries);
        await release(deliveries);
        await transaction.commit();
      },
      release,
    };
  }

  return {
    stomp: client,
    // STOMP can create a queue only by using it, and delete one only as a durable subscription.
    create: async (name, options) => unsubscribe(await subscribe(`/queue/${name}`, queueArguments(options))),
    async remove(name) {
      const durable = { 'x-queue-name': name, durable: 'true', 'auto-delete': 'false' };
      await unsubscribe(await subscribe(`/topic/${name}`, durable), { durable: 'true' });
    },
    send,
    async consume(name, { prefetch = PREFETCH } = {}) {
      const inbox = new Inbox<Delivery>(lifetime);
      if (prefetch === 0) return consumeSingly(`/amq/queue/${name}`, inbox);
      await subscribe(`/amq/queue/${name}`, { 'prefetch-count': prefetch }, inbox);
      return {
        take: inbox.take,
        untaken: inbox.untaken,
        ack: settling('ACK'),
        release: settling('NACK'),
        reject: settling('NACK', { requeue: 'false' }),
      };
    },
    begin,
    close: () => call('DISCONNECT', {}).then(lifetime.cut, lifetime.cut),
    cut: lifetime.cut,
  };
}

export const stomp: Protocol<StompClient> = {
  ...RABBITMQ_QUEUES,
  name: 'stomp',
  listener: 'stomp',
  tlsListener: 'stomp-tls',
  connect: async (endpoint, signal) => createClient(await openStomp(endpoint, stomp, signal)),
  isRetryable: (error) => !FINAL.test(String(error)),
};

export const stompWs: Protocol<StompClient> = {
  ...stomp,
  name: 'stomp-ws',
  listener: WEBSOCKET_LISTENER,
  tlsListener: WEBSOCKET_LISTENER,
  connect: async (endpoint, signal) => createClient(await openStomp(endpoint, stompWs, signal)),
};

/** Sends to `/queue/NAME`, which declares the queue. */
export const stompDeclaring: Protocol<StompClient> = {
  ...stomp,
  name: 'stomp-declaring',
  async connect(endpoint, signal) {
    const client = await stomp.connect(endpoint, signal);
    return { ...client, send: (name, messages) => client.send(`/queue/${name}`, messages) };
  },
};
