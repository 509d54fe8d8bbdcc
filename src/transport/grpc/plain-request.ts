import type { Socket } from 'node:net';
import type { Log } from '../../base/log.ts';
import type { BodyBudget, BodyClaim, BodySender } from '../../base/body-budget.ts';
import { GrowingBuffer } from '../../base/growing-buffer.ts';
import { replyOverBudget, type HeadRequest, type HeadStep } from '../http/head-step.ts';
import { encodeHeaders } from '../http2/hpack-encoder.ts';
import { fieldOf, type RequestHead } from '../http2/request-head.ts';
import type { Http2Stream, StreamServer } from '../http2/stream.ts';
import type { WholeRequest } from '../http/whole-request.ts';

const NO_BYTES = new Uint8Array(0);
const NO_BODY = Buffer.alloc(0);
/** Statuses whose responses have no body (RFC 9110, section 6.4.1). */
const BODILESS: ReadonlySet<number> = new Set([204, 304]);

/** The handler of HTTP/2 requests that are not gRPC. */
export interface PlainRequests {
  /** Larger bodies are refused. */
  readonly bodyBytesMax: number;
  /** May answer a request from its headers alone. */
  readonly head?: ((request: HeadRequest, peerName: string | undefined) => ReturnType<HeadStep>) | undefined;
  /** Answers a complete request. It should handle its own errors: a rejection is logged and answered with an empty 500. */
  handle(request: WholeRequest, peerName: string | undefined): void | Promise<void>;
  /** Refuses a request whose body is over the limit. The request's `body` is empty. */
  refuseOversize(request: WholeRequest): void;
  /** Tells the client to try again when there is no memory for the body. Default: a plain 503. */
  readonly refuseOverBudget?: ((request: WholeRequest) => void) | undefined;
}

/** What requests of one connection share. */
export interface PlainContext {
  readonly log: Log;
  readonly socket: Socket;
  readonly bodies: BodyBudget;
  readonly peerName: string | undefined;
  readonly heldBytesMax: number;
  heldBytes: number;
}

/** An HTTP/2 request that is not gRPC. It is buffered, and handled once its body is complete. */
export class PlainRequest implements StreamServer, WholeRequest, BodySender {
  readonly #stream: Http2Stream;
  readonly #head: RequestHead;
  readonly #requests: PlainRequests;
  readonly #context: PlainContext;
  #received: GrowingBuffer | undefined;
  #claim: BodyClaim | undefined;
  #bytes = 0;
  /** The request was passed to the handler or refused, so further body bytes are discarded. */
  #isTaken = false;
  #isAnswered = false;
  #isGone = false;
  /** The head step has not decided yet. Flow control holds the sender back meanwhile. */
  #isChecking = false;
  #uncreditedBytes = 0;
  #addedHeaders: readonly string[] = [];
  #onPeerGone: (() => void) | undefined;
  body: Buffer = NO_BODY;

  constructor(stream: Http2Stream, head: RequestHead, requests: PlainRequests, context: PlainContext) {
    this.#stream = stream;
    this.#head = head;
    this.#requests = requests;
    this.#context = context;
  }

  /** Runs the head step. */
  open(): void {
    try {
      const pending = this.#requests.head?.(this, this.#context.peerName);
      if (pending === undefined) return;
      this.#isChecking = true;
      void pending.catch((error: unknown) => this.#failed(error)).then(() => this.#checked());
    } catch (error) {
      this.#failed(error);
    }
  }

  get isPaused(): boolean {
    return this.#isChecking;
  }

  evict(): void {
    this.#run(() => (this.#requests.refuseOverBudget ?? replyOverBudget)(this));
  }

  get socket(): Socket {
    return this.#context.socket;
  }

  get answered(): boolean {
    return this.#isAnswered;
  }

  addHeaders(headers: readonly string[]): void {
    this.#addedHeaders = [...this.#addedHeaders, ...headers];
  }

  get method(): string {
    return this.#head.method;
  }

  get url(): string {
    return this.#head.path;
  }

  header(name: string): string | undefined {
    const value = fieldOf(this.#head.fields, name);
    return value === undefined && name === 'host' ? this.#head.authority : value;
  }

  onPeerGone(run: (() => void) | undefined): void {
    this.#onPeerGone = run;
    if (this.#isGone) this.#notifyPeerGone();
  }

  reply(status: number, headers: readonly string[], body: string | Uint8Array): void {
    if (this.#isAnswered || this.#isGone) return;
    this.#isAnswered = true;
    this.#isTaken = true;
    this.#releaseBody();
    const all = [...headers, ...this.#addedHeaders];
    const bytes = typeof body === 'string' ? Buffer.from(body) : body;
    const fields: [string, string][] = [[':status', String(status)]];
    for (let at = 0; at < all.length; at += 2) {
      fields.push([(all[at] ?? '').toLowerCase(), all[at + 1] ?? '']);
    }
    if (!BODILESS.has(status)) fields.push(['content-length', String(bytes.length)]);
    const isEnd = bytes.length === 0 || BODILESS.has(status) || this.method === 'HEAD';
    this.#stream.respond(encodeHeaders(fields), isEnd);
    if (isEnd) return;
    this.#stream.write(NO_BYTES, bytes);
    this.#stream.finish(NO_BYTES);
  }

  onData(piece: Buffer, flowBytes: number): void {
    if (this.#isChecking) this.#uncreditedBytes += flowBytes;
    else this.#stream.consumed(flowBytes);
    if (this.#isTaken) return;
    const { heldBytes, heldBytesMax } = this.#context;
    const isTooMuch = heldBytes + piece.length > heldBytesMax;
    if (isTooMuch || this.#bytes + piece.length > this.#requests.bodyBytesMax) {
      this.#releaseBody();
      this.#isTaken = true;
      this.#run(() => this.#requests.refuseOversize(this));
      return;
    }
    // Copied, because the next read overwrites the buffer that `piece` is a view of.
    (this.#received ??= new GrowingBuffer(this.#head.contentLength)).append(piece, 0, piece.length);
    this.#bytes += piece.length;
    this.#context.heldBytes += piece.length;
    if (this.#stream.remoteEnded) return;
    if (!(this.#claim ??= this.#context.bodies.claim(this)).hold(this.#bytes)) this.evict();
  }

  onEnd(): void {
    if (this.#isTaken || this.#isChecking) return;
    this.#isTaken = true;
    this.body = this.#received?.view() ?? NO_BODY;
    this.#releaseBody();
    this.#run(() => this.#requests.handle(this, this.#context.peerName));
  }

  onOver(): void {
    this.#releaseBody();
    this.#isGone = true;
    this.#notifyPeerGone();
  }

  onRoom(): void {
    // The response is written in one piece, so nothing waits for room.
  }

  #checked(): void {
    this.#isChecking = false;
    this.#stream.consumed(this.#uncreditedBytes);
    if (this.#stream.remoteEnded && !this.#isGone) this.onEnd();
  }

  #notifyPeerGone(): void {
    const run = this.#onPeerGone;
    this.#onPeerGone = undefined;
    if (!this.#isAnswered) run?.();
  }

  #releaseBody(): void {
    this.#context.heldBytes -= this.#bytes;
    this.#bytes = 0;
    this.#received = undefined;
    this.#claim?.release();
  }

  #run(work: () => void | Promise<void>): void {
    try {
      work()?.catch((error: unknown) => this.#failed(error));
    } catch (error) {
      this.#failed(error);
    }
  }

  #failed(error: unknown): void {
    this.#context.log.error('Internal error in an HTTP request handler', { error });
    this.reply(500, [], '');
  }
}
