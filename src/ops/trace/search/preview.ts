import type { DecodedBody } from '../../messages/decode/decode-body.js';
import type { Preview } from './question.js';

const PREVIEW_LENGTH_MAX = 200;
/** A match that begins later than this is moved to the front, where a table's column still shows it. */
const MATCH_OFFSET_MAX = 40;
/** How much of the text before such a match is shown. */
const LEAD_LENGTH = 20;
/** The match is looked for in this much of a body. */
const READ_BYTES_MAX = 256 * 1024;

/** One line of a decoded body: its beginning, or the part around `wanted`. `bytes` is the size of the whole body. */
export function previewOf({ body, layers }: DecodedBody, bytes: number, wanted = ''): Preview {
  const line = body.toString('utf8', 0, READ_BYTES_MAX).replaceAll(/\s+/g, ' ').trim();
  const matchAt = line.toLowerCase().indexOf(wanted.toLowerCase());
  const start = matchAt > MATCH_OFFSET_MAX ? matchAt - LEAD_LENGTH : 0;
  const end = start + PREVIEW_LENGTH_MAX;
  // The copy lets go of the long text, and replaces half a surrogate pair.
  const part = Buffer.from(line.slice(start, end)).toString();
  const encodings = layers.length === 0 ? undefined : layers.map(({ encoding }) => encoding);
  return { encodings, text: `${start > 0 ? '…' : ''}${part}${end < line.length ? '…' : ''}`, bytes };
}
