import type { ChannelName } from '../../core/channel-name.ts';
import { NO_TAGS, type Tags } from '../../core/message.ts';
import type {
  MessageContent,
  MessageEvent,
  PropertyTexts,
  ProtocolView,
  ContentDetails,
} from '../../core/ports/observer.ts';
import type { Chunk } from './body-chunks.ts';
import type { ContentDecoder } from '../../core/ports/lazy-content.ts';
import { bufferOf } from '../../base/bytes.ts';

/** An event as the store gives it out. */
export type TracedEvent = Omit<
  MessageEvent,
  'content' | 'missed' | 'routingKey' | 'publication' | 'queueSlot' | 'transit' | 'isSideCopy'
> & {
  /** Rises by one with each event of this store. */
  readonly sequence: number;
  readonly clues?: Clues;
  /** The owner of a private queue, which may be gone when the event is read. */
  readonly owner?: string | undefined;
  /** It stands for a route that a publish missed, and so says something about `target` that only those who see it may know. */
  readonly isMissedRoute?: true;
};

/** What tells apart the events of messages that share an id. */
export interface Clues extends Pick<MessageEvent, 'publication' | 'queueSlot'> {
  /** Of the body's beginning, if the content was kept. */
  readonly checksum?: number | undefined;
}

/** An event inside the store, with the sequences of related events. A store that keeps no content leaves those at `NO_EVENT`. */
export type TraceEntry = Omit<MessageEvent, 'content'> & {
  readonly sequence: number;
  readonly owner?: string | undefined;
  /** The `published` event whose outcome this event is. */
  readonly publishedAt: number;
  /** The event that brought the message's content. */
  readonly contentAt: number;
};

/** A message as the store keeps it. */
export interface KeptContent {
  readonly body: Buffer;
  readonly attributes: Tags;
  readonly properties: PropertyTexts;
  readonly details?: ContentDetails | undefined;
  /** The message as the protocols of its channel's aliases show it. */
  readonly aliased?: ReadonlyMap<ProtocolView, KeptContent> | undefined;
}

export const NO_PROPERTIES: PropertyTexts = {};
export const NO_EVENT = -1;

/** What an event counts as, without its texts and content. */
const EVENT_BYTES = 256;
/** What an attribute counts as, without its texts. */
const ATTRIBUTE_BYTES = 80;
/** What a property counts as, without its value. All messages share the names. */
const PROPERTY_BYTES = 32;
/** What an event counts for its connection, which it usually shares with many others. */
const CONNECTION_BYTES = 32;
/** Longer reasons, client ids and consumer names are cut. */
const TEXT_LENGTH_MAX = 1000;

/** A place in the store's ring. */
export type Slot = { -readonly [Field in keyof TraceEntry]-?: TraceEntry[Field] } & {
  /** Holds the body. Undefined for an event without content. */
  chunk: Chunk | undefined;
  /** Present if the chunk has the whole message in an encoding, in place of the body. */
  decoder: ContentDecoder | undefined;
  bodyStart: number;
  bodyEnd: number;
  /** The size of the whole body, of which the chunk may have only the beginning. */
  bodyBytes: number;
  attributes: Tags;
  properties: PropertyTexts;
  details: ContentDetails | undefined;
  aliased: KeptContent['aliased'];
  /** What the content counts as. It is 0 if a later slot shares the content, and so has to release it. */
  contentBytes: number;
  /** What the rest of the event counts as. */
  bytes: number;
};

/** One literal with every field keeps them all inside the object, in one shape. */
export function newSlot(): Slot {
  return {
    event: 'published',
    at: 0,
    resource: '' as ChannelName,
    resourceKind: undefined,
    owner: undefined,
    messageId: '',
    parentId: undefined,
    source: undefined,
    target: undefined,
    suggestion: undefined,
    reason: undefined,
    mentions: undefined,
    client: undefined,
    consumer: undefined,
    connection: undefined,
    attempt: undefined,
    status: undefined,
    delayMs: undefined,
    heldMs: undefined,
    dropReason: undefined,
    traceContext: undefined,
    publication: undefined,
    queueSlot: undefined,
    transit: undefined,
    isSideCopy: undefined,
    missed: undefined,
    routingKey: undefined,
    sequence: 0,
    publishedAt: NO_EVENT,
    contentAt: NO_EVENT,
    chunk: undefined,
    decoder: undefined,
    bodyStart: 0,
    bodyEnd: 0,
    bodyBytes: 0,
    attributes: NO_TAGS,
    properties: NO_PROPERTIES,
    details: undefined,
    aliased: undefined,
    contentBytes: 0,
    bytes: 0,
  };
}

export function fill(slot: Slot, event: MessageEvent, sequence: number): void {
  slot.event = event.event;
  slot.at = event.at;
  slot.resource = event.resource;
  slot.resourceKind = event.resourceKind;
  slot.messageId = event.messageId;
  slot.parentId = event.parentId;
  slot.source = event.source;
  slot.target = event.target;
  slot.suggestion = event.suggestion;
  slot.reason = shortened(event.reason);
  slot.mentions = event.mentions;
  slot.client = shortened(event.client);
  slot.consumer = shortened(event.consumer);
  slot.connection = event.connection;
  slot.attempt = event.attempt;
  slot.status = event.status;
  slot.delayMs = event.delayMs;
  slot.heldMs = event.heldMs;
  slot.dropReason = event.dropReason;
  slot.traceContext = shortened(event.traceContext);
  slot.publication = event.publication;
  slot.queueSlot = event.queueSlot;
  slot.transit = event.transit;
  slot.isSideCopy = event.isSideCopy;
  slot.missed = event.missed;
  slot.routingKey = event.routingKey;
  slot.sequence = sequence;
  slot.publishedAt = slot.contentAt = NO_EVENT;
  const texts = slot.messageId.length + lengthOf(slot.parentId) + lengthOf(slot.reason);
  const names = lengthOf(slot.client) + lengthOf(slot.consumer) + lengthOf(slot.traceContext);
  slot.bytes =
    EVENT_BYTES +
    texts +
    names +
    (slot.connection === undefined ? 0 : CONNECTION_BYTES) +
    (event.missed === undefined ? 0 : event.missed.retain() + lengthOf(event.routingKey));
}

/** Gives `slot` the content of an earlier one. It is forgotten last, so it takes over the count and the release. */
export function shareContent(earlier: Slot, slot: Slot): void {
  slot.chunk = earlier.chunk;
  slot.decoder = earlier.decoder;
  slot.bodyStart = earlier.bodyStart;
  slot.bodyEnd = earlier.bodyEnd;
  slot.bodyBytes = earlier.bodyBytes;
  slot.attributes = earlier.attributes;
  slot.properties = earlier.properties;
  slot.details = earlier.details;
  slot.aliased = earlier.aliased;
  slot.contentBytes = earlier.contentBytes;
  earlier.contentBytes = 0;
}

/** A copy of the event, without what only the store and its readers need. */
export function eventOf(entry: TraceEntry): TracedEvent {
  const { event, at, resource, resourceKind, messageId, parentId, source, target, reason, client } = entry;
  const { consumer, attempt, status, delayMs, heldMs, traceContext, sequence, dropReason } = entry;
  return {
    event,
    at,
    resource,
    resourceKind,
    messageId,
    parentId,
    source,
    target,
    suggestion: entry.suggestion,
    owner: entry.owner,
    reason,
    mentions: entry.mentions,
    client,
    consumer,
    connection: entry.connection,
    attempt,
    status,
    delayMs,
    heldMs,
    dropReason,
    traceContext,
    sequence,
  };
}

function shortened(text: string | undefined): string | undefined {
  if (text === undefined || text.length <= TEXT_LENGTH_MAX) return text;
  // A slice would keep the whole string alive, so the text is copied.
  return `${Buffer.from(text.slice(0, TEXT_LENGTH_MAX)).toString()}…`;
}

function lengthOf(text: string | undefined): number {
  return text?.length ?? 0;
}

/** What a slot has of its message. The body is not copied. */
export function contentIn(slot: Slot): (KeptContent & { readonly bodyBytes: number }) | undefined {
  const { chunk, decoder, bodyStart, bodyEnd, bodyBytes, attributes, properties, details, aliased } = slot;
  if (chunk === undefined) return undefined;
  const bytes = chunk.bytes.subarray(bodyStart, bodyEnd);
  if (decoder === undefined) return { body: bytes, bodyBytes, attributes, properties, details, aliased };
  try {
    const content = decoder(bytes);
    const body = bufferOf(content.body);
    return {
      body,
      bodyBytes: body.length,
      attributes: content.attributes,
      properties: propertiesOf(content),
      details: content.details,
    };
  } catch {
    // One malformed message must not fail every query. Its content is unknown.
    return undefined;
  }
}

/** The properties that a message has. */
export function propertiesOf({ readProperties }: MessageContent): PropertyTexts {
  const present = Object.entries(readProperties?.() ?? {}).filter(([, value]) => value !== undefined);
  return present.length === 0 ? NO_PROPERTIES : Object.fromEntries(present);
}

export function bytesOf({ body, attributes, details }: MessageContent, properties: PropertyTexts): number {
  let bytes = EVENT_BYTES + body.length;
  for (const value of Object.values(properties)) bytes += PROPERTY_BYTES + lengthOf(value);
  if (details?.otherValues !== undefined)
    for (const [name, value] of details.otherValues) bytes += ATTRIBUTE_BYTES + name.length + value.length;
  if (attributes.size === 0) return bytes;
  for (const [name, value] of attributes) bytes += ATTRIBUTE_BYTES + name.length + value.length;
  return bytes;
}
