// A record's key and headers as the text tags that other protocols have. docs/reference/translation.md describes the mapping.
import { isUtf8 } from 'node:buffer';
import { fromCanonicalBase64 } from '../../../base/base64.ts';
import { readBodyJson } from '../../../base/body-json.ts';
import type { RecordHeader } from '../wire/batch/record-cursor.ts';
import { asBuffer } from '../wire/bytes.ts';
import { headersInMetadata } from '../../kit/portable/metadata-headers.ts';

/** The tag that carries a record's key in other protocols. */
export const KEY_TAG = 'kafka_key';
/** Replaces `KEY_TAG` for a key that is not UTF-8. */
export const BINARY_KEY_TAG = 'kafka_key_base64';
/** `true` for a record whose value is null. */
export const TOMBSTONE_TAG = 'kafka_tombstone';
/** All headers as JSON pairs of a name and a Base64 value or null. Present only if one tag for each header would lose something. */
export const HEADERS_TAG = 'kafka_headers';
const RESERVED: ReadonlySet<string> = new Set([KEY_TAG, BINARY_KEY_TAG, TOMBSTONE_TAG, HEADERS_TAG]);

/** The header that carries a native message's metadata. AMQP's clients get the same one. */
const METADATA_HEADER = 'x-kubemq-metadata';

type Pairs = Iterable<readonly [string, string]>;

export interface TaggedParts {
  readonly key: Uint8Array | null;
  readonly headers: readonly RecordHeader[];
  readonly isTombstone: boolean;
}

export function keyTag(key: Uint8Array): readonly [name: string, value: string] {
  return [isUtf8(key) ? KEY_TAG : BINARY_KEY_TAG, encodeTagValue(key)];
}

/** Of a repeated header, the tag has the last value. */
export function tagsOfHeaders(headers: readonly RecordHeader[]): Map<string, string> {
  const tags = plainTags(headers);
  if (tags.size === headers.length && headers.every(({ value }) => value !== null && isUtf8(value)))
    return tags;
  const exact = headers.map(({ name, value }) => [name, value && asBuffer(value).toString('base64')]);
  return tags.set(HEADERS_TAG, JSON.stringify(exact));
}

/** The value of `HEADERS_TAG` once some headers are removed. Undefined if the others do not need it. */
export function headersTagWithout(text: string, names: readonly string[]): string | undefined {
  const headers = exactHeaders(text)?.filter(({ name }) => !names.includes(name));
  return headers === undefined ? text : tagsOfHeaders(headers).get(HEADERS_TAG);
}

export function tagsOfParts({ key, headers, isTombstone }: TaggedParts): Map<string, string> {
  const tags = tagsOfHeaders(headers);
  if (key !== null) tags.set(...keyTag(key));
  return isTombstone ? tags.set(TOMBSTONE_TAG, 'true') : tags;
}

/** The reverse of `tagsOfParts`. A reserved tag that cannot be used becomes an ordinary header. */
export function partsOfTags(given: Pairs, metadata: string, body: Uint8Array): TaggedParts {
  const tags = new Map([...metadataTags(metadata), ...given]);
  const take = <T>(name: string, read: (text: string) => T | undefined): T | undefined => {
    const text = tags.get(name);
    const value = text === undefined ? undefined : read(text);
    if (value !== undefined) tags.delete(name);
    return value;
  };
  const key = take(KEY_TAG, (text) => Buffer.from(text)) ?? take(BINARY_KEY_TAG, fromCanonicalBase64) ?? null;
  const isTombstone =
    take(TOMBSTONE_TAG, (text) => (text === 'true' && body.length === 0) || undefined) ?? false;
  const exact = take(HEADERS_TAG, exactHeaders) ?? [];
  // A tag that was changed or removed since it was made from these headers takes precedence over them.
  const shown = plainTags(exact);
  const isUnchanged = (name: string): boolean => shown.get(name) === tags.get(name);
  const headers = [
    ...exact.filter(({ name }) => RESERVED.has(name) || isUnchanged(name)),
    ...[...tags]
      .filter(([name]) => !isUnchanged(name))
      .map(([name, text]) => ({ name, value: Buffer.from(text) })),
  ];
  return { key, headers, isTombstone };
}

function encodeTagValue(bytes: Uint8Array | null): string {
  return bytes === null ? '' : asBuffer(bytes).toString(isUtf8(bytes) ? 'utf8' : 'base64');
}

function plainTags(headers: readonly RecordHeader[]): Map<string, string> {
  return new Map(
    headers.filter(({ name }) => !RESERVED.has(name)).map(({ name, value }) => [name, encodeTagValue(value)]),
  );
}

function exactHeaders(text: string): RecordHeader[] | undefined {
  const pairs = readBodyJson(text);
  if (!Array.isArray(pairs)) return undefined;
  const headers: RecordHeader[] = [];
  for (const pair of pairs as unknown[]) {
    const [name, encoded] = Array.isArray(pair) ? (pair as unknown[]) : [];
    const value =
      encoded === null ? null : typeof encoded === 'string' ? fromCanonicalBase64(encoded) : undefined;
    if (typeof name !== 'string' || value === undefined) return undefined;
    headers.push({ name, value });
  }
  return headers;
}

/** AMQP's headers become headers, with JSON for a value that is not text. */
function metadataTags(metadata: string): Pairs {
  if (metadata === '') return [];
  return headersInMetadata(metadata) ?? [[METADATA_HEADER, metadata]];
}
