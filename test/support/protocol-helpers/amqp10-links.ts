import { once } from 'node:events';
import { connect } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { ACCEPTED, type DeliveryState } from '../../../src/transport/amqp10/delivery-state.ts';
import type { AttachRequest, Terminus } from '../../../src/transport/amqp10/dialect.ts';
import { readAttach, terminusValue } from '../../../src/transport/amqp10/frames/performatives.ts';
import { encodeMessage, type MessageParts } from '../../../src/transport/amqp10/message/build.ts';
import {
  readBody,
  readFields,
  readHeader,
  readProperties,
} from '../../../src/transport/amqp10/message/read.ts';
import { splitMessage } from '../../../src/transport/amqp10/message/sections.ts';
import { CODES } from '../../../src/transport/amqp10/types/composite.ts';
import type { ErrorInfo } from '../../../src/transport/amqp10/types/errors.ts';
import {
  as,
  NULL,
  of,
  optional,
  type FieldsInput,
  type Value,
} from '../../../src/transport/amqp10/types/value.ts';
import { WireClient, type WireFrame, type WireOptions } from './amqp10-wire.ts';

export interface LinkOptions extends Terminus {
  readonly name?: string;
  readonly isSettled?: boolean;
  readonly properties?: FieldsInput;
}

/** The broker has ended a link, its session or its connection. */
export class Ended extends Error {
  readonly scope: string;
  readonly condition: string | undefined;

  constructor(scope: string, error: ErrorInfo | undefined) {
    super(`${scope} ${error?.condition ?? 'without an error'}: ${error?.description ?? ''}`);
    this.scope = scope;
    this.condition = error?.condition;
  }
}

export function plainLogin(user: string, password: string): WireOptions {
  return { sasl: { mechanism: 'PLAIN', response: `\0${user}\0${password}` } };
}

export function data(text: string): NonNullable<MessageParts['body']> {
  return { kind: 'data', data: [Buffer.from(text)] };
}

export function decodeMessage(payload: Buffer) {
  const sections = splitMessage(payload);
  const body = readBody(sections);
  return {
    sections,
    body,
    text: body?.kind === 'data' ? Buffer.concat(body.data).toString() : undefined,
    header: readHeader(sections.header),
    annotations: readFields(sections.messageAnnotations),
    properties: readProperties(sections.properties),
    applicationProperties: readFields(sections.applicationProperties),
  };
}

export type Received = ReturnType<typeof decodeMessage> & { settle(state?: DeliveryState): void };

/** One link of a `LinkClient`. Its waits reject with `Ended` once it has ended. */
export class TestLink {
  /** The broker's attach. */
  answer: AttachRequest | undefined;
  credit = 0;
  isDrained = false;
  ended: Ended | undefined;
  parts: Buffer[] = [];
  firstId = 0;
  readonly received: Received[] = [];
  readonly client: LinkClient;
  readonly handle: number;

  constructor(client: LinkClient, handle: number) {
    this.client = client;
    this.handle = handle;
  }

  /** Resolves with the outcome. A string is the message's body. */
  async send(message: string | Buffer | MessageParts): Promise<DeliveryState> {
    const id = await this.write(message, false);
    return this.#until(() => this.client.outcomes.get(id));
  }

  async write(message: string | Buffer | MessageParts, isSettled: boolean): Promise<number> {
    await this.#until(() => this.credit > 0 || undefined);
    this.credit--;
    const parts = typeof message === 'string' ? { body: data(message) } : message;
    return this.client.wire.send(this.handle, Buffer.isBuffer(parts) ? parts : encodeMessage(parts), {
      isSettled,
    });
  }

  grant(credit: number): this {
    this.client.wire.credit(this.handle, credit);
    return this;
  }

  /** Waits for a message. It needs credit. */
  next(): Promise<Received> {
    return this.#until(() => this.received.shift());
  }

  async take(count: number): Promise<Received[]> {
    this.grant(count);
    await this.#until(() => this.received.length >= count || undefined);
    return this.received.splice(0, count);
  }

  /** The messages that are available now. */
  async drain(credit = 100): Promise<Received[]> {
    this.isDrained = false;
    this.client.wire.credit(this.handle, credit, true);
    await this.#until(() => this.isDrained || undefined);
    return this.received.splice(0);
  }

  end(): Promise<Ended> {
    return this.client.until(() => this.ended);
  }

  async close(): Promise<void> {
    if (this.ended !== undefined) return;
    this.client.detach(this);
    await this.end();
  }

  #until<T>(get: () => T | undefined): Promise<T> {
    return this.client.until(() => {
      const found = get();
      if (found === undefined && this.ended !== undefined) throw this.ended;
      return found;
    });
  }
}

/** An AMQP 1.0 client with one session, for tests that look at exact types and errors. */
export class LinkClient {
  readonly wire: WireClient;
  readonly outcomes = new Map<number, DeliveryState>();
  readonly #links = new Map<number, TestLink>();
  readonly #detached = new Set<TestLink>();
  #wake: (() => void)[] = [];
  #ended: Ended | undefined;
  #management: Promise<readonly [TestLink, TestLink]> | undefined;

  constructor(wire: WireClient) {
    this.wire = wire;
    wire.onFrame = (frame) => this.#onFrame(frame);
    void wire.ended.then(() => this.#endAll(new Ended('socket', undefined)));
  }

  /** `authority` turns on TLS. */
  static async connect(
    port: number,
    options: WireOptions & { readonly authority?: string | undefined } = {},
  ): Promise<LinkClient> {
    const { authority: ca } = options;
    const address = { host: '127.0.0.1', port };
    const socket =
      ca === undefined ? connect(address) : connectTls({ ...address, ca, servername: 'localhost' });
    await once(socket.setNoDelay(), ca === undefined ? 'connect' : 'secureConnect');
    const wire = await new WireClient(socket).open(options).catch((error: unknown) => {
      socket.destroy();
      throw error;
    });
    return new LinkClient(wire);
  }

  sender(address: string | undefined, options: LinkOptions = {}): Promise<TestLink> {
    return this.#attach(false, { ...options, address });
  }

  receiver(address: string | undefined, options: LinkOptions = {}): Promise<TestLink> {
    return this.#attach(true, { ...options, address });
  }

  /** A request of RabbitMQ's management over AMQP. */
  async manage(
    method: string,
    to: string,
    body?: FieldsInput | Buffer,
  ): Promise<{ status: string; body: Value }> {
    const options = { name: 'management', isSettled: true, properties: { paired: of.boolean(true) } };
    this.#management ??= Promise.all([
      this.sender('/management', options),
      this.receiver('/management', options),
    ]);
    const [requests, replies] = await this.#management;
    replies.grant(1);
    const value = Buffer.isBuffer(body) ? of.binary(body) : optional(body, of.stringMap);
    const properties = { messageId: of.ulong(1), to, subject: method, replyTo: '$me' };
    await requests.write({ properties, body: { kind: 'value', value } }, true);
    const reply = await replies.next();
    return {
      status: reply.properties.subject ?? '',
      body: reply.body?.kind === 'value' ? reply.body.value : NULL,
    };
  }

  detach(link: TestLink): void {
    if (!this.#detached.has(link)) this.wire.write('detach', [of.uint(link.handle), of.boolean(true)]);
    this.#detached.add(link);
  }

  async until<T>(get: () => T | undefined): Promise<T> {
    for (;;) {
      const found = get();
      if (found !== undefined) return found;
      await new Promise<void>((resolve) => this.#wake.push(resolve));
    }
  }

  end(): Promise<Ended> {
    return this.until(() => this.#ended);
  }

  async close(): Promise<void> {
    this.wire.write('close', []);
    await this.end();
    this.wire.destroy();
  }

  async #attach(isReceiver: boolean, options: LinkOptions): Promise<TestLink> {
    const link = new TestLink(this, this.#links.size);
    this.#links.set(link.handle, link);
    link.ended = this.#ended;
    this.wire.write('attach', [
      of.string(options.name ?? `link-${link.handle}`),
      of.uint(link.handle),
      of.boolean(isReceiver),
      options.isSettled === true ? of.ubyte(1) : NULL,
      NULL,
      terminusValue(CODES.source, isReceiver ? options : {}),
      terminusValue(CODES.target, isReceiver ? {} : options),
      NULL,
      NULL,
      isReceiver ? NULL : of.uint(0),
      NULL,
      NULL,
      NULL,
      optional(options.properties, of.symbolMap),
    ]);
    // A refusal is an attach without the broker's terminus, and then a detach.
    await this.until(() => (isReceiver ? link.answer?.source : link.answer?.target) ?? link.ended);
    if (link.ended !== undefined) throw link.ended;
    return link;
  }

  #onFrame(frame: WireFrame): void {
    if (frame.name === 'transfer') this.#onTransfer(frame);
    else if (frame.name === 'attach') {
      const { handle, request } = readAttach(frame.list);
      this.#linkOf(handle).answer = request;
    } else if (frame.name === 'flow' && frame.flow.link !== undefined) {
      const { handle, credit = 0, drain } = frame.flow.link;
      Object.assign(this.#linkOf(handle), { credit, isDrained: drain });
    } else if (frame.name === 'disposition') {
      const { first, last, state = ACCEPTED } = frame.disposition;
      for (let id = first; id <= last; id++) this.outcomes.set(id, state);
    } else if (frame.name === 'detach') {
      const link = this.#linkOf(frame.list.required(0, as.integer));
      link.ended ??= new Ended('link', frame.error);
      this.detach(link);
    } else if (frame.name === 'end' || frame.name === 'close')
      this.#endAll(new Ended(frame.name === 'end' ? 'session' : 'connection', frame.error));
    this.#notify();
  }

  #onTransfer({ transfer }: WireFrame): void {
    const link = this.#linkOf(transfer.handle);
    if (link.parts.push(transfer.payload) === 1) link.firstId = transfer.deliveryId ?? 0;
    if (transfer.more) return;
    const id = link.firstId;
    const message = decodeMessage(Buffer.concat(link.parts.splice(0)));
    link.received.push({ ...message, settle: (state) => this.wire.settle(id, state) });
  }

  #linkOf(handle: number): TestLink {
    return this.#links.get(handle) as TestLink;
  }

  #endAll(ended: Ended): void {
    this.#ended ??= ended;
    for (const link of this.#links.values()) link.ended ??= ended;
    this.#notify();
  }

  #notify(): void {
    for (const wake of this.#wake.splice(0)) wake();
  }
}
