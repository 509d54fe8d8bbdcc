import { WireReader } from './bytes.ts';
import { readValue, skipValue, type FieldValue } from './field-table.ts';
import { readFlags } from './properties.ts';
import { ReplyError } from './reply.ts';

/** What a publish needs to know of its properties, read without decoding the rest. */
export interface PropertyScan {
  readonly deliveryMode: number;
  readonly priority: number | undefined;
  readonly expiration: string | undefined;
  readonly replyTo: string | undefined;
  readonly userId: string | undefined;
  readonly messageId: string | undefined;
  /** Whether `x-delay`, `x-opt-delivery-time`, `CC` or `BCC` is present. The caller must then decode the table. */
  readonly specialHeaders: boolean;
}

const SPECIAL_HEADERS: ReadonlySet<string> = new Set(['x-delay', 'x-opt-delivery-time', 'CC', 'BCC']);

const FLAG_HEADERS = 0x2000;
const FLAG_TIMESTAMP = 0x0040;

/**
 * Reads one property list; 502 when it is malformed. Values inside nested tables and arrays are passed over by their
 * length, so whoever decodes stored headers must still expect problems there.
 */
export function scanProperties(buffer: Buffer, start: number, end: number): PropertyScan {
  const reader = new WireReader(buffer, start, end);
  const flags = readFlags(reader);
  let deliveryMode = 1;
  let priority: number | undefined;
  let expiration: string | undefined;
  let replyTo: string | undefined;
  let userId: string | undefined;
  let messageId: string | undefined;
  let specialHeaders = false;
  for (let flag = 0x8000; flag > 0x0002; flag >>= 1) {
    if ((flags & flag) === 0) continue;
    if (flag === FLAG_HEADERS) specialHeaders = scanHeaders(reader);
    else if (flag === 0x1000) deliveryMode = reader.octet();
    else if (flag === 0x0800) priority = reader.octet();
    else if (flag === 0x0200) replyTo = reader.shortString();
    else if (flag === 0x0100) expiration = reader.shortString();
    else if (flag === 0x0080) messageId = reader.shortString();
    else if (flag === FLAG_TIMESTAMP) reader.take(8);
    else if (flag === 0x0010) userId = reader.shortString();
    else reader.shortString();
  }
  if (reader.left > 0) throw new ReplyError(502, 'unexpected bytes after the property list');
  return { deliveryMode, priority, expiration, replyTo, userId, messageId, specialHeaders };
}

/** The value of one header in a property list; 502 when that is malformed. As in a decoded table, the last of a repeated name counts. */
export function scanHeader(properties: Uint8Array, name: string): FieldValue | undefined {
  const buffer = Buffer.from(properties.buffer, properties.byteOffset, properties.length);
  const reader = new WireReader(buffer, 0, buffer.length);
  const flags = readFlags(reader);
  if ((flags & FLAG_HEADERS) === 0) return undefined;
  for (let flag = 0x8000; flag > FLAG_HEADERS; flag >>= 1)
    if ((flags & flag) !== 0) reader.take(reader.octet());
  const length = reader.long();
  const start = reader.take(length);
  const headers = new WireReader(buffer, start, start + length);
  let found: FieldValue | undefined;
  while (headers.left > 0) {
    if (headers.shortString() === name) found = readValue(headers, 1);
    else skipValue(headers);
  }
  return found;
}

function scanHeaders(reader: WireReader): boolean {
  const length = reader.long();
  const start = reader.take(length);
  const headers = new WireReader(reader.buffer, start, start + length);
  let special = false;
  while (headers.left > 0) {
    if (SPECIAL_HEADERS.has(headers.shortString())) special = true;
    skipValue(headers);
  }
  return special;
}
