import { BrokerError } from '../../../core/errors.ts';
import { NO_TAGS, type OutgoingMessage, type Tags } from '../../../core/message.ts';
import { attributeTags } from '../../kit/portable/message.ts';
import type { AdminMessage, PublishRequest, SavedFields } from '../../kit/resources/resources.ts';
import { editedProperties, propertyTexts, readable, withHeaderTypes } from '../mapping/edited-properties.ts';
import { headersOf } from '../mapping/event-view.ts';
import { foreignParts } from '../mapping/foreign-message.ts';
import { encodeOrigin, encodeRoute } from '../mapping/message-origin.ts';
import { readPublishProperties } from '../mapping/publish-properties.ts';
import { NO_PROPERTIES } from '../wire/properties.ts';

const SHORT_STRING_BYTES_MAX = 255;

/** Whether a message has more than a body and headers that are text. */
export function hasOwnProperties({ saved, fields, attributeTypes }: AdminMessage): boolean {
  return (saved ?? fields) !== undefined || (attributeTypes?.size ?? 0) > 0;
}

/** The property list of a message of the admin API. `newId` is for one that is neither saved nor has an id. Throws `invalid-argument`. */
export function propertyListOf(message: AdminMessage, newId?: string): Buffer {
  const { attributes, attributeTypes = NO_TAGS } = message;
  const tags = attributeTags(attributes);
  return Buffer.from(withHeaderTypes(untypedProperties(message, tags, newId), tags, attributeTypes));
}

/** A message that was saved from another protocol is mapped as for an AMQP consumer. */
function untypedProperties(
  { properties: { metadata }, saved, fields: given }: AdminMessage,
  tags: Tags,
  newId?: string,
): Uint8Array {
  if (saved?.protocol !== undefined && saved.protocol !== 'amqp') {
    const message = {
      id: saved.messageId ?? '',
      tags,
      metadata: metadata ?? saved.properties['metadata'] ?? '',
    };
    const bytes = foreignParts(message, '').properties;
    const mapped = Object.entries(propertyTexts(readable(bytes))).filter(
      (one): one is [string, string] => one[1] !== undefined,
    );
    return editedProperties(bytes, headersOf(bytes), { ...Object.fromEntries(mapped), ...given });
  }
  const properties = { ...saved?.properties, ...given };
  if (saved?.encodedProperties !== undefined)
    return editedProperties(Buffer.from(saved.encodedProperties, 'base64'), tags, properties);
  const id = saved === undefined && newId !== undefined && { 'message-id': newId };
  return editedProperties(NO_PROPERTIES, tags, { 'delivery-mode': '2', ...id, ...properties });
}

/**
 * Stores a saved message in a queue or a stream, and returns its id. It is not routed again, so it keeps its exchange and routing key,
 * and its `CC` header sends no copies to other queues.
 */
export async function restoreToQueue(
  { resource, client: { broker }, senderId }: PublishRequest,
  message: AdminMessage,
  saved: SavedFields,
): Promise<string> {
  const route = [saved.properties['exchange'] ?? '', saved.routingKey ?? resource.name];
  if (route.some((text) => Buffer.byteLength(text) > SHORT_STRING_BYTES_MAX))
    throw new BrokerError(
      'invalid-argument',
      `An exchange or a routing key may have ${SHORT_STRING_BYTES_MAX} bytes.`,
    );
  const { bytes, policy, priority } = readPublishProperties(propertyListOf(message));
  const outgoing: OutgoingMessage = {
    channel: resource.channel,
    clientId: senderId,
    body: message.body,
    origin: encodeOrigin(encodeRoute(...route), bytes),
    ...(!resource.usesLog && { policy, priority }),
  };
  const [outcome] = await (resource.usesLog
    ? broker.append([outgoing])
    : broker.send([outgoing], { form: 'send' }));
  if (outcome !== undefined && 'error' in outcome) throw outcome.error;
  return outcome?.id ?? '';
}
