import type { Socket } from 'node:net';
import { realTime, type Clock, type Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { nextTurn } from '../../base/turn.ts';
import { BodyBudget } from '../../base/body-budget.ts';
import { replyOverBudget, type HeadStep } from '../http/head-step.ts';
import { Http1Connection, type ConnectionHost } from './connection.ts';
import type { HttpExchange } from './exchange.ts';
import type { HttpLimits } from './limits.ts';
import { ResponseHeads } from './response.ts';
import { scopeOf } from '../net/connection-scope.ts';

export interface Http1ServerOptions {
  readonly limits: HttpLimits;
  readonly clock: Clock;
  readonly log: Log;
  /** May answer a request from its headers alone. */
  readonly head?: HeadStep<HttpExchange> | undefined;
  /** Answers a complete request. It should handle its own errors: a rejection is logged and answered with an empty 500. */
  readonly handle: (exchange: HttpExchange) => void | Promise<void>;
  /** Refuses a request whose body was over the limit. The exchange's `body` is empty. */
  readonly refuseOversize: (exchange: HttpExchange) => void;
  /** The broker's memory for partly received requests. Absent: no limit. */
  readonly bodies?: BodyBudget | undefined;
  /** Tells the client to try again when there is no memory for the body. Default: a plain 503. */
  readonly refuseOverBudget?: ((exchange: HttpExchange) => void) | undefined;
}

/** How often timeouts are checked. One timer serves all connections, so an idle one needs none of its own. */
const SWEEP_MS = 500;
const NO_BYTES = Buffer.alloc(0);

/** Serves HTTP/1.1 on sockets that a listener has accepted. */
export class Http1Server implements ConnectionHost {
  readonly #options: Http1ServerOptions;
  readonly #connections = new Set<Http1Connection>();
  #sweep: Timer | undefined;
  #sweepAt = 0;
  readonly heads: ResponseHeads;
  readonly bodies: BodyBudget;
  /** Plain counters, read at scrape time. */
  requests = 0;
  badRequests = 0;

  constructor(options: Http1ServerOptions) {
    const clock = realTime(options.clock);
    this.#options = { ...options, clock };
    this.heads = new ResponseHeads(clock);
    this.bodies = options.bodies ?? new BodyBudget(Infinity, clock);
  }

  get limits(): HttpLimits {
    return this.#options.limits;
  }

  get clock(): Clock {
    return this.#options.clock;
  }

  /** Takes a socket over, with the bytes that were read from it already. */
  serve(socket: Socket, head: Buffer = NO_BYTES): Http1Connection {
    const connection = new Http1Connection(socket, this);
    this.#connections.add(connection);
    if (this.#sweep === undefined) this.#armSweep();
    connection.start(head);
    return connection;
  }

  onHead(exchange: HttpExchange): Promise<void> | undefined {
    try {
      return this.#options.head?.(exchange)?.catch((error: unknown) => this.#onFailure(exchange, error));
    } catch (error) {
      this.#onFailure(exchange, error);
      return undefined;
    }
  }

  onOverBudget(exchange: HttpExchange): void {
    (this.#options.refuseOverBudget ?? replyOverBudget)(exchange);
  }

  onEarlyAnswer(): void {
    this.requests++;
  }

  onRequest(exchange: HttpExchange, isOversize: boolean): void {
    this.requests++;
    try {
      if (isOversize) {
        this.#options.refuseOversize(exchange);
        return;
      }
      const running = this.#options.handle(exchange);
      if (running !== undefined) running.catch((error: unknown) => this.#onFailure(exchange, error));
    } catch (error) {
      this.#onFailure(exchange, error);
    }
  }

  onRefusal(): void {
    this.badRequests++;
  }

  onClose(connection: Http1Connection): void {
    this.#connections.delete(connection);
    if (this.#connections.size > 0) return;
    this.#sweep?.cancel();
    this.#sweep = undefined;
  }

  #onFailure(exchange: HttpExchange, error: unknown): void {
    this.#options.log.error('Internal error in an HTTP request handler', { error });
    exchange.reply(500, [], '');
  }

  #armSweep(): void {
    this.#sweepAt = this.clock.now() + SWEEP_MS;
    this.#sweep = this.clock.after(SWEEP_MS, () => this.#onSweep());
  }

  #onSweep(): void {
    this.#sweep = undefined;
    // The timer is late, so the process was stalled. Reads what the peers sent meanwhile before timing any of them out.
    if (this.clock.now() - this.#sweepAt >= SWEEP_MS) void nextTurn().then(() => this.#checkTimeouts());
    else this.#checkTimeouts();
    if (this.#connections.size > 0) this.#armSweep();
  }

  #checkTimeouts(): void {
    const now = this.clock.now();
    for (const connection of this.#connections) scopeOf(connection.socket).run(() => connection.sweep(now));
  }
}
