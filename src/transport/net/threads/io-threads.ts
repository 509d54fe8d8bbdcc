import type { Socket } from 'node:net';
import type { Log } from '../../../base/log.ts';
import { eventsOf, outsideConnections } from '../connection-scope.ts';
import type { TlsGate } from '../tls-gate.ts';
import { failureOf, THREAD_LIMITS } from './protocol.ts';
import { ThreadLink } from './thread-link.ts';

export const IO_THREAD_LIMITS = {
  /** Automatic threads start at this many open connections. Fewer connections send in batches, and gain nothing. */
  connectionsToStart: 128,
  /** After this many threads have died, no further ones are started. */
  replacementsMax: 10,
} as const;

export interface IoThreadsOptions {
  /** `IO_THREADS`. Undefined: `automaticCount`, once there are many connections. */
  readonly count: number | undefined;
  readonly automaticCount: () => number;
  /** The limit of the memory for connections. */
  readonly memoryBytes: number;
  readonly log: Log;
}

/** A node's I/O threads. A connection stays on its thread, so those from before the start of the threads stay on the main thread. */
export class IoThreads {
  readonly #options: IoThreadsOptions;
  readonly #links = new Set<ThreadLink>();
  /** How many threads should run. Undefined while they wait for connections. */
  #count: number | undefined;
  /** The connections that are open while the threads wait. */
  #earlyConnections = 0;
  #deaths = 0;
  #isStopped = false;

  constructor(options: IoThreadsOptions) {
    this.#options = options;
    this.#count = options.count;
  }

  /** The open connections of each running thread. */
  get connections(): readonly number[] {
    return Array.from(this.#links, (link) => link.connections);
  }

  /** Starts the threads whose number is given, and resolves when they are ready. Idempotent. */
  async start(): Promise<void> {
    if (this.#links.size > 0) return;
    this.#startMissing();
    await Promise.all(Array.from(this.#links, (link) => link.poll()));
  }

  /**
   * Moves a socket that was accepted in this turn to the thread with the fewest connections, and returns the socket that replaces it.
   * Without threads, it returns the socket itself.
   */
  take(socket: Socket, gate: TlsGate | undefined): Socket {
    if (this.#count === undefined) this.#countEarly(socket);
    let chosen: ThreadLink | undefined;
    for (const link of this.#links) if (link.connections < (chosen?.connections ?? Infinity)) chosen = link;
    return chosen?.take(socket, gate).asSocket ?? socket;
  }

  /** Call it when all listeners have stopped. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await Promise.all(Array.from(this.#links, (link) => link.stop()));
  }

  #countEarly(socket: Socket): void {
    if (++this.#earlyConnections < IO_THREAD_LIMITS.connectionsToStart) {
      eventsOf(socket).once('close', () => this.#earlyConnections--);
      return;
    }
    this.#count = this.#options.automaticCount();
    this.#startMissing();
  }

  #startMissing(): void {
    const count = this.#count ?? 0;
    if (this.#isStopped || this.#links.size >= count) return;
    const { memoryBytes, log } = this.#options;
    const burstsBytesMax = Math.min(
      THREAD_LIMITS.burstsBytesMax,
      (memoryBytes * THREAD_LIMITS.burstsPart) / count,
    );
    try {
      while (this.#links.size < count) {
        const link: ThreadLink = outsideConnections(
          () => new ThreadLink(burstsBytesMax, (error) => this.#onExit(link, error)),
        );
        this.#links.add(link);
      }
      log.info('Started the I/O threads', { threads: count });
    } catch (error) {
      this.#count = this.#links.size;
      log.warn('Cannot start an I/O thread, so the broker runs with fewer. IO_THREADS sets their number', {
        threads: this.#count,
        reason: failureOf(error).message,
      });
    }
  }

  #onExit(link: ThreadLink, error: unknown): void {
    this.#links.delete(link);
    if (this.#isStopped) return;
    const isReplaced = ++this.#deaths <= IO_THREAD_LIMITS.replacementsMax;
    if (!isReplaced) this.#count = this.#links.size;
    this.#options.log.error(
      `An I/O thread has died, and its connections are closed. ${isReplaced ? 'A new thread replaces it' : 'It is not replaced until the broker restarts'}`,
      { connections: link.connections, error },
    );
    this.#startMissing();
  }
}
