import type { BrowsedMessage } from '../../../core/browse-types.ts';
import { PARKED } from '../../../core/commit-types.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import { deadLetterNumberOf } from '../messages/dead-letters.ts';
import type { Presentation } from '../messages/delivered.ts';
import { ServiceBusMessage } from '../messages/message.ts';
import { NO_FACTS } from '../messages/origin.ts';
import type { Endpoint } from './endpoint.ts';
import { inClientTime, type Clock } from '../../../base/clock.ts';

/** Azure shows the messages of a session as locked for ever, because only the session's lock ends. */
export function lockedUntilOf(
  { hasSessions }: Endpoint,
  { leaseEndsAt }: Delivery,
  clock: Clock,
): number | undefined {
  if (hasSessions) return PARKED;
  return leaseEndsAt === undefined ? undefined : inClientTime(clock, leaseEndsAt);
}

/** Encodes a delivered or browsed message of the endpoint's queue for its client. */
export function present(
  endpoint: Endpoint,
  held: Delivery | BrowsedMessage,
  { lockedUntil, lockToken, omitsBody }: Pick<Presentation, 'lockedUntil' | 'lockToken' | 'omitsBody'>,
): Buffer[] {
  const { sequence, enqueuedAt, expiresAt, delayedTo, receiveCount } = held;
  const message = ServiceBusMessage.fromStored(held.message, held.channel);
  const place = 'state' in held ? held.state : 'in-flight';
  const isDeferred = delayedTo === PARKED;
  const isScheduled = place === 'delayed' && !isDeferred;
  const kept = endpoint.isDeadLetterQueue ? message.facts : NO_FACTS;
  return message.encode({
    sequence: endpoint.keepsNumbers ? deadLetterNumberOf(message, sequence) : sequence,
    enqueuedAt: kept.enqueuedAt ?? (isDeferred ? enqueuedAt : Math.max(enqueuedAt, delayedTo)),
    expiresAt,
    deliveryCount: kept.deliveries ?? Math.max(0, receiveCount - (place === 'in-flight' ? 1 : 0)),
    state: isDeferred ? 'deferred' : isScheduled ? 'scheduled' : 'active',
    lockedUntil,
    lockToken,
    isCopy: endpoint.entity.kind === 'subscription',
    omitsBody,
  });
}
