import { asUint, Composite } from '../types/composite.ts';
import { DECODE_LIMITS, Decoder, decodeValue } from '../types/decoder.ts';
import { decodeError } from '../types/errors.ts';
import { as, type Value } from '../types/value.ts';
import { readDescriptor, type Sections } from './sections.ts';

/** Section 3.2.1. An absent field has the standard's default: not durable, priority 4, no expiry and a count of 0. */
export interface Header {
  readonly durable?: boolean | undefined;
  readonly priority?: number | undefined;
  readonly ttlMs?: number | undefined;
  readonly firstAcquirer?: boolean | undefined;
  readonly deliveryCount?: number | undefined;
}

/** Section 3.2.4. The ids keep their types, and times are in Unix ms. */
export interface Properties {
  readonly messageId?: Value | undefined;
  readonly userId?: Buffer | undefined;
  readonly to?: string | undefined;
  readonly subject?: string | undefined;
  readonly replyTo?: string | undefined;
  readonly correlationId?: Value | undefined;
  readonly contentType?: string | undefined;
  readonly contentEncoding?: string | undefined;
  readonly absoluteExpiryTime?: number | undefined;
  readonly creationTime?: number | undefined;
  readonly groupId?: string | undefined;
  readonly groupSequence?: number | undefined;
  readonly replyToGroupId?: string | undefined;
}

export type Body =
  | { readonly kind: 'data'; readonly data: readonly Buffer[] }
  | { readonly kind: 'sequence'; readonly sequences: readonly (readonly Value[])[] }
  | { readonly kind: 'value'; readonly value: Value };

function asUbyte(value: Value): number | undefined {
  const integer = asUint(value);
  return integer !== undefined && integer < 256 ? integer : undefined;
}

export function readHeader(section: Buffer | undefined): Header {
  if (section === undefined) return {};
  const list = new Composite(decodeValue(section), 'message header');
  return {
    durable: list.get(0, as.boolean),
    priority: list.get(1, asUbyte),
    ttlMs: list.get(2, asUint),
    firstAcquirer: list.get(3, as.boolean),
    deliveryCount: list.get(4, asUint),
  };
}

export function readProperties(section: Buffer | undefined): Properties {
  if (section === undefined) return {};
  const list = new Composite(decodeValue(section), 'message properties');
  return {
    messageId: list.value(0),
    userId: list.get(1, as.binary),
    to: list.get(2, as.text),
    subject: list.get(3, as.text),
    replyTo: list.get(4, as.text),
    correlationId: list.value(5),
    contentType: list.get(6, as.text),
    contentEncoding: list.get(7, as.text),
    absoluteExpiryTime: list.get(8, as.timestamp),
    creationTime: list.get(9, as.timestamp),
    groupId: list.get(10, as.text),
    groupSequence: list.get(11, asUint),
    replyToGroupId: list.get(12, as.text),
  };
}

/** Decodes annotations, application properties or a footer into a new map. */
export function readFields(section: Buffer | undefined): Map<string, Value> {
  const content = section === undefined ? undefined : as.undescribed(decodeValue(section));
  if (content === undefined || content.type === 'null') return new Map();
  const fields = as.fields(content);
  if (fields === undefined)
    throw decodeError('The keys of annotations and application properties must be strings or symbols');
  return fields;
}

/** Undefined for a message without a body. The buffers of a data body are views of the message. */
export function readBody(
  { body, bodyKind: kind }: Pick<Sections, 'body' | 'bodyKind'>,
  limits = DECODE_LIMITS,
): Body | undefined {
  if (body === undefined || kind === undefined) return undefined;
  const decoder = new Decoder(body, limits);
  const values: Value[] = [];
  while (decoder.offset < body.length) {
    readDescriptor(decoder);
    values.push(decoder.value());
  }
  if (kind === 'value') return { kind, value: values[0] as Value };
  if (kind === 'data') return { kind, data: values.map((one) => as.binary(one) ?? Buffer.alloc(0)) };
  return { kind, sequences: values.map((one) => as.items(one) ?? []) };
}
