import {
  type BodyDecoder,
  type DecoderResult,
  type EncodedBody,
  type UsedSchema,
} from '../../../kit/decoding/body-decoder.ts';
import { problemOf } from '../../../kit/schemas/schema-error.ts';
import { JSON_ENCODING, looksLikeJson, type Codec } from './codec.ts';
import type { NoCodec } from './codecs.ts';
import { PREFIX_BYTES, readFrame, type Frame, type Part, type SchemaId } from './frame.ts';

/** Few registries have higher ids, so data with an unknown one is more likely something else, such as UTF-16. */
const LIKELY_ID_MAX = 2 ** 24 - 1;
/** The size of a key that Kafka's `LongSerializer` wrote, which often begins as a prefix does. */
export const LONG_BYTES = 8;

/** Never rejects. */
export type FindCodec = (id: SchemaId) => Codec | NoCodec | Promise<Codec | NoCodec>;

type FindVersions = (id: SchemaId) => UsedSchema['versions'];

/** Decodes the keys and values that name a schema, wherever their message has gone. */
export class RecordDecoder {
  readonly bodyDecoder: BodyDecoder = Object.assign(
    (content: EncodedBody, bytesMax: number) => this.decode('value', content, bytesMax),
    { decodeKey: (content: EncodedBody, bytesMax: number) => this.decode('key', content, bytesMax) },
  );
  readonly #codecOf: FindCodec;
  readonly #versionsOf: FindVersions;
  readonly #isExternal: boolean;

  constructor(codecOf: FindCodec, versionsOf: FindVersions, isExternal: boolean) {
    this.#codecOf = codecOf;
    this.#versionsOf = versionsOf;
    this.#isExternal = isExternal;
  }

  decode(part: Part, content: EncodedBody, bytesMax: number): DecoderResult | Promise<DecoderResult> {
    const frame = readFrame(part, content);
    if (frame === undefined) return undefined;
    // Such a key counts as having a schema only beside a value whose schema is missing too.
    const mayBeLong =
      part === 'key' &&
      frame.headerRest === undefined &&
      frame.payload.length === LONG_BYTES - PREFIX_BYTES &&
      readFrame('value', content) === undefined;
    const finish = (codec: Codec | NoCodec, data: Frame): DecoderResult => {
      const result =
        'failure' in codec ? this.#withoutCodec(part, data, codec) : decodeWith(codec, part, data, bytesMax);
      const isFailure = result !== undefined && 'problem' in result;
      const isDown = 'failure' in codec && codec.failure === 'unavailable';
      if (mayBeLong && isFailure && !isDown) return undefined;
      if (result === undefined || isFailure || 'failure' in codec) return result;
      const { id } = data;
      return { ...result, schema: () => ({ id: String(id), versions: this.#versionsOf(id) }) };
    };
    const codec = this.#codecOf(frame.id);
    if (!(codec instanceof Promise)) return finish(codec, frame);
    const copy = { ...frame, payload: Buffer.from(frame.payload) };
    return codec.then((loaded) => finish(loaded, copy));
  }

  #withoutCodec(part: Part, { id, payload, headerRest }: Frame, { failure, reason }: NoCodec): DecoderResult {
    const problem = `The ${part} names Schema Registry's schema ${id}, which ${reason}.`;
    if (failure === 'unavailable') return { problem, schemaFailure: failure };
    const isPrefix = headerRest === undefined;
    if (failure === 'missing' && isPrefix && (Number(id) > LIKELY_ID_MAX || payload.length === 0))
      return undefined;
    if (looksLikeJson(payload)) return isPrefix ? { encoding: JSON_ENCODING, body: payload } : undefined;
    if (failure === 'invalid') return { problem, schemaFailure: failure };
    if (this.#isExternal)
      return {
        problem: `${problem} The broker may also lack the right to read it.`,
        schemaFailure: 'invalid',
      };
    const hint = 'If you use another registry, set CONNECTORS_KAFKA_EXTERNAL_SCHEMA_REGISTRY_URL.';
    return { problem: `${problem} ${hint}`, schemaFailure: failure };
  }
}

function decodeWith(codec: Codec, part: Part, frame: Frame, bytesMax: number): DecoderResult {
  try {
    return codec.decode(frame, bytesMax);
  } catch (error) {
    return {
      problem: `The ${part} does not match its schema ${frame.id}: ${problemOf(error)}.`,
      schemaFailure: 'invalid',
    };
  }
}
