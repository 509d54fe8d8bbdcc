import type { BodyDecoder } from '../../connectors/kit/decoding/body-decoder.ts';
import { decodeBody } from '../messages/decode/decode-body.ts';
import type { WaitingSteps } from '../messages/decode/waiting-steps.ts';
import { eventOf, NO_EVENT } from '../trace/slot.ts';
import type { KeptContent, TraceEntry, TracedEvent, TraceStore } from '../trace/store.ts';
import type { ChannelPattern } from './channel-pattern.ts';
import { ContentConditions, type Verdict } from './differences.ts';
import { viewOf, type MessageView } from './message-view.ts';
import type { MessageQuery } from './requests.ts';
import { ARRIVAL_EVENTS, Arrivals, type Arrival } from '../trace/arrivals.ts';
import { isInternalSubscriptionName } from '../../core/channel-name.ts';
import { RecentIds } from '../trace/recent-ids.ts';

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

  /** Reads a few of the events before the sequence `end`. Returns whether it has to read more. It yields only to wait for a schema. */
  *step(end: number): WaitingSteps<boolean> {
    if (this.#next < this.#store.first) {
      this.#next = this.#store.first;
      this.#noteForgotten();
    }
    const compared = this.#compared;
    const stepEnd = Math.min(end, this.#next + EVENTS_PER_STEP);
    while (this.#next < stepEnd && this.found === undefined && this.#compared === compared) {
      const work = this.#read(this.#store.at(this.#next++) as TraceEntry);
      if (work !== undefined) yield* work;
    }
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
      isInternalSubscriptionName(resource) && resource !== this.pattern.text
        ? this.#tappedTopicAt(sequence)
        : resource;
    return (
      (place !== undefined && this.isChannel(place)) || (otherEnd !== undefined && this.isChannel(otherEnd))
    );
  }

  /** The message of an event, as each of the matching names of its channel shows it. The channel's own view replaces a missing one. */
  contentsOf(entry: TraceEntry): readonly (KeptContent | undefined)[] {
    const own = this.#contentOf(entry);
    return this.pattern.viewsAt(entry.resource).map((view) => (view && own?.aliased?.get(view)) ?? own);
  }

  /** The store may have forgotten the event while the search waited. */
  #contentOf(entry: TraceEntry): KeptContent | undefined {
    return entry.sequence < this.#store.first ? undefined : this.#store.contentOf(entry);
  }

  /** Undefined if the event's content was forgotten during the work, because the store then reuses its memory. */
  *#whileKept<T>({ sequence, contentAt }: TraceEntry, work: WaitingSteps<T>): WaitingSteps<T | undefined> {
    const oldest = contentAt >= this.#store.first ? Math.min(contentAt, sequence) : sequence;
    const result = yield* work;
    return oldest < this.#store.first ? undefined : result;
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

  /** Returns the work of comparing, if there is any. That gets copies of the entries, because the store reuses them. */
  #read(entry: TraceEntry): WaitingSteps<unknown> | undefined {
    if (entry.parentId !== undefined && this.#ids?.has(entry.parentId) === true)
      this.#ids.add(entry.messageId);
    if (this.query.event === 'dead-lettered') return this.#readDeadLetter(entry);
    if (this.query.event !== undefined)
      return entry.event === this.query.event && this.isAt(entry) ? this.#offer({ ...entry }) : undefined;
    const arrivals = this.#arrivals.read(entry);
    return arrivals.length === 0
      ? undefined
      : this.#count(arrivals.map((one) => ({ ...one, entry: { ...one.entry } })));
  }

  /** Dead-lettering adds attributes, such as its reason, which only the copy at the target has. */
  *#readDeadLetter(entry: TraceEntry): WaitingSteps {
    const { event, resource, target, sequence, contentAt, messageId, parentId = messageId } = entry;
    if (event === 'dead-lettered') {
      if (!this.isAt(entry)) return;
      const open = (yield* this.#offer({ ...entry })) ? NO_EVENT : sequence;
      if (target === undefined) return;
      const waiting = this.#deadLetters.get(`${target} ${messageId}`) ?? [];
      waiting.push(open);
      this.#deadLetters.set(`${target} ${messageId}`, waiting);
    } else if (entry.source !== undefined && (event === 'enqueued' || event === 'published')) {
      const death = this.#store.at(this.#deadLetters.get(`${resource} ${parentId}`)?.shift() ?? NO_EVENT);
      if (death !== undefined) yield* this.#offer({ ...death, sequence, contentAt });
    }
  }

  *#count(arrivals: readonly Arrival[]): WaitingSteps {
    for (const { entry, key = keyOf(entry), isCertain } of arrivals) {
      if (this.found !== undefined || this.#counted.has(key)) continue;
      if (yield* this.#offer(entry, isCertain)) this.#counted.add(key).add(keyOf(entry));
    }
  }

  /** Counts the event if its message meets the conditions. */
  *#offer(entry: TraceEntry, isCertain = true): WaitingSteps<boolean> {
    const compared = yield* this.#verdictOn(entry);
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
    const view = yield* this.#whileKept(entry, this.#viewOf(entry));
    this.found = { channel: entry.resource, ...reported(entry), ...view };
    return true;
  }

  /** The first of the event's contents that matches. */
  *#viewOf(entry: TraceEntry): WaitingSteps<MessageView | undefined> {
    const contents = this.contentsOf(entry);
    for (const content of contents)
      if (contents.length === 1 || (yield* this.conditions.verdictOn(content, entry.messageId)) === true)
        return content && viewOf(content, yield* decodeBody(content, this.decoders));
    return undefined;
  }

  *#verdictOn(entry: TraceEntry): WaitingSteps<Verdict> {
    if (entry.messageId === '' && this.#ids !== undefined && entry.event !== 'fault')
      return { unknown: 'the trace does not list such messages singly' };
    if (!this.hasId(entry.messageId)) return false;
    if (this.conditions.isEmpty) return true;
    const { contentAt, resource } = entry;
    if (
      contentAt === NO_EVENT ||
      this.#compared?.contentAt !== contentAt ||
      this.#compared.resource !== resource
    ) {
      const verdict = (yield* this.#whileKept(entry, this.#compare(entry))) ?? { unknown: FORGOTTEN };
      this.#compared = { contentAt, resource, verdict };
    }
    return this.#compared.verdict;
  }

  *#compare(entry: TraceEntry): WaitingSteps<Verdict> {
    const own = this.#contentOf(entry);
    const needsAttributes = Object.keys(this.query.attributes ?? {}).length > 0;
    const verdicts: Verdict[] = [];
    for (const view of this.pattern.viewsAt(entry.resource)) {
      const shown = view === undefined ? own : own?.aliased?.get(view);
      if (own !== undefined && shown === undefined && needsAttributes)
        verdicts.push({ unknown: NO_ALIAS_VIEW });
      else verdicts.push(yield* this.conditions.verdictOn(shown ?? own, entry.messageId));
    }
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
  const { sequence: _sequence, resourceKind: _kind, mentions: _mentions, ...event } = eventOf(entry);
  return event;
}
