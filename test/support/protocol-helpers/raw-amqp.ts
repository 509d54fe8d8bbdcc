import { connect } from 'node:net';
import type { Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { quietTurns } from '../harness/turns.ts';
import { decodeMethod } from '../../../src/connectors/amqp/wire/method-codec.ts';
import type { Method, MethodArgs, MethodName } from '../../../src/connectors/amqp/wire/methods.ts';
import type { FieldTable, FieldValue } from '../../../src/connectors/amqp/wire/field-table.ts';
import { EMPTY_TABLE } from '../../../src/connectors/amqp/wire/field-table.ts';
import { contentFrames, DEFAULTS, methodFrame, table, type RawFrame } from './amqp-frames.ts';
import { describeMethod, describeProperties } from './amqp-texts.ts';
import { decodeProperties } from '../../../src/connectors/amqp/wire/properties.ts';
import type { Properties } from '../../../src/connectors/amqp/wire/properties.ts';

/** Of a long body it shows the size, and the name that it has if it is a word followed by dots. */
function describeBody(body: Buffer): string {
  if (body.length <= 64) return JSON.stringify(body.toString());
  const name = /^(\w{1,64})\.+$/.exec(body.toString('latin1'))?.[1];
  return `${name === undefined ? '' : `"${name}" `}(${String(body.length)} bytes)`;
}

/** A wait for an answer fails after this time. */
const ANSWER_MS = 30_000;
/** A wait is counted in steps. A pause of this process, which often runs the broker too, then uses up only one of them. */
const WAIT_STEPS = 10;
/** A marker is a basic.cancel of this consumer tag, which no consumer has. The broker repeats the tag in its answer. */
const MARKER = 'round-trip';
/** The channel for markers that must not wait for the test's own channels. */
const SPARE_CHANNEL = 9;

interface OpenChannel {
  /** The queue of each consumer, by its tag. */
  readonly consumers: Map<string, string>;
  /** The queues of the basic.consume commands that have no answer yet. */
  readonly requested: string[];
  awaitsMarker: boolean;
}

/**
 * An AMQP client that sends what it is told, right or wrong, and tells what comes back as text: `queue.declare-ok …`,
 * `CH 404 …` for channel.close, `CONN 503 …` for connection.close, `EOF` when the socket ended.
 */
export class RawAmqp {
  readonly socket: Socket;
  /** Bytes of the largest frame that came, all of it. */
  largestFrame = 0;
  /** If set, it gets each method in place of `answer`, with the text of its content. */
  onMethod: ((channel: number, method: Method, content: string) => void) | undefined;
  readonly #answers: string[] = [];
  #answerCount = 0;
  readonly #waiting: (() => void)[] = [];
  readonly #channels = new Map<number, OpenChannel>();
  #isOpeningSpare = false;
  #isClosing = false;
  #lagMs = 0;
  #rest: Buffer = Buffer.alloc(0);
  #content: { method: Method; size: number; got: number; body: Buffer[]; properties: Properties } | undefined;
  #ended = false;

  private constructor(socket: Socket) {
    this.socket = socket;
    socket.on('data', (chunk) => {
      this.#onData(chunk);
      this.#wake();
    });
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#ended = true;
      this.#say('EOF');
      this.#wake();
    });
  }

  /** A TCP connection with nothing said on it. */
  static async dial(port: number, host = '127.0.0.1'): Promise<RawAmqp> {
    const socket = connect({ host, port, noDelay: true });
    const raw = new RawAmqp(socket);
    await new Promise<void>((resolve, reject) => {
      socket.once('connect', resolve);
      socket.once('error', reject);
    });
    return raw;
  }

  /** An open connection with channel 1, unless `channel` is false. */
  static async open(
    port: number,
    options: {
      readonly host?: string | undefined;
      readonly vhost?: string;
      readonly channel?: boolean;
      readonly frameMax?: number;
      readonly channelMax?: number;
      readonly capabilities?: FieldTable;
      readonly heartbeat?: number;
      /** User and password; `guest` for both. */
      readonly user?: readonly [string, string];
      /** For RabbitMQ, whose queues may deliver and confirm after a round trip has ended. Each round trip then also waits this long. */
      readonly lagMs?: number | undefined;
    } = {},
  ): Promise<RawAmqp> {
    const raw = await RawAmqp.dial(port, options.host);
    raw.#lagMs = options.lagMs ?? 0;
    raw.write(Buffer.from('AMQP\x00\x00\x09\x01', 'latin1'));
    await raw.answer();
    raw.login({
      capabilities:
        options.capabilities ??
        table({
          consumer_cancel_notify: true,
          'basic.nack': true,
          authentication_failure_close: true,
          'connection.blocked': true,
        }),
      ...(options.user && { response: Buffer.from(`\0${options.user.join('\0')}`) }),
    });
    const tuned = await raw.answer();
    if (!tuned.startsWith('connection.tune')) {
      raw.#answers.unshift(tuned);
      return raw;
    }
    raw.send(0, 'connection.tune-ok', {
      channelMax: options.channelMax ?? 2047,
      frameMax: options.frameMax ?? 131_072,
      heartbeat: options.heartbeat ?? 0,
    });
    raw.send(0, 'connection.open', { virtualHost: options.vhost ?? '/', reserved1: '', reserved2: false });
    const opened = await raw.answer();
    if (!opened.startsWith('connection.open-ok')) raw.#answers.unshift(opened);
    else if (options.channel !== false) await raw.call(1, 'channel.open', { reserved1: '' });
    return raw;
  }

  login(options: {
    readonly capabilities: FieldTable;
    readonly mechanism?: string;
    readonly response?: Buffer;
  }): void {
    this.send(0, 'connection.start-ok', {
      clientProperties: new Map<string, FieldValue>([
        ['capabilities', { tag: 'F', value: options.capabilities }],
      ]),
      mechanism: options.mechanism ?? 'PLAIN',
      response: options.response ?? Buffer.from('\0guest\0guest'),
      locale: 'en_US',
    });
  }

  write(bytes: Uint8Array): void {
    if (!this.#ended) this.socket.write(bytes);
  }

  send<N extends MethodName>(channel: number, name: N, args: MethodArgs<N>): void {
    const method = { name, args } as Method;
    if (method.name === 'basic.consume' && !method.args.nowait)
      this.#channels.get(channel)?.requested.push(method.args.queue);
    this.write(methodFrame(channel, name, args));
  }

  /** Sends and gives the next answer. */
  async call<N extends MethodName>(channel: number, name: N, args: MethodArgs<N>): Promise<string> {
    this.send(channel, name, args);
    return this.answer();
  }

  publish(
    routingKey: string,
    body: string,
    options: {
      readonly channel?: number;
      readonly exchange?: string;
      readonly mandatory?: boolean;
      readonly immediate?: boolean;
      readonly properties?: Properties;
    } = {},
  ): void {
    const channel = options.channel ?? 1;
    const method = methodFrame(channel, 'basic.publish', {
      ticket: 0,
      exchange: options.exchange ?? '',
      routingKey,
      mandatory: options.mandatory ?? false,
      immediate: options.immediate ?? false,
    });
    this.write(Buffer.concat([method, contentFrames(channel, Buffer.from(body), options.properties)]));
  }

  declare(queue: string, options: Partial<MethodArgs<'queue.declare'>> = {}, channel = 1): Promise<string> {
    return this.call(channel, 'queue.declare', { ...DEFAULTS.declareQueue, queue, ...options });
  }

  exchange(
    exchange: string,
    type: string,
    options: Partial<MethodArgs<'exchange.declare'>> = {},
  ): Promise<string> {
    return this.call(1, 'exchange.declare', { ...DEFAULTS.declareExchange, exchange, type, ...options });
  }

  bind(queue: string, exchange: string, routingKey: string, args: FieldTable = EMPTY_TABLE): Promise<string> {
    return this.call(1, 'queue.bind', {
      ticket: 0,
      queue,
      exchange,
      routingKey,
      nowait: false,
      arguments: args,
    });
  }

  consume(
    queue: string,
    consumerTag: string,
    options: Partial<MethodArgs<'basic.consume'>> = {},
    channel = 1,
  ): Promise<string> {
    return this.call(channel, 'basic.consume', { ...DEFAULTS.consume, queue, consumerTag, ...options });
  }

  get(queue: string, noAck = true, channel = 1): Promise<string> {
    return this.call(channel, 'basic.get', { ticket: 0, queue, noAck });
  }

  /** The next answer. It fails if none comes in time. */
  async answer(waitMs = ANSWER_MS): Promise<string> {
    // The check takes the answer, because another call may be waiting too.
    let next: string | undefined;
    await this.#until(
      'an answer',
      () => (next ??= this.#answers.shift()) !== undefined || this.#ended,
      waitMs,
    );
    return next ?? 'EOF';
  }

  /** The answers up to and including `last`, or up to the end of the connection. */
  async answersThrough(last: string): Promise<readonly string[]> {
    const all = [await this.answer()];
    while (all.at(-1) !== last && all.at(-1) !== 'EOF') all.push(await this.answer());
    return all;
  }

  /**
   * Resolves when the broker has done what this connection has sent, and has delivered what its consumers are due. The answers stay
   * to be taken. It does not wait for the commands of other connections, so make a round trip on those first.
   */
  async roundTrip(): Promise<void> {
    await this.#askChannels();
    // A delivery or an acknowledgement can free credit for further deliveries.
    for (let before = -1; before !== this.#answerCount;) {
      before = this.#answerCount;
      await (this.#lagMs > 0 ? sleep(this.#lagMs) : quietTurns(1));
      await this.#askChannels();
    }
  }

  /** Makes a round trip, and takes all answers. */
  async rest(): Promise<readonly string[]> {
    await this.roundTrip();
    return this.#answers.splice(0);
  }

  /**
   * Like `rest`, for a broker in this process whose commits or publishes are held, so that a channel would not answer. The round trips
   * use a spare channel. If the broker no longer reads this connection, they use that of `via`.
   */
  async restWhileHeld(via: RawAmqp = this): Promise<readonly string[]> {
    // The first marker follows the test's commands, and the second follows what the broker wrote after them.
    for (let round = 0; round < 2; round++) {
      await via.#askSpareChannel();
      await quietTurns(2);
    }
    return this.#answers.splice(0);
  }

  /**
   * A passive declaration waits for the channel's earlier publishes. That of a queue also asks the queue's leader, whose answer follows
   * its deliveries. The marker waits for both.
   */
  async #askChannels(): Promise<void> {
    const channels = [...this.#channels].filter(([number]) => number !== SPARE_CHANNEL);
    if (channels.length === 0) return this.#askSpareChannel();
    const passive = { passive: true, nowait: true };
    for (const [number, { consumers }] of channels) {
      this.send(number, 'exchange.declare', {
        ...DEFAULTS.declareExchange,
        ...passive,
        exchange: 'amq.direct',
      });
      for (const queue of new Set(consumers.values()))
        this.send(number, 'queue.declare', { ...DEFAULTS.declareQueue, ...passive, queue });
    }
    return this.#mark(channels.map(([number]) => number));
  }

  async #askSpareChannel(): Promise<void> {
    if (!this.#channels.has(SPARE_CHANNEL)) {
      this.#isOpeningSpare = true;
      if (!this.#isClosing) this.send(SPARE_CHANNEL, 'channel.open', { reserved1: '' });
      await this.#until('a spare channel', () => !this.#isOpeningSpare || this.#ended, ANSWER_MS);
    }
    await this.#mark([SPARE_CHANNEL]);
  }

  /** Waits until each channel has answered a marker or has closed. If the connection is closing, it waits for its end. */
  #mark(numbers: readonly number[]): Promise<void> {
    for (const number of numbers) {
      const channel = this.#channels.get(number);
      if (channel === undefined) continue;
      channel.awaitsMarker = true;
      this.send(number, 'basic.cancel', { consumerTag: MARKER, nowait: false });
    }
    const isAnswered = (): boolean => !this.#channels.values().some(({ awaitsMarker }) => awaitsMarker);
    return this.#until('a marker', () => this.#ended || (!this.#isClosing && isAnswered()), ANSWER_MS);
  }

  async #until(what: string, isDone: () => boolean, waitMs: number): Promise<void> {
    if (isDone()) return;
    let steps = 0;
    const timer = setInterval(
      () => {
        steps++;
        this.#wake();
      },
      Math.ceil(waitMs / WAIT_STEPS),
    );
    while (!isDone() && steps < WAIT_STEPS) await new Promise<void>((resolve) => this.#waiting.push(resolve));
    clearInterval(timer);
    if (!isDone()) throw new Error(`Timed out waiting for ${what} from the AMQP broker`);
  }

  #wake(): void {
    for (const resolve of this.#waiting.splice(0)) resolve();
  }

  async close(): Promise<void> {
    if (this.#ended) return;
    const closed = new Promise<void>((resolve) => this.socket.once('close', () => resolve()));
    this.socket.destroy();
    await closed;
  }

  #onData(chunk: Buffer): void {
    this.#rest = Buffer.concat([this.#rest, chunk]);
    for (;;) {
      if (this.#rest.subarray(0, 4).toString('latin1') === 'AMQP') {
        if (this.#rest.length < 8) return;
        this.#say(`header ${this.#rest.subarray(4, 8).toString('hex')}`);
        this.#rest = this.#rest.subarray(8);
        continue;
      }
      if (this.#rest.length < 7) return;
      const size = this.#rest.readUInt32BE(3);
      if (this.#rest.length < size + 8) return;
      this.largestFrame = Math.max(this.largestFrame, size + 8);
      const type = this.#rest.readUInt8(0);
      const channel = this.#rest.readUInt16BE(1);
      const payload = this.#rest.subarray(7, 7 + size);
      this.#rest = this.#rest.subarray(size + 8);
      this.#onFrame({ type, channel, payload });
    }
  }

  #onFrame({ type, channel, payload }: RawFrame): void {
    const content = this.#content;
    if (type === 8) {
      this.#say('heartbeat');
    } else if (type === 1) {
      const method = decodeMethod(payload, 0, payload.length);
      if (
        method.name === 'basic.deliver' ||
        method.name === 'basic.get-ok' ||
        method.name === 'basic.return'
      ) {
        this.#content = { method, size: -1, got: 0, body: [], properties: {} };
      } else if (!this.#track(channel, method)) {
        this.#report(channel, method, '');
        if (method.name === 'channel.close') this.send(channel, 'channel.close-ok', {});
        if (method.name === 'connection.close') this.send(0, 'connection.close-ok', {});
      }
    } else if (content !== undefined && type === 2) {
      content.size = payload.readUInt32BE(8);
      content.properties = decodeProperties(payload.subarray(12));
    } else if (content !== undefined) {
      content.got += payload.length;
      content.body.push(payload);
    }
    if (content !== undefined && content.size === content.got) {
      this.#content = undefined;
      const properties = describeProperties(content.properties);
      const shown = describeBody(Buffer.concat(content.body));
      this.#report(channel, content.method, ` ${shown}${properties}`);
    }
  }

  #report(channel: number, method: Method, content: string): void {
    if (this.onMethod) this.onMethod(channel, method, content);
    else this.#say(`${describeMethod(method)}${channel > 1 ? ` @${String(channel)}` : ''}${content}`);
  }

  /** Keeps track of the open channels and their consumers. Returns true if the method answers a round trip. */
  #track(number: number, { name, args }: Method): boolean {
    const channel = this.#channels.get(number);
    if (name === 'channel.open-ok') {
      this.#channels.set(number, { consumers: new Map(), requested: [], awaitsMarker: false });
      if (number !== SPARE_CHANNEL || !this.#isOpeningSpare) return false;
      this.#isOpeningSpare = false;
      return true;
    }
    if (name === 'basic.cancel-ok' && args.consumerTag === MARKER && channel !== undefined) {
      channel.awaitsMarker = false;
      return true;
    }
    if (name === 'basic.consume-ok') {
      const queue = channel?.requested.shift();
      if (queue !== undefined) channel?.consumers.set(args.consumerTag, queue);
    }
    if (name === 'basic.cancel' || name === 'basic.cancel-ok') channel?.consumers.delete(args.consumerTag);
    if (name === 'channel.close' || name === 'channel.close-ok') this.#channels.delete(number);
    if (name === 'connection.close') {
      this.#isClosing = true;
      this.#channels.clear();
    }
    return false;
  }

  #say(text: string): void {
    this.#answers.push(text);
    this.#answerCount++;
  }
}
