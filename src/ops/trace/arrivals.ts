// The one definition of "arrived". docs/reference/test-reference.md describes it for users.
import { isDeepStrictEqual } from 'node:util';
import type { ChannelName } from '../../core/channel-name.ts';
import type { MessageEventKind } from '../../core/ports/observer.ts';
import type { TraceEntry, TraceStore } from './store.ts';

/** The events that show an arrival, or the way to one. */
export const ARRIVAL_EVENTS: readonly MessageEventKind[] = ['published', 'enqueued', 'delivered'];
const FAILURES: readonly MessageEventKind[] = ['dropped', 'filtered', 'dead-lettered', 'expired', 'purged'];
/** How many events lie between two removals of the stops that the store has forgotten. */
const SWEEP_EVENTS = 10_000;
/** Of the messages that share an id, only this many of the newest can be told apart. */
const SHARED_ID_MAX = 256;

/** A message at a place from which it has yet to reach a client: a publish, or a copy in a queue that the broker reads itself. */
interface Stop extends Pick<TraceEntry, 'sequence' | 'resource' | 'publication' | 'transit'> {
  readonly isWanted: boolean;
  readonly dueAt: number;
  parent: Stop | undefined;
  hasArrived: boolean;
  hasFailed: boolean;
}

interface WantedChannels {
  matches(channel: string): boolean;
  isSameChannel(one: ChannelName, other: ChannelName): boolean;
}

export interface Arrival {
  /** Shows the message at a wanted channel. */
  readonly entry: TraceEntry;
  /** Equal for the arrivals that are one message at one channel. Undefined: it may repeat any earlier arrival with its id. */
  readonly key: number | string | undefined;
  /** False if an endpoint may or may not have got it. */
  readonly isCertain: boolean;
}

/**
 * Finds the arrivals at some channels in the events of a store, which it must get in order. A message has arrived when it is in a queue or
 * log that clients receive from, or when a client has got it. It has then also arrived at every topic and forwarding queue on its way.
 */
export class Arrivals {
  /** Whether a message was still on its way when it had to be forgotten. */
  hasLostTrack = false;
  readonly #store: TraceStore;
  readonly #channels: WantedChannels;
  readonly #bySequence = new Map<number, Stop>();
  readonly #byId = new Map<string, Stop[]>();
  readonly #byQueueSlot = new Map<number, Stop>();
  /** By the id of the copy: the moves that were reported before the copy's publish. */
  readonly #moves = new Map<string, { readonly from: Stop; readonly to: string }[]>();
  /** Until a wanted message is in transit, publishes at other channels cannot matter. */
  #followsAll = false;
  #found: Arrival[] = [];

  constructor(store: TraceStore, channels: WantedChannels) {
    this.#store = store;
    this.#channels = channels;
  }

  /** The forwarding queues that still hold a message which came while they were forwarding. */
  get forwardingQueues(): ReadonlySet<ChannelName> {
    const held = [...this.#byQueueSlot.values()].filter(
      (stop) => stop.transit === 'forwarding' && !stop.hasArrived,
    );
    return new Set(held.map(({ resource }) => resource));
  }

  /** The arrivals that this event shows, in the order of the message's way. */
  read(entry: TraceEntry): readonly Arrival[] {
    const { event, transit, sequence } = entry;
    if (this.#found.length > 0) this.#found = [];
    if (sequence % SWEEP_EVENTS === 0) this.#sweep();
    if (event === 'enqueued') this.#byQueueSlot.delete(entry.queueSlot ?? -1);
    if (event === 'published') this.#published(entry);
    else if (event === 'enqueued' && transit !== undefined) this.#held(entry);
    else if (event !== 'enqueued' && event !== 'delivered') this.#left(entry);
    else if (transit !== 'unreached') this.#reached(entry);
    return this.#found;
  }

  #published(entry: TraceEntry): void {
    const isWanted = this.#channels.matches(entry.resource);
    if (!isWanted && !this.#followsAll) return;
    const moves = this.#moves.get(entry.messageId) ?? [];
    const index = moves.findIndex(({ to }) => isPartOf(to, entry.resource));
    const moved = index < 0 ? undefined : moves.splice(index, 1)[0]?.from;
    this.#add(entry, moved ?? (entry.source && this.#parentOf(entry)), isWanted);
  }

  #held(entry: TraceEntry): void {
    const parent = this.#parentOf(entry);
    const isWanted = entry.transit === 'forwarding' && this.#channels.matches(entry.resource);
    if (parent === undefined && !isWanted) return;
    this.#followsAll = true;
    const stop = this.#add(entry, parent, isWanted);
    if (entry.queueSlot !== undefined) this.#byQueueSlot.set(entry.queueSlot, stop);
  }

  #reached(entry: TraceEntry): void {
    const { event, resource, source, sequence, queueSlot } = entry;
    const isCertain = entry.transit === undefined;
    const isFromQueue = event === 'delivered' && queueSlot !== undefined;
    const parent = isFromQueue ? this.#byQueueSlot.get(queueSlot) : this.#parentOf(entry);
    this.#arrive(parent, isCertain);
    if (this.#channels.matches(resource)) {
      const own = event === 'enqueued' && source !== resource ? sequence : undefined;
      const isSame = parent !== undefined && this.#channels.isSameChannel(parent.resource, resource);
      this.#found.push({ entry, key: isSame ? keyOf(parent) : own, isCertain });
    } else if (
      parent === undefined &&
      source !== undefined &&
      this.#isRetained(entry) &&
      this.#channels.matches(source)
    )
      this.#found.push({ entry, key: `${source} ${entry.parentId ?? entry.messageId}`, isCertain });
  }

  #left(entry: TraceEntry): void {
    const { event, queueSlot, parentId, sequence } = entry;
    if (queueSlot === undefined) return;
    // A move has a second event, at its target, if that gives the message a new id.
    if (event === 'moved' && parentId !== undefined) {
      const from = this.#bySequence.get(sequence - 1);
      if (from !== undefined) this.#moved(from, entry);
      return;
    }
    const stop = this.#byQueueSlot.get(queueSlot);
    if (stop === undefined) return;
    stop.hasFailed = FAILURES.includes(event);
    if (event === 'moved') this.#bySequence.set(sequence, stop);
    if (stop.hasFailed || event === 'moved' || event === 'acked') this.#byQueueSlot.delete(queueSlot);
  }

  #moved(from: Stop, { resource: to, messageId }: TraceEntry): void {
    const copy = this.#byId
      .get(messageId)
      ?.find(
        (stop) => stop.parent === undefined && stop.sequence > from.sequence && isPartOf(to, stop.resource),
      );
    if (copy === undefined) append(this.#moves, messageId, { from, to });
    else copy.parent = from;
    if (copy?.hasArrived === true) this.#arrive(from, true);
  }

  #add(entry: TraceEntry, parent: Stop | undefined, isWanted: boolean): Stop {
    const { sequence, resource, publication, transit, at, delayMs } = entry;
    // The delay began a little before its event.
    const dueAt = delayMs === undefined ? 0 : at + delayMs / 2;
    const stop = {
      sequence,
      resource,
      publication,
      transit,
      isWanted,
      dueAt,
      parent,
      hasArrived: false,
      hasFailed: false,
    };
    this.#bySequence.set(sequence, stop);
    this.#forget(append(this.#byId, entry.messageId, stop));
    return stop;
  }

  #parentOf(entry: TraceEntry): Stop | undefined {
    const { event, messageId, parentId = messageId, resource, source = resource, publishedAt } = entry;
    if (entry.isSideCopy === true) return undefined;
    if (publishedAt >= 0) return this.#bySequence.get(publishedAt);
    // A log's delay queue has no events, so what comes out of it has only its id.
    const isFromDelay =
      event === 'enqueued' &&
      entry.resourceKind === 'log' &&
      (entry.source ?? entry.publication) === undefined;
    const mayFollow = (publish: Stop): boolean =>
      event !== 'published' && (publish.publication === undefined || entry.publication !== undefined);
    const stops = (this.#byId.get(parentId) ?? []).filter(
      (stop) =>
        isFromDelay ||
        (stop.resource === source && !stop.hasFailed && (stop.transit !== undefined || mayFollow(stop))),
    );
    if (stops.length < 2) return stops[0];
    // Clients choose some ids, and use them again.
    const due = preferring(stops, ({ dueAt }) => dueAt <= entry.at);
    const content = this.#contentAt(entry.sequence);
    const sameBody = preferring(due, ({ sequence }) =>
      isDeepStrictEqual(this.#contentAt(sequence)?.body, content?.body),
    );
    const same = preferring(sameBody, ({ sequence }) =>
      isDeepStrictEqual(this.#contentAt(sequence)?.attributes, content?.attributes),
    );
    return preferring(same, ({ hasArrived }) => !hasArrived)[0];
  }

  #contentAt(sequence: number): ReturnType<TraceStore['contentOf']> {
    const entry = this.#store.at(sequence);
    return entry && this.#store.contentOf(entry);
  }

  /** Whether it is the copy of a message that its topic has kept without a publish in the trace, such as a declared one. */
  #isRetained({ publication, publishedAt, isSideCopy }: TraceEntry): boolean {
    return (
      publication !== undefined &&
      publishedAt < 0 &&
      isSideCopy !== true &&
      this.#store.forgotten === undefined
    );
  }

  #arrive(last: Stop | undefined, isCertain: boolean): void {
    for (let stop = last; stop !== undefined && !stop.hasArrived; stop = stop.parent) {
      stop.hasArrived = isCertain;
      if (!stop.isWanted) continue;
      const entry = this.#store.at(stop.sequence);
      if (entry === undefined) this.hasLostTrack = true;
      else this.#found.unshift({ entry, key: keyOf(stop), isCertain });
    }
  }

  #forget(stop: Stop | undefined): void {
    if (stop?.transit === undefined || stop.hasFailed) return;
    for (let one: Stop | undefined = stop; one !== undefined; one = one.parent)
      this.hasLostTrack ||= one.isWanted && !one.hasArrived;
  }

  #sweep(): void {
    const isOld = (stop: Stop): boolean => stop.sequence < this.#store.first;
    for (const [sequence, stop] of this.#bySequence) {
      if (!isOld(stop)) continue;
      this.#bySequence.delete(sequence);
      this.#forget(stop);
    }
    for (const [slot, stop] of this.#byQueueSlot) if (isOld(stop)) this.#byQueueSlot.delete(slot);
    for (const [id, stops] of this.#byId) if (stops.every(isOld)) this.#byId.delete(id);
    for (const [id, moves] of this.#moves) if (moves.every(({ from }) => isOld(from))) this.#moves.delete(id);
  }
}

/** A topic's own queue is reported as the topic, and holds no further message. */
function keyOf(stop: Stop): number {
  return stop.parent?.resource === stop.resource ? keyOf(stop.parent) : stop.sequence;
}

/** A move names the partition that it goes to, and a publish names only the topic. */
function isPartOf(channel: string, resource: string): boolean {
  return channel === resource || channel.startsWith(`${resource}~`);
}

function preferring(stops: readonly Stop[], test: (stop: Stop) => boolean): readonly Stop[] {
  const passed = stops.length < 2 ? stops : stops.filter(test);
  return passed.length > 0 ? passed : stops;
}

/** Returns the item that had to make room, if any. */
function append<T>(lists: Map<string, T[]>, id: string, item: T): T | undefined {
  const list = lists.getOrInsert(id, []);
  return list.push(item) > SHARED_ID_MAX ? list.shift() : undefined;
}
