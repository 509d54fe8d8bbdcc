// What a route with `decode` makes of a message.
import { bufferOf } from '../../../../base/bytes.ts';
import { BrokerError } from '../../../../core/errors.ts';
import {
  formatKey,
  type DecodedStep,
  type DecoderResult,
  type EncodedBody,
} from '../../../kit/decoding/body-decoder.ts';
import type { DecodedMessage, Decoding } from '../../../kit/decoding/schema-catalog.ts';
import { ADDED } from '../../../kit/portable/additions.ts';
import {
  attributeTags,
  NO_BODY,
  type Attribute,
  type PortableMessage,
} from '../../../kit/portable/message.ts';
import { HEADERS_TAG, headersTagWithout } from '../../records/tags.ts';
import { PREFIX, topicOfChannel } from '../../topics/names.ts';
import { PREFIX_BYTES, readFrame, SCHEMA_HEADERS, type Part, type SchemaId } from './frame.ts';
import { LONG_BYTES, type RecordDecoder } from './record-decoder.ts';

/** What a route's key and value may expand to. */
const ROUTED_BYTES_MAX = { key: 16 * 1024, value: 4 * 2 ** 20 } as const;
const RECORD_TYPE_CHARS_MAX = 1_024;
/** The sizes of a long with an int, and of two longs, as in a windowed key or a UUID. */
const NUMBER_PAIR_BYTES: readonly number[] = [12, 16];

interface RecordDecoding extends Decoding {
  readonly decoder: RecordDecoder;
  /** Rejects with `unavailable`. */
  readonly isInSubject: (id: SchemaId, isWanted: (subject: string) => boolean) => boolean | Promise<boolean>;
}

/** A key that can never be decoded stays as it is, because a plain key may look like one with a schema. */
export async function decodeRecord(
  message: PortableMessage,
  decoding: RecordDecoding,
): Promise<DecodedMessage> {
  const { body, key, attributes, properties } = message;
  const content = { body: bufferOf(body ?? NO_BODY), key, attributes: attributeTags(attributes) };
  const decode = (part: Part): DecoderResult | Promise<DecoderResult> =>
    decoding.decoder.decode(part, content, ROUTED_BYTES_MAX[part]);
  const value = body === null ? undefined : wholeStep(await decode('value'), decoding);
  if (typeof value === 'string') throw new BrokerError('invalid-argument', value);
  let keyStep = key && wholeStep(await decode('key'), decoding);
  if (typeof keyStep === 'object' && (await mayBePlainKey(content, decoding)))
    keyStep =
      "The key may be a plain number, because the schema that it seems to name is not one of this topic's keys.";
  const keyProblem = typeof keyStep === 'string' ? keyStep : undefined;
  const keyJson = typeof keyStep === 'object' ? keyStep.body : undefined;
  if (value === undefined && keyJson === undefined) return { message, keyProblem };
  const kept = withoutAttributes(attributes, [
    ...(value ? [SCHEMA_HEADERS.value, ADDED.recordType] : []),
    ...(keyJson ? [SCHEMA_HEADERS.key] : []),
  ]);
  const type = value?.recordType?.slice(0, RECORD_TYPE_CHARS_MAX);
  const hasContentType = value !== undefined && properties['content-type'] !== undefined;
  return {
    message: {
      ...message,
      body: value?.body ?? body,
      key: keyJson === undefined ? key : Buffer.from(formatKey(keyJson)),
      attributes: type ? [...kept, { name: ADDED.recordType, value: type, isOptional: true }] : kept,
      properties: hasContentType ? { ...properties, 'content-type': 'application/json' } : properties,
    },
    keyProblem,
  };
}

/** A sentence with the reason unless all was decoded. Throws `unavailable` if a later attempt may succeed. */
function wholeStep(given: DecoderResult, { isStandard }: Decoding): DecodedStep | string | undefined {
  if (given === undefined) return undefined;
  const result = isStandard && !('problem' in given) ? (given.standard?.() ?? given) : given;
  if (!('problem' in result)) return result.cutReason ?? result;
  if (result.schemaFailure === 'unavailable') throw new BrokerError('unavailable', result.problem);
  return result.problem;
}

/** Numbers begin with zeros, and their last bytes fit many schemas. So the registry must confirm that the schema is one for such keys. */
async function mayBePlainKey(
  content: EncodedBody,
  { source, isInSubject }: RecordDecoding,
): Promise<boolean> {
  const frame = readFrame('key', content);
  if (frame === undefined || frame.headerRest !== undefined) return false;
  const bytes = PREFIX_BYTES + frame.payload.length;
  if (NUMBER_PAIR_BYTES.includes(bytes))
    return (
      !(await isInSubject(frame.id, (subject) => !subject.endsWith('-value'))) &&
      isInSubject(frame.id, () => true)
    );
  if (bytes !== LONG_BYTES) return false;
  const valueId = readFrame('value', content)?.id;
  const topic = source.startsWith(PREFIX) ? topicOfChannel(source).topic : undefined;
  const valueSubjects = new Set<string>();
  const isForKeys = (subject: string): boolean => {
    // The other naming strategies use the record's name, such as `shop.OrderKey`.
    if (!subject.endsWith('-key')) return /key$/i.test(subject);
    valueSubjects.add(subject.replace(/key$/, 'value'));
    return topic === undefined ? valueId === undefined : subject === `${topic}-key`;
  };
  if (await isInSubject(frame.id, isForKeys)) return false;
  // The record may have been copied from the topic for which both schemas were registered.
  return valueId === undefined || !(await isInSubject(valueId, (subject) => valueSubjects.has(subject)));
}

function withoutAttributes(attributes: readonly Attribute[], names: readonly string[]): readonly Attribute[] {
  if (!attributes.some(({ name }) => names.includes(name))) return attributes;
  return attributes.flatMap((one) => {
    if (one.name !== HEADERS_TAG) return names.includes(one.name) ? [] : one;
    const value = headersTagWithout(one.value, names);
    return value === undefined ? [] : { ...one, value };
  });
}
