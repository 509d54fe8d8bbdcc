import { tryParseJson } from '../../../base/json.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import type { Tags } from '../../../core/message.ts';
import type { ContentDetails } from '../../../core/ports/observer.ts';

/** A body with the attributes that describe it. */
export interface EncodedBody {
  readonly body: Buffer;
  readonly attributes: Tags;
  /** The key of a record, if it is not among the attributes. */
  readonly key?: Uint8Array | undefined;
  /** Where `attributes` cannot hold binary values, its `otherValues` have them in Base64. */
  readonly details?: ContentDetails | undefined;
}

/** The result of removing one encoding. */
export interface DecodedStep {
  /** The name of the encoding that people see, such as `gzip`. */
  readonly encoding: string;
  readonly body: Buffer;
  /** Replaces the attributes. Absent: they stay. */
  readonly attributes?: Tags;
  /** The body is JSON that the decoder wrote, so it has no further encoding. */
  readonly isFinal?: boolean;
  /** Nothing but the bytes says that the body has this encoding. */
  readonly isGuess?: boolean;
  /** Present when the body is only the beginning: a sentence that says why. */
  readonly cutReason?: string | undefined;
  /** The full name of the value's type in its schema. */
  readonly recordType?: string | undefined;
  /** Present if the format's standard JSON may differ from `body`. It decodes the same bytes again. */
  readonly standard?: (() => DecodedStep | DecodingProblem) | undefined;
  /** Present if encoding `body` may give another value, such as another branch of a union. Its JSON does not. */
  readonly exact?: (() => DecodedStep | DecodingProblem) | undefined;
  /** Present if a registry's schema was used. */
  readonly schema?: (() => UsedSchema) | undefined;
}

export interface UsedSchema {
  /** A number or a GUID. */
  readonly id: string;
  /** Those that the client may see. */
  readonly versions: readonly { readonly subject: string; readonly version: number }[];
}

/** A sentence that says why a body which claims an encoding could not be decoded. */
export interface DecodingProblem {
  readonly problem: string;
  /**
   * Set if the message names a registry's schema, so that its consumers may well read what the broker could not. With `missing`, the
   * broker's own registry does not have the schema, and no other one is configured.
   */
  readonly schemaFailure?: 'missing' | 'unavailable' | 'invalid';
}

/** Undefined: the body does not have the decoder's encoding. */
export type DecoderResult = DecodedStep | DecodingProblem | undefined;

/** It returns a promise only while it has to load a schema. That promise never rejects, and `content` may be reused meanwhile. */
type Decode = (content: EncodedBody, bytesMax: number) => DecoderResult | Promise<DecoderResult>;

/**
 * Removes one encoding from a body, or returns undefined if the body does not have it. It is offered the messages of all protocols,
 * because aliases and dead letters take a message anywhere, so it must recognize its own by their body and attributes. Its work must
 * be linear in the body's size, and it must not expand the body beyond `bytesMax`.
 */
export interface BodyDecoder extends Decode {
  /** Decodes the message's key to JSON. */
  readonly decodeKey?: Decode;
  /** Adds the attributes that its connector stores under other names to the tags of a stored message, for all decoders to see. */
  readonly withAttributes?: (tags: Tags) => Tags;
  /** The same decoder, with only the schemas that a client may read. A sender can name any schema, and decoding would show its fields. */
  readonly forClient?: (client: Client) => BodyDecoder;
}

/** A decoded key as text: the JSON, but a string without its quotes. */
export function formatKey(json: Buffer): string {
  const text = json.toString();
  const value = text.startsWith('"') ? tryParseJson(text) : undefined;
  return typeof value === 'string' ? value : text;
}
