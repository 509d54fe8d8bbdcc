import type { MessageSelector } from '../../../core/queue-types.js';
import type { OutgoingLink } from '../../../transport/amqp10/dialect.js';
import { readSelectable, refuseSelector, selectorOf } from '../../../transport/amqp10/jms-selector.js';
import { splitMessage } from '../../../transport/amqp10/message/sections.js';
import type { Fields } from '../../../transport/amqp10/types/value.js';
import { ServiceBusMessage } from '../messages/message.js';
import type { Peer } from '../session/peer.js';
import { checkSelectorStrictly } from '../strict/receiver-rules.js';
import type { Endpoint } from './endpoint.js';

export const SESSION_FILTER = 'com.microsoft:session-filter';

/** A receiver's JMS selector, and the filter that confirms it. Throws if it is malformed or cannot be applied. */
export function readSelector(
  peer: Peer,
  { request }: OutgoingLink,
  { hasSessions, address }: Endpoint,
): { readonly selector?: MessageSelector; readonly filter?: Fields } {
  if (hasSessions) refuseSelector(request, 'with sessions, whose messages are delivered in order');
  if (peer.shared.isClustered) refuseSelector(request, 'in a cluster. Use a subscription with a SQL rule');
  const jms = selectorOf(request);
  const ignored = [...(request.source?.filter?.keys() ?? [])].find(
    (name) => name !== SESSION_FILTER && jms?.filter.has(name) !== true,
  );
  if (ignored !== undefined)
    peer.warnOnce("A Service Bus receiver's filter is accepted but has no effect in Polymq", {
      entity: address.path,
      filter: ignored.slice(0, 100),
    });
  if (jms === undefined) return {};
  checkSelectorStrictly(peer.shared.strict, address.path, jms.expression);
  const selector: MessageSelector = ({ message, channel, sequence, enqueuedAt, expiresAt, receiveCount }) => {
    const place = { sequence, enqueuedAt, expiresAt, deliveryCount: receiveCount, state: 'active' } as const;
    const pieces = ServiceBusMessage.fromStored(message, channel).encode({ ...place, omitsBody: true });
    return jms.matches(readSelectable(splitMessage(Buffer.concat(pieces))), peer.context.clock.now());
  };
  return { selector, filter: jms.filter };
}
