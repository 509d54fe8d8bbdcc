import type { BodyDecoder } from '../../connectors/kit/decoding/body-decoder.js';
import type { Client } from '../../core/access/gatekeeper.js';
import type { ContentDetails, MessageEvent, ProtocolView } from '../../core/ports/observer.js';
import type { Json } from '../api/responses/json.js';
import { bodyJson, decodedJson } from '../messages/decode/decoded-json.js';
import type { WaitingSteps } from '../messages/decode/waiting-steps.js';
import { WATCH_LIMITS } from './types.js';

const NO_BODY = 'Its body is not shown, because the broker moved it without reading it from the store.';

/** A copy of a message that waits for its watcher. */
export interface WatchedCopy {
  readonly fields: Omit<Json<'WatchedMessage'>, 'body' | 'bodyEncoding'>;
  readonly body: Uint8Array;
  readonly details: ContentDetails | undefined;
  /** Roughly its size in memory. */
  readonly bytes: number;
}

/** Of all the events that a message has at one resource, whether this is the one that a watch shows. */
export function isWatched(
  { event, resource, resourceKind, source, transit }: MessageEvent,
  view: ProtocolView,
): boolean {
  if (transit === 'internal') return false;
  // A log's readers get a record only when its transaction has committed, and never get a duplicate.
  const isReadLog = resourceKind === 'log' && !view.hasTopics;
  if (event === 'published') return !isReadLog;
  return source !== resource && (isReadLog || source !== undefined);
}

/** Call it while the event is being observed. */
export function copyWatched(event: MessageEvent, client: Client): WatchedCopy {
  const { at, resource: channel, resourceKind = 'queue', messageId, source, delayMs } = event;
  const content = event.content?.();
  const body = new Uint8Array(content?.body.subarray(0, WATCH_LIMITS.keptBodyBytes) ?? []);
  const attributes = [...(content?.attributes ?? [])];
  const properties = Object.entries(content?.readProperties?.() ?? {}).filter(
    (entry): entry is [string, string] => entry[1] !== undefined,
  );
  const seesSource = source !== undefined && (client.sees('queue', source) || client.sees('log', source));
  let bytes = body.length + channel.length + messageId.length;
  for (const [name, value] of [...attributes, ...properties, ...(content?.details?.otherValues ?? [])])
    bytes += name.length + value.length;
  const fields = {
    at,
    channel,
    resourceKind,
    messageId,
    source: seesSource ? source : undefined,
    client: event.client,
    delayMs,
    bytes: content?.body.length ?? 0,
    attributes: Object.fromEntries(attributes),
    properties: Object.fromEntries(properties),
    note: content === undefined ? NO_BODY : undefined,
  };
  return { fields, body, details: content?.details, bytes };
}

export function* watchedJson(
  { fields, body, details }: WatchedCopy,
  decoders: readonly BodyDecoder[],
): WaitingSteps<Json<'WatchedMessage'>> {
  const { shownBodyBytes } = WATCH_LIMITS;
  if (body.length < fields.bytes)
    return { ...bodyJson(withoutLastCharacter(body), shownBodyBytes), ...fields };
  const attributes = new Map(Object.entries(fields.attributes));
  return {
    ...fields,
    ...bodyJson(body, shownBodyBytes),
    decoded: yield* decodedJson({ body, attributes, details }, decoders, shownBodyBytes),
  };
}

/** A text that is cut inside a UTF-8 sequence would be taken for binary. */
function withoutLastCharacter(body: Uint8Array): Uint8Array {
  const tail = body.subarray(-4);
  return body.subarray(0, tail.findLastIndex((byte) => (byte & 0xc0) !== 0x80) - tail.length);
}
