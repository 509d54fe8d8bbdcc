import { isPlainJson } from '../../wire/json-text.ts';
import type { Content } from './publication.ts';
import { isLegalText } from '../../wire/text.ts';

/** The text of a message in UTF-8. */
export interface ContentBytes {
  readonly bytes: Buffer;
  /** The text needs no escaping in JSON. */
  readonly plain: boolean;
  /** Whether SQS allows all of its characters. Undefined until `isLegalForSqs` has been asked. */
  isLegal?: boolean;
}

let last: (ContentBytes & { readonly content: Content }) | undefined;

/** Caches the last message's bytes, because its copies for all subscriptions are built in a row. */
export function contentBytes(content: Content): ContentBytes {
  if (last?.content !== content) {
    const bytes = Buffer.from(content.text, 'utf8');
    last = { content, bytes, plain: isPlainJson(bytes) };
  }
  return last;
}

export function isLegalForSqs(content: Content): boolean {
  const known = contentBytes(content);
  return (known.isLegal ??= known.plain || isLegalText(content.text, known.bytes.length));
}
