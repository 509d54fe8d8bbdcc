// Reads a message, and puts back what earlier routes have moved into its attributes and its note.
import { hashKey } from '../../connectors/kit/portable/writer.ts';
import { ADDED, ADDED_PREFIX } from '../../connectors/kit/portable/additions.ts';
import {
  attributeTags,
  formatBytes,
  PROPERTY_NAMES,
  type PortableMessage,
} from '../../connectors/kit/portable/message.ts';
import type { Resource } from '../../connectors/kit/resources/resources.ts';
import type { PortableReader } from '../../connectors/kit/resources/route-endpoints.ts';
import type { ChannelName } from '../../core/channel-name.ts';
import type { Tags, StoredMessage } from '../../core/message.ts';
import { decodeRefused } from './encoding.ts';
import { HOPS_MAX, type Stored, type Taken } from './endpoints.ts';
import { readNote, type Note } from './note.ts';
import type { RouteParts } from './parts.ts';
import { isDeadLetterQueue } from './records.ts';
import { BODY_JSON_LIMITS } from '../../base/body-json.ts';

/** Attributes become JSON in a note or an envelope, where one control character takes six. */
const HEAD_BYTES_MAX = Math.floor(BODY_JSON_LIMITS.charsMax / 8);

const REMOVED: ReadonlySet<string> = new Set([
  ADDED.key,
  ADDED.binaryKey,
  ADDED.hops,
  ADDED.reason,
  ...PROPERTY_NAMES.map((name) => ADDED_PREFIX + name),
]);

type Topic = Pick<Resource, 'kind' | 'id' | 'partition' | 'isImplicit'>;

/** Where a route reads. */
export interface Reading {
  readonly parts: RouteParts;
  /** The queue or log, which is an internal subscription's own queue if the source has one. */
  readonly resource: Resource;
  readonly read: PortableReader;
  /** The source, if the route copies its messages and does not move them. */
  readonly topic: Topic | undefined;
  /** Of a former source: when the route got another one. */
  readonly endedAt: number | undefined;
}

export function placeName({ kind, id, partition }: Topic): string {
  return partition === undefined ? `${kind} ${id}` : `${kind} ${id} ${partition}`;
}

/** How traces name a message. */
export function tracedAs(
  { broker, events }: RouteParts,
  { channel, message }: Stored,
): { readonly source: ChannelName; readonly parentId: string } {
  const base = broker.baseOf(channel);
  const view = events.viewOf(base);
  return { source: view.resourceOf(base) ?? base, parentId: view.idOf(message) };
}

export function readTaken(reading: Reading, stored: Stored, partition?: PortableMessage['partition']): Taken {
  const { resource, topic, endedAt = Infinity } = reading;
  const { channel, storedAt } = stored;
  const note = readNote(stored.message.note);
  const isLate = storedAt > endedAt;
  const whyUnread = whyHeadIsTooLarge(stored.message);
  if (whyUnread !== undefined) {
    const message = { body: stored.message.body, key: undefined, attributes: [], properties: {} };
    return { stored, message, hops: note?.hops ?? 0, seen: [], isLate, whyUnread };
  }
  const shown = reading.read(stored.message, { resource, channel, storedAt });
  const isRouted = note !== undefined || shown.attributes.some(({ name }) => name.startsWith(ADDED_PREFIX));
  const restored = isRouted ? restore(shown, note, isDeadLetterQueue(resource.channel)) : shown;
  const { body, attributes, properties, own } = restored;
  // The attribute still counts for a message that a client or a shovel has sent on, but it can only dead-letter that message.
  const hops = isRouted ? shown.attributes.findLast(({ name }) => name === ADDED.hops)?.value : undefined;
  // The key of a message that a filter has matched is its actual topic.
  const place =
    topic?.isImplicit === true && shown.key ? { kind: topic.kind, id: formatBytes(shown.key) } : topic;
  return {
    stored,
    // A record has its own key and time.
    message: partition
      ? { body, key: shown.key, attributes, properties, time: shown.time, partition, own }
      : restored,
    hops: Math.max(
      note?.hops ?? 0,
      hops !== undefined && /^\d{1,9}$/.test(hops) ? Math.min(Number(hops), HOPS_MAX) : 0,
    ),
    seen: place === undefined ? [] : seenAt(placeName(place), stored, note),
    isLate,
  };
}

/** A message that has come here in another way than by its last route, such as a dead letter, is new to every topic. */
function seenAt(place: string, { reRoutedFrom = '' }: Stored, note: Note | undefined): readonly string[] {
  return reRoutedFrom === '' && note?.seen?.at(-1) === place ? note.seen : [place];
}

function restore(shown: PortableMessage, note: Note | undefined, isDeadLetter: boolean): PortableMessage {
  const { body, attributes } = decodeRefused(shown, note !== undefined);
  const added = attributeTags(attributes.filter(({ name }) => REMOVED.has(name)));
  const properties = { ...shown.properties };
  if (note !== undefined && note.hasId !== true) properties.id = undefined;
  for (const name of PROPERTY_NAMES) properties[name] ??= added.get(ADDED_PREFIX + name);
  const letter = isDeadLetter ? note?.letter : undefined;
  return {
    body: note?.tombstone === true && body?.length === 0 ? null : body,
    key: restoreKey(shown.key, added, note),
    attributes:
      letter?.attributes ??
      attributes
        .filter(({ name }) => !REMOVED.has(name))
        .map((one) => (one.name === ADDED.recordType ? { ...one, isOptional: true } : one)),
    properties: letter?.properties ?? properties,
    time: note?.time ?? shown.time,
    partition: note?.partition,
    own: letter?.own ? { protocol: letter.own[0], bytes: Buffer.from(letter.own[1], 'base64') } : shown.own,
  };
}

/** A message without a note comes from a client, which may have copied the attributes of another one. Its own key then counts. */
function restoreKey(
  own: Uint8Array | undefined,
  added: Tags,
  note: Note | undefined,
): Uint8Array | undefined {
  const binary = note?.key ?? added.get(ADDED.binaryKey);
  const text = binary ?? added.get(ADDED.key);
  if (text === undefined) return own;
  const key = Buffer.from(text, binary === undefined ? 'utf8' : 'base64');
  return note !== undefined || own === undefined || formatBytes(own) === hashKey(formatBytes(key))
    ? key
    : own;
}

/** Undefined if a route may convert the message's key, attributes and properties. */
function whyHeadIsTooLarge(message: StoredMessage): string | undefined {
  let bytes = message.origin?.bytes.length ?? message.metadata.length;
  if (message.origin === undefined)
    for (const [name, value] of message.tags) bytes += name.length + value.length;
  if (bytes <= HEAD_BYTES_MAX) return undefined;
  return `The message's key and attributes have ${bytes} bytes. The limit for this broker's heap is ${HEAD_BYTES_MAX}.`;
}
