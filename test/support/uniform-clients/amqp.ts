import { setTimeout as sleep } from 'node:timers/promises';
import {
  connect as connectAmqp,
  type Channel,
  type ChannelModel,
  type ConfirmChannel,
  type Message as AmqpMessage,
} from 'amqplib';
import {
  PREFETCH,
  type ConsumeOptions,
  type Consumer,
  type Delivery,
  type Endpoint,
  type Message,
  type Protocol,
  type Transaction,
  type TransactionalClient,
} from './client.ts';
import { addressOf, defined, Inbox, Lifetime, toBuffer } from './parts.ts';
import { queueArguments, RABBITMQ_QUEUES, routeOf, type ExchangeClient } from './rabbitmq.ts';

const TX_CLASS = 90;
const TX_METHODS = { select: 10, commit: 20, rollback: 30 };
/** A broker that shuts down closes with 320, and one that cannot serve yet with 506. */
const FINAL_REPLY_CODE = /\b(?!320|506)\d{3} \([A-Z-]+\)/;

/** An error on either channel ends the client. After `begin`, only transactions can acknowledge. */
export interface AmqpClient extends ExchangeClient, TransactionalClient {
  readonly connection: ChannelModel;
  /** For declarations, consumers and transactions. */
  readonly channel: Channel;
  readonly publisher: ConfirmChannel;
}

export interface AmqpDelivery extends Delivery {
  readonly raw: AmqpMessage;
}

function encode(name: string, message: Message) {
  const options = defined({
    persistent: !message.isTransient,
    messageId: message.id,
    contentType: message.contentType,
    correlationId: message.correlationId,
    contentEncoding: message.contentEncoding,
    replyTo: message.replyTo,
    type: message.subject,
    priority: message.priority,
    expiration: message.ttlMs,
    headers: defined({ ...message.attributes, 'x-delay': message.delayMs }),
  });
  return [...routeOf(name, message), toBuffer(message.body), options] as const;
}

export function decode(raw: AmqpMessage): AmqpDelivery {
  const { content, fields, properties } = raw;
  return {
    body: content,
    attributes: properties.headers ?? {},
    key: fields.exchange === '' ? undefined : fields.routingKey,
    id: properties.messageId,
    contentType: properties.contentType,
    correlationId: properties.correlationId,
    contentEncoding: properties.contentEncoding,
    replyTo: properties.replyTo,
    subject: properties.type,
    priority: properties.priority,
    isRedelivered: fields.redelivered,
    raw,
  };
}

async function consume(
  channel: Channel,
  lifetime: Lifetime,
  name: string,
  { prefetch = PREFETCH, from }: ConsumeOptions,
): Promise<Consumer<AmqpDelivery>> {
  const settling = (settle: (raw: AmqpMessage) => void) => (deliveries: readonly AmqpDelivery[]) =>
    lifetime.run(async () => {
      for (const { raw } of deliveries) settle(raw);
      // Settlements have no answer, so a request that has one follows them.
      if (deliveries.length > 0) await channel.checkQueue(name);
    });
  const settlements = {
    ack: settling((raw) => channel.ack(raw)),
    release: settling((raw) => channel.nack(raw, false, true)),
    reject: settling((raw) => channel.nack(raw, false, false)),
  };
  if (prefetch === 0) {
    return {
      ...settlements,
      async take(_max, waitMs) {
        const raw = await lifetime.run(() => channel.get(name));
        return raw === false ? sleep(waitMs, []) : [decode(raw)];
      },
    };
  }
  const inbox = new Inbox<AmqpDelivery>(lifetime);
  await channel.prefetch(prefetch);
  const { consumerTag } = await channel.consume(
    name,
    (raw) => (raw ? inbox.add(decode(raw)) : inbox.fail(new Error('The broker cancelled the consumer'))),
    { arguments: defined({ 'x-stream-offset': from === 0 ? 'first' : from }) },
  );
  return {
    ...settlements,
    take: inbox.take,
    untaken: inbox.untaken,
    async stop() {
      await lifetime.run(() => channel.cancel(consumerTag));
    },
  };
}

/** amqplib can encode the methods of transactions, but has no functions for them. */
async function begin(channel: Channel, lifetime: Lifetime): Promise<Transaction> {
  const inner = channel as unknown as { rpc(id: number, fields: object, answer: number): Promise<void> };
  const call = (method: keyof typeof TX_METHODS): Promise<void> => {
    const id = (TX_CLASS << 16) + TX_METHODS[method];
    return lifetime.run(() => inner.rpc(id, {}, id + 1));
  };
  await call('select');
  return {
    async send(name, messages) {
      for (const message of messages) channel.publish(...encode(name, message));
      // Selecting again changes nothing, and shows that the broker has read the messages.
      await call('select');
    },
    async ack(deliveries: readonly AmqpDelivery[]) {
      for (const { raw } of deliveries) channel.ack(raw);
    },
    commit: () => call('commit'),
    rollback: () => call('rollback'),
  };
}

async function connect(endpoint: Endpoint, signal?: AbortSignal): Promise<AmqpClient> {
  const { authority: ca, login } = endpoint;
  const { host, port } = addressOf(endpoint, amqp);
  const lifetime = new Lifetime(signal);
  const socket = new AbortController();
  lifetime.onEnd(() => socket.abort());
  const address = {
    protocol: ca === undefined ? 'amqp' : 'amqps',
    hostname: host,
    port,
    username: login?.user ?? 'guest',
    password: login?.token ?? 'guest',
    heartbeat: 600,
  };
  const options = { ca, servername: 'localhost', noDelay: true, signal: socket.signal };
  const connection = await connectAmqp(address, options);
  // The library gives the broker's reason to the channel or the connection, and only "closed" to a call.
  connection.on('error', lifetime.end);
  connection.on('close', (error?: Error) => lifetime.end(error ?? new Error('The connection closed')));
  const channel = (await lifetime.run(() => connection.createChannel())).on('error', lifetime.end);
  const publisher = (await lifetime.run(() => connection.createConfirmChannel())).on('error', lifetime.end);
  const publish = (name: string, message: Message): Promise<void> =>
    new Promise((resolve, reject) => {
      publisher.publish(...encode(name, message), (error) => (error ? reject(error as Error) : resolve()));
    });
  const run = async (call: () => Promise<unknown>): Promise<void> => {
    await lifetime.run(call);
  };
  return {
    connection,
    channel,
    publisher,
    create: (name, queue) => run(() => channel.assertQueue(name, { arguments: queueArguments(queue) })),
    remove: (name) => run(() => channel.deleteQueue(name)),
    async bind(exchange, queue, headers) {
      await run(() => channel.assertExchange(exchange, 'headers'));
      await run(() => channel.bindQueue(queue, exchange, '', headers));
    },
    removeExchange: (exchange) => run(() => channel.deleteExchange(exchange)),
    send: (name, messages) => run(() => Promise.all(messages.map((message) => publish(name, message)))),
    consume: (name, consuming = {}) => lifetime.run(() => consume(channel, lifetime, name, consuming)),
    begin: () => begin(channel, lifetime),
    close: () => run(() => connection.close()).catch(lifetime.cut),
    cut: lifetime.cut,
  };
}

/** AMQP 0-9-1: persistent messages with publisher confirms. `ConsumeOptions.from` reads a stream. */
export const amqp: Protocol<AmqpClient> = {
  ...RABBITMQ_QUEUES,
  name: 'amqp',
  listener: 'amqp',
  tlsListener: 'amqps',
  connect,
  isRetryable: (error) => !FINAL_REPLY_CODE.test(String(error)),
};
