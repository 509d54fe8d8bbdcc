import * as v from 'valibot';
import type { BodyDecoder } from '../../../connectors/kit/decoding/body-decoder.ts';
import { oneOf } from '../../../input/schemas/shapes.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { StoredMessage, Tags } from '../../../core/message.ts';
import { DECODING_LIMITS } from '../../messages/decode/decode-body.ts';
import { decodeAll, decodedJson, LISTED_BODY_BYTES_MAX } from '../../messages/decode/decoded-json.ts';
import { runWaiting } from '../../messages/decode/waiting-steps.ts';
import type { ResourceSource } from '../resources/resources.ts';
import type { Json } from '../responses/json.ts';

/** A live event is decoded while it is being published, so only its beginning is. */
const LIVE_BYTES_MAX = 64 * 1024;

type Stored = Pick<StoredMessage, 'body' | 'tags'>;
type Decoded = Json<'DecodedBody'> | undefined;

/** The query parameter of the routes whose messages programs save as they are, and which therefore decode only on request. */
export const DECODE_QUERY = { decode: v.optional(oneOf(['true', 'false']), 'false') };

/** The connectors' decoders, or undefined if the request did not ask for decoding. */
export async function requestedDecoders(
  source: ResourceSource | undefined,
  client: Client,
  decode: 'true' | 'false',
): Promise<readonly BodyDecoder[] | undefined> {
  return decode === 'true' ? ((await source?.open())?.decodersFor(client) ?? []) : undefined;
}

/** The `decoded` field of each message. The messages of one response share the size that one message may have. */
export async function decodeStored(
  messages: readonly { readonly message: Stored }[],
  decoders: readonly BodyDecoder[] | undefined,
): Promise<readonly Decoded[]> {
  if (decoders === undefined) return [];
  const share = Math.floor(DECODING_LIMITS.outputBytesMax / messages.length);
  // The journal may reuse the memory of a body while the decoding pauses.
  const contents = messages.map(({ message: { body, tags } }) => ({
    body: Buffer.from(body),
    attributes: attributesOf(tags, decoders),
  }));
  return decodeAll(contents, decoders, Math.max(share, LISTED_BODY_BYTES_MAX));
}

/** It returns a promise only if a schema has to be loaded. */
export function decodeLive(
  { body, tags }: Stored,
  decoders: readonly BodyDecoder[] | undefined,
): Decoded | Promise<Decoded> {
  if (decoders === undefined) return undefined;
  const steps = decodedJson({ body, attributes: attributesOf(tags, decoders) }, decoders, LIVE_BYTES_MAX);
  const first = steps.next();
  return first.done === true ? first.value : Promise.resolve(first.value).then(() => runWaiting(steps));
}

function attributesOf(tags: Tags, decoders: readonly BodyDecoder[]): Tags {
  return decoders.reduce((all, { withAttributes }) => withAttributes?.(all) ?? all, tags);
}
