import { lookup } from 'node:dns';
import { connect, type LookupFunction, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { ByteWriter } from '../../../base/bytes.js';
import type { Clock, Timer } from '../../../base/clock.js';
import { deferred, type Deferred } from '../../../base/deferred.js';
import { WriterPool } from '../../../base/writer-pool.js';
import { BrokerError } from '../../../core/errors.js';
import { credentialsOf, NATS_CONNECTION_LIMITS, type NatsIdentity } from '../connection.js';
import type { KnownServer } from '../server-pool.js';
import { NO_TLS, offersTls, tlsPolicyOf, type TlsPolicy } from '../tls.js';
import type { SubjectListener } from './contract.js';
import { ProtocolReader, writeLine, writePublish } from './protocol.js';

/** The most that is read at once, and the largest message: a busy node takes all that has come in one call. */
const READ_BYTES = 1 << 20;
const FIRST_WRITER_BYTES = 16 << 10;
/** How large a buffer may be that is kept for the next writes. */
const SPARE_BYTES_MAX = 1 << 20;

export interface SessionParts extends Pick<SubjectListener, 'message' | 'unheard'> {
  readonly server: KnownServer;
  readonly identity: NatsIdentity;
  /** Attempts that have failed in a row. */
  readonly attempt: number;
  readonly clock: Clock;
  /** The server objects to something, and may go on. */
  readonly warn: (text: string) => void;
}

/** What a client needs of a server's first `INFO`. */
interface ServerInfo {
  readonly nonce?: string;
  readonly tls_required?: boolean;
  readonly tls_available?: boolean;
}

/** One TCP connection to a NATS server, from its handshake to its end. */
export class Session {
  readonly #p: SessionParts;
  readonly #tls: TlsPolicy;
  readonly #reader: ProtocolReader;
  #socket: Socket;
  readonly #writers = new WriterPool(FIRST_WRITER_BYTES, SPARE_BYTES_MAX);
  #writer = this.#writers.take();
  /** Who waits for each `PONG`, in order. */
  readonly #pongs: Deferred<void>[] = [];
  readonly #opened = deferred<undefined>();
  readonly #ended = deferred<BrokerError>();
  #state: 'dialling' | 'greeted' | 'open' | 'ended' = 'dialling';
  #timer: Timer;
  /** Pings since anything came. */
  #unanswered = 0;

  constructor(parts: SessionParts) {
    this.#p = parts;
    this.#tls = tlsPolicyOf(parts.identity);
    const reader = new ProtocolReader(READ_BYTES, {
      info: (json) => this.#greet(json),
      message: (bytes) => {
        // Anyone on the network could have added a message to the plaintext greeting.
        if (this.#state === 'open') parts.message(bytes);
      },
      noResponders: parts.unheard,
      ping: () => this.say('PONG'),
      pong: () => this.#pongs.shift()?.resolve(),
      error: (text) => (this.#state === 'open' ? parts.warn(text) : this.end(text)),
    });
    this.#reader = reader;
    const callback = (bytes: number): boolean => this.#read(() => reader.filled(bytes));
    const { hostname: host, port } = parts.server;
    const where = { host, port, autoSelectFamily: true, lookup: lookupFrom(parts.attempt) };
    const onread = { buffer: () => reader.room, callback };
    this.#socket = this.#watched(connect({ ...where, noDelay: true, onread }));
    this.#timer = parts.clock.after(NATS_CONNECTION_LIMITS.timeoutMs, () => this.end('no answer in time'));
    if (this.#tls.handshakeFirst)
      this.#socket.once('connect', () => this.#guarded(() => this.#startTls(() => undefined)));
  }

  /** Resolves when the server has let this client in; rejects with `unavailable`, naming why not. */
  get opened(): Promise<undefined> {
    return this.#opened.promise;
  }

  /** Resolves with why. */
  get ended(): Promise<BrokerError> {
    return this.#ended.promise;
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  say(line: string): void {
    writeLine(this.#nextWrite(), line);
  }

  /** See `writePublish`. */
  publish(route: string, head: Uint8Array, payload: Uint8Array): void {
    writePublish(this.#nextWrite(), route, head, payload);
  }

  /** Resolves when the server has read all before it; rejects at the end, before which it must be called. */
  ping(): Promise<void> {
    const pong: Deferred<void> = deferred();
    this.#pongs.push(pong);
    this.say('PING');
    return pong.promise;
  }

  end(why: string): void {
    if (this.#state === 'ended') return;
    this.#state = 'ended';
    this.#timer.cancel();
    this.#socket.destroy();
    const error = new BrokerError('unavailable', `the connection to NATS ended: ${why}`);
    for (const pong of this.#pongs.splice(0)) pong.reject(error);
    this.#opened.reject(error);
    this.#ended.resolve(error);
  }

  #watched(socket: Socket): Socket {
    return socket
      .on('error', (error) => this.end(error.message))
      .on('close', () => this.end('the server closed it'));
  }

  #read(take: () => void): boolean {
    this.#unanswered = 0;
    this.#guarded(take);
    return true;
  }

  #guarded(step: () => void): void {
    try {
      step();
    } catch (error) {
      this.end(error instanceof Error ? error.message : String(error));
    }
  }

  /** TLS is taken as NATS's own client takes it: whenever the server has it, and without fail when it is configured. */
  #greet(json: string): void {
    if (this.#state !== 'dialling') return;
    this.#state = 'greeted';
    const info = JSON.parse(json) as ServerInfo;
    if (this.#tls.handshakeFirst) this.#introduce(info, true);
    else if (offersTls(info)) this.#startTls(() => this.#introduce(info, true));
    else if (this.#tls.isRequired) this.end(NO_TLS);
    else this.#introduce(info, false);
  }

  #startTls(secured: () => void): void {
    const options = { ...this.#tls.optionsFor(this.#p.server), socket: this.#socket };
    this.#socket = this.#watched(connectTls(options, secured));
    this.#socket.on('data', (chunk: Buffer) => this.#read(() => this.#reader.push(chunk)));
  }

  #introduce({ nonce }: ServerInfo, isSecure: boolean): void {
    const { identity } = this.#p;
    const wishes = { protocol: 1, verbose: false, headers: true, no_responders: true };
    this.#guarded(() => {
      const own = { name: identity.name, tls_required: isSecure, ...credentialsOf(identity, nonce) };
      this.say(`CONNECT ${JSON.stringify({ ...wishes, ...own })}`);
      this.ping().then(this.#begin, () => undefined);
    });
  }

  readonly #begin = (): void => {
    if (this.#state === 'ended') return;
    this.#state = 'open';
    this.#timer.cancel();
    this.#keepAlive();
    this.#opened.resolve(undefined);
  };

  #keepAlive(): void {
    const { pingIntervalMs, pingsUnanswered } = NATS_CONNECTION_LIMITS;
    this.#timer = this.#p.clock.after(pingIntervalMs, () => {
      if (this.#unanswered++ >= pingsUnanswered) {
        this.end('the server does not answer');
        return;
      }
      this.ping().catch(() => undefined);
      this.#keepAlive();
    });
  }

  /** All that is said until the promises of this event have run is one write. */
  #nextWrite(): ByteWriter {
    if (this.#writer.length === 0) process.nextTick(this.#write);
    return this.#writer;
  }

  readonly #write = (): void => {
    const w = this.#writer;
    this.#writer = this.#writers.take();
    if (this.#state === 'ended') return;
    this.#socket.write(w.buffer.subarray(0, w.length), () => this.#writers.giveBack(w));
  };
}

/** Each attempt begins with another address of a name: a server that is frozen still accepts connections. */
export function lookupFrom(attempt: number): LookupFunction {
  return (hostname, options, done) =>
    lookup(hostname, { ...options, all: true }, (error, all) => {
      if (error !== null) {
        done(error, []);
        return;
      }
      const first = attempt % all.length;
      done(null, [...all.slice(first), ...all.slice(0, first)]);
    });
}
