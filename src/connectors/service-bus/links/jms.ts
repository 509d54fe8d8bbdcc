/** How JMS clients name what they attach to. */
import type { Link } from '../../../transport/amqp10/dialect.js';
import { splitSubscriptionPath, subscriptionPath } from '../entities/entity.js';
import { ServiceBusError } from '../errors.js';
import { parseAddress, type Address } from './address.js';

/** What follows it in a link's name tells the consumers of a shared subscription apart. */
const CONSUMER_SEPARATOR = '|';

/** Whether the link consumes a durable subscription of a topic. */
export function isDurableSubscriber({ direction, request: { source } }: Link): boolean {
  return (
    direction === 'outgoing' && source?.capabilities?.includes('topic') === true && (source.durable ?? 0) > 0
  );
}

/** The node at the broker's end of a link. A durable subscriber names the topic as its source, and the subscription as its link. */
export function addressOf(link: Link): Address {
  const { name, source, target } = link.request;
  const address = parseAddress((link.direction === 'incoming' ? target : source)?.address ?? '');
  if (!isDurableSubscriber(link) || splitSubscriptionPath(address.path) !== undefined) return address;
  const [subscription = ''] = name.split(CONSUMER_SEPARATOR, 1);
  return parseAddress(subscriptionPath(address.path, subscription));
}

/** Throws for the links with which a JMS client creates or deletes an entity. */
export function requireNamedNode({ direction, request: { source, target } }: Link): void {
  if ((direction === 'incoming' ? target : source)?.dynamic === true)
    throw new ServiceBusError(
      'amqp:not-implemented',
      'Temporary queues and topics are not supported. Create an entity with AutoDeleteOnIdle instead.',
    );
  if (direction === 'outgoing' && source === undefined)
    throw new ServiceBusError(
      'amqp:not-implemented',
      'A receiver must name its source. To unsubscribe, delete the subscription with an administration client.',
    );
}
