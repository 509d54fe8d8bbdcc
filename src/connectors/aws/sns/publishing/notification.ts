import { jsonString } from '../../wire/json.ts';
import { escapeJson } from '../../wire/json-text.ts';
import { contentBytes } from './content-bytes.ts';
import type { MessageAttribute } from '../../wire/message-attributes.ts';
import type { Content } from './publication.ts';

/** A signature and where its certificate is. */
export interface Signed {
  /** `1` (SHA1withRSA) or `2` (SHA256withRSA). */
  readonly version: string;
  /** Base64. */
  readonly signature: string;
  readonly certificateUrl: string;
}

/** The parts of a message's JSON document that all its subscriptions share. */
interface SharedParts {
  readonly content: Content;
  /** The document is `head`, the escaped `message`, `middle`, the subscription's own fields, and `tail`. */
  readonly head: Buffer;
  readonly message: Buffer;
  readonly middle: Buffer;
  readonly tail: Buffer;
}

/** Cached for the last message, because all its documents are built in a row. */
let shared: SharedParts | undefined;
const PLAIN_TAIL = Buffer.from('\n}');

/** The `Notification` document in UTF-8, with AWS's field order and layout. Unset fields are omitted. All subscriptions share its large pieces. */
export function notificationPieces(
  content: Content,
  place: {
    readonly topicArn: string;
    /** The result of `unsubscribeField`. */
    readonly unsubscribe: Buffer;
    /** Undefined for FIFO topics, as on AWS, and when signing is disabled. */
    readonly signed: Signed | undefined;
  },
): readonly Buffer[] {
  const { signed, unsubscribe } = place;
  const own = signed === undefined ? unsubscribe : Buffer.concat([signatureBytes(signed), unsubscribe]);
  if (shared?.content !== content) shared = sharedPartsOf(content, place.topicArn);
  const { head, message, middle, tail } = shared;
  return [head, message, middle, own, tail];
}

function signatureBytes(signed: Signed): Buffer {
  return Buffer.from(`${signatureFields(signed).join(',\n')},\n`);
}

/** The subscription's `UnsubscribeURL` field in UTF-8. */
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

/** A field with its trailing comma and newline, or '' if it has no value. */
function line(name: string, value: string | undefined): string {
  return value === undefined ? '' : `${field(name, value)},\n`;
}

function tailOf({ attributes }: Content): string {
  const entries = attributes.map(
    (attribute) => `    ${JSON.stringify(attribute.name)} : ${attributeText(attribute)}`,
  );
  return `,\n  "MessageAttributes" : {\n${entries.join(',\n')}\n  }\n}`;
}

/** A message that asks an endpoint to confirm a subscription, or tells it that one was deleted. */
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

/** The string to sign for a notification: keys in byte order, each key and value on its own line. */
export function notificationToSign(content: Content, topicArn: string): string {
  const { text, messageId, subject, timestamp } = content;
  return (
    `Message\n${text}\nMessageId\n${messageId}\n` +
    (subject === undefined ? '' : `Subject\n${subject}\n`) +
    `Timestamp\n${isoTime(timestamp)}\nTopicArn\n${topicArn}\nType\nNotification\n`
  );
}

/** The string to sign for a confirmation. */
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

/** Caches the last result, because messages are often published in the same millisecond. */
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
