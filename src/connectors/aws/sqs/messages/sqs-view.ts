import { isUtf8 } from 'node:buffer';
import type { StoredMessage } from '../../../../core/message.ts';
import { escapeJson } from '../../wire/json-text.ts';
import { md5Hex } from '../../wire/md5.ts';
import { decodeAttributes, type MessageAttribute } from '../../wire/message-attributes.ts';
import { decodeOrigin, type SqsOrigin } from '../../wire/origin.ts';
import { isLegalText } from '../../wire/text.ts';
import { ATTRIBUTES_MAX, isAttributeName } from './message-attributes.ts';
import { ATTRIBUTE_TAG, attributeOfTag, isSystemTag, SYSTEM_TAGS } from './message-tags.ts';
import { headersInMetadata } from '../../../kit/portable/metadata-headers.ts';

/** Marks a body from another protocol that was not valid SQS text and is therefore base64-encoded. */
export const ENCODING_ATTRIBUTE: MessageAttribute = {
  name: 'polymq.encoding',
  dataType: 'String',
  value: 'base64',
};

/** A message as SQS clients see it, whichever protocol sent it. */
export interface SqsView {
  readonly messageId: string;
  readonly body: string;
  /** The id is known to need no escaping. */
  readonly hasPlainId: boolean;
  /** The body as JSON-escaped UTF-8, without the surrounding quotes. */
  jsonBody(): Uint8Array;
  readonly bodyMd5: string;
  /** Unix ms. If undefined, the enqueue time applies. */
  readonly sentAt: number | undefined;
  readonly senderId: string | undefined;
  readonly groupId: string | undefined;
  readonly dedupId: string | undefined;
  readonly traceHeader: string | undefined;
  /** Undefined when there are none. */
  readonly attributes: (() => readonly MessageAttribute[]) | undefined;
  /** MD5 of all attributes together, when it is known. */
  readonly attributesMd5: string | undefined;
}

/** Reads an SQS or SNS message from its origin bytes, and any other message from its tags. */
export function sqsViewOf(message: StoredMessage): SqsView {
  const own = message.origin?.protocol === 'aws' ? decodeOrigin(message.origin.bytes) : undefined;
  if (own === undefined) return foreignView(message);
  // SNS accepts characters that SQS does not, and raw delivery passes them on unchanged.
  const unchecked = own.topicArn !== undefined && own.plainBody !== true;
  if (unchecked && !isLegalText(decodeUtf8(message.body), message.body.length)) return foreignView(message);
  return new OwnView(own, message);
}

/**
 * The deduplication id that clients see. As on AWS, a dead letter has its message id instead of the sender's id, so the source queue
 * does not take it for a duplicate when a client sends it back.
 */
export function dedupIdOf(
  view: SqsView,
  { reRoutedFrom }: { readonly reRoutedFrom: string },
): string | undefined {
  return reRoutedFrom === '' || view.dedupId === undefined ? view.dedupId : view.messageId;
}

/** A message sent through SQS or SNS. Its body is decoded to a string only on demand. */
class OwnView implements SqsView {
  readonly messageId: string;
  readonly bodyMd5: string;
  readonly sentAt: number;
  readonly senderId: string;
  readonly groupId: string | undefined;
  readonly dedupId: string | undefined;
  readonly traceHeader: string | undefined;
  readonly attributesMd5: string | undefined;
  readonly hasPlainId = true;
  readonly #isPlain: boolean;
  readonly #message: StoredMessage;
  readonly #attributes: Buffer | undefined;

  constructor(own: SqsOrigin, message: StoredMessage) {
    this.messageId = own.messageId;
    this.bodyMd5 = own.bodyMd5;
    this.sentAt = own.sentAt;
    this.senderId = own.senderId;
    this.groupId = own.groupId;
    this.dedupId = own.dedupId;
    this.traceHeader = own.traceHeader;
    this.attributesMd5 = own.attributesMd5;
    this.#isPlain = own.plainBody === true;
    this.#message = message;
    this.#attributes = own.attributes;
  }

  get body(): string {
    return this.#isPlain ? asciiOf(this.#message.body) : decodeUtf8(this.#message.body);
  }

  jsonBody(): Uint8Array {
    return this.#isPlain ? this.#message.body : escapeJson(this.#message.body);
  }

  get attributes(): (() => readonly MessageAttribute[]) | undefined {
    const bytes = this.#attributes;
    return bytes === undefined ? undefined : () => decodeAttributes(bytes);
  }
}

function decodeUtf8(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('utf8');
}

function asciiOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength).toString('latin1');
}

function foreignView(message: StoredMessage): SqsView {
  const { tags } = message;
  const text = isUtf8(message.body) ? decodeUtf8(message.body) : undefined;
  const legal = text !== undefined && isLegalText(text);
  const body = legal ? text : Buffer.from(message.body).toString('base64');
  const attributes = foreignAttributes(message, !legal);
  return {
    messageId: tags.get(SYSTEM_TAGS.messageId) ?? message.id,
    body,
    hasPlainId: false,
    jsonBody: () => (legal ? escapeJson(message.body) : Buffer.from(body, 'latin1')),
    // A search reads many messages and needs no checksum.
    get bodyMd5() {
      return md5Hex(body);
    },
    sentAt: undefined,
    senderId: tags.get(SYSTEM_TAGS.senderId),
    groupId: tags.get(SYSTEM_TAGS.groupId),
    dedupId: tags.get(SYSTEM_TAGS.dedupId),
    traceHeader: tags.get(SYSTEM_TAGS.traceHeader),
    attributes: attributes.length === 0 ? undefined : () => attributes,
    attributesMd5: undefined,
  };
}

/**
 * Converts tags to at most ten attributes: the body's encoding first, then the rest by name. `sqs_attr_*`
 * tags keep their type. Other tags with valid names become String, or Binary if they are not valid text.
 * AMQP's headers take the room that is left.
 */
function foreignAttributes({ tags, metadata }: StoredMessage, encoded: boolean): readonly MessageAttribute[] {
  const found = new Map<string, MessageAttribute>();
  for (const [tag, value] of tags) {
    const typed = tag.startsWith(ATTRIBUTE_TAG)
      ? attributeOfTag(tag.slice(ATTRIBUTE_TAG.length), value)
      : undefined;
    const attribute = typed ?? plainAttribute(tag, value);
    if (!isAttributeName(attribute.name) || isSystemTag(tag)) continue;
    if (typed !== undefined || !found.has(attribute.name)) found.set(attribute.name, attribute);
  }
  if (encoded) found.delete(ENCODING_ATTRIBUTE.name);
  const sorted = [...found.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  for (const [name, value] of headersInMetadata(metadata) ?? [])
    if (value !== '' && isAttributeName(name) && !found.has(name) && name !== ENCODING_ATTRIBUTE.name)
      sorted.push(plainAttribute(name, value));
  return encoded ? [ENCODING_ATTRIBUTE, ...sorted].slice(0, ATTRIBUTES_MAX) : sorted.slice(0, ATTRIBUTES_MAX);
}

function plainAttribute(name: string, value: string): MessageAttribute {
  return isLegalText(value)
    ? { name, dataType: 'String', value }
    : { name, dataType: 'Binary', value: Buffer.from(value, 'utf8') };
}
