import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import type { Slice } from '../../base/slices.ts';
import type { WholeRequest } from '../http/whole-request.ts';
import { Pieces } from './pieces.ts';
import type { RequestHead } from './request-head.ts';
import { inputOf } from '../net/connection-input.ts';

/** What an exchange needs from its connection. */
export interface ExchangeConnection {
  readonly socket: Socket;
  readonly slice: Slice;
  /** The peer left, or closed its side. */
  readonly peerGone: boolean;
  /** The socket is closed, so responses are dropped. */
  readonly closed: boolean;
  /** Returns the response's head as text. Throws RangeError for an invalid header. */
  writeHead(exchange: HttpExchange, status: number, headers: readonly string[], length: number): string;
  /** Sends the response once all earlier ones are sent. */
  onAnswer(exchange: HttpExchange): void;
  /** Hands the socket over instead of responding. */
  detach(exchange: HttpExchange): Detached | undefined;
}

/** A socket that was handed over, and the bytes already read from it after the last request. */
export interface Detached {
  readonly socket: Socket;
  readonly rest: Buffer;
}

const NO_BODY = Buffer.alloc(0);

/** One request and its response. The head step sees it without its body, and the handler with it. */
export class HttpExchange implements WholeRequest {
  readonly #connection: ExchangeConnection;
  readonly #head: RequestHead;
  #addedHeaders: readonly string[] | undefined;
  /** Set by the connection when the request is whole. Empty when it was over the limit. */
  body: Buffer = NO_BODY;
  /** Whether the connection stays open after the response. */
  keepAlive: boolean;
  /** For the head step: the body came with the head, so that answering early would save nothing. */
  hasBodyArrived = false;
  #bodyCap: { readonly bytes: number; readonly refuse: () => void } | undefined;
  #onPeerGone: (() => void) | undefined;
  /** The response's head, followed by its body if that is a string. Undefined until `reply` is called. */
  text: string | undefined;
  /** Whether `text` is pure ASCII. */
  isAscii = true;
  bytes: Uint8Array | undefined;
  /** The exchange that came after it on the same connection. */
  next: HttpExchange | undefined;

  constructor(connection: ExchangeConnection, head: RequestHead, keepAlive: boolean) {
    this.#connection = connection;
    this.#head = head;
    this.keepAlive = keepAlive;
  }

  get slice(): Slice {
    return this.#connection.slice;
  }

  get method(): string {
    return this.#head.method;
  }

  /** Path and query as received. */
  get url(): string {
    return this.#head.url;
  }

  /** The value of the first field with this name. `name` must be in lower case. */
  header(name: string): string | undefined {
    return this.#head.header(name);
  }

  /** The values of all fields with this name, joined by commas. `name` must be in lower case. */
  joined(name: string): string | undefined {
    return this.#head.joined(name);
  }

  /** All fields by lower-case name, with repeated ones joined. It is built on each call, so prefer `header`. */
  get headers(): IncomingHttpHeaders {
    return this.#head.record();
  }

  /** For the head step: calls `refuse`, which must reply, as soon as the body is known to be longer than `bytes`. */
  refuseAbove(bytes: number, refuse: () => void): void {
    this.#bodyCap = { bytes, refuse };
    this.onBodyBytes(Number(this.header('content-length') ?? 0));
  }

  /** The body is at least this long. */
  onBodyBytes(bytes: number): void {
    if (this.#bodyCap !== undefined && bytes > this.#bodyCap.bytes && !this.answered) this.#bodyCap.refuse();
  }

  addHeaders(headers: readonly string[]): void {
    this.#addedHeaders = [...(this.#addedHeaders ?? []), ...headers];
  }

  get addedHeaders(): readonly string[] {
    return this.#addedHeaders ?? [];
  }

  get answered(): boolean {
    return this.text !== undefined;
  }

  /** Calls `run` if the peer disconnects before the response. It replaces the previous callback; undefined removes it. */
  onPeerGone(run: (() => void) | undefined): void {
    this.#onPeerGone = run;
    if (this.#connection.peerGone) this.notifyPeerGone();
  }

  /** Calls the `onPeerGone` callback, at most once. */
  notifyPeerGone(): void {
    const run = this.#onPeerGone;
    this.#onPeerGone = undefined;
    if (!this.answered) run?.();
  }

  /** The request's socket. Use it only to identify the peer, not to read or write. */
  get socket(): Socket {
    return this.#connection.socket;
  }

  /**
   * Takes over the socket for another protocol (RFC 9110 section 7.8). The caller must respond and close it. Undefined
   * if the connection has other requests in progress or the peer has disconnected.
   */
  upgrade(): Detached | undefined {
    return this.answered ? undefined : this.#connection.detach(this);
  }

  /**
   * For the head step: gives up the connection, so that another HTTP server can read this request from its start. It must do so in this tick,
   * and the exchange counts as answered. Undefined if the connection has other requests in progress or the peer has disconnected.
   */
  handOver(): Socket | undefined {
    const detached = this.upgrade();
    if (detached === undefined) return undefined;
    const { socket, rest } = detached;
    this.text = '';
    inputOf(socket).stopPausing();
    inputOf(socket).putBack(Buffer.concat([Buffer.from(this.#head.text, 'latin1'), rest]));
    return socket;
  }

  /** Sends the answer. `headers` is name, value, name, value…; Content-Length is added. A second call does nothing. */
  reply(status: number, headers: readonly string[], body: string | Uint8Array | Pieces): void {
    if (this.answered || this.#connection.closed) return;
    const length = sizeOf(body);
    const all = this.#addedHeaders === undefined ? headers : [...headers, ...this.#addedHeaders];
    const head = this.#connection.writeHead(this, status, all, length);
    if (length === 0 || status === 204 || status === 304 || this.method === 'HEAD') {
      this.text = head;
    } else if (typeof body === 'string') {
      this.text = head + body;
      this.isAscii = length === body.length;
    } else if (body instanceof Pieces) {
      const bytes = Buffer.allocUnsafe(head.length + length);
      bytes.write(head, 'latin1');
      body.writeTo(bytes, head.length);
      this.text = '';
      this.bytes = bytes;
    } else {
      this.text = head;
      this.bytes = body;
    }
    this.#connection.onAnswer(this);
  }
}

function sizeOf(body: string | Uint8Array | Pieces): number {
  if (typeof body === 'string') return Buffer.byteLength(body);
  return body instanceof Pieces ? body.size : body.byteLength;
}
