/**
 * The SQS fields of a message, which are stored with it as its origin bytes. SQS reads them directly. Other protocols
 * see the tags that `sqs/messages/message-tags.ts` derives from them.
 */
export interface SqsOrigin {
  /** The MessageId SQS clients see: a UUID. */
  readonly messageId: string;
  readonly bodyMd5: string;
  /**
   * The body is ASCII without control characters, quotes and backslashes, so it needs no escaping in JSON. Absent if
   * unknown.
   */
  readonly plainBody?: boolean;
  /** When the send request arrived, in Unix ms. A dead letter keeps it. */
  readonly sentAt: number;
  /** ASCII. */
  readonly senderId: string;
  readonly groupId: string | undefined;
  readonly dedupId: string | undefined;
  readonly traceHeader: string | undefined;
  /** Set on a raw delivery from SNS. */
  readonly topicArn: string | undefined;
  readonly subject: string | undefined;
  /** Message attributes in canonical form, and their MD5. */
  readonly attributes: Buffer | undefined;
  readonly attributesMd5: string | undefined;
}

const VERSION = 1;
const HAS_GROUP = 1;
const HAS_DEDUP = 2;
const HAS_TRACE = 4;
const HAS_TOPIC = 8;
const HAS_SUBJECT = 16;
const HAS_ATTRIBUTES = 32;
const PLAIN_BODY = 64;

const UUID_CHARS = 36;
const MD5_CHARS = 32;
/** Enough digits for the Unix ms of every date until 2286. */
const TIME_CHARS = 13;
const TIME_AT = 2;
const ID_AT = TIME_AT + TIME_CHARS;
const MD5_AT = ID_AT + UUID_CHARS;
const FIXED_BYTES = MD5_AT + MD5_CHARS;

/*
 * Layout: version u8; flags u8; sent time (decimal digits), message id, body MD5, all ASCII; sender, then what the flags
 * name, each u16 big-endian length + UTF-8; last the attributes' MD5 and their canonical form to the end.
 */
export function encodeOrigin(origin: SqsOrigin): Buffer {
  if (template === undefined || !isLike(origin, template.origin))
    template = { origin, bytes: templateOf(origin), sentAt: undefined };
  const { attributes, sentAt } = origin;
  const { bytes } = template;
  if (template.sentAt !== sentAt)
    bytes.write(String(sentAt).padStart(TIME_CHARS, '0'), TIME_AT, TIME_CHARS, 'latin1');
  template.sentAt = sentAt;
  const out = Buffer.allocUnsafe(
    bytes.length + (attributes === undefined ? 0 : MD5_CHARS + attributes.length),
  );
  out.set(bytes);
  out.write(origin.messageId + origin.bodyMd5, ID_AT, 'latin1');
  if (attributes === undefined) return out;
  out[1] = (out[1] as number) | HAS_ATTRIBUTES;
  out.write(origin.attributesMd5 ?? '', bytes.length, MD5_CHARS, 'latin1');
  out.set(attributes, bytes.length + MD5_CHARS);
  return out;
}

/** The previous message's encoding. A client's messages usually differ only in their time, id, checksum and attributes. */
let template: { readonly origin: SqsOrigin; readonly bytes: Buffer; sentAt: number | undefined } | undefined;

function isLike(a: SqsOrigin, b: SqsOrigin): boolean {
  return (
    a.plainBody === b.plainBody &&
    a.senderId === b.senderId &&
    a.groupId === b.groupId &&
    a.dedupId === b.dedupId &&
    a.traceHeader === b.traceHeader &&
    a.topicArn === b.topicArn &&
    a.subject === b.subject
  );
}

/** Encodes everything before the attributes, with room for the time, the id and the checksum. */
function templateOf(origin: SqsOrigin): Buffer {
  const { senderId, groupId, dedupId, traceHeader, topicArn, subject } = origin;
  const texts = [senderId, groupId, dedupId, traceHeader, topicArn, subject];
  const out = Buffer.allocUnsafe(texts.reduce((size, text) => size + textSize(text), FIXED_BYTES));
  out[0] = VERSION;
  out[1] =
    (groupId === undefined ? 0 : HAS_GROUP) |
    (dedupId === undefined ? 0 : HAS_DEDUP) |
    (traceHeader === undefined ? 0 : HAS_TRACE) |
    (topicArn === undefined ? 0 : HAS_TOPIC) |
    (subject === undefined ? 0 : HAS_SUBJECT) |
    (origin.plainBody === true ? PLAIN_BODY : 0);
  let at = FIXED_BYTES;
  for (const text of texts) at = writeText(out, at, text);
  return out;
}

function textSize(text: string | undefined): number {
  return text === undefined ? 0 : 2 + Buffer.byteLength(text);
}

function writeText(out: Buffer, at: number, text: string | undefined): number {
  if (text === undefined) return at;
  const size = out.write(text, at + 2, 'utf8');
  out.writeUInt16BE(size, at);
  return at + 2 + size;
}

/** Whether these are the bytes of a message that was sent to a queue without attributes. It decodes nothing. */
export function isBodyOnly(bytes: Uint8Array): boolean {
  return bytes[0] === VERSION && ((bytes[1] ?? 0) & (HAS_TOPIC | HAS_ATTRIBUTES)) === 0;
}

/**
 * Decodes `encodeOrigin`. Returns undefined for another version of the format. Throws RangeError if the bytes are
 * truncated.
 */
export function decodeOrigin(bytes: Uint8Array): SqsOrigin | undefined {
  const buffer = Buffer.isBuffer(bytes)
    ? bytes
    : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  if (buffer.length < FIXED_BYTES || buffer[0] !== VERSION) return undefined;
  const flags = buffer[1] ?? 0;
  let at = FIXED_BYTES + 2 + buffer.readUInt16BE(FIXED_BYTES);
  if (at > buffer.length) throw new RangeError('The stored SQS metadata of a message is truncated');
  // Converts to a string once, because slicing a string does not copy it.
  const head = buffer.toString('latin1', 0, at);
  let sentAt = 0;
  for (let digit = TIME_AT; digit < ID_AT; digit++) sentAt = sentAt * 10 + ((buffer[digit] as number) & 0x0f);
  const text = (): string => {
    const size = buffer.readUInt16BE(at);
    const start = at + 2;
    at = start + size;
    if (at > buffer.length) throw new RangeError('The stored SQS metadata of a message is truncated');
    return buffer.toString('utf8', start, at);
  };
  const senderId = head.slice(FIXED_BYTES + 2);
  const groupId = (flags & HAS_GROUP) === 0 ? undefined : text();
  const dedupId = (flags & HAS_DEDUP) === 0 ? undefined : text();
  const traceHeader = (flags & HAS_TRACE) === 0 ? undefined : text();
  const topicArn = (flags & HAS_TOPIC) === 0 ? undefined : text();
  const subject = (flags & HAS_SUBJECT) === 0 ? undefined : text();
  const hasAttributes = (flags & HAS_ATTRIBUTES) !== 0;
  return {
    messageId: head.slice(ID_AT, MD5_AT),
    bodyMd5: head.slice(MD5_AT, FIXED_BYTES),
    plainBody: (flags & PLAIN_BODY) !== 0,
    sentAt,
    senderId,
    groupId,
    dedupId,
    traceHeader,
    topicArn,
    subject,
    attributes: hasAttributes ? buffer.subarray(at + MD5_CHARS) : undefined,
    attributesMd5: hasAttributes ? buffer.toString('latin1', at, at + MD5_CHARS) : undefined,
  };
}
