import { fieldsOf, responses } from '../client/response-fields.ts';
import type { Json } from '../../../ops/api/responses/json.ts';
import { oneLine } from '../../../base/terminal-text.ts';

export const decodedField = fieldsOf(responses.Message, 'decoded');

/** A body on one line, for people. A decoded one follows the names of its encodings, as in `[gzip] {"order":7}`. */
export function readableBody(
  { body, decoded }: Pick<Json<'Message'>, 'body' | 'decoded'>,
  max?: number,
): string {
  if (decoded?.body === undefined) return oneLine(body, max);
  const encodings = decoded.encodings.join(', ') + (decoded.guessed === true ? ', guessed' : '');
  return `[${oneLine(encodings, Infinity)}] ${oneLine(decoded.body + (decoded.truncated === true ? '…' : ''), max)}`;
}
