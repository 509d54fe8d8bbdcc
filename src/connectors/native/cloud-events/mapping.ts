import { isUtf8 } from 'node:buffer';
import { exceededLength, readBodyJson } from '../../../base/body-json.ts';
import { jsonLimitProblem } from '../../../base/json-limits.ts';
import { DECODING_LIMITS } from '../wire/limits.ts';
import { isJsonType, type CloudEvent } from './read-event.ts';

/** Each attribute is stored as a tag with this prefix, as in KubeMQ. */
const TAG_PREFIX = 'ce_';

/** What events, queue messages, requests and responses have in common. */
export interface NativeContent {
  readonly channel?: string | undefined;
  readonly metadata?: string | undefined;
  readonly body?: Uint8Array | undefined;
  readonly tags?: ReadonlyMap<string, string> | undefined;
}

/** The fields of the native message that carries an event. */
export function nativeContent({ attributes, data }: CloudEvent) {
  return {
    clientId: attributes.get('source') ?? '',
    // A native message needs a body or metadata, and an event needs no data.
    metadata: data.byteLength === 0 ? (attributes.get('type') ?? '') : '',
    body: data,
    tags: new Map([...attributes].map(([name, value]) => [TAG_PREFIX + name, value])),
  };
}

export function isCloudEvent({ tags }: NativeContent): boolean {
  return tags?.has(`${TAG_PREFIX}specversion`) === true;
}

/**
 * A native message as one line of JSON: a structured CloudEvent if its tags describe one, and otherwise its own fields.
 * `added` are further members for both forms.
 */
export function messageJson(message: NativeContent, id: string | undefined, added: object = {}): string {
  const { channel, metadata, tags = new Map<string, string>(), body } = message;
  if (!isCloudEvent(message)) {
    return withData({ id, channel, metadata, tags: Object.fromEntries(tags), ...added }, body, undefined);
  }
  const attributes = [...tags]
    .filter(([name]) => name.startsWith(TAG_PREFIX) && name !== 'ce_data' && name !== 'ce_data_base64')
    .map(([name, value]) => [name.slice(TAG_PREFIX.length), value] as const);
  return withData({ id, ...Object.fromEntries(attributes), ...added }, body, tags.get('ce_datacontenttype'));
}

function withData(members: object, body: Uint8Array | undefined, contentType: string | undefined): string {
  if (body === undefined || body.byteLength === 0) return JSON.stringify(members);
  const bytes = Buffer.from(body.buffer, body.byteOffset, body.byteLength);
  const json = isJsonType(contentType) ? jsonIn(bytes) : undefined;
  if (json === undefined) return JSON.stringify({ ...members, data_base64: bytes.toString('base64') });
  // Valid JSON has line breaks only between its tokens.
  return `${JSON.stringify(members).slice(0, -1)},"data":${json.replace(/[\r\n]/g, ' ')}}`;
}

function jsonIn(bytes: Buffer): string | undefined {
  if (exceededLength(bytes.length) !== undefined || !isUtf8(bytes)) return undefined;
  const text = bytes.toString();
  const isValid =
    jsonLimitProblem(text, DECODING_LIMITS.json) === undefined &&
    readBodyJson(text, { depthMax: Infinity }) !== undefined;
  return isValid ? text : undefined;
}
