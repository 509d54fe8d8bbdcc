import { isUtf8 } from 'node:buffer';
import type { BodyDecoder } from '../../../connectors/kit/decoding/body-decoder.ts';
import type { Json } from '../../api/responses/json.ts';
import { decodeBody, DECODING_LIMITS, type DecodedLayer, type EncodedMessage } from './decode-body.ts';
import { runWaiting, type WaitingSteps } from './waiting-steps.ts';

/** A body in a list is cut to this size. */
export const LISTED_BODY_BYTES_MAX = 4096;
/** What a body in a list may expand to. It is more than the list shows, because a layer that is cut hides the layers inside it. */
const PREVIEW_BYTES_MAX = 256 * 1024;

type DecodedJson = Json<'DecodedBody'>;

/** The first `bytesMax` bytes of a body as text, or in base64 if it is not UTF-8. */
export function bodyJson(
  bytes: Uint8Array,
  bytesMax: number,
): Pick<Json<'Message'>, 'body' | 'bodyEncoding' | 'bytes' | 'truncated'> {
  const body = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const isText = isUtf8(body);
  let end = Math.min(body.length, bytesMax);
  while (isText && isContinuationByte(body[end])) end--;
  return {
    body: body.toString(isText ? 'utf8' : 'base64', 0, end),
    bodyEncoding: isText ? 'text' : 'base64',
    bytes: body.length,
    truncated: end < body.length || undefined,
  };
}

function isContinuationByte(byte = 0): boolean {
  return (byte & 0xc0) === 0x80;
}

/** The `decoded` field of a message, with at most `shownBytesMax` of its body. Undefined if neither body nor key needs decoding. */
export function* decodedJson(
  content: EncodedMessage,
  decoders: readonly BodyDecoder[],
  shownBytesMax: number,
): WaitingSteps<DecodedJson | undefined> {
  const bytesMax = Math.min(Math.max(shownBytesMax, PREVIEW_BYTES_MAX), DECODING_LIMITS.outputBytesMax);
  const decoded = yield* decodeBody(content, decoders, bytesMax);
  const { body, attributes, layers, isCut, isGuess, decodedKey, keyProblem } = decoded;
  const notes = keyProblem === undefined ? decoded.notes : [...decoded.notes, keyProblem.problem];
  const key = decodedKey && { encoding: decodedKey.encoding, text: decodedKey.text };
  if (layers.length === 0)
    return notes.length === 0 && key === undefined ? undefined : { encodings: [], key, notes };
  const { bytes: _bytes, truncated, ...shown } = bodyJson(body, shownBytesMax);
  const added = [...attributes].filter(([name, value]) => content.attributes.get(name) !== value);
  return {
    encodings: layers.map(({ encoding }) => encoding),
    ...shown,
    truncated: isCut || truncated,
    guessed: isGuess || undefined,
    attributes: added.length === 0 ? undefined : Object.fromEntries(added),
    key,
    notes,
    ...(shownBytesMax > LISTED_BODY_BYTES_MAX && schemaJson(layers, shownBytesMax)),
  };
}

/** What a schema says about a body. Lists leave it out, because it may decode the body a second time. */
function schemaJson(
  layers: readonly DecodedLayer[],
  shownBytesMax: number,
): Pick<DecodedJson, 'recordType' | 'schema' | 'exactBody'> {
  const exact = layers.at(-1)?.exact?.();
  const isWhole =
    exact !== undefined &&
    !('problem' in exact) &&
    exact.cutReason === undefined &&
    exact.body.length <= shownBytesMax;
  return {
    recordType: layers.at(-1)?.recordType,
    schema: layers.findLast(({ schema }) => schema !== undefined)?.schema?.(),
    exactBody: isWhole ? exact.body.toString() : undefined,
  };
}

/** The `decoded` field of each message in a list. Other work runs between the messages. */
export function decodeAll(
  contents: readonly EncodedMessage[],
  decoders: readonly BodyDecoder[],
  shownBytesMax: number,
): Promise<readonly (DecodedJson | undefined)[]> {
  function* decodeEach(): WaitingSteps<(DecodedJson | undefined)[]> {
    const all = [];
    for (const content of contents) {
      all.push(yield* decodedJson(content, decoders, shownBytesMax));
      yield;
    }
    return all;
  }
  return runWaiting(decodeEach());
}
