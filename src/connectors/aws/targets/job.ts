import type { Delivery } from '../../../core/queue-types.ts';
import type { LoopSignals } from '../../kit/delivery/delivery-loop.ts';
import { postDetails, type PostResult } from '../../../transport/outgoing/post-events.ts';
import type { HandOver } from '../event-model/target.ts';
import type { AwsContext } from '../shared/context.ts';

/** AWS's defaults and maximums of a retry policy. */
export const RETRIES_MAX = 185;
export const EVENT_AGE_SECONDS_MAX = 24 * 60 * 60;

/** One attempt to deliver a stored hand-over. */
export interface Job<C = AwsContext> {
  readonly services: C;
  readonly delivery: Delivery;
  readonly handOver: HandOver;
  readonly signals: LoopSignals;
}

/** Puts the result of an HTTP request into the trace, and returns it in words. */
export function reportCall(
  { services: { events, clock }, delivery, handOver }: Job,
  result: PostResult,
  run?: { readonly number: number; readonly of: number },
): string {
  const { queue: resource, id: messageId, target } = handOver;
  const attemptsMax = (target.RetryPolicy?.MaximumRetryAttempts ?? RETRIES_MAX) + 1;
  const details = postDetails(result, run?.number ?? delivery.receiveCount, run?.of ?? attemptsMax);
  if (events.isObserved) {
    const content = () => events.viewOf(resource).contentOf(delivery.message);
    events.report({
      event: 'delivered',
      at: clock.now(),
      resource,
      messageId,
      consumer: target.Arn,
      content,
      ...details,
    });
  }
  return details.reason;
}
