import type { Socket } from 'node:net';
import type { Clock, Timer } from '../../../base/clock.js';
import type { Log } from '../../../base/log.js';
import type { ListeningPort } from './listening-port.js';
import type { ThreadLink } from './thread-link.js';

export const IO_THREAD_LIMITS = {
  /** Automatic threads start at this many open connections. Fewer connections send in batches, and gain nothing. */
  connectionsToStart: 128,
  /** After this many threads have died, no further ones are started. */
  replacementsMax: 10,
  /** The time between attempts to bind a port again. */
  bindRetryMs: 1_000,
} as const;

export interface IoThreadsOptions {
  /** `IO_THREADS`. Undefined: `automaticCount`, once there are many connections. */
  readonly count: number | undefined;
  readonly automaticCount: () => number;
  readonly clock: Clock;
  readonly log: Log;
}

/**
 * A node's I/O threads, and the ports that they accept on. A connection stays on the thread that accepted it, so those from before the
 * start of the threads stay on the main thread.
 */
export class IoThreads {
  readonly #options: IoThreadsOptions;
  /** Each with the function that ends its subscription to renewed certificates. */
  readonly #ports = new Map<ListeningPort, (() => void) | undefined>();
  readonly #links = new Set<ThreadLink>();
  /** How many threads should run. Undefined while they wait for connections. */
  #count: number | undefined;
  #connections = 0;
  #deaths = 0;
  /** Changes run one at a time, so that no port is closed while a thread duplicates its file descriptor. */
  #changes = Promise.resolve();
  #retry: Timer | undefined;
  #hasNewPorts = false;
  #isStopped = false;

  constructor(options: IoThreadsOptions) {
    this.#options = options;
    this.#count = options.count;
  }

  /** The open connections of each running thread. */
  get connections(): readonly number[] {
    return Array.from(this.#links, (link) => link.connections);
  }

  /** Passes the new ports to the threads, if there are to be any. Resolves when they have all ports, or have given up. */
  takeOver(): Promise<void> {
    if (!this.#hasNewPorts || !this.#isInUse) return this.#changes;
    this.#hasNewPorts = false;
    return this.#change(() => this.#distribute());
  }

  /** The threads get the port with the next `takeOver` or connection, because passing on many ports costs no more than one. */
  add(port: ListeningPort): void {
    // The main thread's gate follows the same change, and has new ticket keys only afterwards.
    const renew = (): void => queueMicrotask(() => port.renewThreads());
    this.#ports.set(port, port.owner.gate?.source.onChange(renew));
    this.#hasNewPorts = true;
  }

  /** Resolves when the port has been released. Without threads, that happens at once. */
  async close(port: ListeningPort): Promise<void> {
    this.#ports.get(port)?.();
    this.#ports.delete(port);
    if (!this.#isInUse) {
      port.closeOnMainThread();
      return;
    }
    await this.#change(async () => {
      port.closeOnMainThread();
      await Promise.all(Array.from(port.threads.keys(), (link) => link.unlisten(port)));
    });
  }

  /** Call it for each new connection. Automatic threads start when enough of them are open. */
  count(socket: Socket): void {
    if (this.#count === undefined) {
      socket.once('close', () => this.#connections--);
      if (++this.#connections < IO_THREAD_LIMITS.connectionsToStart) return;
      this.#count = this.#options.automaticCount();
    }
    void this.takeOver();
  }

  /** Call it when all listeners have stopped. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    this.#retry?.cancel();
    await this.#change(async () => {
      await Promise.all(Array.from(this.#links, (link) => link.stop()));
    });
  }

  get #isInUse(): boolean {
    return (this.#count ?? 0) > 0 || this.#links.size > 0 || this.#deaths > 0;
  }

  #change(work: () => Promise<void>): Promise<void> {
    this.#changes = this.#changes
      .then(work)
      .catch((error: unknown) => this.#options.log.error('Internal error in the I/O threads', { error }));
    return this.#changes;
  }

  /** Starts the missing threads, and gives each of them every port. */
  async #distribute(): Promise<void> {
    const ports = [...this.#ports.keys()];
    if (this.#isStopped || ports.length === 0) return;
    for (const port of ports) if (!port.isBound) await this.#bindAgain(port);
    if (this.#count === 0) return;
    const deaths = this.#deaths;
    try {
      await this.#startThreads();
      const missingIn = (link: ThreadLink): ListeningPort[] =>
        ports.filter((port) => port.isBound && !port.threads.has(link));
      const results = await Promise.allSettled(
        Array.from(this.#links, (link) => link.listen(missingIn(link))),
      );
      for (const result of results) if (result.status === 'rejected') throw result.reason;
    } catch (error) {
      // A thread that is dying has closed the descriptors that were to be duplicated. Its exit leads to another attempt.
      await Promise.all(Array.from(this.#links, (link) => link.poll()));
      if (this.#deaths === deaths) await this.#giveUp(error, ports);
    }
    for (const port of ports) {
      if (port.threads.size > 0) port.closeOnMainThread();
      // The certificate may have been renewed while a thread was getting the port.
      port.renewThreads();
    }
  }

  async #startThreads(): Promise<void> {
    const count = this.#count ?? 0;
    if (this.#links.size >= count) return;
    const { ThreadLink } = await import('./thread-link.js');
    while (this.#links.size < count) {
      const link: ThreadLink = new ThreadLink((error) => this.#onExit(link, error));
      this.#links.add(link);
    }
    this.#options.log.info('Started the I/O threads', { threads: count });
  }

  async #giveUp(error: unknown, ports: readonly ListeningPort[]): Promise<void> {
    this.#count = 0;
    this.#options.log.warn(
      'Cannot pass the ports to I/O threads, so the main thread serves their connections. Set IO_THREADS=0 to turn the threads off',
      { reason: error instanceof Error ? error.message : String(error) },
    );
    const unused = [...this.#links].filter(
      (link) => link.connections === 0 && !ports.some((port) => port.threads.has(link)),
    );
    for (const link of unused) this.#links.delete(link);
    await Promise.all(unused.map((link) => link.stop()));
  }

  #onExit(link: ThreadLink, error: unknown): void {
    if (!this.#links.delete(link) || this.#isStopped) return;
    const isReplaced = ++this.#deaths <= IO_THREAD_LIMITS.replacementsMax && this.#count !== 0;
    if (!isReplaced) this.#count = Math.min(this.#count ?? 0, this.#links.size);
    this.#options.log.error(
      `An I/O thread has died, and its connections are closed. ${isReplaced ? 'A new thread replaces it' : 'It is not replaced until the broker restarts'}`,
      { connections: link.connections, error },
    );
    void this.#change(() => this.#distribute());
  }

  async #bindAgain(port: ListeningPort): Promise<void> {
    const { clock, log } = this.#options;
    try {
      await port.bindAgain();
    } catch (error) {
      log.error('Failed to open a port again after its last I/O thread died', {
        port: port.address.port,
        error,
      });
      this.#retry?.cancel();
      this.#retry = clock.after(
        IO_THREAD_LIMITS.bindRetryMs,
        () => void this.#change(() => this.#distribute()),
      );
    }
  }
}
