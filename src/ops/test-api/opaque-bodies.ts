import { isUtf8 } from 'node:buffer';
import { isTable } from '../../input/schemas/read.js';
import type { DecodedBody } from '../messages/decode/decode-body.js';
import { attributeValues } from '../trace/attribute-values.js';
import type { KeptContent } from '../trace/store.js';

// eslint-disable-next-line no-control-regex -- control characters are what tells binary data from text
const NOT_IN_TEXT = /[\x00-\x08\x0e-\x1a]/;
const SAMPLE_BYTES = 4096;
/** The first bytes, in hex, of gzip, zlib, Zstandard, LZ4, Snappy, bzip2, xz and ZIP. */
const COMPRESSED = /^(?:1f8b|78(?:01|5e|9c|da)|28b52ffd|04224d18|ff060000|82534e41|425a68|fd377a58|504b0304)/;

/** Which conditions could hold for what a consumer makes of a body, although they do not for what the broker has decoded. */
export function opaqueTo(
  wantedBody: unknown,
  { body, isGuess, layers, notes }: DecodedBody,
  content: KeptContent,
): { readonly body: boolean; readonly text: boolean } {
  const isBinary = !isUtf8(body) || NOT_IN_TEXT.test(body.toString('latin1', 0, SAMPLE_BYTES));
  const hasEncoding =
    layers.length === 0 &&
    attributeValues('content-encoding', content, '').some(
      (name) => !/^(?:utf-?8|identity|binary)$/i.test(name),
    );
  const text = isBinary && (hasEncoding || COMPRESSED.test(body.toString('hex', 0, 4)));
  const isByFieldNumber = isTable(wantedBody) && Object.keys(wantedBody).every((key) => /^\d+$/.test(key));
  const hasFailed = !isGuess && notes.length > 0;
  // A string stands for the whole body, so bytes that claim no encoding simply differ from it. Null stands for a tombstone.
  if (typeof wantedBody === 'string') return { text, body: text || hasFailed };
  return { text, body: wantedBody !== null && (isGuess ? !isByFieldNumber : isBinary || hasFailed) };
}
