import type { Socket } from 'node:net';
import { ProduceGate } from './produce-gate.ts';
import { Slice } from '../../../base/slices.ts';
import type { SessionContext } from '../../kit/hosting/protocol.ts';
import { CutOff } from '../../../core/faults/cut-off.ts';
import { Login, type LoginParts } from './login.ts';
import { ResponseWriter } from './response-memory.ts';
import { realTime } from '../../../base/clock.ts';
import type { Direction, Pause, Quota } from '../../kit/quotas/quota.ts';

let connectionCount = 0;

/** What the handlers of a connection's requests know of it, and keep between requests. */
export class Connection {
  readonly context: SessionContext;
  readonly listener: string;
  readonly socket: Socket;
  readonly login: Login;
  readonly responses: ResponseWriter;
  /** Tells it from all other connections, also on other nodes. */
  readonly key: string;
  /** From the header of its latest request. */
  clientId = '';
  /** From ApiVersions, such as `apache-kafka-java 4.4.0`. */
  library: string | undefined;
  /** The topics of its latest Fetch, as channels. */
  consumes: readonly string[] = [];
  /** Further requests are not read, and the socket closes once the running ones are answered. */
  isClosing = false;
  /** It closes because the broker stops. */
  isDraining = false;
  /** An outage or an injected fault is closing it. The reason of `signal` is then a `CutOff`. */
  isCutOff = false;
  readonly slice = new Slice();
  readonly produceGate = new ProduceGate(this.slice);
  /** The client will send a batch again, so none that it has sent since may be stored. */
  hasFailedBatch = false;
  /** The real time before which no request starts, because the user is over the quota. */
  #mutedUntil = 0;
  readonly #hasBegun = { send: false, receive: false };
  readonly #over = new AbortController();

  constructor(context: SessionContext, parts: LoginParts) {
    this.login = new Login(context, parts);
    this.context = context;
    this.listener = context.listener;
    this.socket = context.socket;
    this.responses = new ResponseWriter(this.socket);
    this.key = `${this.socket.remotePort ?? 0}/${++connectionCount}`;
  }

  /** Fires when the connection closes or the broker stops. A request that waits must end then. */
  get signal(): AbortSignal {
    return this.#over.signal;
  }

  /** The rest of the time for which it is muted. */
  get throttleTimeMs(): number {
    return this.#mutedUntil === 0 ? 0 : Math.max(0, this.#mutedUntil - realTime(this.context.clock).now());
  }

  /** A new connection waits for what its user has sent or received before, or reconnecting would escape the quota. */
  pauseBeforeFirst(direction: Direction, quota: Quota): Pause {
    const isFirst = !this.#hasBegun[direction];
    this.#hasBegun[direction] = true;
    return isFirst ? quota.pace({ messages: 0, bytes: 0 }) : undefined;
  }

  mute(durationMs: number): void {
    if (durationMs > 0) this.#mutedUntil = realTime(this.context.clock).now() + durationMs;
  }

  endWaits(): void {
    this.#over.abort(this.isCutOff ? new CutOff() : undefined);
  }
}
