import type { Socket } from 'node:net';
import { Slice } from '../../base/slices.ts';
import type { Clock } from '../../base/clock.ts';
import type { BodyBudget, BodyClaim, BodySender } from '../../base/body-budget.ts';
import { HttpExchange, type Detached, type ExchangeConnection } from './exchange.ts';
import type { HttpLimits } from './limits.ts';
import { ResponseBuffer } from './response-buffer.ts';
import { HttpRefusal, type RefusalStatus } from './refusal.ts';
import { RequestParser, type ParsedRequest } from './request-parser.ts';
import { CONTINUE, type ResponseHeads } from './response.ts';
import { inputOf, type ConnectionInput, type PauseReason } from '../net/connection-input.ts';
import { eventsOf } from '../net/connection-scope.ts';

/** What the connections of one server share. */
export interface ConnectionHost {
  readonly limits: HttpLimits;
  readonly clock: Clock;
  readonly heads: ResponseHeads;
  readonly bodies: BodyBudget;
  /** Answers a request whose body the budget has no room for. */
  onOverBudget(exchange: HttpExchange): void;
  /** Runs the head step. The promise, if there is one, never rejects. */
  onHead(exchange: HttpExchange): Promise<void> | undefined;
  /** A request was answered before its body was read. */
  onEarlyAnswer(): void;
  onRequest(exchange: HttpExchange, isOversize: boolean): void;
  onRefusal(): void;
  onClose(connection: Http1Connection): void;
}

/**
 * One HTTP/1.1 connection. Requests are dispatched as they arrive, concurrently if they are pipelined, and answered in order. The
 * responses of one event-loop tick are sent in one write.
 */
export class Http1Connection implements ExchangeConnection, BodySender {
  readonly slice = new Slice();
  readonly #socket: Socket;
  readonly #input: ConnectionInput;
  readonly #host: ConnectionHost;
  readonly #parser: RequestParser;
  readonly #output: ResponseBuffer;
  readonly #claim: BodyClaim;
  /** A linked list of exchanges in request order. An answered one stays in it until all earlier ones are answered. */
  #first: HttpExchange | undefined;
  #last: HttpExchange | undefined;
  /** The request whose head has arrived and whose body has not. */
  #incoming: HttpExchange | undefined;
  /** The head step has not finished for `#incoming`. */
  #isChecking = false;
  #isAwaitingSlice = false;
  #open = 0;
  #openBytes = 0;
  #flushScheduled = false;
  #advancing = false;
  /** No further request is accepted. Those in progress are still answered. */
  #closing = false;
  #draining = false;
  #refusal: RefusalStatus | undefined;
  #continueDue = false;
  #ended = false;
  #lingers = false;
  #blocked = false;
  #used = false;
  #peerEnded = false;
  /** The socket was handed over to another protocol. */
  #detached = false;
  readonly #listeners = {
    data: (chunk: Buffer): void => this.#onData(chunk),
    end: (): void => this.#onEnd(),
    drain: (): void => this.#onDrain(),
    close: (): void => this.#onClose(),
  };
  /** Unix ms when the connection entered its current state: idle, reading a request, blocked or ended. */
  #since: number;

  constructor(socket: Socket, host: ConnectionHost) {
    this.#socket = socket;
    this.#input = inputOf(socket);
    this.#host = host;
    this.#parser = new RequestParser(host.limits);
    this.#output = new ResponseBuffer(socket);
    this.#claim = host.bodies.claim(this);
    this.#since = host.clock.now();
    socket.allowHalfOpen = true;
    for (const [event, listener] of Object.entries(this.#listeners)) eventsOf(socket).on(event, listener);
    // Every error is followed by `close`.
    socket.on('error', () => undefined);
  }

  get socket(): Socket {
    return this.#socket;
  }

  detach(exchange: HttpExchange): Detached | undefined {
    const isAlone =
      exchange === this.#incoming ? this.#open === 0 : exchange === this.#first && exchange === this.#last;
    if (!isAlone || this.peerGone || this.#ended || this.#detached) return undefined;
    this.#output.flush();
    this.#detached = true;
    this.#input.waitFor(undefined);
    this.#closing = true;
    for (const [event, listener] of Object.entries(this.#listeners)) this.#socket.off(event, listener);
    this.#host.onClose(this);
    return { socket: this.#socket, rest: this.#parser.takeRest() };
  }

  get closed(): boolean {
    return this.#socket.destroyed;
  }

  get peerGone(): boolean {
    return this.#peerEnded || this.closed;
  }

  get isPaused(): boolean {
    return this.#input.isPaused;
  }

  evict(): void {
    const exchange = this.#incoming;
    if (exchange === undefined) return;
    exchange.keepAlive = false;
    this.#closing = true;
    this.#lingers = true;
    this.#host.onOverBudget(exchange);
  }

  /** Takes bytes that were read before the socket was handed over. */
  start(head: Buffer): void {
    if (head.length > 0) this.#onData(head);
  }

  /** Closes the connection once all requests in progress are answered, or immediately if it is idle. */
  drain(): void {
    this.#draining = true;
    // A detached socket is closed by its new user.
    if (this.#detached || this.#isAwaitingSlice || this.#parser.phase !== 'idle') return;
    this.#closing = true;
    if (this.#open === 0) this.#end();
  }

  destroy(): void {
    this.#closing = true;
    this.#socket.destroy();
  }

  /** Enforces the timeout of the connection's current state. Input that waits for the broker's time is not the client's delay. */
  sweep(now: number): void {
    const { limits } = this.#host;
    const spent = now - this.#since;
    if (this.#ended) {
      const isSent = this.#socket.writableLength === 0;
      if (spent >= (isSent ? limits.lingerTimeoutMs : limits.unsentTimeoutMs)) this.destroy();
    } else if (this.#blocked) {
      if (spent >= limits.unsentTimeoutMs) this.destroy();
    } else if (this.#open === 0 && !this.#isAwaitingSlice) {
      const { phase } = this.#parser;
      if (phase === 'head' && spent >= limits.headersTimeoutMs) this.#refuse(408);
      else if (phase === 'body' && spent >= limits.requestTimeoutMs) this.#refuse(408);
      else if (phase === 'idle' && spent >= this.#idleTimeoutMs()) this.#end();
    }
  }

  writeHead(exchange: HttpExchange, status: number, headers: readonly string[], length: number): string {
    // A client that waits for `100 Continue` may or may not send its body, so the next request cannot be found
    // reliably.
    if (exchange === this.#incoming && (this.#draining || this.#continueDue || this.#parser.awaitsContinue))
      exchange.keepAlive = false;
    const isLast = this.#closing && this.#refusal === undefined && exchange === this.#last;
    return this.#host.heads.write({
      status,
      headers,
      contentLength: status === 204 || status === 304 ? undefined : length,
      keepAlive: exchange.keepAlive && !isLast,
    });
  }

  onAnswer(exchange: HttpExchange): void {
    if (exchange === this.#incoming) this.#takeAnswered(exchange);
    if (exchange !== this.#first) return;
    let next: HttpExchange | undefined = exchange;
    while (next?.text !== undefined) {
      this.#output.add(next.text, next.isAscii, next.bytes);
      this.#open--;
      this.#openBytes -= next.body.length;
      // Unlinked, so that a reference to an old exchange does not keep all later ones alive.
      const following: HttpExchange | undefined = next.next;
      next.next = undefined;
      next = following;
    }
    this.#first = next;
    if (next === undefined) this.#last = undefined;
    // Flushes after the other responses of this commit are built. A system call between them would evict the CPU's
    // caches.
    if (!this.#advancing) this.#scheduleFlush();
  }

  #idleTimeoutMs(): number {
    const { headersTimeoutMs, keepAliveTimeoutMs } = this.#host.limits;
    return this.#used ? keepAliveTimeoutMs : headersTimeoutMs;
  }

  #onData(chunk: Buffer): void {
    // Input after the last request is read and discarded, so that the peer can finish sending and read the response.
    if (this.#ended || this.#closing) return;
    if (this.#open === 0 && this.#parser.phase === 'idle') this.#since = this.#host.clock.now();
    this.#parser.feed(chunk);
    this.#advance();
  }

  /** Dispatches buffered requests while there is room, and writes the responses that are ready. */
  #advance(): void {
    let isFull;
    do {
      isFull = this.#takeRequests();
      this.#flush();
    } while (isFull && !this.#isFull() && !this.#closing);
  }

  /** Returns true if it stopped because the connection is at a limit. */
  #takeRequests(): boolean {
    this.#advancing = true;
    try {
      while (!this.#closing) {
        if (this.#isFull()) return true;
        if (!this.#hasTime() || !this.#takeRequest()) break;
      }
      if (!this.#isInputWaiting && this.#parser.takeAwaitsContinue()) this.#continueDue = true;
    } catch (error) {
      if (!(error instanceof HttpRefusal)) throw error;
      this.#refuse(error.status);
    } finally {
      this.#advancing = false;
    }
    return false;
  }

  /** If the slice is spent, the input waits for the next. */
  #hasTime(): boolean {
    if (this.#isAwaitingSlice) return false;
    if (this.#parser.heldBytes === 0 || !this.slice.isSpent()) return true;
    this.#isAwaitingSlice = true;
    void this.slice.next().then(() => {
      this.#isAwaitingSlice = false;
      if (!this.#ended) this.#advance();
    });
    return false;
  }

  get #isInputWaiting(): boolean {
    return this.#isChecking || this.#isAwaitingSlice;
  }

  /** Continues parsing the next request. Returns true if it is complete. */
  #takeRequest(): boolean {
    const exchange = this.#incoming ?? this.#begin();
    if (exchange === undefined || this.#isChecking || this.#detached) return false;
    const request = this.#parser.next();
    if (request === undefined) {
      this.#chargeBudget(exchange);
      return false;
    }
    this.#claim.release();
    this.#incoming = undefined;
    this.#continueDue = false;
    if (!request.keepAlive || this.#draining) this.#closing = true;
    this.#lingers ||= request.body === undefined;
    if (!exchange.answered) this.#take(exchange, request);
    return true;
  }

  #chargeBudget(exchange: HttpExchange): void {
    exchange.onBodyBytes(this.#parser.bodyBytes);
    const { bodyBytes } = this.#parser;
    // The rest of this request will never come.
    if (this.closed) this.#stopTaking();
    else if (bodyBytes > 0 && !this.#claim.hold(bodyBytes)) this.#host.onOverBudget(exchange);
  }

  #stopTaking(): void {
    this.#closing = true;
    this.#dropBody();
  }

  #dropBody(): void {
    this.#parser.discardBody();
    this.#claim.release();
  }

  /** Passes the next request to the head step, if its head has arrived. */
  #begin(): HttpExchange | undefined {
    const head = this.#parser.head();
    if (head === undefined) return undefined;
    const exchange = new HttpExchange(this, head, this.#parser.keepAlive);
    exchange.hasBodyArrived = this.#parser.hasWholeBody;
    this.#incoming = exchange;
    const pending = this.#host.onHead(exchange);
    if (pending !== undefined) {
      this.#isChecking = true;
      void pending.then(() => {
        this.#isChecking = false;
        if (!this.#ended) this.#advance();
      });
    }
    return exchange;
  }

  #isFull(): boolean {
    const { pipelinedMax, pipelinedBytesMax, unsentBytesMax } = this.#host.limits;
    return (
      this.#blocked ||
      this.#open >= pipelinedMax ||
      this.#openBytes >= pipelinedBytesMax ||
      this.#output.bytes >= unsentBytesMax
    );
  }

  #take(exchange: HttpExchange, request: ParsedRequest): void {
    if (request.body !== undefined) exchange.body = request.body;
    exchange.keepAlive = request.keepAlive;
    this.#enqueue(exchange);
    this.#host.onRequest(exchange, request.body === undefined);
  }

  /** The answer goes out at once. The body is still read and discarded, because many clients read only after they have sent it. */
  #takeAnswered(exchange: HttpExchange): void {
    this.#dropBody();
    this.#enqueue(exchange);
    this.#host.onEarlyAnswer();
    if (!this.#continueDue && !this.#parser.awaitsContinue) return;
    this.#closing = true;
    this.#lingers = true;
  }

  #enqueue(exchange: HttpExchange): void {
    if (this.#last === undefined) this.#first = exchange;
    else this.#last.next = exchange;
    this.#last = exchange;
    this.#open++;
    this.#openBytes += exchange.body.length;
    this.#used = true;
  }

  #refuse(status: RefusalStatus): void {
    this.#host.onRefusal();
    this.#closing = true;
    this.#lingers = true;
    this.#dropBody();
    // One request gets one answer.
    if (this.#incoming?.answered !== true) this.#refusal = status;
    this.#incoming = undefined;
    if (!this.#advancing) this.#flush();
  }

  #scheduleFlush(): void {
    if (this.#flushScheduled) return;
    this.#flushScheduled = true;
    process.nextTick(this.#flushDue);
  }

  readonly #flushDue = (): void => {
    this.#flushScheduled = false;
    // The responses may have made room for more requests.
    this.#advance();
  };

  /** Writes the pending output, then ends, pauses or resumes the connection as needed. */
  #flush(): void {
    if (this.#detached) return;
    const isIdle = this.#open === 0;
    const { heads, limits, clock } = this.#host;
    if (isIdle && this.#continueDue && !this.#closing) {
      this.#continueDue = false;
      this.#output.add(CONTINUE);
    }
    if (isIdle && this.#refusal !== undefined) {
      const status = this.#refusal;
      this.#refusal = undefined;
      this.#output.add(heads.write({ status, headers: [], contentLength: 0, keepAlive: false }));
    }
    if (this.#output.flush() && isIdle) this.#since = clock.now();
    if (isIdle && (this.#closing || (this.peerGone && !this.#isInputWaiting && !this.#blocked))) {
      this.#end();
      return;
    }
    if (!this.#blocked && this.#socket.writableLength > limits.unsentBytesMax && !this.closed) {
      this.#blocked = true;
      this.#since = clock.now();
    }
    this.#input.waitFor(this.#parser.heldBytes > 0 ? this.#pauseReason() : undefined);
  }

  #pauseReason(): PauseReason | undefined {
    if (this.#blocked) return 'unread-output';
    if (this.#isChecking || this.#isFull()) return 'pending-requests';
    return this.#isAwaitingSlice ? 'time-slice' : undefined;
  }

  #end(): void {
    if (this.#ended) return;
    this.#output.flush();
    this.#ended = true;
    this.#dropBody();
    this.#since = this.#host.clock.now();
    if (this.#lingers && !this.#peerEnded) {
      this.#input.stopPausing();
      this.#socket.end();
    } else {
      this.#socket.destroySoon();
    }
  }

  #onDrain(): void {
    if (!this.#blocked) return;
    this.#blocked = false;
    this.#since = this.#host.clock.now();
    this.#advance();
  }

  /** The peer has half-closed and may or may not still read. Long polls are cancelled, and other requests are answered. */
  #onEnd(): void {
    this.#peerEnded = true;
    this.#notifyPeerGone();
    if (this.#open === 0 && !this.#isInputWaiting && !this.#blocked) this.#end();
  }

  /** The complete requests that have been read still run, because a client may send and leave without waiting for the answers. */
  #onClose(): void {
    this.#notifyPeerGone();
    this.#host.onClose(this);
    if (this.#closing || this.#ended) {
      this.#stopTaking();
      return;
    }
    this.#blocked = false;
    this.#claim.release();
    for (const chunk of this.#input.takeUnread()) this.#parser.feed(chunk);
    this.#advance();
  }

  #notifyPeerGone(): void {
    let exchange = this.#first;
    while (exchange !== undefined) {
      const { next }: HttpExchange = exchange;
      exchange.notifyPeerGone();
      exchange = next;
    }
  }
}
