import { toJson, type DescMessage, type JsonValue, type Message } from '@bufbuild/protobuf';
import { bufferOf } from '../../../base/bytes.js';
import { isObject } from '../../../base/json.js';
import { DETAIL_TYPES } from './responses.js';

/** It is not empty, so the field keeps its place in the JSON. */
const PLACEHOLDER = new Uint8Array(1);

interface Data {
  readonly owner: Record<string, unknown>;
  readonly bytes: Uint8Array;
  /** Of the owner in the JSON. */
  readonly path: readonly string[];
}

/** The library builds Base64 a character at a time, which takes 40 times the data's size. So Node encodes the data of messages. */
export function responseJson(type: DescMessage, response: Message): JsonValue {
  const found = [...findData(response, [])];
  for (const { owner } of found) owner['data'] = PLACEHOLDER;
  const json = toJson(type, response, { registry: DETAIL_TYPES });
  for (const { owner, bytes, path } of found) {
    owner['data'] = bytes;
    let part = json as Record<string, unknown>;
    for (const name of path) part = part[name] as Record<string, unknown>;
    part['data'] = bufferOf(bytes).toString('base64');
  }
  return json;
}

function* findData(value: unknown, path: readonly string[]): Generator<Data> {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return;
  if (
    isObject(value) &&
    value['data'] instanceof Uint8Array &&
    value['$typeName'] === 'google.pubsub.v1.PubsubMessage'
  ) {
    if (value['data'].length > 0) yield { owner: value, bytes: value['data'], path };
  } else if (isObject(value) && typeof value['case'] === 'string') {
    // In JSON, the member of a oneof stands in the place of its group.
    yield* findData(value['value'], [...path.slice(0, -1), value['case']]);
  } else for (const [name, one] of Object.entries(value)) yield* findData(one, [...path, name]);
}
