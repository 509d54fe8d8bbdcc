/* A body of 100 MiB would take a second and several copies to become JSON. So a long body is encoded piece by piece, as its client reads it. */
import { isUtf8 } from 'node:buffer';
import { StringDecoder } from 'node:string_decoder';
import { SystemIds } from '../../base/ids.ts';
import { nextTurn } from '../../base/turn.ts';
import type { Json } from '../api/responses/json.ts';

/** A longer body is encoded in pieces of this size. It is a multiple of three, so that their Base64 needs no padding. */
export const BODY_PIECE_BYTES = 768 * 1024;

/** Stands for a string in a value that is going to be serialized. */
class LongBody {
  /** Set while `serializeInPieces` runs. */
  static onFound: ((body: LongBody) => string) | undefined;
  readonly #bytes: Buffer;
  readonly #encoding: 'utf8' | 'base64';

  constructor(bytes: Buffer, encoding: 'utf8' | 'base64') {
    this.#bytes = bytes;
    this.#encoding = encoding;
  }

  toJSON(): string {
    return LongBody.onFound?.(this) ?? this.#bytes.toString(this.#encoding);
  }

  /** The content of its JSON string. */
  *pieces(): Generator<string> {
    const decoder = new StringDecoder(this.#encoding);
    for (let at = 0; at < this.#bytes.length; at += BODY_PIECE_BYTES)
      yield JSON.stringify(decoder.write(this.#bytes.subarray(at, at + BODY_PIECE_BYTES))).slice(1, -1);
    yield decoder.end();
  }
}

/** A whole body as text, or in Base64 if it is not UTF-8. Use the result only to serialize it. */
export function wholeBodyJson(bytes: Uint8Array): Pick<Json<'Message'>, 'body' | 'bodyEncoding' | 'bytes'> {
  const buffer = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const encoding = isUtf8(buffer) ? 'utf8' : 'base64';
  return {
    body:
      buffer.length > BODY_PIECE_BYTES
        ? (new LongBody(buffer, encoding) as unknown as string)
        : buffer.toString(encoding),
    bodyEncoding: encoding === 'utf8' ? 'text' : 'base64',
    bytes: buffer.length,
  };
}

/** Like `JSON.stringify`. If the value has long bodies, it returns the text in pieces, one in each turn. */
export function serializeInPieces(value: unknown): string | AsyncIterable<string> {
  const bodies: LongBody[] = [];
  let placeholder: string | undefined;
  LongBody.onFound = (body) => {
    bodies.push(body);
    return (placeholder ??= new SystemIds().uuid());
  };
  try {
    const text = JSON.stringify(value);
    return placeholder === undefined ? text : interleave(text.split(placeholder), bodies);
  } finally {
    LongBody.onFound = undefined;
  }
}

async function* interleave(texts: readonly string[], bodies: readonly LongBody[]): AsyncGenerator<string> {
  for (const [i, text] of texts.entries()) {
    yield text;
    for (const piece of bodies[i]?.pieces() ?? []) {
      yield piece;
      await nextTurn();
    }
  }
}
