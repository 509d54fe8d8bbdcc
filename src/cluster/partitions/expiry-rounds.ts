import { deferred, type Deferred } from '../../base/deferred.js';

export interface ExpiryRoundsParts {
  /** Resolves when every node has the answers to its calls on this partition's leases. The signal fires when the leadership ends. */
  readonly awaitNodes: (signal: AbortSignal) => Promise<void>;
}

/**
 * The rounds in which a leader waits for the calls that have reached any node, before it ends the leases that are due. One round runs at
 * a time, and the leases that fall due meanwhile share the next. See docs/adr/0101.
 */
export class ExpiryRounds {
  readonly #parts: ExpiryRoundsParts;
  readonly #closed = new AbortController();
  #next: Deferred<void> | undefined;
  /** The first round waits for the take-over, because the nodes' claims may settle or extend leases. */
  #mayBegin = false;

  constructor(parts: ExpiryRoundsParts) {
    this.#parts = parts;
  }

  /** See `BrokerOptions.arrivedCallsAnswered`. */
  next(): Promise<void> {
    const { promise } = (this.#next ??= deferred());
    if (this.#mayBegin) void this.#run();
    return promise;
  }

  /** Call once, when the take-over has ended. */
  start(): void {
    void this.#run();
  }

  /** The next leader ends the leases that are still waiting. */
  close(): void {
    this.#closed.abort();
  }

  async #run(): Promise<void> {
    const { signal } = this.#closed;
    const isClosed = (): boolean => signal.aborted;
    this.#mayBegin = false;
    for (let round = this.#next; round !== undefined && !isClosed(); round = this.#next) {
      this.#next = undefined;
      await this.#parts.awaitNodes(signal);
      if (!isClosed()) round.resolve();
    }
    this.#mayBegin = true;
  }
}
