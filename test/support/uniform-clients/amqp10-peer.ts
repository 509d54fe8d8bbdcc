/* An AMQP 1.0 connection on rhea, with promises in place of its events. It knows no dialect. */
import type { EventEmitter } from 'node:events';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import rhea, {
  type AmqpError,
  type Connection,
  type Delivery as Transfer,
  type EventContext,
  type Message as RheaMessage,
  type ReceiverOptions,
  type Sender,
} from 'rhea';
import type { Consumer, Delivery, Endpoint, Message, Protocol } from './client.ts';
import { addressOf, defined, Inbox, Lifetime, mapValues, openSocket, toBuffer } from './parts.ts';

/** rhea keeps at most 2,048 unsettled deliveries in a session by default. */
const UNSETTLED_MAX = 16_384;

export interface Amqp10Delivery extends Delivery {
  readonly transfer: Transfer;
}

function encodeValue(value: unknown): unknown {
  if (typeof value === 'number' && (value | 0) === value) return rhea.types.wrap_int(value);
  if (typeof value !== 'bigint') return value;
  const bytes = Buffer.alloc(8);
  bytes.writeBigInt64BE(value);
  return rhea.types.wrap_long(bytes);
}

export function encode(message: Message, more: object = {}): RheaMessage {
  return defined({
    durable: true,
    body: rhea.message.data_section(toBuffer(message.body)),
    message_id: message.id,
    content_type: message.contentType,
    correlation_id: message.correlationId,
    content_encoding: message.contentEncoding,
    reply_to: message.replyTo,
    subject: message.subject,
    priority: message.priority,
    ttl: message.ttlMs,
    application_properties: mapValues(message.attributes, encodeValue),
    ...more,
  });
}

function decode(message: RheaMessage, transfer: Transfer): Amqp10Delivery {
  return {
    body: toBuffer(message.body?.content ?? message.body ?? ''),
    attributes: message.application_properties ?? {},
    key: message.group_id,
    id: message.message_id?.toString(),
    contentType: message.content_type,
    correlationId: message.correlation_id?.toString(),
    contentEncoding: message.content_encoding,
    replyTo: message.reply_to,
    subject: message.subject,
    priority: message.priority,
    deliveryCount: message.delivery_count ?? 0,
    isRedelivered: message.first_acquirer !== true,
    transfer,
  };
}

function formatError(error: unknown): string {
  const { condition, description } = (error ?? {}) as AmqpError;
  return condition === undefined ? 'no reason' : `${condition}: ${description ?? ''}`;
}

/** It ends when the broker ends a link, a session or the connection with an error. */
export class Peer {
  readonly connection: Connection;
  readonly lifetime: Lifetime;
  readonly #senders = new Map<string | undefined, Promise<Sender>>();
  readonly #unsettled = new Map<Transfer, () => void>();

  private constructor(
    endpoint: Endpoint,
    listeners: Pick<Protocol, 'listener' | 'tlsListener'>,
    lifetime: Lifetime,
  ) {
    this.lifetime = lifetime;
    const container = rhea.create_container();
    container.on('error', lifetime.end).on('protocol_error', lifetime.end);
    container.on('disconnected', () => lifetime.end(new Error('The broker closed the connection')));
    for (const part of ['sender', 'receiver', 'session', 'connection'] as const)
      container.on(`${part}_error`, (context: EventContext) =>
        lifetime.end(
          new Error(`The ${part} ended with ${formatError(context[part]?.error ?? context.error)}`),
        ),
      );
    container.on('settled', ({ delivery }: EventContext) => {
      this.#unsettled.get(delivery!)?.();
      this.#unsettled.delete(delivery!);
    });
    const options = {
      ...addressOf(endpoint, listeners),
      username: endpoint.login?.user ?? 'guest',
      password: endpoint.login?.token ?? 'guest',
      reconnect: false,
      session_buffer_size: UNSETTLED_MAX,
      connect: (_port: number, _host: string, _options: unknown, onConnect: () => void) =>
        openSocket(endpoint, listeners, lifetime).once('connect', onConnect),
    };
    this.connection = container.connect(options);
  }

  static async open(
    endpoint: Endpoint,
    listeners: Pick<Protocol, 'listener' | 'tlsListener'>,
    signal?: AbortSignal,
  ): Promise<Peer> {
    const peer = new Peer(endpoint, listeners, new Lifetime(signal));
    await peer.next(peer.connection, 'connection_open');
    return peer;
  }

  next(emitter: EventEmitter, event: string): Promise<EventContext> {
    return this.lifetime.run(() => new Promise((resolve) => emitter.once(event, resolve)));
  }

  async close(): Promise<void> {
    this.connection.close();
    await this.next(this.connection, 'connection_close').then(this.lifetime.cut, this.lifetime.cut);
  }

  /** The link to this address, once it has credit. Without an address, each message names its own. */
  sender(address?: string): Promise<Sender> {
    if (!this.#senders.has(address)) {
      const sender = this.connection.open_sender({ target: defined({ address }) });
      this.#senders.set(
        address,
        this.next(sender, 'sendable').then(() => sender),
      );
    }
    return this.#senders.get(address)!;
  }

  /** Resolves with the delivery's state, unless that is `rejected`. A buffer is an encoded message. */
  async send(sender: Sender, message: RheaMessage | Buffer): Promise<Transfer['remote_state']> {
    const transfer = sender.send(message, undefined, Buffer.isBuffer(message) ? 0 : undefined);
    await this.#settled(transfer);
    const state = transfer.remote_state;
    if (state && 'error' in state)
      throw new Error(`The message was rejected with ${formatError(state['error'])}`);
    return state;
  }

  /** `roundTrip` follows each settlement. Without it, the broker is asked to answer settlements. */
  async consume(
    source: NonNullable<ReceiverOptions['source']>,
    prefetch: number,
    roundTrip?: () => Promise<unknown>,
  ): Promise<Consumer<Amqp10Delivery>> {
    const receiver = this.connection.open_receiver({
      source,
      credit_window: 0,
      autoaccept: false,
      rcv_settle_mode: roundTrip ? 0 : 1,
    });
    const inbox = new Inbox<Amqp10Delivery>(this.lifetime);
    receiver.on('message', ({ message, delivery }: EventContext) => inbox.add(decode(message!, delivery!)));
    receiver.on('receiver_close', () => inbox.fail(new Error('The broker closed the link')));
    await this.next(receiver, 'receiver_open');
    receiver.add_credit(prefetch);

    const drain = async (max: number, waitMs: number): Promise<Amqp10Delivery[]> => {
      receiver.add_credit(max);
      receiver.drain_credit();
      await this.next(receiver, 'receiver_drained');
      const taken = inbox.untaken();
      return taken.length > 0 ? taken : sleep(waitMs, []);
    };
    const settling =
      (settle: (transfer: Transfer) => void) => async (deliveries: readonly Amqp10Delivery[]) => {
        if (deliveries.length === 0) return;
        // rhea merges different outcomes of one turn of the event loop.
        await nextTurn();
        for (const { transfer } of deliveries) settle(transfer);
        if (prefetch > 0) receiver.add_credit(deliveries.length);
        // rhea writes transfers before dispositions, so the round trip starts in a later turn.
        if (roundTrip) await nextTurn().then(roundTrip);
        else await Promise.all(deliveries.map(({ transfer }) => this.#settled(transfer)));
      };
    return {
      take: prefetch === 0 ? drain : inbox.take,
      untaken: inbox.untaken,
      ack: settling((transfer) => transfer.accept()),
      release: settling((transfer) =>
        transfer.modified({ delivery_failed: true, undeliverable_here: false }),
      ),
      // Service Bus needs this condition, and RabbitMQ takes any.
      reject: settling((transfer) => transfer.reject({ condition: 'com.microsoft:dead-letter' })),
    };
  }

  #settled(transfer: Transfer): Promise<void> {
    return this.lifetime.run(() => new Promise((resolve) => this.#unsettled.set(transfer, resolve)));
  }
}
