/* rhea, with RabbitMQ's addresses and with those of Service Bus. The latter sends the frames of a JMS client. */
import type { EventEmitter } from 'node:events';
import { createRequire } from 'node:module';
import type { Socket } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import rhea, {
  type Connection,
  type Delivery,
  type EventContext,
  type Message as RheaMessage,
  type Sender,
} from 'rhea';
import type { Received } from '../compare.js';
import { fromBytes, outcomeOf, toBytes, type Attribute, type Message, type Send } from '../script.js';
import type { World } from '../world/world.js';
import { amqpAddress } from './amqp.js';
import {
  answer,
  defined,
  fromTable,
  fromValue,
  oneByOne,
  together,
  toMs,
  toTable,
  toValue,
  type Answer,
  type Client,
} from './client.js';

const { types } = rhea;
const CODES = { coordinator: 0x30, declare: 0x31, discharge: 0x32, transactionalState: 0x34, value: 0x77 };
/** The first bytes of a decimal128 with the exponent 0, as IEEE 754 and as Microsoft's library write it. */
const DECIMAL_HEADS = { decimal: '3040', 'dotnet-decimal': '0c40' };

function encodeValue(attribute: Attribute): unknown {
  const [, value, type] = attribute;
  const digits = (bytes: number): string =>
    BigInt(value)
      .toString(16)
      .padStart(2 * bytes, '0');
  if (type === 'int') return types.wrap_int(Number(value));
  if (type === 'long') return types.wrap_long(Buffer.from(digits(8), 'hex'));
  if (type !== 'decimal' && type !== 'dotnet-decimal') return toValue(attribute);
  return (types as unknown as { Decimal128(bytes: Buffer): unknown }).Decimal128(
    Buffer.from(DECIMAL_HEADS[type] + digits(14), 'hex'),
  );
}

/** rhea gives large integers and decimals as their bytes. Generated binary values have another length. */
export function decodeValue(name: string, value: unknown): Attribute {
  if (!Buffer.isBuffer(value)) return fromValue(name, value);
  if (value.length === 8) return [name, String(value.readBigInt64BE()), 'long'];
  const type = (['decimal', 'dotnet-decimal'] as const).find((one) =>
    value.toString('hex').startsWith(DECIMAL_HEADS[one]),
  );
  return type ? [name, String(value.readBigInt64BE(8)), type] : fromValue(name, value);
}

function encode(message: Message, more: object = {}): RheaMessage {
  return defined({
    durable: true,
    body: rhea.message.data_section(toBytes(message.body)),
    message_id: message.id,
    content_type: message.contentType,
    correlation_id: message.correlationId,
    ttl: toMs(message.ttlMinutes),
    application_properties: toTable(message, encodeValue),
    ...more,
  });
}

function decode(message: RheaMessage): Received {
  return {
    body: fromBytes(message.body?.content ?? message.body ?? ''),
    id: message.message_id?.toString(),
    contentType: message.content_type,
    correlationId: message.correlation_id?.toString(),
    attributes: fromTable(message.application_properties, decodeValue),
  };
}

class Peer {
  readonly connection: Connection;
  /** Rejects when the broker ends a link, a session or the connection. */
  readonly #ended: Promise<never>;

  constructor(world: World, listener: string) {
    const container = rhea.create_container();
    const options = {
      host: '127.0.0.1',
      port: world.broker.port(listener),
      username: 'guest',
      password: 'guest',
      reconnect: false,
      tcp_no_delay: true,
    };
    this.connection = container.connect(options);
    this.#ended = new Promise((_, reject) => {
      for (const event of [
        'sender_error',
        'receiver_error',
        'session_error',
        'connection_error',
        'disconnected',
        'error',
      ])
        container.on(event, ({ sender, receiver, error }: EventContext) =>
          reject(new Error(`${event} ${JSON.stringify((sender ?? receiver)?.error ?? error)}`)),
        );
    });
    this.#ended.catch(() => {});
    world.onClose(() => this.cut());
  }

  next(emitter: EventEmitter, event: string): Promise<unknown> {
    return Promise.race([new Promise((resolve) => emitter.once(event, resolve)), this.#ended]);
  }

  cut(): void {
    (this.connection['socket'] as Socket).destroy(new Error('cut'));
  }

  async close(): Promise<void> {
    this.connection.close();
    await this.next(this.connection, 'connection_close');
  }

  /** Resolves with the delivery's state, unless that is `rejected`. */
  async send(sender: Sender, message: RheaMessage | Buffer): Promise<Delivery['remote_state']> {
    if (!sender.sendable()) await this.next(sender, 'sendable');
    const delivery = sender.send(message, undefined, Buffer.isBuffer(message) ? 0 : undefined);
    await this.next(sender, 'settled');
    const state = delivery.remote_state;
    if (state && 'error' in state) throw new Error(`rejected: ${state['error']?.description}`);
    return state;
  }

  /** Attaches a receiver, and takes the messages that are ready. */
  async drain(address: string, filter: object | undefined, confirms: boolean): Promise<EventContext[]> {
    const source = defined({ address, filter: filter as Record<string, unknown> | undefined });
    const receiver = this.connection.open_receiver({
      source,
      credit_window: 0,
      autoaccept: false,
      rcv_settle_mode: confirms ? 1 : 0,
    });
    const arrivals: EventContext[] = [];
    receiver.on('message', (context) => arrivals.push(context));
    await this.next(receiver, 'receiver_open');
    receiver.add_credit(1000);
    receiver.drain_credit();
    await this.next(receiver, 'receiver_drained');
    return arrivals;
  }
}

function receiving(
  listener: 'amqp' | 'service-bus',
  addressOf: (world: World, name: string) => string,
): Client {
  const isServiceBus = listener === 'service-bus';
  return {
    async receive(world, { from, outcomes, count, received }) {
      const peer = new Peer(world, listener);
      const held: EventContext[] = [];
      await world.until('messages', async () => {
        const nextSession = from.isGrouped ? { 'com.microsoft:session-filter': null } : undefined;
        for (const arrival of await peer.drain(addressOf(world, from.name), nextSession, isServiceBus)) {
          held.push(arrival);
          received.push({
            ...decode(arrival.message!),
            ...(isServiceBus && { key: arrival.message!.group_id }),
          });
        }
        return received.length >= count;
      });
      for (const [i, { delivery, receiver }] of held.entries()) {
        const outcome = outcomeOf(outcomes, received[i]!);
        if (outcome === 'ack') delivery!.accept();
        if (outcome === 'release') delivery!.modified({ delivery_failed: true, undeliverable_here: false });
        if (outcome === 'reject') delivery!.reject({ condition: 'com.microsoft:dead-letter' });
        // rhea merges different outcomes of one turn.
        await (isServiceBus ? peer.next(receiver!, 'settled') : nextTurn());
      }
      if (outcomes.includes('cut')) peer.cut();
      else await peer.close();
    },

    async select(world, { name }) {
      const peer = new Peer(world, listener);
      const arrivals = await peer
        .drain(addressOf(world, name), rhea.filter.selector("colour = 'none'"), false)
        .catch((error: unknown) => {
          if (!/selector|filter/i.test(String(error))) throw error;
          return [];
        });
      peer.cut();
      return arrivals.map(({ message }) => decode(message!));
    },
  };
}

function sendAlone(peer: Peer, address: string, message: RheaMessage): Promise<unknown> {
  return peer.send(peer.connection.open_sender(address), message).finally(() => peer.cut());
}

export const amqp10Client: Client = {
  ...receiving('amqp', (_world, name) => `/queues/${name}`),
  send: (world, { to, messages }) =>
    oneByOne(messages, (message) => {
      const [exchange, key] = amqpAddress(to, message);
      const address =
        exchange === '' ? `/queues/${key}` : `/exchanges/${exchange}${key && `/${encodeURIComponent(key)}`}`;
      return sendAlone(new Peer(world, 'amqp'), address, encode(message));
    }),
};

export const entityPath = ({ model }: World, name: string): string =>
  model.channel(name).replace('servicebus.', '');

function encodeForServiceBus(world: World, to: string, message: Message): RheaMessage {
  const dueAt = message.delayMinutes && new Date(world.broker.now() + toMs(message.delayMinutes)!);
  const annotations = defined({ 'x-opt-partition-key': message.key, 'x-opt-scheduled-enqueue-time': dueAt });
  return encode(message, { to, group_id: message.key, message_annotations: annotations });
}

/** The parts of rhea that a transaction has to reach into, because rhea has none of its own. */
interface SenderParts {
  readonly local: { readonly handle: number; readonly attach: { target: unknown } };
  readonly session: { output: (frame: { handle: number; value: unknown[] }, payload?: Buffer) => void };
}

type Decoders = Record<string, (value?: { descriptor?: { value: number } } | null) => unknown>;

/** Makes a decoder of rhea pass on the values of transactions, which it would warn about. */
function passTransactions(decoders: Decoders, name: string): void {
  const original = decoders[name]!;
  decoders[name] = (value) =>
    (value?.descriptor?.value ?? 0) >= CODES.coordinator ? value : original(value);
}

passTransactions(rhea.message as unknown as Decoders, 'unwrap_outcome');
passTransactions(createRequire(import.meta.url)('rhea/lib/terminus.js'), 'unwrap');

const composite = (code: number, ...fields: unknown[]): unknown =>
  types.wrap_described(types.wrap_list(fields), code);
const asBody = (code: number, ...list: number[]): Buffer =>
  Buffer.of(0, 0x53, CODES.value, 0, 0x53, code, 0xc0, list.length, ...list);

/** As JMS does, it sends on a link without a target, and learns of a refused message only from the commit. */
async function sendInTransaction(world: World, send: Send): Promise<Answer[]> {
  const peer = new Peer(world, 'service-bus');
  const coordinator = peer.connection.open_sender();
  (coordinator as unknown as SenderParts).local.attach.target = composite(CODES.coordinator);
  const id: Buffer = (await peer.send(coordinator, asBody(CODES.declare, 0)))!['value'][0].value;
  const sender = peer.connection.open_sender({ target: {} });
  const { session, local } = sender as unknown as SenderParts;
  // rhea fills a frame to its limit, which would leave no room for the transaction's id.
  peer.connection['remote'].open.max_frame_size /= 2;
  const output = session.output.bind(session);
  session.output = (frame, payload) => {
    if (payload && frame.handle === local.handle)
      frame.value[7] = composite(CODES.transactionalState, types.wrap_binary(id));
    output(frame, payload);
  };
  return together(send, async () => {
    for (const message of send.messages)
      await answer(peer.send(sender, encodeForServiceBus(world, send.to, message)));
    const fails = send.ending === 'commit' ? 0x42 : 0x41;
    if (send.ending !== 'abandon')
      await peer.send(coordinator, asBody(CODES.discharge, 2, 0xa0, id.length, ...id, fails));
    peer.cut();
  });
}

export const serviceBusJmsClient: Client = {
  ...receiving('service-bus', entityPath),
  send: (world, send) =>
    send.ending
      ? sendInTransaction(world, send)
      : oneByOne(send.messages, (message) =>
          sendAlone(new Peer(world, 'service-bus'), send.to, encodeForServiceBus(world, send.to, message)),
        ),
};
