/* What the clients share. */
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { Endpoint, Protocol } from './client.ts';

type Listeners = Pick<Protocol, 'listener' | 'tlsListener'>;

/** Without TCP keep-alive, a consumer that only listens would never notice that the broker's host has lost power. */
export const KEEP_ALIVE_MS = 2_000;

export function addressOf(endpoint: Endpoint, { listener, tlsListener = listener }: Listeners) {
  return {
    host: endpoint.host ?? '127.0.0.1',
    port: endpoint.port(endpoint.authority === undefined ? listener : tlsListener),
  };
}

/** The life of one connection. Its end fails every pending call, which not every library does by itself. */
export class Lifetime {
  readonly #listeners = new Set<(reason: Error) => void>();
  #reason: Error | undefined;

  constructor(signal?: AbortSignal) {
    signal?.throwIfAborted();
    signal?.addEventListener('abort', this.cut);
    this.onEnd(() => signal?.removeEventListener('abort', this.cut));
  }

  /** Only the first reason counts. */
  readonly end = (reason: Error): void => {
    if (this.#reason !== undefined) return;
    this.#reason = reason;
    for (const listener of this.#listeners) listener(reason);
    this.#listeners.clear();
  };

  readonly cut = (): void => this.end(new Error('The client closed the connection'));

  onEnd(listener: (reason: Error) => void): void {
    if (this.#reason === undefined) this.#listeners.add(listener);
    else listener(this.#reason);
  }

  /** Makes a call, and rejects with the reason if the connection has ended or ends first. */
  async run<T>(call: () => Promise<T>): Promise<T> {
    if (this.#reason !== undefined) throw this.#reason;
    let fail!: (reason: Error) => void;
    return new Promise<T>((resolve, reject) => {
      fail = reject;
      this.#listeners.add(fail);
      call().then(resolve, reject);
    }).finally(() => this.#listeners.delete(fail));
  }
}

/** A TCP or TLS socket that ends together with `lifetime`. */
export function openSocket(endpoint: Endpoint, listeners: Listeners, lifetime: Lifetime): Socket {
  const address = addressOf(endpoint, listeners);
  const ca = endpoint.authority;
  const socket =
    ca === undefined ? connect(address) : connectTls({ ...address, ca, servername: 'localhost' });
  lifetime.onEnd((reason) => socket.destroy(reason));
  socket.once('connect', () => socket.setKeepAlive(true, KEEP_ALIVE_MS));
  socket.on('error', lifetime.end);
  socket.on('close', () => lifetime.end(new Error('The broker closed the connection')));
  return socket.setNoDelay();
}

/** Messages that were pushed and not taken yet. */
export class Inbox<T> {
  readonly #items: T[] = [];
  #failure: Error | undefined;
  #wake = (): void => undefined;

  constructor(lifetime: Lifetime) {
    lifetime.onEnd(this.fail);
  }

  add(item: T): void {
    this.#items.push(item);
    this.#wake();
  }

  readonly fail = (reason: Error): void => {
    this.#failure ??= reason;
    this.#wake();
  };

  readonly untaken = (): T[] => this.#items.splice(0);

  readonly take = async (max: number, waitMs: number): Promise<T[]> => {
    if (this.#items.length === 0 && this.#failure === undefined) {
      await new Promise<void>((resolve) => {
        const timer = setTimeout(resolve, waitMs);
        this.#wake = () => {
          clearTimeout(timer);
          resolve();
        };
      });
    }
    if (this.#failure !== undefined) throw this.#failure;
    return this.#items.splice(0, max);
  };
}

/** Leaves out the fields that are undefined. */
export function defined<T extends object>(fields: T): { [Field in keyof T]: Exclude<T[Field], undefined> } {
  return Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined)) as never;
}

export function mapValues<From, To>(
  table: Readonly<Record<string, From>> | undefined,
  convert: (value: From) => To,
): Record<string, To> {
  return Object.fromEntries(Object.entries(table ?? {}).map(([name, value]) => [name, convert(value)]));
}

export function toBuffer(body: Uint8Array | string): Buffer {
  return Buffer.isBuffer(body) ? body : Buffer.from(body);
}

export function toSeconds(ms: number | undefined): number | undefined {
  return ms && Math.ceil(ms / 1000);
}
