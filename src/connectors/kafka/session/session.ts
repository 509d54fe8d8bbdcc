import { realTime, type Timer } from '../../../base/clock.js';
import { BrokerError } from '../../../core/errors.js';
import type { Session, SessionContext } from '../../kit/hosting/protocol.js';
import { peerAddress } from '../../kit/net/client-connection.js';
import type { Shared } from '../shared.js';
import { MalformedRequest } from '../wire/errors.js';
import { Connection } from './connection.js';
import { incomingOf, type Incoming } from './dispatch.js';
import { FrameReader } from './frames.js';
import type { Handlers } from './handler.js';

/** With authentication, the size of a request before the login. It holds the longest token. */
const ANONYMOUS_REQUEST_BYTES_MAX = 32 * 1024;
/** The pipelined requests of one connection that may wait for the disk together, and their size. */
const RUNNING_MAX = 64;
const RUNNING_BYTES_MAX = 16 * 2 ** 20;
/** As Kafka's `connections.max.idle.ms`. A connection is closed after one to two such periods without a request. */
const IDLE_MS = 10 * 60_000;

interface Running {
  readonly request: Incoming;
  isDone: boolean;
  response: Uint8Array[] | undefined;
}

/** One connection. It starts requests in order, and writes their responses in that order. */
export class KafkaSession implements Session {
  readonly #connection: Connection;
  readonly #shared: Shared;
  readonly #handlers: Handlers;
  readonly #frames: FrameReader;
  readonly #running: Running[] = [];
  #runningBytes = 0;
  /** It has been read, and waits for the running ones. */
  #next: Incoming | undefined;
  #isGone = false;
  #wasActive = false;
  #idleTimer: Timer;

  constructor(context: SessionContext, shared: Shared, handlers: Handlers) {
    const { socket } = context;
    this.#connection = new Connection(context);
    this.#shared = shared;
    this.#handlers = handlers;
    this.#frames = new FrameReader(
      context.bodies.claim({
        get isPaused() {
          return socket.isPaused();
        },
        evict: () => this.#fail(new MalformedRequest('A request arrived too slowly')),
        resume: () => void socket.resume(),
      }),
    );
    this.#idleTimer = this.#watchIdle();
    socket.on('data', (chunk: Buffer) => {
      if (!this.#connection.isClosing) this.#frames.push(chunk);
      this.#advance();
    });
    socket.on('drain', () => this.#advance());
    socket.resume();
  }

  describe(): ReturnType<Session['describe']> {
    const { clientId, library, consumes } = this.#connection;
    return { name: clientId || undefined, library, consumes };
  }

  drain(): void {
    this.#connection.isClosing = true;
    this.#connection.endWaits();
    this.#advance();
  }

  /** A producer with `acks=0` may leave at once, so the records that it has sent completely are still stored. */
  destroy(): void {
    this.#isGone = true;
    this.#idleTimer.cancel();
    this.#connection.endWaits();
    this.#advance();
  }

  #watchIdle(): Timer {
    return realTime(this.#connection.context.clock).after(IDLE_MS, () => {
      if (this.#wasActive || this.#running.length > 0) this.#idleTimer = this.#watchIdle();
      else this.#connection.socket.destroy();
      this.#wasActive = false;
    });
  }

  get #requestBytesMax(): number {
    const { client, context } = this.#connection;
    return context.isLoginRequired && client === undefined
      ? ANONYMOUS_REQUEST_BYTES_MAX
      : this.#shared.config.maxRequestBytes;
  }

  /** Starts the requests that may start, and reads on only if none is left waiting. */
  #advance(): void {
    const { socket } = this.#connection;
    try {
      this.#startRequests();
    } catch (caught) {
      this.#fail(caught);
    }
    if (this.#connection.isClosing || this.#isGone) {
      if (this.#running.length > 0) return;
      this.#frames.clear();
      if (!socket.destroyed) socket.end(() => socket.destroy());
      return;
    }
    const hasRoom = this.#frames.hold();
    if (hasRoom && this.#next === undefined && !this.#frames.hasFrame(this.#requestBytesMax)) socket.resume();
    else socket.pause();
  }

  #startRequests(): void {
    const connection = this.#connection;
    while (!connection.isClosing && !(connection.socket.writableNeedDrain && !this.#isGone)) {
      // A request that runs alone may be a login, which changes how the next one is read.
      if (this.#running[0]?.request.isPipelined === false) return;
      if (this.#next === undefined) {
        const frame = this.#frames.next(this.#requestBytesMax);
        if (frame === undefined) return;
        this.#next = incomingOf(frame, connection, this.#shared, this.#handlers);
      }
      const request = this.#next;
      const isFull = this.#running.length >= RUNNING_MAX || this.#runningBytes >= RUNNING_BYTES_MAX;
      if (this.#running.length > 0 && (isFull || !request.isPipelined)) return;
      this.#next = undefined;
      if (!this.#isGone || request.isPipelined) this.#start(request);
    }
  }

  #start(request: Incoming): void {
    const running: Running = { request, isDone: false, response: undefined };
    this.#running.push(running);
    this.#runningBytes += request.bytes;
    this.#wasActive = true;
    const finish = (response?: Uint8Array[]): void => {
      running.isDone = true;
      running.response = response;
      this.#respond();
      this.#advance();
    };
    request.run().then(finish, (caught: unknown) => {
      this.#fail(caught);
      // A later response must not take this one's place.
      this.#connection.socket.destroy();
      finish();
    });
  }

  #respond(): void {
    const { socket } = this.#connection;
    socket.cork();
    while (this.#running[0]?.isDone === true) {
      const { request, response = [] } = this.#running.shift() as Running;
      this.#runningBytes -= request.bytes;
      if (socket.writable) for (const chunk of response) socket.write(chunk);
    }
    // Responses that one commit completes go out together.
    process.nextTick(() => socket.uncork());
  }

  /** Kafka has no response for a request that it cannot read or a client that has not logged in. It closes the connection. */
  #fail(caught: unknown): void {
    const { socket, context } = this.#connection;
    const peer = peerAddress(socket.remoteAddress, socket.remotePort);
    this.#connection.isClosing = true;
    this.#connection.endWaits();
    if (caught instanceof MalformedRequest) {
      this.#shared.counters.malformed_requests_total++;
      context.log.debug('Closed a Kafka connection', { peer, reason: caught.message });
    } else if (BrokerError.from(caught).kind === 'internal')
      context.log.error('Internal error while serving a Kafka request', { peer, error: caught });
    if (this.#running.length > 0) return;
    this.#frames.clear();
    socket.destroy();
  }
}
