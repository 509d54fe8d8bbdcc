import { jsonString } from '../../wire/json.js';
import { escapeJson } from '../../wire/json-text.js';
import { contentBytes } from './content-bytes.js';
import type { MessageAttribute } from '../../wire/message-attributes.js';
import type { Content } from './publication.js';

/** A signature and where its certificate is. */
export interface Signed {
  /** `1` (SHA1withRSA) or `2` (SHA256withRSA). */
  readonly version: string;
  /** Base64. */
  readonly signature: string;
  readonly certificateUrl: string;
}

/** The parts of a message's document that are the same for all its subscriptions. */
interface SharedParts {
  readonly content: Content;
  /** Up to the quote in front of the message, the message, and from its other quote up to a subscription's own fields. */
  readonly head: Buffer;
  readonly message: Buffer;
  readonly middle: Buffer;
  readonly tail: Buffer;
}

/** Of the last message: its documents are made one after the other. */
let shared: SharedParts | undefined;
const PLAIN_TAIL = Buffer.from('\n}');

/** The `Notification` document in AWS's order and layout, in UTF-8; what is not set is absent. */
export function notificationBytes(
  content: Content,
  place: {
    readonly topicArn: string;
    /** Of `unsubscribeField`. */
    readonly unsubscribe: Buffer;
    /** Absent for FIFO topics, as on AWS, and where it is turned off. */
    readonly signed: Signed | undefined;
  },
): Buffer {
  const { signed, unsubscribe } = place;
  const own = signed === undefined ? unsubscribe : Buffer.concat([signatureBytes(signed), unsubscribe]);
  if (shared?.content !== content) shared = sharedPartsOf(content, place.topicArn);
  const { head, message, middle, tail } = shared;
  const out = Buffer.allocUnsafe(head.length + message.length + middle.length + own.length + tail.length);
  let at = 0;
  for (const part of [head, message, middle, own, tail]) {
    out.set(part, at);
    at += part.length;
  }
  return out;
}

function signatureBytes(signed: Signed): Buffer {
  return Buffer.from(`${signatureFields(signed).join(',\n')},\n`);
}

/** The field of a document that is a subscription's own, in UTF-8. */
export function unsubscribeField(url: string): Buffer {
  return Buffer.from(field('UnsubscribeURL', url));
}

function sharedPartsOf(content: Content, topicArn: string): SharedParts {
  const { messageId, subject, timestamp, sequenceNumber, replayed, attributes } = content;
  const { bytes, plain } = contentBytes(content);
  const ids =
    line('MessageId', messageId) + line('SequenceNumber', sequenceNumber) + line('TopicArn', topicArn);
  const replay = line('Replayed', replayed === true ? 'true' : undefined);
  return {
    content,
    head: Buffer.from(`{\n  "Type" : "Notification",\n${ids}${line('Subject', subject)}  "Message" : "`),
    message: plain ? bytes : escapeJson(bytes),
    middle: Buffer.from(`",\n${line('Timestamp', isoTime(timestamp))}${replay}`),
    tail: attributes.length === 0 ? PLAIN_TAIL : Buffer.from(tailOf(content)),
  };
}

/** A field that others follow; nothing without a value. */
function line(name: string, value: string | undefined): string {
  return value === undefined ? '' : `${field(name, value)},\n`;
}

function tailOf({ attributes }: Content): string {
  const entries = attributes.map(
    (attribute) => `    ${JSON.stringify(attribute.name)} : ${attributeText(attribute)}`,
  );
  return `,\n  "MessageAttributes" : {\n${entries.join(',\n')}\n  }\n}`;
}

/** A request to confirm that a subscription begins, or that it ended. */
export interface Confirmation {
  readonly type: 'SubscriptionConfirmation' | 'UnsubscribeConfirmation';
  readonly messageId: string;
  readonly token: string;
  readonly topicArn: string;
  readonly message: string;
  readonly subscribeUrl: string;
  /** Unix ms. */
  readonly timestamp: number;
}

/** The document of a confirmation in AWS's order and layout. */
export function confirmationText(confirmation: Confirmation, signed: Signed): string {
  const lines = [
    field('Type', confirmation.type),
    field('MessageId', confirmation.messageId),
    field('Token', confirmation.token),
    field('TopicArn', confirmation.topicArn),
    field('Message', confirmation.message),
    field('SubscribeURL', confirmation.subscribeUrl),
    field('Timestamp', isoTime(confirmation.timestamp)),
    ...signatureFields(signed),
  ];
  return `{\n${lines.join(',\n')}\n}`;
}

/** What is signed of a notification: keys in byte order, each with its value, a line each. */
export function notificationToSign(content: Content, topicArn: string): string {
  const { text, messageId, subject, timestamp } = content;
  return (
    `Message\n${text}\nMessageId\n${messageId}\n` +
    (subject === undefined ? '' : `Subject\n${subject}\n`) +
    `Timestamp\n${isoTime(timestamp)}\nTopicArn\n${topicArn}\nType\nNotification\n`
  );
}

/** What is signed of a confirmation. */
export function confirmationToSign(confirmation: Confirmation): string {
  const { message, messageId, subscribeUrl, timestamp, token, topicArn, type } = confirmation;
  return (
    `Message\n${message}\nMessageId\n${messageId}\nSubscribeURL\n${subscribeUrl}\n` +
    `Timestamp\n${isoTime(timestamp)}\nToken\n${token}\nTopicArn\n${topicArn}\nType\n${type}\n`
  );
}

function signatureFields({ version, signature, certificateUrl }: Signed): readonly string[] {
  return [
    field('SignatureVersion', version),
    field('Signature', signature),
    field('SigningCertURL', certificateUrl),
  ];
}

let lastMs = Number.NaN;
let lastIso = '';

/** What is published in one batch, and often more, comes in the same millisecond. */
function isoTime(unixMs: number): string {
  if (unixMs !== lastMs) {
    lastIso = new Date(unixMs).toISOString();
    lastMs = unixMs;
  }
  return lastIso;
}

function field(name: string, value: string): string {
  return `  "${name}" : ${jsonString(value)}`;
}

function attributeText({ dataType, value }: MessageAttribute): string {
  const text = typeof value === 'string' ? value : Buffer.from(value).toString('base64');
  return JSON.stringify({ Type: dataType, Value: text });
}
