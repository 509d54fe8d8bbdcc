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
  /** Each ends one call of `awaitNext`. */
  readonly #waiting = new Set<() => void>();
  #next: PromiseWithResolvers<void> | undefined;
  /** The first round waits for the take-over, because the nodes' claims may settle or extend leases. */
  #mayBegin = false;

  constructor(parts: ExpiryRoundsParts) {
    this.#parts = parts;
  }

  /** See `BrokerOptions.arrivedCallsAnswered`. */
  next(): Promise<void> {
    const { promise } = (this.#next ??= Promise.withResolvers());
    if (this.#mayBegin) void this.#run();
    return promise;
  }

  /** Resolves when the next round has ended, or earlier if `signal` fires or the leadership ends. */
  awaitNext(signal: AbortSignal | undefined): Promise<void> {
    if (this.#closed.signal.aborted || signal?.aborted === true) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        this.#waiting.delete(end);
        signal?.removeEventListener('abort', end);
        resolve();
      };
      this.#waiting.add(end);
      signal?.addEventListener('abort', end);
      void this.next().then(end);
    });
  }

  /** Call once, when the take-over has ended. */
  start(): void {
    void this.#run();
  }

  /** The next leader ends the leases that are still waiting. */
  close(): void {
    this.#closed.abort();
    for (const end of this.#waiting) end();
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
