// Outcomes for a message that the broker itself cannot deliver, although its target has not failed.
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import type { Outcome } from '../../kit/delivery/outcome.ts';
import { ADDED } from '../../kit/portable/additions.ts';
import type { AwsContext } from './context.ts';

const WAIT_MS = { min: 1_000, max: 480_000 } as const;
const DEAD_LETTER_PREFIX = 'dead-letters.';

export const UNTIL_ALLOWED = 'the message waits until the host is allowed';

/** Requeues a message without using up an attempt. The delay is its age, so it doubles each time. */
export function waitOutcome(
  { clock, events }: Pick<AwsContext, 'clock' | 'events'>,
  delivery: Delivery,
  reason: string,
): Outcome {
  const delayMs = Math.min(Math.max(clock.now() - delivery.enqueuedAt, WAIT_MS.min), WAIT_MS.max);
  // The core does not trace an uncounted requeue by one of the broker's own workers.
  const resource = events.isObserved ? events.placeNamed(delivery.channel)?.resource : undefined;
  if (resource !== undefined)
    events.report({
      event: 'nacked',
      at: clock.now(),
      resource,
      messageId: delivery.message.id,
      reason,
      delayMs,
    });
  return { kind: 'interrupted', cause: 'unsent', delayMs, error: reason };
}

/** Moves a message that is of no use in one of the connector's own queues to a native queue. */
export async function setAside(
  { broker, clock, events, log }: Pick<AwsContext, 'broker' | 'clock' | 'events' | 'log'>,
  queue: ChannelName,
  { message }: Delivery,
  reason: string,
): Promise<Outcome> {
  const channel = (DEAD_LETTER_PREFIX + queue) as ChannelName;
  if (broker.queueStats(channel) === undefined) {
    await broker.change([{ do: 'create-queue', channel, settings: { isInternal: true }, ifMissing: true }]);
    log.warn('Created a queue for the messages that an AWS queue cannot use', { queue, channel, reason });
  }
  const { id, body, clientId, metadata, note, origin } = message;
  const tags = new Map(message.tags).set(ADDED.reason, reason);
  const provenance = { source: queue, parentId: id };
  if (events.isObserved)
    events.report({
      event: 'dead-lettered',
      at: clock.now(),
      resource: queue,
      messageId: id,
      target: channel,
      reason,
    });
  return {
    kind: 'failed',
    error: reason,
    policy: () => ({
      kind: 'dead-letter',
      message: { channel, id, body, clientId, metadata, note, origin, tags, provenance },
      onStored: () => undefined,
      onRefused: (error) =>
        log.warn('Failed to dead-letter a message; retrying', {
          channel,
          message: BrokerError.from(error).message,
        }),
    }),
  };
}
