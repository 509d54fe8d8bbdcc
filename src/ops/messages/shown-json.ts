import type { DeadLetterOrigin } from '../../connectors/kit/resources/message-format.ts';
import { isVisible, labelOf } from '../../connectors/kit/resources/resource-manager.ts';
import { PARKED } from '../../core/commit-types.ts';
import type { Json } from '../api/responses/json.ts';
import { bodyJson, LISTED_BODY_BYTES_MAX } from './decode/decoded-json.ts';
import { wholeBodyJson } from './long-body.ts';
import type { QueueReader, ReadMessage } from './queue-reader.ts';
import { refText } from './refs.ts';

/** A message as the browse, search and single-message routes return it. */
export function shownJson(
  reader: QueueReader,
  { browsed, shown }: ReadMessage,
  isWhole: boolean,
): Json<'Message'> {
  const delayedTo = browsed.state === 'delayed' ? browsed.delayedTo : 0;
  return {
    ref: refText(browsed),
    messageId: shown.messageId,
    state: browsed.state,
    ...(isWhole ? wholeBodyJson(shown.body) : bodyJson(shown.body, LISTED_BODY_BYTES_MAX)),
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
    deliveryCount: deliveriesOf(browsed, shown.deadLetter),
    enqueuedAt: browsed.enqueuedAt,
    // A held dead letter's delay ends even later than a parked message's.
    delayedUntil: delayedTo > 0 && delayedTo < PARKED ? delayedTo : undefined,
    parked: delayedTo === PARKED || undefined,
    expiresAt: browsed.expiresAt || undefined,
    deadLetter: shown.deadLetter && deadLetterJson(reader, shown.deadLetter),
  };
}

/** Includes the deliveries that no limit counts, such as those that ended in a nack with a delay. A dead letter's earlier ones are left out. */
function deliveriesOf(
  { attempt, receiveCount }: ReadMessage['browsed'],
  origin: DeadLetterOrigin | undefined,
): number {
  return origin === undefined ? attempt : Math.max(receiveCount, attempt - (origin.deliveryCount ?? attempt));
}

function deadLetterJson(reader: QueueReader, origin: DeadLetterOrigin): Json<'Message'>['deadLetter'] {
  const resource = origin.source && reader.queueNamed(origin.source).resource;
  return {
    ...origin,
    sourceName: resource && isVisible(resource, reader.client) ? labelOf(resource) : undefined,
  };
}
