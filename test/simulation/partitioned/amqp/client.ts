import type { FieldTable, FieldValue } from '../../../../src/connectors/amqp/wire/field-table.ts';
import { PROTOCOL_HEADER } from '../../../../src/connectors/amqp/wire/frames.ts';
import { decodeMethod, encodeMethod } from '../../../../src/connectors/amqp/wire/method-codec.ts';
import {
  shapeOf,
  type Method,
  type MethodArgs,
  type MethodName,
} from '../../../../src/connectors/amqp/wire/methods.ts';
import {
  decodeProperties,
  encodeProperties,
  type Properties,
} from '../../../../src/connectors/amqp/wire/properties.ts';
import { Violation } from '../../history.ts';
import type { Host } from './host.ts';
import { Line } from '../connectors/line.ts';
import type { AmqpWorld } from './world.ts';

const FRAME = { method: 1, header: 2, body: 3, end: 0xce, headBytes: 7, bytesMax: 131_072 } as const;
const CONTENT_HEADER_BYTES = 12;
const BASIC = 60;
const DEFAULTS = {
  bit: false,
  octet: 0,
  short: 0,
  long: 0,
  longlong: 0,
  shortstr: '',
  longstr: Buffer.alloc(0),
  table: new Map(),
};

/** Omitted arguments are zero, false or empty. */
export type Args<N extends MethodName> = Partial<MethodArgs<N>>;
export type Outcome = 'confirmed' | 'returned' | 'refused' | 'unknown';
export type Table = Readonly<Record<string, string | number | boolean | undefined>>;

export interface Delivery {
  readonly tag: number;
  readonly body: string;
  readonly redelivered: boolean;
  readonly properties: Properties;
}

interface Subscriber {
  onDelivery(delivery: Delivery): void;
  /** The broker has cancelled it. */
  onCancel(): void;
}

/** Ends whatever waits for a channel or connection that has closed. The code is 0 if the broker gave none. */
export class Closed extends Error {
  readonly connection: Connection;
  readonly code: number;

  constructor(connection: Connection, code: number, text: string) {
    super(`${code} ${text}`);
    this.connection = connection;
    this.code = code;
  }
}

export function table(entries: Table): FieldTable {
  const valueOf = (value: string | number | boolean): FieldValue => {
    if (typeof value === 'string') return { tag: 'S', value: Buffer.from(value) };
    return typeof value === 'number' ? { tag: 'I', value } : { tag: 't', value };
  };
  return new Map(
    Object.entries(entries).flatMap(([key, value]) => (value === undefined ? [] : [[key, valueOf(value)]])),
  );
}

/** An AMQP 0-9-1 client that reports exactly what it has sent and received. It never reconnects by itself. */
export class Connection {
  readonly world: AmqpWorld;
  readonly host: Host;
  readonly name: string;
  readonly openedAt: number;
  /** Whether the client has dropped it. What the broker had sent until it noticed is still received. */
  isAborted = false;
  readonly #line: Line;
  readonly #control: Channel;
  readonly #channels = new Map<number, Channel>();
  #input = Buffer.alloc(0);
  #commands: Channel | undefined;

  constructor(world: AmqpWorld, host: Host, number: number) {
    this.world = world;
    this.host = host;
    this.name = `c${number}@${host.id}`;
    this.openedAt = world.time.now;
    const client = {
      onData: (chunk: Buffer) => this.#onData(chunk),
      onEnd: () => this.end(0, 'the socket has closed'),
    };
    this.#line = new Line(world.time, host, client, { listener: 'amqp', port: number });
    this.#control = this.#add();
  }

  get isOpen(): boolean {
    return this.#control.isOpen;
  }

  /** Whether no fault has affected its node since it was opened. */
  get isUntroubled(): boolean {
    return !this.host.wasTroubledSince(this.openedAt);
  }

  /** Whether the broker must keep it open, with all that belongs to it. */
  get isSafe(): boolean {
    return this.isUntroubled && !this.host.isStopping;
  }

  /** The request that has no answer yet, if any. */
  get waiting(): string | undefined {
    return [...this.#channels.values()].map((channel) => channel.waiting).find(Boolean);
  }

  async open(virtualHost: string): Promise<void> {
    const control = this.#control;
    this.#line.write(PROTOCOL_HEADER);
    await control.answer('connection.start');
    const capabilities: FieldValue = { tag: 'F', value: table({ consumer_cancel_notify: true }) };
    await control.call('connection.start-ok', {
      clientProperties: new Map([['capabilities', capabilities]]),
      mechanism: 'PLAIN',
      response: Buffer.from('\0guest\0guest'),
    });
    control.send('connection.tune-ok', { channelMax: 2047, frameMax: FRAME.bytesMax });
    await control.call('connection.open', { virtualHost });
  }

  async channel(): Promise<Channel> {
    if (this.#control.closedBy !== undefined) throw this.#control.closedBy;
    const channel = this.#add();
    await channel.call('channel.open', {});
    return channel;
  }

  /** Makes a request on a channel for commands. Resolves with the reply code if it is one of the expected `refusals`. */
  async ask<N extends MethodName>(name: N, args: Args<N>, ...refusals: number[]): Promise<Method | number> {
    if (this.#commands?.isOpen !== true) this.#commands = await this.channel();
    return this.#commands.ask(name, args, ...refusals);
  }

  async close(): Promise<void> {
    if (!this.isOpen) return;
    const answer = this.#control.call('connection.close', { replyCode: 200 });
    for (const channel of this.#channels.values()) channel.stopSending();
    await answer.catch(() => undefined);
    this.end(200, 'the client has closed the connection');
  }

  abort(): void {
    this.isAborted = true;
    this.end(200, 'the client has dropped the connection');
  }

  end(code: number, text: string): void {
    if (this.#control.closedBy !== undefined) return;
    this.world.tell(`${this.name} ends: ${code} ${text}`);
    for (const channel of this.#channels.values()) channel.end(code, text);
    this.#line.end();
  }

  write(type: number, channel: number, payload: Uint8Array): void {
    const frame = Buffer.alloc(FRAME.headBytes + payload.length + 1, FRAME.end);
    frame.writeUInt32BE(payload.length, frame.writeUInt16BE(channel, frame.writeUInt8(type)));
    frame.set(payload, FRAME.headBytes);
    this.#line.write(frame);
  }

  #add(): Channel {
    const channel = new Channel(this, this.#channels.size);
    this.#channels.set(channel.number, channel);
    return channel;
  }

  #onData(chunk: Buffer): void {
    let input = Buffer.concat([this.#input, chunk]);
    while (input.length > FRAME.headBytes && input.length > FRAME.headBytes + input.readUInt32BE(3)) {
      const end = FRAME.headBytes + input.readUInt32BE(3);
      this.#channels
        .get(input.readUInt16BE(1))
        ?.onFrame(input.readUInt8(), input.subarray(FRAME.headBytes, end));
      input = input.subarray(end + 1);
    }
    this.#input = input;
  }
}

interface Unconfirmed {
  readonly body: string;
  readonly outcome: PromiseWithResolvers<Outcome>;
  isReturned: boolean;
}

export class Channel {
  readonly connection: Connection;
  readonly number: number;
  readonly name: string;
  readonly subscribers = new Map<string, Subscriber>();
  /** When the client began to close it, or learned that it was closed. */
  endedAt: number | undefined;
  closedBy: Closed | undefined;
  readonly #closed = Promise.withResolvers<Closed>();
  readonly #requests: { readonly name: string; readonly answer: PromiseWithResolvers<Method> }[] = [];
  readonly #unconfirmed = new Map<number, Unconfirmed>();
  #published = 0;
  #content: { readonly method: Method; properties: Properties } | undefined;

  constructor(connection: Connection, number: number) {
    this.connection = connection;
    this.number = number;
    this.name = `${connection.name}/${number}`;
  }

  get isOpen(): boolean {
    return this.endedAt === undefined;
  }

  get waiting(): string | undefined {
    const what = this.#requests[0]?.name ?? this.#unconfirmed.values().next().value?.body;
    return what && `${what} on ${this.name} has no answer`;
  }

  /** Rejects as soon as the channel is closed. */
  async during<T>(work: Promise<T>): Promise<T> {
    const result = await Promise.race([this.#closed.promise, work]);
    if (result instanceof Closed) throw result;
    return result;
  }

  send<N extends MethodName>(name: N, args: Args<N>): void {
    if (!this.isOpen) return;
    const defaults = Object.fromEntries(shapeOf(name).fields.map(([field, type]) => [field, DEFAULTS[type]]));
    this.connection.write(
      FRAME.method,
      this.number,
      encodeMethod(name, { ...defaults, ...args } as unknown as MethodArgs<N>),
    );
  }

  call<N extends MethodName>(name: N, args: Args<N>): Promise<Method> {
    if (!name.startsWith('connection.'))
      this.connection.world.tell(`${this.name} asks ${name} ${JSON.stringify(args)}`);
    this.send(name, args);
    return this.answer(name);
  }

  /** Like `call`, but resolves with the reply code if it is one of `refusals`. */
  ask<N extends MethodName>(name: N, args: Args<N>, ...refusals: number[]): Promise<Method | number> {
    return this.call(name, args).catch((error: unknown) => {
      if (error instanceof Closed && refusals.includes(error.code)) return error.code;
      throw error;
    });
  }

  answer(name: string): Promise<Method> {
    if (this.closedBy !== undefined) return Promise.reject(this.closedBy);
    const answer = Promise.withResolvers<Method>();
    this.#requests.push({ name, answer });
    return answer.promise;
  }

  /** Publishes without waiting for a confirm. */
  post(args: Args<'basic.publish'>, body: string, properties: Properties = {}): void {
    if (!this.isOpen) return;
    const header = Buffer.alloc(CONTENT_HEADER_BYTES);
    header.writeUInt16BE(BASIC);
    header.writeUInt32BE(body.length, CONTENT_HEADER_BYTES - 4);
    this.send('basic.publish', args);
    this.connection.write(
      FRAME.header,
      this.number,
      Buffer.concat([header, encodeProperties({ deliveryMode: 2, ...properties })]),
    );
    this.connection.write(FRAME.body, this.number, Buffer.from(body));
  }

  /** The channel must be in confirm mode. */
  publish(args: Args<'basic.publish'>, body: string, properties?: Properties): Promise<Outcome> {
    if (!this.isOpen) return Promise.resolve('unknown');
    const outcome = Promise.withResolvers<Outcome>();
    this.#unconfirmed.set(++this.#published, { body, outcome, isReturned: false });
    this.post(args, body, properties);
    return outcome.promise;
  }

  async close(): Promise<void> {
    const answer = this.call('channel.close', { replyCode: 200 });
    this.stopSending();
    await answer;
    this.end(200, 'the client has closed the channel');
  }

  stopSending(): void {
    this.endedAt ??= this.connection.world.time.now;
  }

  end(code: number, text: string): void {
    this.stopSending();
    this.closedBy ??= new Closed(this.connection, code, text);
    this.#closed.resolve(this.closedBy);
    for (const { answer } of this.#requests.splice(0)) answer.reject(this.closedBy);
    for (const { outcome } of this.#unconfirmed.values()) outcome.resolve('unknown');
    this.#unconfirmed.clear();
  }

  onFrame(type: number, payload: Buffer): void {
    const content = this.#content;
    if (type === FRAME.method) this.#onMethod(decodeMethod(payload, 0, payload.length));
    else if (content === undefined) throw new Violation(`${this.name} gets content without a method`);
    else if (type === FRAME.header)
      content.properties = decodeProperties(payload.subarray(CONTENT_HEADER_BYTES));
    else this.#onContent(content.method, content.properties, payload.toString());
  }

  #onMethod(method: Method): void {
    const { world } = this.connection;
    switch (method.name) {
      case 'basic.deliver':
      case 'basic.get-ok':
      case 'basic.return':
        this.#content = { method, properties: {} };
        return;
      case 'basic.ack':
      case 'basic.nack':
        this.#onConfirm(method.args.deliveryTag, method.args.multiple, method.name === 'basic.ack');
        return;
      case 'basic.cancel':
        world.tell(`${this.name} is told of the cancellation of ${method.args.consumerTag}`);
        this.subscribers.get(method.args.consumerTag)?.onCancel();
        return;
      case 'channel.close':
        world.tell(`${this.name} is closed: ${method.args.replyText}`);
        this.send('channel.close-ok', {});
        this.end(method.args.replyCode, method.args.replyText);
        return;
      case 'connection.close':
        this.send('connection.close-ok', {});
        this.connection.end(method.args.replyCode, method.args.replyText);
        return;
      default:
        if (this.number > 0) world.tell(`${this.name} gets ${method.name}`);
        this.#requests.shift()?.answer.resolve(method);
    }
  }

  /** The subscriber with the empty tag gets the results of basic.get. */
  #onContent(method: Method, properties: Properties, body: string): void {
    this.#content = undefined;
    if (method.name === 'basic.deliver' || method.name === 'basic.get-ok') {
      const { deliveryTag: tag, redelivered } = method.args;
      const subscriber = this.subscribers.get(method.name === 'basic.deliver' ? method.args.consumerTag : '');
      if (subscriber === undefined) throw new Violation(`${this.name} gets ${body} for an unknown consumer`);
      subscriber.onDelivery({ tag, body, redelivered, properties });
      if (method.name === 'basic.get-ok') this.#requests.shift()?.answer.resolve(method);
      return;
    }
    const returned = [...this.#unconfirmed.values()].find((one) => one.body === body);
    if (returned !== undefined) returned.isReturned = true;
    else if (this.isOpen) throw new Violation(`${body} is returned after its confirm`);
  }

  #onConfirm(tag: number, multiple: boolean, isStored: boolean): void {
    if (this.isOpen && !this.#unconfirmed.has(tag))
      throw new Violation(`${this.name} gets a confirm for no publish`);
    for (const [number, { outcome, isReturned }] of this.#unconfirmed) {
      if (multiple ? number > tag : number !== tag) continue;
      this.#unconfirmed.delete(number);
      outcome.resolve(isStored ? (isReturned ? 'returned' : 'confirmed') : 'refused');
    }
  }
}
