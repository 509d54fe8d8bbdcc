/** Buffers a stream's requests while its handler has not started or has paused the stream. */
export class Inbox {
  readonly #dataListeners: ((request: unknown) => void)[] = [];
  readonly #endListeners: (() => void)[] = [];
  readonly #taken: () => void;
  readonly #failed: (caught: unknown) => void;
  readonly #waiting: unknown[] = [];
  #isOpen = false;
  #isPaused = false;
  #isHalfClosed = false;
  #isClosed = false;

  /** `taken` is called after each delivered request, and `failed` with any error that a listener throws. */
  constructor(taken: () => void, failed: (caught: unknown) => void) {
    this.#taken = taken;
    this.#failed = failed;
  }

  get isEmpty(): boolean {
    return this.#waiting.length === 0;
  }

  on(event: 'data' | 'end', listener: (request: unknown) => void): void {
    if (event === 'data') this.#dataListeners.push(listener);
    else this.#endListeners.push(listener as () => void);
  }

  push(request: unknown): void {
    if (this.#isClosed) return;
    this.#waiting.push(request);
    this.#deliver();
  }

  halfClose(): void {
    this.#isHalfClosed = true;
    this.#deliver();
  }

  /** Starts delivery, once the handler has added its listeners. */
  open(): void {
    this.#isOpen = true;
    this.#deliver();
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    queueMicrotask(() => this.#deliver());
  }

  /** Discards all later requests. Returns those that were buffered. */
  close(): readonly unknown[] {
    this.#isClosed = true;
    return this.#waiting.splice(0);
  }

  #mayDeliver(): boolean {
    return this.#isOpen && !this.#isPaused && !this.#isClosed;
  }

  #deliver(): void {
    try {
      while (this.#mayDeliver() && !this.isEmpty) {
        const request = this.#waiting.shift();
        for (const listener of this.#dataListeners) listener(request);
        this.#taken();
      }
      if (!this.#mayDeliver() || !this.#isHalfClosed) return;
      this.#isHalfClosed = false;
      for (const listener of this.#endListeners) listener();
    } catch (caught) {
      this.#failed(caught);
    }
  }
}
