import { StringDecoder } from 'node:string_decoder';
import * as v from 'valibot';
import type { Steps } from '../../base/slices.ts';
import { bufferOf } from '../../base/bytes.ts';
import { parseExactJson, stringifyExactJson } from '../../base/exact-json.ts';
import { ESCAPE_LENGTH_MAX, withoutJsonEscapes } from '../../base/json-escapes.ts';
import { textFinder } from '../../base/text-search.ts';
import type { BodyDecoder, EncodedBody } from '../../connectors/kit/decoding/body-decoder.ts';
import type { ShownMessage } from '../../connectors/kit/resources/message-format.ts';
import { structure, tableOf } from '../../input/schemas/shapes.ts';
import { BrokerError } from '../../core/errors.ts';
import { decodeBody, isPartlyDecoded, type DecodedBody, type DecodedKey } from './decode/decode-body.ts';
import { keyValue } from './decode/key-values.ts';
import type { WaitingSteps } from './decode/waiting-steps.ts';
import { findJsonValue, isJsonString } from '../../base/json-scan.ts';

/** Longest search text, field path or value. */
const TEXT_LENGTH_MAX = 1024 * 1024;
/** Most field conditions, each of which reads the body once. */
const FIELDS_MAX = 100;
/** A body is decoded and searched in pieces of at least this size. */
const PIECE_BYTES = 256 * 1024;
/** An object or an array is compared with a field's value only up to this size, because it has to be parsed in one go. */
const COMPARED_BYTES_MAX = 128 * 1024;

const boundedText = v.pipe(v.string(), v.maxLength(TEXT_LENGTH_MAX));

export const filterShape = structure({
  text: v.optional(boundedText),
  fields: v.optional(tableOf(boundedText), {}),
  attributes: v.optional(tableOf(v.string()), {}),
});

export type Filter = v.InferOutput<typeof filterShape>;

/** A message as it is stored, or one of its decoded layers. */
type View = EncodedBody & { readonly isGuess?: boolean; readonly decodedKey?: DecodedKey | undefined };

type Test = (view: View, message: ShownMessage) => Steps<boolean>;

/**
 * A message matches when all parts of the filter do. Each part may match the stored message or any of its decoded layers, or its decoded key.
 * A part takes linear time, and can be paused every few milliseconds. `onCut` is called for a message that might have matched if
 * all of it had been decoded.
 */
export function matcherOf(
  { text = '', fields, attributes }: Filter,
  decoders: readonly BodyDecoder[] = [],
  onCut?: (reason: string | undefined) => void,
): (message: ShownMessage & Pick<EncodedBody, 'key'>) => WaitingSteps<boolean> {
  const paths = Object.keys(fields);
  if (paths.length > FIELDS_MAX || paths.join('').length > TEXT_LENGTH_MAX)
    throw new BrokerError(
      'invalid-argument',
      `filter.fields: may have ${FIELDS_MAX} paths with ${TEXT_LENGTH_MAX} characters in all`,
    );
  const tests = [
    ...(Object.keys(attributes).length === 0 ? [] : [attributesTest(Object.entries(attributes))]),
    ...(text === '' ? [] : [textTest(text)]),
    ...Object.entries(fields).map(([path, value]) => fieldTest(path, value)),
  ];
  return function* matches(message) {
    const stored = {
      body: bufferOf(message.body),
      attributes: message.attributes,
      key: message.key,
      details: message.details,
    };
    let decoded: DecodedBody | undefined;
    for (const test of tests) {
      if (yield* test(stored, message)) continue;
      decoded ??= yield* decodeBody(stored, decoders);
      if (yield* matchesLayer(decoded, test, message)) continue;
      if (isPartlyDecoded(decoded))
        onCut?.((decoded.schemaProblem ?? decoded.keyProblem)?.problem ?? decoded.notes.at(-1));
      return false;
    }
    return true;
  };
}

function* matchesLayer(
  { layers, isGuess, attributes, decodedKey }: DecodedBody,
  test: Test,
  message: ShownMessage,
): Steps<boolean> {
  if (decodedKey !== undefined && (yield* test({ body: Buffer.alloc(0), attributes, decodedKey }, message)))
    return true;
  for (const layer of layers)
    if (yield* test({ ...layer, isGuess: isGuess && layer === layers.at(-1) }, message)) return true;
  return false;
}

/** A name that no attribute has stands for the property of that name. */
function attributesTest(wanted: readonly (readonly [string, string])[]): Test {
  return function* hasAttributes({ attributes, decodedKey }, { properties, groupId, routingKey }) {
    yield;
    const others = new Map(Object.entries({ ...properties, groupId, routingKey }));
    return wanted.every(
      ([name, value]) =>
        (attributes.get(name) ?? others.get(name)) === value || keyValue(name, decodedKey) === value,
    );
  };
}

function textTest(text: string): Test {
  const needle = foldCase(text);
  const find = textFinder(needle);
  // Python, PHP, Go and .NET escape ordinary characters in their JSON, each in its own way.
  const has = (part: string): boolean =>
    find(foldCase(part)) >= 0 || (part.includes('\\') && find(foldCase(withoutJsonEscapes(part))) >= 0);
  // Pieces overlap by the escaped needle's length. They are at least as long, so that the overlap at most doubles the work.
  const overlapLength = needle.length * ESCAPE_LENGTH_MAX;
  const pieceBytes = Math.max(PIECE_BYTES, overlapLength);
  function* isIn(bytes: Buffer): Steps<boolean> {
    const decoder = new StringDecoder();
    let overlap = '';
    for (let at = 0; at < bytes.length; at += pieceBytes) {
      yield;
      const piece = bytes.subarray(at, at + pieceBytes);
      const window = overlap + (at + pieceBytes < bytes.length ? decoder.write(piece) : decoder.end(piece));
      if (has(window)) return true;
      overlap = window.slice(-overlapLength);
    }
    return false;
  }
  return function* hasText(
    { body, attributes, isGuess, decodedKey },
    { messageId, groupId, searchTexts = [] },
  ) {
    // A guess adds field numbers and digits that the sender never wrote, and `discard` deletes what matches.
    if (isGuess === true) return false;
    for (const one of [messageId, groupId, decodedKey?.text, ...searchTexts, ...attributes.values()]) {
      if (one === undefined) continue;
      yield;
      if (one.length > PIECE_BYTES ? yield* isIn(Buffer.from(one)) : has(one)) return true;
    }
    return yield* isIn(body);
  };
}

/** `toLowerCase` picks the final sigma by its context, which a piece or a search text may lack. */
function foldCase(text: string): string {
  return text.toLowerCase().replaceAll('ς', 'σ');
}

function fieldTest(path: string, wanted: string): Test {
  const steps = path
    .replace(/^\$\.?/, '')
    .replaceAll(/\[(\d+)\]/g, '.$1')
    .split('.')
    .filter(Boolean);
  const number = wanted.trim() === '' ? NaN : Number(wanted);
  const arraySteps = steps.at(-1) === 'length' ? steps.slice(0, -1) : undefined;
  return function* hasField({ body }) {
    yield;
    const value = yield* valueAt(body, steps);
    if (value !== undefined) return isValue(value, wanted, number);
    const array = arraySteps && (yield* findJsonValue(body, arraySteps));
    return (
      array !== undefined &&
      body.toString('latin1', array.start, array.start + 1) === '[' &&
      array.items === number
    );
  };
}

function isValue(value: Buffer, wanted: string, number: number): boolean {
  if (value.toString('latin1', 0, 1) === '"') return isJsonString(value, wanted);
  if (value.length > COMPARED_BYTES_MAX) return false;
  const found = parseExactJson(value.toString());
  // `19.90` in a body has become 19.9.
  return typeof found === 'number' ? found === number : stringifyExactJson(found) === wanted;
}

function* valueAt(json: Buffer, steps: readonly string[]): Steps<Buffer | undefined> {
  const span = yield* findJsonValue(json, steps);
  return span && json.subarray(span.start, span.end);
}
