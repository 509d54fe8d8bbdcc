import { ownedCopy } from '../../base/memory/owned-bytes.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import { NO_TAGS } from '../../core/message.ts';
import type { MessageContent, MessageEvent, ProtocolView } from '../../core/ports/observer.ts';
import { BodyChunks, type Chunk } from './body-chunks.ts';
import { EventLinks } from './event-links.ts';
import { ForgottenIndex } from './forgotten-index.ts';
import {
  bytesOf,
  contentIn,
  eventOf,
  fill,
  newSlot,
  NO_PROPERTIES,
  propertiesOf,
  shareContent,
  type KeptContent,
  type Slot,
  type TraceEntry,
  type TracedEvent,
} from './slot.ts';
import { LazyContent } from '../../core/ports/lazy-content.ts';

export type { KeptContent, TraceEntry, TracedEvent };

export interface TraceStoreOptions {
  readonly eventsMax: number;
  readonly memoryMaxBytes: number;
  /** Always keep bodies and attributes, and link each event to its message, as the test API's waits need. */
  readonly keepsContent: boolean;
}

/** What the store no longer has. */
export interface Forgotten {
  readonly events: number;
  /** The time of the newest forgotten event. */
  readonly until: number;
}

/** What an event brought of its message. `body` is shorter than `bodyBytes` if the store has cut it. */
export type OwnContent = KeptContent & { readonly bodyBytes: number };

/** A body is kept whole only if it takes at most this share of the store's memory. */
const BODY_SHARE_MAX = 1 / 8;
/** How much is kept of a larger one, within that share. */
const CUT_BODY_BYTES_MAX = 64 * 1024;
/** A larger message is decoded at once, which then costs less than a second copy of its body. */
const ENCODED_BYTES_MAX = 64 * 1024;
const NO_VIEWS: readonly ProtocolView[] = [];

/**
 * The newest message events, in a ring. Recording is frequent and queries are rare, so the slots are reused and there is no index:
 * a query reads the whole ring.
 */
export class TraceStore {
  readonly #options: TraceStoreOptions;
  readonly #followers = new Set<() => void>();
  #links = this.#newLinks();
  #forgottenIndex = new ForgottenIndex();
  #slots: Slot[] = [];
  #chunks = new BodyChunks();
  /** The store has the events with sequences from `#first` up to, but not including, `#next`. */
  #first = 0;
  #next = 0;
  /** The sequence of the event that took slot 0 when the store was last empty. */
  #base = 0;
  #bytes = 0;
  #forgottenUntil = 0;
  #keepsContent: boolean;
  /** What the newest event with content gave. It is only compared. */
  #lastContent: MessageContent | undefined;
  #aliasViewsOf: (resource: ChannelName) => readonly ProtocolView[] = () => NO_VIEWS;

  constructor(options: TraceStoreOptions) {
    this.#options = options;
    this.#keepsContent = options.keepsContent;
  }

  /** Whether new events are kept with their content. */
  get keepsContent(): boolean {
    return this.#keepsContent;
  }

  /** Starts or stops keeping content, unless the store always keeps it. What it has kept stays. */
  requestContent(isWanted: boolean): void {
    this.#keepsContent = isWanted || this.#options.keepsContent;
    this.#lastContent = undefined;
  }

  /** The sequence that the next event will get. */
  get next(): number {
    return this.#next;
  }

  /** The sequence of the oldest event that is kept. */
  get first(): number {
    return this.#first;
  }

  /** Undefined while every event since the start, or since `clear`, is kept. */
  get forgotten(): Forgotten | undefined {
    const events = this.#first - this.#base;
    return events === 0 ? undefined : { events, until: this.#forgottenUntil };
  }

  /** Where the forgotten events happened. It is filled only by a store that always keeps content. */
  get forgottenIndex(): ForgottenIndex {
    return this.#forgottenIndex;
  }

  /** From now on, keeps each message also as these further views of its channel show it. */
  keepAliasViews(viewsOf: (resource: ChannelName) => readonly ProtocolView[]): void {
    this.#aliasViewsOf = viewsOf;
  }

  add(event: MessageEvent, owner?: string): void {
    const { eventsMax, memoryMaxBytes, keepsContent } = this.#options;
    const content = this.#keepsContent ? event.content?.() : undefined;
    if (this.#next - this.#first === eventsMax) this.#forgetOldest();
    const slot = (this.#slots[(this.#next - this.#base) % eventsMax] ??= newSlot());
    fill(slot, event, this.#next++);
    slot.owner = owner;
    this.#bytes += slot.bytes;
    if (content !== undefined) this.#keep(slot, content);
    if (keepsContent) this.#links.link(slot, content !== undefined);
    while (this.#bytes > memoryMaxBytes && this.#first < slot.sequence) this.#forgetOldest();
    if (this.#followers.size > 0) for (const follower of this.#followers) follower();
  }

  /** Calls `follower` after each event from now on. Returns the function that stops it. */
  follow(follower: () => void): () => void {
    this.#followers.add(follower);
    return () => void this.#followers.delete(follower);
  }

  /** Undefined if the store does not have the event. The entry is valid only until the next event is added. */
  at(sequence: number): TraceEntry | undefined {
    return sequence >= this.#first && sequence < this.#next ? this.#slot(sequence) : undefined;
  }

  /**
   * The message of an event, if the store has all of it, or the beginning of a refused one.
   * The body is not copied, so it is valid only until the next event is added.
   */
  contentOf({ sequence, contentAt }: TraceEntry): KeptContent | undefined {
    const own = this.#slot(sequence);
    const holder = own.chunk === undefined && contentAt >= this.#first ? this.#slot(contentAt) : own;
    const content = contentIn(holder);
    const isCut = content !== undefined && content.body.length < content.bodyBytes;
    return isCut && holder.event !== 'refused' ? undefined : content;
  }

  /** The content that the event itself brought, so never that of another channel. The body is a copy. */
  ownContentAt(sequence: number): OwnContent | undefined {
    if (this.at(sequence) === undefined) return undefined;
    const content = contentIn(this.#slot(sequence));
    return content && { ...content, body: ownedCopy(content.body), aliased: undefined };
  }

  /** Call it when events may have been missed, so that no later event is taken for one of an earlier message. */
  breakLinks(): void {
    this.#links = this.#newLinks();
  }

  /** The newest `max` events that match and have a sequence of at least `from`, oldest first. `matches` must not keep its argument. */
  select(matches: (event: TracedEvent) => boolean, max: number, from = 0): TracedEvent[] {
    const found: TracedEvent[] = [];
    const oldest = Math.max(from, this.#first);
    for (let sequence = this.#next - 1; sequence >= oldest && found.length < max; sequence--) {
      const slot = this.#slot(sequence);
      if (matches(slot)) found.push(eventOf(slot));
    }
    return found.reverse();
  }

  /** Empties the store. Followers stay. */
  clear(): void {
    this.#slots = [];
    this.#chunks = new BodyChunks();
    this.#forgottenIndex = new ForgottenIndex();
    this.breakLinks();
    this.#lastContent = undefined;
    this.#base = this.#first = this.#next;
    this.#bytes = 0;
  }

  #newLinks(): EventLinks {
    return new EventLinks((sequence) => this.at(sequence));
  }

  #slot(sequence: number): Slot {
    return this.#slots[(sequence - this.#base) % this.#options.eventsMax] as Slot;
  }

  #forgetOldest(): void {
    const slot = this.#slot(this.#first++);
    this.#bytes -= slot.bytes + slot.contentBytes;
    if (slot.chunk !== undefined && slot.contentBytes > 0) this.#chunks.release(slot.chunk);
    this.#forgottenUntil = slot.at;
    if (this.#options.keepsContent) this.#forgottenIndex.add(slot);
    // The slot may not be reused for a long time, so it must not hold on to anything large.
    slot.chunk = slot.parentId = slot.reason = slot.client = slot.consumer = slot.traceContext = undefined;
    slot.messageId = '';
    slot.missed = slot.routingKey = undefined;
    slot.attributes = NO_TAGS;
    slot.properties = NO_PROPERTIES;
    slot.aliased = slot.details = undefined;
    slot.contentBytes = 0;
  }

  /** Copies the content, unless the previous event has it already, as `published` has before `enqueued`. */
  #keep(slot: Slot, content: MessageContent): void {
    const isRepeated = content === this.#lastContent && slot.sequence > this.#first;
    const previous = isRepeated ? this.#slot(slot.sequence - 1) : undefined;
    this.#lastContent = content;
    const views = this.#aliasViewsOf(slot.resource);
    const hasSameViews = views.length === 0 || previous?.resource === slot.resource;
    if (previous?.chunk !== undefined && previous.messageId === slot.messageId && hasSameViews) {
      shareContent(previous, slot);
      slot.contentAt = previous.contentAt;
      return;
    }
    const bytesMax = this.#options.memoryMaxBytes * BODY_SHARE_MAX;
    if (
      content instanceof LazyContent &&
      views.length === 0 &&
      content.size <= Math.min(bytesMax, ENCODED_BYTES_MAX)
    ) {
      this.#keepEncoded(slot, content);
    } else {
      const kept = content.body.length <= bytesMax ? content : cut(content, bytesMax);
      attach(slot, this.#chunks.add(kept.body), undefined);
      slot.bodyBytes = content.bodyBytes ?? content.body.length;
      if (kept.attributes.size > 0) slot.attributes = new Map(kept.attributes);
      slot.properties = propertiesOf(kept);
      slot.details = kept.details;
      slot.contentBytes = bytesOf(kept, slot.properties);
      if (views.length > 0) keepAliased(slot, kept, views);
      this.#bytes += slot.contentBytes;
    }
  }

  /** A topic reports all publishes of a batch before their copies, so the event that has the bytes may be further back. */
  #keepEncoded(slot: Slot, content: LazyContent): void {
    const earlier = this.at(content.keptAt) && this.#slot(content.keptAt);
    content.keptAt = slot.sequence;
    if (earlier?.messageId === slot.messageId && earlier.contentBytes > 0) {
      shareContent(earlier, slot);
      slot.contentAt = slot.sequence;
      return;
    }
    attach(slot, this.#chunks.encode(content), content.decoder);
    slot.contentBytes = slot.bodyEnd - slot.bodyStart;
    this.#bytes += slot.contentBytes;
  }
}

/** Gives a slot the newest body of a chunk. */
function attach(slot: Slot, chunk: Chunk, decoder: Slot['decoder']): void {
  slot.chunk = chunk;
  slot.decoder = decoder;
  slot.bodyStart = chunk.start;
  slot.bodyEnd = chunk.end;
  slot.contentAt = slot.sequence;
}

function cut(
  { body, attributes, readProperties, details }: MessageContent,
  bytesMax: number,
): MessageContent {
  return {
    body: body.subarray(0, Math.min(CUT_BODY_BYTES_MAX, bytesMax)),
    attributes,
    readProperties,
    details,
  };
}

function keepAliased(slot: Slot, { stored }: MessageContent, views: readonly ProtocolView[]): void {
  if (stored === undefined) return;
  const aliased = new Map<ProtocolView, KeptContent>();
  for (const view of views) {
    const shown = view.contentOf(stored);
    const properties = propertiesOf(shown);
    aliased.set(view, {
      body: ownedCopy(shown.body),
      attributes: new Map(shown.attributes),
      properties,
      details: shown.details,
    });
    slot.contentBytes += bytesOf(shown, properties);
  }
  slot.aliased = aliased;
}
