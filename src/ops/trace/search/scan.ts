import { globMatcher } from '../../../base/glob.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { missedRouteReader } from '../missed-routes.ts';
import type { TraceEntry, TraceStore } from '../store.ts';
import { placeKey, type Scope } from './question.ts';

/** A search reads at most this many of a node's events, because it keeps a little for each message. */
const EVENTS_MAX = 500_000;
const EVENTS_PER_STEP = 500;

/** Reads the events that a store had when a search began, newest first, and can be paused. */
export class Scan {
  /** The time of the newest event that a limit has left unread. */
  unreadUntil: number | undefined;
  readonly isChannel: ((name: string) => boolean) | undefined;
  readonly #store: TraceStore;
  readonly #end: number;
  readonly #places: ReadonlySet<string> | undefined;
  readonly #isLate: () => boolean;
  readonly #meant = new Set<string>();
  readonly #missedRoutes = missedRouteReader();

  constructor(store: TraceStore, { places, channel }: Scope, isLate: () => boolean) {
    this.#store = store;
    this.#end = store.next;
    this.#places = places && new Set(places);
    this.isChannel = channel === undefined ? undefined : globMatcher(channel);
    this.#isLate = isLate;
  }

  /** The events of a message that was meant for the channel count too, because only its publish has its content. */
  isInScope(entry: TraceEntry): boolean {
    if (this.#places?.has(placeKey(entry)) === false) return false;
    if (this.isChannel?.(entry.resource) !== false) return true;
    const { resource, messageId, publication = '' } = entry;
    return (
      this.#meant.size > 0 &&
      (this.#meant.has(`${resource} ${messageId} ${publication}`) ||
        this.#meant.has(`${resource} ${messageId} `))
    );
  }

  /** Notes whether an event elsewhere says that its message was meant for the channel. Call it for all events before `isInScope`. */
  noteMeant(entry: TraceEntry): void {
    const { resource, messageId, publication = '', missed, routingKey = '' } = entry;
    const { isChannel } = this;
    if (isChannel === undefined || isChannel(resource) || this.#places?.has(placeKey(entry)) === false)
      return;
    // Finding an event by a name that the caller may not read would give that name away.
    const isWanted = (name: ChannelName): boolean =>
      isChannel(name) && this.#places?.has(placeKey({ resource: name })) !== false;
    const named = entry.target ?? entry.suggestion;
    const isMeant =
      (named !== undefined && isWanted(named)) ||
      (missed !== undefined &&
        this.#missedRoutes(missed, routingKey, isWanted).some(({ target }) => target !== undefined));
    if (isMeant) this.#meant.add(`${resource} ${messageId} ${publication}`);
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
