import { readBodyObject } from '../../../base/body-json.ts';
import { keepingNumbers, stringifyMember } from '../../../base/exact-json.ts';
import type { Tags } from '../../../core/message.ts';

/** The metadata of a message from AMQP is a JSON object with only its headers. */
const ENVELOPE_START = '{"amqp_headers":{';

type Header = readonly [name: string, value: string];

/** The headers in a message's metadata, with JSON for a value that is not text. Undefined for other metadata. */
export function headersInMetadata(metadata: string): readonly Header[] | undefined {
  if (!metadata.startsWith(ENVELOPE_START)) return undefined;
  const envelope = keepingNumbers(readBodyObject(metadata), metadata);
  const [headers, ...others] = Object.values(envelope ?? {});
  if (typeof headers !== 'object' || headers === null || others.length > 0) return undefined;
  try {
    return Object.entries(headers).map(([name, value]) => [
      name,
      typeof value === 'string' ? value : stringifyMember(headers, name),
    ]);
  } catch {
    // A value is nested too deeply to be written again.
    return undefined;
  }
}

/** A message's tags, followed by the headers in its metadata that fit. `count` is the number of entries so far. */
export function tagsWithHeaders(
  { tags, metadata = '' }: { readonly tags: Tags; readonly metadata?: string },
  fits: (header: Header, count: number) => boolean = () => true,
): Tags {
  const headers = headersInMetadata(metadata) ?? [];
  if (headers.length === 0) return tags;
  const all = new Map(tags);
  for (const header of headers) if (!all.has(header[0]) && fits(header, all.size)) all.set(...header);
  return all;
}
