import type { BrowsedMessage, BrowsePage, Replacement } from '../../core/browse-types.ts';
import { readPeeked, writePeeked } from './answer-codec.ts';
import type { Attachment } from './attachment.ts';
import { readValue, writeValue, type NamesOut } from './values.ts';
import type { ByteReader, ByteWriter } from '../../base/bytes.ts';

/** A replacement as plain data, with bytes in base64. */
export interface PlainReplacement extends Omit<Replacement, 'body' | 'tags' | 'origin'> {
  readonly body: string;
  readonly tags: readonly (readonly [string, string])[];
  readonly origin: { readonly protocol: string; readonly bytes: string } | undefined;
}

/** The fields of a page that a peek's answer does not carry. */
interface PageDetails extends Omit<BrowsePage, 'messages'> {
  readonly messages: readonly Pick<BrowsedMessage, 'state' | 'attempt'>[];
}

export function writePage(w: ByteWriter, page: BrowsePage, names: NamesOut): void {
  writeValue(w, { ...page, messages: page.messages.map(({ state, attempt }) => ({ state, attempt })) });
  writePeeked(w, page.messages, names);
}

export function readPage(r: ByteReader, attachment: Attachment): BrowsePage {
  const details = readValue(r) as PageDetails;
  const messages = readPeeked(r, attachment).map(
    (one, i) => ({ ...one, ...details.messages[i] }) as BrowsedMessage,
  );
  return { ...details, messages };
}

export function plainReplacement({ body, tags, origin, ...rest }: Replacement): PlainReplacement {
  const base64 = (bytes: Uint8Array): string => Buffer.from(bytes).toString('base64');
  return {
    ...rest,
    body: base64(body),
    tags: [...(tags ?? [])],
    origin: origin && { ...origin, bytes: base64(origin.bytes) },
  };
}

export function replacementOf({ body, tags, origin, ...rest }: PlainReplacement): Replacement {
  return {
    ...rest,
    body: Buffer.from(body, 'base64'),
    tags: new Map(tags),
    origin: origin && { ...origin, bytes: Buffer.from(origin.bytes, 'base64') },
  };
}
