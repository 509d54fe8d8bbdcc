/** Converts a message of AMQP 1.0 to a publish of AMQP 0-9-1, by RabbitMQ's rules. */
import { isUtf8 } from 'node:buffer';
import { CacheCopier } from '../../../../base/memory/owned-bytes.ts';
import {
  readFields,
  readHeader,
  readProperties,
  type Properties,
} from '../../../../transport/amqp10/message/read.ts';
import { splitMessage, type Sections } from '../../../../transport/amqp10/message/sections.ts';
import { AmqpError, CONDITIONS, decodeError } from '../../../../transport/amqp10/types/errors.ts';
import { as, NO_FIELDS, type Fields, type Value } from '../../../../transport/amqp10/types/value.ts';
import { fittingHeaders } from '../../mapping/foreign-message.ts';
import type { PropertyList } from '../../mapping/publish-properties.ts';
import { ENCODED_BODY } from '../../mapping/value-bodies.ts';
import { stringField, type FieldTable, type FieldValue } from '../../wire/field-table.ts';
import { encodeProperties } from '../../wire/properties.ts';
import { unquoted } from '../addresses.ts';
import { fieldOf, secondsOf, shortText, tableOf } from './field-values.ts';
import { separate } from './stored-sections.ts';

export const UUID_PREFIX = 'urn:uuid:';

/** Annotations that do not become headers. */
const INTERNAL_ANNOTATION = /^x-(?:basic-|(?:routing-key|exchange|death|opt-deaths|cc)$)/;
const EMPTY = Buffer.alloc(0);

/** Other brokers than RabbitMQ delay a message with these annotations. */
const SCHEDULING = ['x-opt-delivery-delay', 'x-opt-scheduled-enqueue-time'];

export interface Converted {
  /** An annotation of the message that asks for a delay in vain. */
  readonly ignored: string | undefined;
  readonly to: string | undefined;
  readonly subject: string | undefined;
  readonly properties: PropertyList;
}

/** Converts the messages of one link. Consecutive messages that differ only in their bodies share one conversion. */
export class Converter {
  readonly #frameMax: number;
  readonly #copier = new CacheCopier();
  #last: { readonly header: Buffer; readonly sections: Buffer; readonly converted: Converted } | undefined;

  /** Headers that would not fit into a frame of `frameMax` bytes reach only AMQP 1.0 receivers. */
  constructor(frameMax: number) {
    this.#frameMax = frameMax;
  }

  /** Throws an `AmqpError` for a malformed message. */
  convert(payload: Buffer): { readonly converted: Converted; readonly body: Buffer } {
    const message = splitMessage(payload);
    if (message.body === undefined) throw decodeError('message has no body');
    const { body, bodyType, sections } = separate(message);
    const { header = EMPTY } = message;
    const last = this.#last;
    // The sections include the start of a plain body, so equal ones mean the same type of body.
    const isPlain = bodyType !== ENCODED_BODY;
    if (isPlain && last?.sections.equals(sections) === true && last.header.equals(header))
      return { converted: last.converted, body };
    const copier = this.#copier;
    const kept = copier.copy(sections);
    const converted = convert(message, kept, bodyType, { frameMax: this.#frameMax, copier });
    this.#last = isPlain ? { header: copier.copy(header), sections: kept, converted } : undefined;
    return { converted, body };
  }
}

function convert(
  message: Sections,
  sections: Buffer,
  bodyType: string | undefined,
  { frameMax, copier }: { readonly frameMax: number; readonly copier: CacheCopier },
): Converted {
  const header = readHeader(message.header);
  const properties = readProperties(message.properties);
  const annotations = message.messageAnnotations ? readFields(message.messageAnnotations) : NO_FIELDS;
  const headers = headersOf(annotations, readFields(message.applicationProperties));
  const messageId = idOf(properties.messageId, 'x-message-id', headers);
  const correlationId = idOf(properties.correlationId, 'x-correlation-id', headers);
  const { creationTime } = properties;
  const bytes = encodeProperties({
    contentType: shortText(properties.contentType),
    contentEncoding: shortText(properties.contentEncoding),
    headers: headers.size === 0 ? undefined : fitted(headers, sections.length, frameMax),
    deliveryMode: header.durable === true ? 2 : undefined,
    priority: header.priority,
    correlationId,
    replyTo: replyToOf(properties),
    expiration: header.ttlMs?.toString(),
    messageId,
    timestamp: creationTime === undefined ? undefined : secondsOf(BigInt(creationTime)),
    type: bodyType ?? shortText(as.text(annotations.get('x-basic-type'))),
    userId: userIdOf(properties),
    appId: shortText(properties.groupId),
  });
  return {
    ignored: annotations.size === 0 ? undefined : SCHEDULING.find((name) => annotations.has(name)),
    to: properties.to,
    subject: properties.subject,
    properties: Object.assign(copier.copy(bytes), { sections, deliveryTime: deliveryTimeOf(annotations) }),
  };
}

/** Unix ms. */
export function deliveryTimeOf(annotations: Fields): number | undefined {
  const given = annotations.get('x-opt-delivery-time');
  return given?.type === 'timestamp' ? Number(given.value) : as.integer(given);
}

/** Measuring the table takes time, and is not needed for small sections, because no value grows more than tenfold. */
function fitted(headers: Map<string, FieldValue>, sectionBytes: number, frameMax: number): FieldTable {
  return sectionBytes * 20 < frameMax ? headers : fittingHeaders(headers, frameMax);
}

export function isHeaderAnnotation(name: string): boolean {
  return name.startsWith('x-') && !INTERNAL_ANNOTATION.test(name) && shortText(name) !== undefined;
}

function headersOf(annotations: Fields, applicationProperties: Fields): Map<string, FieldValue> {
  const headers = tableOf(applicationProperties);
  // In AMQP 1.0 only the annotation `x-cc` adds routing keys.
  headers.delete('CC');
  headers.delete('BCC');
  for (const [name, value] of annotations) {
    if (name === 'x-cc') headers.set('CC', extraKeysOf(value));
    const field = isHeaderAnnotation(name) ? fieldOf(value) : undefined;
    if (field !== undefined) headers.set(name, field);
  }
  return headers;
}

function extraKeysOf(value: Value): FieldValue {
  if (value.type !== 'list' || value.value.some(({ type }) => type !== 'string'))
    throw new AmqpError(
      CONDITIONS.invalidField,
      "bad value for 'x-cc' message-annotation: it must be a list of strings",
    );
  return fieldOf(value) as FieldValue;
}

/** An id that no short string can hold becomes the header `name`. */
function idOf(id: Value | undefined, name: string, headers: Map<string, FieldValue>): string | undefined {
  if (id === undefined) return undefined;
  if (id.type === 'uuid') return UUID_PREFIX + id.value;
  if (id.type === 'binary') headers.set(name, { tag: 'x', value: id.value });
  const text = as.text(id) ?? as.bigint(id)?.toString();
  if (text !== undefined && shortText(text) === undefined) headers.set(name, stringField(text));
  return shortText(text);
}

function replyToOf({ replyTo }: Properties): string | undefined {
  return replyTo?.startsWith('/queues/') === true
    ? unquoted(replyTo.slice('/queues/'.length))
    : shortText(replyTo);
}

/** The broker compares the id with the user's name, so one that is no name must not pass as absent. */
function userIdOf({ userId }: Properties): string | undefined {
  if (userId === undefined || userId.length === 0) return undefined;
  const name = isUtf8(userId) ? shortText(userId.toString()) : undefined;
  if (name !== undefined) return name;
  throw new AmqpError(CONDITIONS.invalidField, 'user-id must be text of at most 255 bytes');
}
