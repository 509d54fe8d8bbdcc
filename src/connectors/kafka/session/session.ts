import { realTime, type Timer } from '../../../base/clock.ts';
import { dropsConnection } from '../../../core/ports/faults.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Session, SessionContext } from '../../kit/hosting/protocol.ts';
import { peerAddress } from '../../../transport/net/client-connection.ts';
import { cut } from '../../kit/refusals/excerpt.ts';
import type { Shared } from '../shared.ts';
import { MalformedRequest } from '../wire/errors.ts';
import { Connection } from './connection.ts';
import { incomingOf, refusalOfOversized, type Incoming } from './dispatch.ts';
import { FrameReader } from './frames.ts';
import type { Handlers } from './handler.ts';
import { inputOf, type ConnectionInput, type PauseReason } from '../../../transport/net/connection-input.ts';
import { holderOf } from '../../../base/memory/holder.ts';
import { reportConnectionFailure } from '../../../transport/net/connection-failures.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

/** The size of a SASL message, and of any request before a required login. It holds the longest token. */
const ANONYMOUS_REQUEST_BYTES_MAX = 32 * 1024;
/** The pipelined requests of one connection that may wait for the disk together, and their size. */
const RUNNING_MAX = 64;
const RUNNING_BYTES_MAX = 16 * 2 ** 20;
/** As Kafka's `connections.max.idle.ms`. A connection is closed after one to two such periods without a request. */
const IDLE_MS = 10 * 60_000;
/** How long a closing connection may take to read its last responses. */
const LINGER_MS = 30_000;
/** What is read ahead while no request can start. More would hold the budget for as long as the client likes. */
const READ_AHEAD_BYTES_MAX = 256 * 1024;

interface Running {
  readonly request: Incoming;
  isDone: boolean;
  response: Uint8Array[] | undefined;
}

/** One connection. It starts requests in order, and writes their responses in that order. */
export class KafkaSession implements Session {
  readonly #connection: Connection;
  readonly #input: ConnectionInput;
  readonly #shared: Shared;
  readonly #handlers: Handlers;
  readonly #frames: FrameReader;
  readonly #running: Running[] = [];
  #runningBytes = 0;
  /** It has been read, and waits for the running ones. */
  #next: Incoming | undefined;
  #isGone = false;
  #wasActive = false;
  #isAwaitingTurn = false;
  #idleTimer: Timer;
  #muteTimer: Timer | undefined;

  constructor(context: SessionContext, shared: Shared, handlers: Handlers) {
    const { socket } = context;
    const input = inputOf(socket);
    this.#input = input;
    this.#connection = new Connection(context, shared);
    this.#shared = shared;
    this.#handlers = handlers;
    this.#frames = new FrameReader(
      context.bodies.claim({
        get isPaused() {
          return input.isPaused;
        },
        evict: () => {
          this.#fail(new MalformedRequest('A request arrived too slowly'));
          this.#advance();
        },
        resume: () => input.set('request-memory', false),
      }),
    );
    this.#idleTimer = this.#watchIdle();
    eventsOf(socket).on('data', (chunk: Buffer) => {
      if (!this.#connection.isClosing) this.#frames.push(chunk);
      this.#advance();
    });
    eventsOf(socket).on('drain', () => this.#advance());
  }

  describe(): ReturnType<Session['describe']> {
    const { clientId, library, consumes } = this.#connection;
    return { name: cut(clientId) || undefined, library, consumes };
  }

  drain(): void {
    this.#connection.isDraining = true;
    this.#connection.isClosing = true;
    this.#connection.endWaits();
    this.#advance();
  }

  /** A producer with `acks=0` may leave at once, so the records that it has sent completely are still stored. */
  destroy(): void {
    this.#isGone = true;
    if (!this.#connection.isClosing) for (const chunk of this.#input.takeUnread()) this.#frames.push(chunk);
    this.#connection.isCutOff ||= this.#shared.faults.hasOutage;
    this.#muteTimer?.cancel();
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
    return this.#connection.login.isPending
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
      if (this.#running.length === 0 && !this.#isAwaitingTurn) this.#close();
      return;
    }
    this.#input.set('request-memory', !this.#frames.hold());
    const isHeldUp = socket.writableNeedDrain || this.#running[0]?.request.isPipelined === false;
    const hasEnough =
      this.#next !== undefined ||
      this.#frames.hasFrame(this.#requestBytesMax) ||
      (isHeldUp && this.#frames.bytes >= READ_AHEAD_BYTES_MAX);
    this.#input.waitFor(hasEnough ? this.#pauseReason() : undefined);
  }

  #pauseReason(): PauseReason {
    if (this.#connection.socket.writableNeedDrain) return 'unread-output';
    if (this.#connection.throttleTimeMs > 0) return 'quota';
    return this.#isAwaitingTurn ? 'time-slice' : 'pending-requests';
  }

  #close(): void {
    const { socket, context } = this.#connection;
    this.#frames.clear();
    this.#next = undefined;
    if (this.#isGone || socket.destroyed || socket.writableEnded) return;
    this.#idleTimer.cancel();
    this.#idleTimer = realTime(context.clock).after(LINGER_MS, () => socket.destroy());
    socket.end(() => socket.destroy());
  }

  /** If the slice is spent, the next request waits for a later turn. */
  #hasTime(): boolean {
    if (this.#isAwaitingTurn) return false;
    const hasRequest = this.#next !== undefined || this.#frames.hasFrame(this.#requestBytesMax);
    if (!hasRequest || !this.#connection.slice.isSpent()) return true;
    this.#isAwaitingTurn = true;
    void this.#connection.slice.next().then(() => {
      this.#isAwaitingTurn = false;
      this.#advance();
    });
    return false;
  }

  /** As in KIP-219, a producer over its quota gets its response at once, and its next request waits. */
  #waitWhileMuted(): boolean {
    const { throttleTimeMs, context } = this.#connection;
    if (throttleTimeMs === 0 || this.#isGone) return false;
    this.#muteTimer?.cancel();
    this.#muteTimer = realTime(context.clock).after(throttleTimeMs, () => this.#advance());
    return true;
  }

  #startRequests(): void {
    const connection = this.#connection;
    while (!connection.isClosing && !(connection.socket.writableNeedDrain && !this.#isGone)) {
      // A request that runs alone may be a login, which changes how the next one is read.
      if (this.#running[0]?.request.isPipelined === false) return;
      if (this.#waitWhileMuted()) return;
      if (!this.#hasTime()) return;
      if (this.#next === undefined) {
        const frame = this.#frames.next(this.#requestBytesMax, !connection.login.isPending);
        if (frame === undefined) return;
        this.#next = Buffer.isBuffer(frame)
          ? incomingOf(frame, connection, this.#shared, this.#handlers)
          : refusalOfOversized(frame, this.#shared);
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
      if (socket.writable) this.#connection.responses.write(response);
    }
    // Responses that one commit completes go out together.
    process.nextTick(() => socket.uncork());
  }

  /** Kafka has no response for a request that it cannot read or a client that has not logged in. It closes the connection. */
  #fail(caught: unknown): void {
    const { socket, context } = this.#connection;
    const peer = peerAddress(socket.remoteAddress, socket.remotePort);
    this.#connection.isCutOff ||= dropsConnection(caught);
    this.#connection.isClosing = true;
    this.#connection.endWaits();
    if (caught instanceof MalformedRequest) {
      this.#shared.counters.malformed_requests_total++;
      context.log.debug('Closed a Kafka connection', { peer, reason: caught.message });
    } else if (BrokerError.from(caught).kind === 'internal')
      context.log.error('Internal error while serving a Kafka request', { peer, error: caught });
    this.#reportFailure(caught);
  }

  /** A peer that has sent no client id may be a probe in another protocol. */
  #reportFailure(caught: unknown): void {
    const { socket, clientId } = this.#connection;
    const isLogin = caught instanceof BrokerError && caught.kind === 'unauthenticated';
    if (!isLogin && !(caught instanceof MalformedRequest && clientId !== '')) return;
    reportConnectionFailure(holderOf(socket), {
      cause: isLogin ? 'refused-login' : 'error',
      reason: caught.message,
    });
  }
}
