import type { Clock } from '../../../base/clock.ts';
import type { BrokerView } from '../../../core/broker-api.ts';
import type { Drop } from '../../../core/drop-reasons.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { MessageEvents } from '../../../core/ports/observer.ts';

interface Host {
  readonly events: MessageEvents;
  readonly clock: Clock;
}

export const NOT_STORED: Drop = {
  dropReason: 'not-stored',
  reason: 'the broker did not store it, and did not confirm it',
};
export const QUEUE_DELETED: Drop = {
  dropReason: 'deleted',
  reason: 'its queue was deleted before it was stored',
};

/** Counts and traces a routed copy that the core has not seen, or has not reported. */
export function dropCopy(
  { events, clock }: Host,
  { id: messageId, provenance, channel }: OutgoingMessage,
  { dropReason, reason }: Drop,
): void {
  events.drop(dropReason, () => {
    // A refused send to one queue has been traced as refused.
    const resource = provenance?.source ?? (dropReason === 'deleted' ? channel : undefined);
    if (messageId === undefined || resource === undefined) return undefined;
    const target = events.placeNamed(channel)?.resource;
    return { at: clock.now(), resource, messageId, target, reason, publication: provenance?.publication };
  });
}

/** Drops the copies for streams that were deleted after the routing, and returns the others. */
export function withoutDeletedStreams(
  host: Host & { readonly broker: BrokerView },
  copies: readonly OutgoingMessage[],
): OutgoingMessage[] {
  return copies.filter((copy) => {
    const exists = host.broker.logStats(copy.channel) !== undefined;
    if (!exists) dropCopy(host, copy, QUEUE_DELETED);
    return exists;
  });
}
