import { globMatcher } from '../../../base/glob.ts';
import type { TraceEntry, TraceStore } from '../store.ts';
import { placeKey, type Scope } from './question.ts';

/** A search reads at most this many of a node's events, because it keeps a little for each message. */
const EVENTS_MAX = 500_000;
const EVENTS_PER_STEP = 500;

/** Reads the events that a store had when a search began, newest first, and can be paused. */
export class Scan {
  /** The time of the newest event that a limit has left unread. */
  unreadUntil: number | undefined;
  readonly #store: TraceStore;
  readonly #end: number;
  readonly #places: ReadonlySet<string> | undefined;
  readonly #isChannel: ((name: string) => boolean) | undefined;
  readonly #isLate: () => boolean;

  constructor(store: TraceStore, { places, channel }: Scope, isLate: () => boolean) {
    this.#store = store;
    this.#end = store.next;
    this.#places = places && new Set(places);
    this.#isChannel = channel === undefined ? undefined : globMatcher(channel);
    this.#isLate = isLate;
  }

  isInScope(entry: TraceEntry): boolean {
    if (this.#places?.has(placeKey(entry)) === false) return false;
    const isChannel = this.#isChannel;
    if (isChannel === undefined || isChannel(entry.resource)) return true;
    // Finding an event by a name that the caller may not read would give that name away.
    const meant = entry.target ?? entry.suggestion;
    return (
      meant !== undefined && isChannel(meant) && this.#places?.has(placeKey({ resource: meant })) !== false
    );
  }

  /**
   * Calls `visit` for each event that has a message id. It may return further work, which ends the scan by returning false. The store
   * reuses its entries, so that work must not read the entry.
   */
  *each<Wait = never>(
    visit: (entry: TraceEntry) => Generator<Wait | undefined, boolean> | undefined,
  ): Generator<Wait | undefined, void> {
    let hasPaused = false;
    for (let read = 0; ; read++) {
      if (read % EVENTS_PER_STEP === 0) {
        yield;
        hasPaused = true;
      }
      const entry = this.#store.at(this.#end - 1 - read);
      if (entry === undefined) return;
      if (read === EVENTS_MAX || (hasPaused && this.#isLate())) {
        this.unreadUntil = Math.max(entry.at, this.unreadUntil ?? 0);
        return;
      }
      const work = entry.messageId === '' ? undefined : visit(entry);
      hasPaused = work !== undefined;
      if (work !== undefined && !(yield* work)) return;
    }
  }
}
