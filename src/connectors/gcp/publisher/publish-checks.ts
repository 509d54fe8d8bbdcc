import { GCP_LIMITS } from '../config.ts';
import { invalidArgument, precondition } from '../errors.ts';
import type { TopicInfo } from '../registry/records.ts';
import type { PublishedMessage, PublishOutline, PublishRequestView } from '../wire/publish.ts';

export function checkRequest(request: PublishRequestView, bytesMax: number): void {
  const { count, bytes } = request;
  const { publishMessagesMax } = GCP_LIMITS;
  if (count === 0) throw badCount(0, 'small', 1);
  if (count > publishMessagesMax) throw badCount(count, 'large', publishMessagesMax);
  if (bytes > bytesMax) {
    throw invalidArgument(
      `Request payload size exceeds the limit: ${bytesMax} bytes. See CONNECTORS_PUB_SUB_MAX_MESSAGE_BYTES.`,
    );
  }
  if (request.outline !== undefined && isWithinLimits(request.outline)) return;
  const { messages } = request;
  const key = messages[0]?.orderingKey ?? new Uint8Array(0);
  for (const message of messages) {
    checkMessage(message);
    if (message.orderingKey.length !== key.length || Buffer.compare(message.orderingKey, key) !== 0) {
      throw precondition(
        'In a single publish request, all messages must have no ordering key or they must all have the same ordering key.',
      );
    }
  }
}

function isWithinLimits({ largest, orderingKey }: PublishOutline): boolean {
  return (
    largest.attributes <= GCP_LIMITS.attributesMax &&
    largest.keyBytes <= GCP_LIMITS.attributeKeyBytesMax &&
    largest.valueBytes <= GCP_LIMITS.attributeValueBytesMax &&
    orderingKey.length <= GCP_LIMITS.orderingKeyBytesMax
  );
}

export function hasPublishSteps({ resource }: TopicInfo): boolean {
  return resource.schemaSettings !== undefined || resource.messageTransforms.length > 0;
}

function badCount(count: number, problem: 'small' | 'large', bound: number): Error {
  const edge = problem === 'small' ? 'minimum' : 'maximum';
  return invalidArgument(
    `The value for message_count is too ${problem}. You passed ${count} in the request, but the ${edge} value is ${bound}.`,
  );
}

export function checkMessage({ data, attributes, orderingKey }: PublishedMessage): void {
  if (data.length === 0 && attributes.length === 0) {
    throw invalidArgument(
      'One or more messages in the publish request is empty. Each message must contain either non-empty data, or at least one attribute.',
    );
  }
  if (orderingKey.length > GCP_LIMITS.orderingKeyBytesMax) {
    throw invalidArgument(
      `The ordering key is too long: at most ${GCP_LIMITS.orderingKeyBytesMax} bytes are allowed.`,
    );
  }
  if (attributes.length === 0) return;
  if (attributes.length > GCP_LIMITS.attributesMax) {
    throw invalidArgument(
      `A message may have at most ${GCP_LIMITS.attributesMax} attributes, not ${attributes.length}.`,
    );
  }
  for (const { key, value } of attributes) {
    if (key.length === 0 || key.length > GCP_LIMITS.attributeKeyBytesMax) {
      throw invalidArgument(
        `An attribute key must have 1 to ${GCP_LIMITS.attributeKeyBytesMax} bytes, not ${key.length}.`,
      );
    }
    if (value.length > GCP_LIMITS.attributeValueBytesMax) {
      throw invalidArgument(
        `An attribute value may have at most ${GCP_LIMITS.attributeValueBytesMax} bytes, not ${value.length}.`,
      );
    }
    if (isReserved(key)) throw invalidArgument('An attribute key must not begin with "goog".');
  }
}

export function isValidAttribute(name: string, value: string): boolean {
  const key = Buffer.from(name);
  const isValidKey = key.length > 0 && key.length <= GCP_LIMITS.attributeKeyBytesMax && !isReserved(key);
  return isValidKey && Buffer.byteLength(value) <= GCP_LIMITS.attributeValueBytesMax;
}

const RESERVED = Buffer.from('goog');
// Google's own clients send tracing context under this prefix.
const CLIENT_PREFIX = Buffer.from('googclient_');

function isReserved(key: Uint8Array): boolean {
  return beginsWith(key, RESERVED) && !beginsWith(key, CLIENT_PREFIX);
}

function beginsWith(key: Uint8Array, prefix: Uint8Array): boolean {
  return key[0] === prefix[0] && Buffer.compare(key.subarray(0, prefix.length), prefix) === 0;
}
