import { expiryTime } from '../../../base/expiry.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { RetryDecision } from '../../kit/delivery/outcome.ts';
import { FIFO_SUFFIX, queueKeyOfArn } from '../shared/names.ts';
import { queueMessage } from '../targets/queue-message.ts';
import { setAside, UNTIL_ALLOWED, waitOutcome } from '../shared/kept-messages.ts';
import { permanentFailure, type Attempt, type Failure } from '../event-model/target.ts';
import { EVENT_AGE_SECONDS_MAX, RETRIES_MAX, type Job } from '../targets/job.ts';
import type { QueueContext } from '../sqs/queues/queue-registry.ts';

/** The delay doubles from one second up to this, so that AWS's 185 retries take about its 24 hours. */
const DELAY_MS_MAX = 480_000;

/** Plain counters of all targets, read at scrape time. */
export interface TargetCounters {
  attempts: number;
  retries: number;
  deadLettered: number;
  dropped: number;
}

/**
 * A full storage quota throttles one target, and must not pause the others of its queue. The target is not at fault, so a message that
 * could not be dead-lettered waits without using up its retry policy. Any other error is thrown again.
 */
export function afterQuotaRefusal(job: Job<QueueContext>, caught: unknown): Attempt {
  const { errorCode, message: reason } = BrokerError.from(caught);
  if (errorCode !== 'storage-quota') throw caught;
  const failure: Failure = { kind: 'failure', code: 'THROTTLING', reason, isTemporary: true };
  return canDeadLetter(job, failure) ? failure : waitOutcome(job.services, job.delivery, reason);
}

/** The operator has blocked the host, and has not asked to lose its messages. One that cannot be dead-lettered waits up to its maximum age. */
export function afterBlockedHost(job: Job<QueueContext>, failure: Failure): Attempt {
  const { services, delivery, handOver } = job;
  if (canDeadLetter(job, failure)) return failure;
  const { MaximumEventAgeInSeconds = EVENT_AGE_SECONDS_MAX } = handOver.target.RetryPolicy ?? {};
  if (expiryTime(services.clock) - delivery.enqueuedAt < MaximumEventAgeInSeconds * 1000)
    return waitOutcome(services, delivery, `${failure.reason}; ${UNTIL_ALLOWED}`);
  return permanentFailure(failure.code, `MaximumEventAgeInSeconds is reached: ${failure.reason}`);
}

/**
 * Polymq lacks the target's service or function. The target was stored by an earlier release or under another configuration, and nobody
 * has agreed to lose its messages. So one that cannot be dead-lettered is set aside, unless such targets are accepted, as in `dev`.
 */
export function afterUndeliverable(job: Job<QueueContext>, reason: string): Attempt | Promise<Attempt> {
  const { services, delivery, handOver } = job;
  const failure = permanentFailure('NO_RESOURCE', reason);
  if (services.config.captureDeliveries || canDeadLetter(job, failure)) return failure;
  const { queue, sender, target } = handOver;
  return setAside(services, queue, delivery, `${sender} to ${target.Arn}: ${reason}`);
}

function canDeadLetter(job: Job<QueueContext>, failure: Failure): boolean {
  const deadLetter = deadLetterOf(job, failure, undefined);
  return deadLetter !== undefined && !('kind' in deadLetter);
}

/** Applies a target's retry policy to a failed attempt. */
export function decide(job: Job<QueueContext>, failure: Failure, counters: TargetCounters): RetryDecision {
  const { services, delivery, handOver } = job;
  if (!failure.isTemporary) return giveUp(job, failure, counters);
  const { MaximumRetryAttempts = RETRIES_MAX, MaximumEventAgeInSeconds = EVENT_AGE_SECONDS_MAX } =
    handOver.target.RetryPolicy ?? {};
  if (delivery.receiveCount > MaximumRetryAttempts)
    return giveUp(job, failure, counters, 'MaximumRetryAttempts');
  const delayMs = delayAfter(delivery.receiveCount, failure);
  if (expiryTime(services.clock) + delayMs - delivery.enqueuedAt > MaximumEventAgeInSeconds * 1000)
    return giveUp(job, failure, counters, 'MaximumEventAgeInSeconds');
  counters.retries++;
  return { kind: 'retry', delayMs };
}

function delayAfter(attempt: number, { retryAfterMs = 0 }: Failure): number {
  return Math.max(Math.min(1000 * 2 ** (attempt - 1), DELAY_MS_MAX), retryAfterMs);
}

/** When `decide` will drop the message if every attempt fails like this one. Undefined if it will become a dead letter. */
export function msUntilDropped(job: Job<QueueContext>, failure: Failure): number | undefined {
  if (canDeadLetter(job, failure)) return undefined;
  const { services, delivery, handOver } = job;
  const { MaximumRetryAttempts = RETRIES_MAX, MaximumEventAgeInSeconds = EVENT_AGE_SECONDS_MAX } =
    handOver.target.RetryPolicy ?? {};
  const leftMs = delivery.enqueuedAt + MaximumEventAgeInSeconds * 1000 - expiryTime(services.clock);
  let ms = 0;
  for (
    let attempt = delivery.receiveCount;
    failure.isTemporary && attempt <= MaximumRetryAttempts;
    attempt++
  ) {
    const next = ms + delayAfter(attempt, failure);
    if (next > leftMs) break;
    ms = next;
  }
  return ms;
}

/** `exhausted` names the limit of the retry policy that was reached. */
function giveUp(
  job: Job<QueueContext>,
  failure: Failure,
  counters: TargetCounters,
  exhausted?: string,
): RetryDecision {
  const { services, delivery, handOver } = job;
  const { broker, events, clock, log } = services;
  const { sender, target, queue: resource, id: messageId } = handOver;
  const reason = `${sender}: ${exhausted === undefined ? '' : `${exhausted} is reached: `}${failure.reason}`;
  const message = deadLetterOf(job, failure, exhausted);
  if (message === undefined || 'kind' in message) {
    counters.dropped++;
    const whole =
      message === undefined ? reason : `${reason}; it cannot be dead-lettered, because ${message.reason}`;
    log.warn('Dropped a message for an EventBridge or Scheduler target', {
      target: target.Arn,
      reason: whole,
    });
    return { kind: 'drop', dropReason: 'delivery-failed', reason: whole, mentions: [sender] };
  }
  const details = {
    reason,
    mentions: [sender],
    consumer: target.Arn,
    target: broker.baseOf(message.channel),
    attempt: delivery.receiveCount,
  };
  if (events.isObserved)
    events.report({ event: 'dead-lettered', at: clock.now(), resource, messageId, ...details });
  return {
    kind: 'dead-letter',
    message,
    onStored: () => counters.deadLettered++,
    onRefused: (error) =>
      log.warn('Failed to dead-letter a message for an EventBridge or Scheduler target; retrying', {
        target: target.Arn,
        message: BrokerError.from(error).message,
      }),
  };
}

function deadLetterOf(
  { services, delivery, handOver }: Job<QueueContext>,
  { code, reason }: Failure,
  exhausted: string | undefined,
): OutgoingMessage | Failure | undefined {
  const { target, deadLetterAttributes } = handOver;
  const key = queueKeyOfArn(services.config, target.DeadLetterConfig?.Arn ?? '');
  // As on AWS, an event counts as delivered once the function has run, so it is not dead-lettered.
  if (key === undefined || handOver.functionErrors !== undefined) return undefined;
  const texts = {
    ...deadLetterAttributes,
    TARGET_ARN: target.Arn,
    ERROR_CODE: code,
    // The reason may quote an endpoint's response, with characters that SQS refuses.
    ERROR_MESSAGE: reason.replace(/[^\x20-\x7e]/g, '?'),
    ...(exhausted !== undefined && {
      EXHAUSTED_RETRY_CONDITION: exhausted,
      RETRY_ATTEMPTS: String(delivery.receiveCount - 1),
    }),
  };
  const attributes = Object.entries(texts).map(
    ([name, StringValue]) => [name, { DataType: 'String', StringValue }] as const,
  );
  const fifoIds = key.endsWith(FIFO_SUFFIX) && {
    MessageGroupId: target.SqsParameters?.MessageGroupId ?? 'default',
    MessageDeduplicationId: services.ids.uuid(),
  };
  return queueMessage(services, { ...handOver, scheduledAt: undefined }, key, {
    input: { MessageAttributes: Object.fromEntries(attributes), ...fifoIds },
  });
}
