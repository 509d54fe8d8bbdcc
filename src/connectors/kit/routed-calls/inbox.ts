/** The requests of a stream on their way to a handler that may not be there yet, or not want them. */
export class Inbox {
  readonly #dataListeners: ((request: unknown) => void)[] = [];
  readonly #endListeners: (() => void)[] = [];
  readonly #taken: () => void;
  readonly #failed: (caught: unknown) => void;
  readonly #waiting: unknown[] = [];
  #isOpen = false;
  #isPaused = false;
  #isHalfClosed = false;
  #isShut = false;

  /** `taken` is called for each request that was handed on, `failed` with what a listener throws. */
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
    if (this.#isShut) return;
    this.#waiting.push(request);
    this.#deliver();
  }

  halfClose(): void {
    this.#isHalfClosed = true;
    this.#deliver();
  }

  /** The handler listens. */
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

  /** The call is over: nothing more is handed on. */
  shut(): void {
    this.#isShut = true;
    this.#waiting.length = 0;
  }

  #wanted(): boolean {
    return this.#isOpen && !this.#isPaused && !this.#isShut;
  }

  #deliver(): void {
    try {
      while (this.#wanted() && !this.isEmpty) {
        const request = this.#waiting.shift();
        for (const listener of this.#dataListeners) listener(request);
        this.#taken();
      }
      if (!this.#wanted() || !this.#isHalfClosed) return;
      this.#isHalfClosed = false;
      for (const listener of this.#endListeners) listener();
    } catch (caught) {
      this.#failed(caught);
    }
  }
}
