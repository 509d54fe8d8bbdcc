import { globMatcher } from '../../base/glob.js';
import type { MessageEventKind } from '../../core/ports/observer.js';
import { eventOf, NO_EVENT } from '../trace/slot.js';
import type { TraceEntry, TracedEvent, TraceStore } from '../trace/store.js';
import { ContentConditions, type Verdict } from './differences.js';
import { viewsOf, type MessageView } from './message-view.js';
import type { MessageQuery } from './requests.js';

/** The events that a query without an event needs. */
export const ARRIVALS: readonly MessageEventKind[] = ['published', 'enqueued', 'delivered'];
/** Events that are read in one step, unless one of them needs its content compared. */
const EVENTS_PER_STEP = 500;

const FORGOTTEN =
  'the trace store has forgotten events that may have matched. Reset the broker between tests, or raise TRACE_EVENTS_MAX and TRACE_MEMORY_MAX_BYTES';

export type ReportedEvent = Omit<TracedEvent, 'sequence' | 'resourceKind'>;

/** The event that matched, with its message. The content is absent when the trace store does not have it. */
export type FoundMessage = ReportedEvent & Partial<MessageView> & { readonly channel: string };

/** Reads the trace store from its oldest event on, and looks for a message. It keeps no bodies. */
export class MessageSearch {
  readonly query: MessageQuery;
  readonly conditions: ContentConditions;
  readonly isChannel: (name: string) => boolean;
  /** The match that the query counts up to. */
  found: FoundMessage | undefined;
  matches = 0;
  readonly #store: TraceStore;
  /** The wanted id and the ids of its copies. */
  readonly #ids: Set<string> | undefined;
  /** The publishes that have been counted, by sequence, and the messages, by channel and id. */
  readonly #counted = new Set<number | string>();
  #next: number;
  #hasMissedEvents = false;
  /** Events that may match. One without an id stands for any number. */
  #undecided = 0;
  #whyUndecided: string | undefined;
  #compared: { readonly contentAt: number; readonly verdict: Verdict } | undefined;

  constructor(query: MessageQuery, store: TraceStore) {
    this.query = query;
    this.conditions = new ContentConditions(query);
    this.isChannel = globMatcher(query.channel ?? '*');
    this.#store = store;
    this.#ids = query.messageId === undefined ? undefined : new Set([query.messageId]);
    this.#next = store.first;
    this.#noteForgotten();
  }

  /** Why messages may have matched that were not counted. Empty when the count is certain. */
  get doubts(): readonly string[] {
    const isOpen = this.matches + this.#undecided >= this.query.count;
    return [...(this.#hasMissedEvents ? [FORGOTTEN] : []), ...(isOpen ? [this.#whyUndecided ?? ''] : [])];
  }

  /** Reads a few of the events before the sequence `end`. Returns whether it has to read more. */
  step(end: number): boolean {
    if (this.#next < this.#store.first) {
      this.#next = this.#store.first;
      this.#noteForgotten();
    }
    const compared = this.#compared;
    const stepEnd = Math.min(end, this.#next + EVENTS_PER_STEP);
    while (this.#next < stepEnd && this.found === undefined && this.#compared === compared)
      this.#read(this.#store.at(this.#next++) as TraceEntry);
    return this.#next < end && this.found === undefined;
  }

  hasId(messageId: string): boolean {
    return this.#ids?.has(messageId) ?? true;
  }

  /** An event with a target, such as a move or an SNS subscription's filter, is at both ends of its way. */
  isAt({ resource, target }: TracedEvent): boolean {
    return this.isChannel(resource) || (target !== undefined && this.isChannel(target));
  }

  #noteForgotten(): void {
    const { event } = this.query;
    const index = this.#store.forgottenIndex;
    this.#hasMissedEvents ||=
      index.includes(this.isChannel, event === undefined ? ARRIVALS : [event]) ||
      (this.#ids !== undefined && index.hasIdChanges);
  }

  #read(entry: TraceEntry): void {
    if (entry.parentId !== undefined && this.#ids?.has(entry.parentId) === true)
      this.#ids.add(entry.messageId);
    if (this.query.event !== undefined) {
      if (entry.event === this.query.event && this.isAt(entry)) this.#offer(entry);
    } else if (entry.event === 'enqueued' || entry.event === 'delivered') this.#readArrival(entry);
  }

  /** A publish counts only when an event shows that its message has arrived somewhere, and then once for all its copies. */
  #readArrival(entry: TraceEntry): void {
    const published = this.#store.at(entry.publishedAt);
    if (
      published !== undefined &&
      this.isChannel(published.resource) &&
      !this.#counted.has(published.sequence)
    )
      if (this.#offer(published)) this.#counted.add(published.sequence).add(keyOf(published));
    if (this.found !== undefined || !this.isChannel(entry.resource)) return;
    const isCountedAsPublish =
      published?.resource === entry.resource && this.#counted.has(published.sequence);
    // The deliveries of an SNS topic wait in queues that are reported as the topic.
    const isNew = entry.event === 'enqueued' && entry.source !== entry.resource;
    if (isCountedAsPublish || (!isNew && this.#counted.has(keyOf(entry)))) return;
    if (this.#offer(entry)) this.#counted.add(keyOf(entry));
  }

  /** Counts the event if its message meets the conditions. */
  #offer(entry: TraceEntry): boolean {
    const verdict = this.#verdictOn(entry);
    if (typeof verdict === 'object') {
      this.#undecided += entry.messageId === '' ? Infinity : 1;
      this.#whyUndecided ??= `the message ${entry.messageId || 'without a known id'} was ${entry.event} at ${entry.resource}, but ${verdict.unknown}`;
    }
    if (verdict !== true) return false;
    if (entry.messageId === '' && entry.event !== 'fault') {
      this.#undecided = Infinity;
      this.#whyUndecided ??= `one ${entry.event} event at ${entry.resource} may stand for many messages`;
    }
    if (++this.matches < this.query.count) return true;
    const content = this.#store.contentOf(entry);
    this.found = { channel: entry.resource, ...reported(entry), ...(content && viewsOf(content)[0]) };
    return true;
  }

  #verdictOn(entry: TraceEntry): Verdict {
    if (entry.messageId === '' && this.#ids !== undefined && entry.event !== 'fault')
      return { unknown: 'the trace does not list such messages singly' };
    if (!this.hasId(entry.messageId)) return false;
    if (this.conditions.isEmpty) return true;
    const { contentAt } = entry;
    if (contentAt === NO_EVENT || this.#compared?.contentAt !== contentAt)
      this.#compared = { contentAt, verdict: this.conditions.verdictOn(this.#store.contentOf(entry)) };
    return this.#compared.verdict;
  }
}

function keyOf({ resource, messageId }: TraceEntry): string {
  return `${resource} ${messageId}`;
}

export function reported(entry: TraceEntry): ReportedEvent {
  const { sequence: _sequence, resourceKind: _kind, ...event } = eventOf(entry);
  return event;
}
