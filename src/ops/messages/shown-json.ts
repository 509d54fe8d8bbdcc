import { isUtf8 } from 'node:buffer';
import type { DeadLetterOrigin } from '../../connectors/kit/resources/message-format.js';
import { isVisible, labelOf } from '../../connectors/kit/resources/resource-manager.js';
import type { Json } from '../api/responses/json.js';
import type { QueueReader, ReadMessage } from './queue-reader.js';
import { refText } from './refs.js';

/** A body in a list is cut to this size. */
const LISTED_BODY_BYTES_MAX = 4096;

/** A message as the browse, search and single-message routes return it. */
export function shownJson(
  reader: QueueReader,
  { browsed, shown }: ReadMessage,
  isWhole: boolean,
): Json<'Message'> {
  const body = Buffer.from(shown.body.buffer, shown.body.byteOffset, shown.body.byteLength);
  const isText = isUtf8(body);
  let end = isWhole ? body.length : Math.min(body.length, LISTED_BODY_BYTES_MAX);
  while (isText && isContinuationByte(body[end])) end--;
  return {
    ref: refText(browsed),
    messageId: shown.messageId,
    state: browsed.state,
    body: body.toString(isText ? 'utf8' : 'base64', 0, end),
    bodyEncoding: isText ? 'text' : 'base64',
    bytes: body.length,
    truncated: end < body.length || undefined,
    attributes: Object.fromEntries(shown.attributes),
    properties: shown.properties,
    ...(isWhole && {
      protocol: reader.queue.format.protocol,
      attributeTypes: shown.attributeTypes && Object.fromEntries(shown.attributeTypes),
      encodedProperties: shown.encodedProperties && Buffer.from(shown.encodedProperties).toString('base64'),
    }),
    groupId: shown.groupId,
    routingKey: shown.routingKey,
    priority: browsed.message.priority || undefined,
    deliveryCount: browsed.receiveCount,
    enqueuedAt: browsed.enqueuedAt,
    delayedUntil: browsed.state === 'delayed' && browsed.delayedTo > 0 ? browsed.delayedTo : undefined,
    expiresAt: browsed.expiresAt || undefined,
    deadLetter: shown.deadLetter && deadLetterJson(reader, shown.deadLetter),
  };
}

function isContinuationByte(byte = 0): boolean {
  return (byte & 0xc0) === 0x80;
}

function deadLetterJson(reader: QueueReader, origin: DeadLetterOrigin): Json<'Message'>['deadLetter'] {
  const resource = origin.source && reader.queueNamed(origin.source).resource;
  return {
    ...origin,
    sourceName: resource && isVisible(resource, reader.client) ? labelOf(resource) : undefined,
  };
}
