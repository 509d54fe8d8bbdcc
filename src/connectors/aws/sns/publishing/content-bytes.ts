import { isPlainJson } from '../../wire/json-text.js';
import type { Content } from './publication.js';

/** The text of a message in UTF-8. */
export interface ContentBytes {
  readonly bytes: Buffer;
  /** JSON takes it as it is. */
  readonly plain: boolean;
}

let last: (ContentBytes & { readonly content: Content }) | undefined;

/** Made once for all subscriptions of a message, whose copies are made one after the other. */
export function contentBytes(content: Content): ContentBytes {
  if (last?.content !== content) {
    const bytes = Buffer.from(content.text, 'utf8');
    last = { content, bytes, plain: isPlainJson(bytes) };
  }
  return last;
}
