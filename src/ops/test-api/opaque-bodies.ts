import { isUtf8 } from 'node:buffer';
import { brotliDecompressSync, inflateRawSync } from 'node:zlib';
import { isTable } from '../../input/schemas/read.ts';
import type { DecodedBody } from '../messages/decode/decode-body.ts';
import type { MessageQuery } from './requests.ts';
import { boundedJsonOf } from './message-view.ts';

// eslint-disable-next-line no-control-regex -- control characters are what tells binary data from text
const NOT_IN_TEXT = /[\x00-\x08\x0e-\x1a]/;
const SAMPLE_BYTES = 4096;
/** The first bytes, in hex, of gzip, zlib, Zstandard, LZ4, Snappy, bzip2, xz and ZIP. */
const COMPRESSED = /^(?:1f8b|78(?:01|5e|9c|da)|28b52ffd|04224d18|ff060000|82534e41|425a68|fd377a58|504b0304)/;

/** A body that expands to more than this is compressed, so the attempt ends there. */
const PROBE_BYTES_MAX = 64 * 1024;

/** Which conditions could hold for what a consumer makes of a body, although they do not for what the broker has decoded. */
export function opaqueTo(
  { body: wantedBody }: Pick<MessageQuery, 'body'>,
  { body, isGuess, notes, schemaProblem }: DecodedBody,
): { readonly body: boolean; readonly text: boolean } {
  // Numbers and the symbols of enums are not in the bytes as text.
  if (schemaProblem !== undefined && schemaProblem.schemaFailure !== 'missing')
    return { body: wantedBody !== null, text: true };
  // Binary data may hold any text: compressed, encrypted, or in another character set.
  const text = schemaProblem !== undefined || isBinaryData(body) || isWrappedInBase64(body);
  const isByFieldNumber = isTable(wantedBody) && Object.keys(wantedBody).every((key) => /^\d+$/.test(key));
  const hasFailed = !isGuess && notes.length > 0;
  // A string stands for the whole body, so any other text simply differs from it. Null stands for a tombstone.
  if (typeof wantedBody === 'string') return { text, body: text || hasFailed };
  return {
    text,
    body: wantedBody !== null && (isGuess ? !isByFieldNumber : hasFailed || text || isLaxJson(body)),
  };
}

function isBinaryData(bytes: Buffer): boolean {
  return !isUtf8(bytes) || NOT_IN_TEXT.test(bytes.toString('latin1', 0, SAMPLE_BYTES));
}

/** Raw deflate and Brotli have no signature, so they are tried. */
function isCompressed(bytes: Buffer): boolean {
  if (COMPRESSED.test(bytes.toString('hex', 0, 4))) return true;
  return [inflateRawSync, brotliDecompressSync].some((expand) => {
    try {
      return expand(bytes, { maxOutputLength: PROBE_BYTES_MAX }).length > 0;
    } catch (error) {
      return error instanceof RangeError;
    }
  });
}

/** Many words and ids are valid Base64, so it counts only around JSON or compressed data. */
function isWrappedInBase64(bytes: Buffer): boolean {
  if (bytes.length % 4 !== 0 || !/^[A-Za-z\d+/]{8,}=*$/.test(bytes.toString('latin1', 0, SAMPLE_BYTES)))
    return false;
  const inner = Buffer.from(bytes.toString('latin1'), 'base64');
  return isBinaryData(inner) ? isCompressed(inner) : /^[[{]/.test(inner.toString('latin1', 0, 1));
}

/** Python writes `NaN` and `Infinity` into JSON. */
function isLaxJson(bytes: Buffer): boolean {
  if (!/^[[{]/.test(bytes.toString('latin1', 0, 1)) || !(bytes.includes('NaN') || bytes.includes('Infinity')))
    return false;
  return boundedJsonOf(bytes.toString()) === undefined;
}
