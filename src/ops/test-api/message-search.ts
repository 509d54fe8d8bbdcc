import type { BodyDecoder } from '../../connectors/kit/decoding/body-decoder.js';
import { eventOf, NO_EVENT } from '../trace/slot.js';
import type { KeptContent, TraceEntry, TracedEvent, TraceStore } from '../trace/store.js';
import type { ChannelPattern } from './channel-pattern.js';
import { ContentConditions, type Verdict } from './differences.js';
import { viewOf, type MessageView } from './message-view.js';
import type { MessageQuery } from './requests.js';
import { ARRIVAL_EVENTS, Arrivals, type Arrival } from '../trace/arrivals.js';
import { isTapName } from '../../core/channel-name.js';
import { RecentIds } from '../trace/recent-ids.js';

/** Events that are read in one step, unless one of them needs its content compared. */
const EVENTS_PER_STEP = 500;

const FORGOTTEN =
  'the trace store has forgotten events that may have matched. Reset the broker between tests, or raise TRACE_EVENTS_MAX and TRACE_MEMORY_MAX_BYTES';

const NO_ALIAS_VIEW =
  'the trace does not have its attributes as the alias shows them. Add the alias before the message is sent';

export type ReportedEvent = Omit<TracedEvent, 'sequence' | 'resourceKind'>;

/** The event that matched, with its message. The content is absent when the trace store does not have it. */
export type FoundMessage = ReportedEvent & Partial<MessageView> & { readonly channel: string };

/** Reads the trace store from its oldest event on, and looks for a message. It keeps no bodies. */
export class MessageSearch {
  readonly query: MessageQuery;
  readonly conditions: ContentConditions;
  readonly pattern: ChannelPattern;
  readonly isChannel: (name: string) => boolean;
  /** The match that the query counts up to. */
  found: FoundMessage | undefined;
  matches = 0;
  /** The connectors' decoders. Set them before the first step. */
  decoders: readonly BodyDecoder[] = [];
  readonly #store: TraceStore;
  /** The wanted id and the ids of its copies. */
  readonly #ids: Set<string> | undefined;
  /** The arrivals that have been counted, by their key and by channel and id. */
  readonly #counted = new Set<number | string>();
  readonly #arrivals: Arrivals;
  /** By target and id: the sequences of the `dead-lettered` events whose copy is still to come, or `NO_EVENT` if they have matched. */
  readonly #deadLetters = new RecentIds<number[]>();
  #next: number;
  #hasMissedEvents = false;
  /** Events that may match. One without an id stands for any number. */
  #undecided = 0;
  #whyUndecided: string | undefined;
  #compared: { readonly contentAt: number; readonly resource: string; readonly verdict: Verdict } | undefined;

  constructor(query: MessageQuery, pattern: ChannelPattern, store: TraceStore) {
    this.query = query;
    this.conditions = new ContentConditions(query, () => this.decoders, pattern.address.part);
    this.#arrivals = new Arrivals(store, pattern);
    this.pattern = pattern;
    this.isChannel = pattern.matches;
    this.#store = store;
    this.#ids = query.messageId === undefined ? undefined : new Set([query.messageId]);
    this.#next = store.first;
    this.#noteForgotten();
  }

  /** Why messages may have matched that were not counted. Empty when the count is certain. */
  get doubts(): readonly string[] {
    const isOpen = this.matches + this.#undecided >= this.query.count;
    const changed = [...this.#arrivals.forwardingQueues].find((queue) => !this.pattern.isInTransit(queue));
    return [
      ...(this.#hasMissedEvents || this.#arrivals.hasLostTrack ? [FORGOTTEN] : []),
      ...(changed === undefined ? [] : [`${changed} stopped forwarding while it held messages`]),
      ...(isOpen ? [this.#whyUndecided ?? ''] : []),
    ];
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

  hasCounted(message: Pick<TraceEntry, 'resource' | 'messageId'>): boolean {
    return this.#counted.has(keyOf(message));
  }

  hasId(messageId: string): boolean {
    return this.#ids?.has(messageId) ?? true;
  }

  /** An event with a target, such as a move or an SNS subscription's filter, is at both ends of its way. So is any other filter. */
  isAt({ event, resource, source, target, sequence }: TracedEvent): boolean {
    const otherEnd = target ?? (event === 'filtered' ? source : undefined);
    const place =
      isTapName(resource) && resource !== this.pattern.text ? this.#tappedTopicAt(sequence) : resource;
    return (
      (place !== undefined && this.isChannel(place)) || (otherEnd !== undefined && this.isChannel(otherEnd))
    );
  }

  /** The message of an event, as each of the matching names of its channel shows it. The channel's own view replaces a missing one. */
  contentsOf(entry: TraceEntry): readonly (KeptContent | undefined)[] {
    const own = this.#store.contentOf(entry);
    return this.pattern.viewsAt(entry.resource).map((view) => (view && own?.aliased?.get(view)) ?? own);
  }

  /** What a route does with its copy of a message is an event of the topic that it reads. The copy itself is none. */
  #tappedTopicAt(sequence: number): string | undefined {
    const entry = this.#store.at(sequence);
    const first = entry?.event === 'enqueued' ? undefined : this.#store.at(entry?.contentAt ?? NO_EVENT);
    return first?.event === 'published' ? first.resource : first?.source;
  }

  #noteForgotten(): void {
    const { event } = this.query;
    const index = this.#store.forgottenIndex;
    this.#hasMissedEvents ||=
      index.includes(this.isChannel, event === undefined ? ARRIVAL_EVENTS : [event]) ||
      (this.#ids !== undefined && index.hasIdChanges);
  }

  #read(entry: TraceEntry): void {
    if (entry.parentId !== undefined && this.#ids?.has(entry.parentId) === true)
      this.#ids.add(entry.messageId);
    if (this.query.event === 'dead-lettered') this.#readDeadLetter(entry);
    else if (this.query.event !== undefined) {
      if (entry.event === this.query.event && this.isAt(entry)) this.#offer(entry);
    } else for (const arrival of this.#arrivals.read(entry)) this.#count(arrival);
  }

  /** Dead-lettering adds attributes, such as its reason, which only the copy at the target has. */
  #readDeadLetter(entry: TraceEntry): void {
    const { event, resource, target, sequence, contentAt, messageId, parentId = messageId } = entry;
    if (event === 'dead-lettered') {
      if (!this.isAt(entry)) return;
      const open = this.#offer(entry) ? NO_EVENT : sequence;
      if (target === undefined) return;
      const waiting = this.#deadLetters.get(`${target} ${messageId}`) ?? [];
      waiting.push(open);
      this.#deadLetters.set(`${target} ${messageId}`, waiting);
    } else if (entry.source !== undefined && (event === 'enqueued' || event === 'published')) {
      const death = this.#store.at(this.#deadLetters.get(`${resource} ${parentId}`)?.shift() ?? NO_EVENT);
      if (death !== undefined) this.#offer({ ...death, sequence, contentAt });
    }
  }

  #count({ entry, key = keyOf(entry), isCertain }: Arrival): void {
    if (this.found !== undefined || this.#counted.has(key)) return;
    if (this.#offer(entry, isCertain)) this.#counted.add(key).add(keyOf(entry));
  }

  /** Counts the event if its message meets the conditions. */
  #offer(entry: TraceEntry, isCertain = true): boolean {
    const compared = this.#verdictOn(entry);
    const verdict =
      compared === true && !isCertain
        ? { unknown: 'its endpoint did not answer, and may or may not have got it' }
        : compared;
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
    const contents = this.contentsOf(entry);
    const content =
      contents.length === 1
        ? contents[0]
        : contents.find((one) => this.conditions.verdictOn(one, entry.messageId) === true);
    this.found = {
      channel: entry.resource,
      ...reported(entry),
      ...(content && viewOf(content, this.decoders)),
    };
    return true;
  }

  #verdictOn(entry: TraceEntry): Verdict {
    if (entry.messageId === '' && this.#ids !== undefined && entry.event !== 'fault')
      return { unknown: 'the trace does not list such messages singly' };
    if (!this.hasId(entry.messageId)) return false;
    if (this.conditions.isEmpty) return true;
    const { contentAt, resource } = entry;
    if (
      contentAt === NO_EVENT ||
      this.#compared?.contentAt !== contentAt ||
      this.#compared.resource !== resource
    )
      this.#compared = { contentAt, resource, verdict: this.#compare(entry) };
    return this.#compared.verdict;
  }

  #compare(entry: TraceEntry): Verdict {
    const own = this.#store.contentOf(entry);
    const needsAttributes = Object.keys(this.query.attributes ?? {}).length > 0;
    const verdicts = this.pattern.viewsAt(entry.resource).map((view): Verdict => {
      if (view === undefined || own === undefined) return this.conditions.verdictOn(own, entry.messageId);
      const shown = own.aliased?.get(view);
      return shown === undefined && needsAttributes
        ? { unknown: NO_ALIAS_VIEW }
        : this.conditions.verdictOn(shown ?? own, entry.messageId);
    });
    const refused = entry.event === 'refused' ? this.#store.ownContentAt(entry.sequence) : undefined;
    if (refused !== undefined && refused.body.length < refused.bodyBytes)
      verdicts.push({ unknown: 'the trace has only the beginning of its body' });
    return verdicts.includes(true) || (verdicts.find((verdict) => verdict !== false) ?? false);
  }
}

function keyOf({ resource, messageId }: Pick<TraceEntry, 'resource' | 'messageId'>): string {
  return `${resource} ${messageId}`;
}

export function reported(entry: TraceEntry): ReportedEvent {
  const { sequence: _sequence, resourceKind: _kind, ...event } = eventOf(entry);
  return event;
}
