import type { ChannelName } from '../../channel-name.ts';
import type { CoreContext } from '../../core-context.ts';
import type { GroupedQueue } from '../state/grouped-queue.ts';
import { dropsHead } from '../state/bounds.ts';

/** Longest wait for dead letters, so that a stalled journal does not block read-only calls. */
const WAIT_MS = 5_000;

/** The target of a dead letter: a queue, or the name of a log. */
export type Destination = GroupedQueue | ChannelName;

/** Most consecutive queues to follow a dead letter through, when each one passes it on at once. */
const HOPS_MAX = 16;

/**
 * Tracks dead letters that have left their queue but not reached their target, so that calls which report
 * counts can wait for them. Other messages cost nothing here.
 */
export class PendingDeadLetters {
  readonly #core: CoreContext;
  /** Number of pending dead letters for each target. Targets with none are not listed. */
  readonly #into = new Map<Destination, number>();
  /** Moves that first wait for a disk read or a write to logs. Their targets are not known here. */
  readonly #read = new Set<Promise<void>>();
  /** Callbacks that end the current waits. */
  readonly #waits = new Set<() => void>();

  constructor(core: CoreContext) {
    this.#core = core;
  }

  left(to: Destination): void {
    this.#into.set(to, (this.#into.get(to) ?? 0) + 1);
  }

  landed(to: Destination): void {
    const left = (this.#into.get(to) ?? 1) - 1;
    if (left > 0) this.#into.set(to, left);
    else this.#into.delete(to);
  }

  /** Registers a dead letter that leaves its queue when `reading` settles. */
  leavesAfter(reading: Promise<void>): void {
    const forget = (): void => void this.#read.delete(over);
    const over: Promise<void> = reading.then(forget, forget);
    this.#read.add(over);
  }

  get isEmpty(): boolean {
    return this.#into.size === 0 && this.#read.size === 0;
  }

  get someLeaveLater(): boolean {
    return this.#read.size > 0;
  }

  /** Resolves when the dead letters now pending for `to` have arrived or failed. Undefined if none. */
  awaited(to: Destination): Promise<void> | undefined {
    if (this.isEmpty || !this.#concern([to])) return undefined;
    return this.#bounded(this.#all([to]));
  }

  /** Like `awaited`, for several targets. With `awaitsWrites`, it also waits for all that the journal is writing. */
  awaitedAll(to: readonly Destination[], awaitsWrites: boolean): Promise<void> | undefined {
    // A dead letter for a log is copied to the log's queues, which are not known here.
    const mayFanOut = [...this.#into.keys()].some((one) => typeof one === 'string');
    if (awaitsWrites || mayFanOut) return this.#bounded(Promise.all([this.#written(), this.#all(to)]));
    return this.#concern(to) ? this.#bounded(this.#all(to)) : undefined;
  }

  #bounded(work: Promise<unknown>): Promise<void> {
    return new Promise((resolve) => {
      const { timeouts, clock, scheduler } = this.#core;
      const end = (): void => {
        if (!this.#waits.delete(end)) return;
        timeouts.cancel(timer);
        resolve();
      };
      const timer = timeouts.set(clock.now() + WAIT_MS, () => {
        this.#waits.delete(end);
        resolve();
      });
      this.#waits.add(end);
      scheduler.poke();
      void work.then(end);
    });
  }

  /** Whether any pending dead letter may end up in `to`. */
  #concern(to: readonly Destination[]): boolean {
    return to.some((one) => this.#into.has(one)) || this.#mayGoOn();
  }

  /** Whether any pending dead letter may be dead-lettered again as soon as it reaches its target. */
  #mayGoOn(): boolean {
    if (this.#read.size > 0) return true;
    for (const to of this.#into.keys()) {
      // Logs never dead-letter.
      if (typeof to === 'string') continue;
      const { settings } = to;
      const leavesAtOnce = dropsHead(settings) || settings.messageTtlMs < 0;
      if (settings.deadLetter !== undefined && leavesAtOnce) return true;
    }
    return false;
  }

  async #all(to: readonly Destination[]): Promise<void> {
    let more = true;
    for (let hops = 0; more && hops < HOPS_MAX && this.#concern(to); hops++) {
      more = this.#mayGoOn();
      await Promise.all(this.#read);
      await this.#written();
    }
  }

  /** Resolves when all entries appended so far, and so all moves begun so far, are durable or failed. */
  #written(): Promise<void> {
    return new Promise((resolve) => {
      const done = (): void => {
        resolve();
      };
      this.#core.pipeline.whenDurable({ position: -1, commit: done, lose: done });
    });
  }

  /** Ends all waits, at shutdown. */
  endWaits(): void {
    for (const end of [...this.#waits]) end();
  }
}
