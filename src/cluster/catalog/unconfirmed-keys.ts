import type { Clock, Timer } from '../../base/clock.ts';

/** How long a node collects changes before it asks whether they are confirmed. */
const ASK_MS = 100;

/** The registry keys that this node has seen change, and that another node may still lack. See docs/adr/0083. */
export class UnconfirmedKeys {
  readonly #clock: Clock;
  readonly #confirm: () => Promise<unknown>;
  /** Each with the number of its last change. */
  readonly #keys = new Map<string, number>();
  #changes = 0;
  #asking: { readonly upTo: number; readonly done: Promise<void> } | undefined;
  #timer: Timer | undefined;
  #isClosed = false;

  /** `confirm` resolves when every node has all the changes that this node had when it was called. */
  constructor(clock: Clock, confirm: () => Promise<unknown>) {
    this.#clock = clock;
    this.#confirm = confirm;
  }

  add(key: string): void {
    this.#keys.set(key, ++this.#changes);
    this.#askLater();
  }

  /** See `Placement.confirmed`. */
  confirmed(key?: string): Promise<void> | undefined {
    if (this.#keys.size === 0) return undefined;
    const change = key === undefined ? this.#changes : this.#keys.get(key);
    if (change === undefined) return undefined;
    return this.#asking !== undefined && this.#asking.upTo >= change ? this.#asking.done : this.#ask();
  }

  close(): void {
    this.#isClosed = true;
    this.#timer?.cancel();
  }

  #ask(): Promise<void> {
    const upTo = this.#changes;
    const done = this.#confirm().then(() => {
      for (const [key, change] of this.#keys) if (change <= upTo) this.#keys.delete(key);
    });
    const end = (): void => {
      if (this.#asking?.done === done) this.#asking = undefined;
      if (this.#keys.size > 0) this.#askLater();
    };
    this.#asking = { upTo, done };
    done.then(end, end);
    return done;
  }

  #askLater(): void {
    if (this.#isClosed) return;
    this.#timer ??= this.#clock.after(ASK_MS, () => {
      this.#timer = undefined;
      if (this.#asking === undefined) void this.confirmed();
    });
  }
}
