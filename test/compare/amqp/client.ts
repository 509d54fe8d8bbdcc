import type { Method, MethodArgs, MethodName } from '../../../src/connectors/amqp/wire/methods.ts';
import type { Endpoint } from '../../support/uniform-clients/client.ts';
import { RawAmqp } from '../../support/protocol-helpers/raw-amqp.ts';

const ANSWER_MS = 60_000;
/** The methods that a server sends without being asked. */
const UNASKED = /^basic\.(deliver|return|ack|nack|cancel)$/;

/** One channel, whose calls wait for their answers. */
export class Channel {
  readonly connection: Connection;
  readonly number: number;
  isOpen = true;
  /** Gets each method that answers no call. */
  onEvent: (method: Method, content: string) => void = () => {};
  /** Hears once that the channel ends: when the client begins to close it, or when the server has. */
  onEnd: ((isAbrupt: boolean) => void) | undefined;
  readonly #calls: ((answer: [Method, string] | undefined) => void)[] = [];

  constructor(connection: Connection, number: number) {
    this.connection = connection;
    this.number = number;
  }

  send<N extends MethodName>(name: N, args: MethodArgs<N>): void {
    if (this.isOpen) this.connection.raw.send(this.number, name, args);
  }

  /** Resolves with the answer and its content, or with undefined if the channel closes first. */
  call<N extends MethodName>(name: N, args: MethodArgs<N>): Promise<[Method, string] | undefined> {
    if (!this.isOpen) return Promise.resolve(undefined);
    this.send(name, args);
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`${name} got no answer`)), ANSWER_MS);
      this.#calls.push((answer) => {
        clearTimeout(timer);
        resolve(answer);
      });
    });
  }

  /** A round trip, after which the server has taken the channel's earlier commands. */
  async sync(): Promise<void> {
    await this.call('access.request', {
      realm: '/',
      exclusive: false,
      passive: true,
      active: false,
      write: false,
      read: false,
    });
  }

  async close(): Promise<void> {
    this.announceEnd(false);
    await this.call('channel.close', { replyCode: 200, replyText: '', failedClassId: 0, failedMethodId: 0 });
    this.end();
  }

  take(method: Method, content: string): void {
    const isClose = method.name === 'channel.close';
    if (isClose || UNASKED.test(method.name) || this.#calls.length === 0) this.onEvent(method, content);
    else this.#calls.shift()!([method, content]);
    if (isClose) this.end();
  }

  announceEnd(isAbrupt: boolean): void {
    this.onEnd?.(isAbrupt);
    this.onEnd = undefined;
  }

  end(): void {
    this.announceEnd(false);
    this.isOpen = false;
    for (const answer of this.#calls.splice(0)) answer(undefined);
  }
}

export class Connection {
  readonly raw: RawAmqp;
  /** Channel 0. */
  readonly control = new Channel(this, 0);
  readonly #channels = [this.control];

  private constructor(raw: RawAmqp, onClose: (reason: string) => void) {
    this.raw = raw;
    const end = (reason: string): void => {
      if (this.control.isOpen) onClose(reason);
      this.#end();
    };
    raw.onMethod = (number, method, content) => {
      if (method.name === 'connection.close') end(`closed with ${method.args.replyCode}`);
      else if (this.#channels[number]?.isOpen) this.#channels[number].take(method, content);
    };
    raw.socket.on('close', () => end('cut off'));
  }

  /** `onClose` hears when the server ends the connection. */
  static async open(
    endpoint: Endpoint,
    vhost: string,
    onClose: (reason: string) => void,
  ): Promise<Connection> {
    const { host, login } = endpoint;
    const user = login && { user: [login.user, login.token] as const };
    const raw = await RawAmqp.open(endpoint.port('amqp'), { host, vhost, channel: false, ...user });
    return new Connection(raw, onClose);
  }

  /** Each channel has a new number, so a late frame of a closed one cannot be taken for its own. */
  async openChannel(): Promise<Channel> {
    const channel = new Channel(this, this.#channels.length);
    this.#channels.push(channel);
    await channel.call('channel.open', { reserved1: '' });
    return channel;
  }

  async close(isAbrupt: boolean): Promise<void> {
    const args = { replyCode: 200, replyText: '', failedClassId: 0, failedMethodId: 0 };
    for (const channel of this.#channels) channel.announceEnd(isAbrupt);
    if (!isAbrupt) await this.control.call('connection.close', args);
    this.#end();
    await this.raw.close();
  }

  #end(): void {
    for (const channel of this.#channels) channel.end();
  }
}
