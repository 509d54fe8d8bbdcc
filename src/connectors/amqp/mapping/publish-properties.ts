import type { MessagePolicy } from '../../../core/message.ts';
import type { FieldTable, FieldValue } from '../wire/field-table.ts';
import { type Properties, decodeProperties, encodeProperties } from '../wire/properties.ts';
import { scanProperties } from '../wire/property-scan.ts';
import { ReplyError } from '../wire/reply.ts';
import type { PublishMethod } from '../wire/command-reader.ts';

/** An encoded property list. For a message that was sent over AMQP 1.0, it comes with the sections from which it was converted. */
export type PropertyList = Buffer & {
  readonly sections?: Uint8Array;
  /** The annotation `x-opt-delivery-time`, whose header has only whole seconds. */
  readonly deliveryTime?: number | undefined;
};

/** The properties of a publish that the broker acts on. The others are passed through as bytes. */
export interface PublishProperties {
  /** The property list to store: as sent, minus the headers that the broker consumes. */
  readonly bytes: Buffer;
  readonly sections: Uint8Array | undefined;
  readonly policy: MessagePolicy | undefined;
  readonly priority: number | undefined;
  /** Unix ms from `x-opt-delivery-time`. */
  readonly deliveryTime: number | undefined;
  readonly transient: boolean;
  readonly userId: string | undefined;
  readonly messageId: string | undefined;
  readonly replyTo: string | undefined;
  /** Routing keys of the CC and BCC headers. */
  readonly extraKeys: readonly string[];
  /** The routing keys of the BCC header only. */
  readonly bccKeys: readonly string[];
}

/** Ten years: the largest expiration RabbitMQ takes, and our bound for delays. */
export const DURATION_MS_MAX = 315_360_000_000;

const NO_KEYS: readonly string[] = [];

/** Reads the properties of a publish. 406 with RabbitMQ's texts for values it refuses, 502 when malformed. */
export function readPublishProperties(bytes: PropertyList): PublishProperties {
  const scan = scanProperties(bytes, 0, bytes.length);
  const expirationMs = scan.expiration === undefined ? undefined : parseExpiration(scan.expiration);
  const special = scan.specialHeaders ? readSpecialHeaders(bytes) : undefined;
  return {
    bytes: special?.bytes ?? bytes,
    sections: bytes.sections,
    policy: policyOf(expirationMs, special?.delayMs),
    priority: scan.priority,
    deliveryTime: bytes.deliveryTime ?? special?.deliveryTime,
    transient: scan.deliveryMode !== 2,
    userId: scan.userId,
    messageId: scan.messageId,
    replyTo: scan.replyTo,
    extraKeys: special?.extraKeys ?? NO_KEYS,
    bccKeys: special?.bccKeys ?? NO_KEYS,
  };
}

function policyOf(expirationMs: number | undefined, delayMs: number | undefined): MessagePolicy | undefined {
  if (expirationMs === undefined && delayMs === undefined) return undefined;
  return {
    ...(delayMs === undefined ? {} : { delayMs }),
    ...(expirationMs === undefined ? {} : { expirationMs }),
  };
}

/** Milliseconds of an `expiration` property. */
function parseExpiration(text: string): number {
  const invalid = (why: string): ReplyError => new ReplyError(406, `invalid expiration '${text}': ${why}`);
  const match = /^([+-]?\d+)(.*)$/s.exec(text);
  if (match === null) throw invalid('no_integer');
  const [, digits = '', rest = ''] = match;
  if (rest !== '') throw invalid(`{leftover_string,"${rest}"}`);
  const value = Number(digits);
  if (value < 0) throw invalid(`{value_negative,${digits}}`);
  if (value > DURATION_MS_MAX) throw invalid(`{value_too_large,${digits}}`);
  return value;
}

interface SpecialHeaders {
  readonly bytes: Buffer;
  readonly delayMs: number | undefined;
  readonly deliveryTime: number | undefined;
  readonly extraKeys: readonly string[];
  readonly bccKeys: readonly string[];
}

/**
 * Reads the delays from `x-delay` and `x-opt-delivery-time`, and extra routing keys from CC and BCC. Removes `x-delay` and BCC
 * from the headers.
 */
function readSpecialHeaders(bytes: Buffer): SpecialHeaders {
  const properties = decodeProperties(bytes);
  const headers = new Map(properties.headers);
  const delayMs = delayOf(headers.get('x-delay'));
  const bccKeys = keysInHeader(headers, 'BCC');
  const extraKeys = [...keysInHeader(headers, 'CC'), ...bccKeys];
  headers.delete('BCC');
  if (delayMs !== undefined) headers.delete('x-delay');
  const kept: Properties = { ...properties, headers };
  const deliveryTime = unixMsOf(headers.get('x-opt-delivery-time'));
  return { bytes: encodeProperties(kept), delayMs, deliveryTime, extraKeys, bccKeys };
}

/** A timestamp has seconds, and an integer milliseconds. As in RabbitMQ, text does not count. */
function unixMsOf(field: FieldValue | undefined): number | undefined {
  const value = field?.tag === 'S' ? undefined : numberOf(field);
  if (value === undefined || !Number.isInteger(value)) return undefined;
  return field?.tag === 'T' ? value * 1000 : value;
}

function delayOf(field: FieldValue | undefined): number | undefined {
  const value = numberOf(field);
  if (value === undefined || !Number.isFinite(value)) return undefined;
  return Math.min(Math.max(Math.trunc(value), 0), DURATION_MS_MAX);
}

/** The number in a field; text of digits counts, because some clients send headers as text only. */
export function numberOf(field: FieldValue | undefined): number | undefined {
  if (field === undefined) return undefined;
  if (typeof field.value === 'number') return field.value;
  if (typeof field.value === 'bigint') return Number(field.value);
  if (field.tag !== 'S') return undefined;
  const text = Buffer.from(field.value).toString('latin1');
  return /^\d{1,15}$/.test(text) ? Number(text) : undefined;
}

function keysInHeader(headers: FieldTable, name: 'CC' | 'BCC'): readonly string[] {
  const field = headers.get(name);
  if (field === undefined) return NO_KEYS;
  if (field.tag !== 'A') {
    throw new ReplyError(
      406,
      `invalid message: {unacceptable_type_in_header,"${name}",${erlangType(field)}}`,
    );
  }
  // As in RabbitMQ, items that are not strings are ignored.
  return field.value.flatMap((item) => (item.tag === 'S' ? [keyOf(item.value)] : []));
}

/** Throws 406 for a key that is longer than a routing key can be. */
function keyOf(bytes: Uint8Array): string {
  if (bytes.length > 255) throw new ReplyError(406, 'a key in CC or BCC is at most 255 bytes');
  return Buffer.from(bytes).toString('utf8');
}

const ERLANG_TYPES: Readonly<Record<FieldValue['tag'], string>> = {
  t: 'bool',
  b: 'byte',
  B: 'unsignedbyte',
  s: 'short',
  u: 'unsignedshort',
  I: 'signedint',
  i: 'unsignedint',
  l: 'long',
  L: 'long',
  f: 'float',
  d: 'double',
  D: 'decimal',
  S: 'longstr',
  x: 'binary',
  T: 'timestamp',
  F: 'table',
  A: 'array',
  V: 'void',
};

/** RabbitMQ's own word for a field's type, as its error texts use it. */
export function erlangType(field: FieldValue): string {
  return ERLANG_TYPES[field.tag];
}

/** The routing keys of a publish: its own, and those of its CC and BCC headers. */
export function keysOf({ args }: PublishMethod, { extraKeys }: PublishProperties): readonly string[] {
  return extraKeys.length === 0 ? [args.routingKey] : [args.routingKey, ...extraKeys];
}
