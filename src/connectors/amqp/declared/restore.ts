import { BrokerError } from '../../../core/errors.js';
import type { OutgoingMessage } from '../../../core/message.js';
import type { PublishRequest, SavedFields, TopicMessage } from '../../kit/resources/resources.js';
import { editedProperties } from '../mapping/edited-properties.js';
import { foreignParts } from '../mapping/foreign-message.js';
import { encodeOrigin, encodeRoute } from '../mapping/message-origin.js';
import { readPublishProperties } from '../mapping/publish-properties.js';
import { NO_PROPERTIES } from '../wire/properties.js';

const FRAME_BYTES = 131_072;
const SHORT_STRING_BYTES_MAX = 255;

/** The property list of a saved message. One from another protocol is mapped as for an AMQP consumer. */
export function savedProperties({ tags, metadata }: TopicMessage, saved: SavedFields): Buffer {
  const { protocol, messageId = '', properties, encodedProperties } = saved;
  if (protocol !== undefined && protocol !== 'amqp') {
    const message = { id: messageId, tags, metadata: metadata ?? properties['metadata'] ?? '' };
    return Buffer.from(foreignParts(message, '', FRAME_BYTES).properties);
  }
  if (encodedProperties === undefined)
    return Buffer.from(editedProperties(NO_PROPERTIES, tags, { 'delivery-mode': '2', ...properties }));
  return Buffer.from(editedProperties(Buffer.from(encodedProperties, 'base64'), tags, properties));
}

/**
 * Stores a saved message in a queue or a stream, and returns its id. It is not routed again, so it keeps its exchange and routing key,
 * and its `CC` header sends no copies to other queues.
 */
export async function restoreToQueue(
  { resource, client: { broker }, senderId }: PublishRequest,
  message: TopicMessage,
  saved: SavedFields,
): Promise<string> {
  const route = [saved.properties['exchange'] ?? '', saved.routingKey ?? resource.name];
  if (route.some((text) => Buffer.byteLength(text) > SHORT_STRING_BYTES_MAX))
    throw new BrokerError(
      'invalid-argument',
      `An exchange or a routing key may have ${SHORT_STRING_BYTES_MAX} bytes.`,
    );
  const { bytes, policy, priority } = readPublishProperties(savedProperties(message, saved));
  const outgoing: OutgoingMessage = {
    channel: resource.channel,
    clientId: senderId,
    body: message.body,
    origin: encodeOrigin(encodeRoute(...route), bytes),
    ...(!resource.usesLog && { policy, priority }),
  };
  const [outcome] = await (resource.usesLog ? broker.append([outgoing]) : broker.send([outgoing]));
  if (outcome !== undefined && 'error' in outcome) throw outcome.error;
  return outcome?.id ?? '';
}
