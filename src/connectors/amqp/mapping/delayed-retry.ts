/** The delayed retries of quorum queues in RabbitMQ 4.3. */
import type { Queue } from '../model/types.js';
import { DURATION_MS_MAX, integerOf } from './queue-arguments.js';
import type { AmqpConfig } from '../config.js';
import { announcedRules } from '../rabbitmq-versions.js';

export const DELAYED_RETRY_TYPES: readonly string[] = ['all', 'failed', 'returned', 'disabled'];
export const DELAYED_RETRY_KEYS: readonly string[] = [
  'delayed-retry-type',
  'delayed-retry-min',
  'delayed-retry-max',
];

interface DelayedRetry {
  readonly type: string;
  readonly minMs: number;
  readonly maxMs: number;
}

/** How a message goes back to its queue. */
export interface Retry {
  readonly delayMs: number;
  /** It counts neither towards the delivery limit nor towards later delays. */
  readonly uncounted: boolean;
  /** Absent: to its old place. */
  readonly to?: 'tail';
}

/** A policy's type wins over the argument. As in RabbitMQ, an invalid type or minimum turns the retries off. */
export function delayedRetryOf({ type: queueType, effective, policies }: Queue): DelayedRetry | undefined {
  const field = queueType === 'quorum' ? effective.get('x-delayed-retry-type') : undefined;
  if (field === undefined) return undefined;
  const type =
    policies.definition['delayed-retry-type'] ??
    (field.tag === 'S' ? Buffer.from(field.value).toString() : '');
  const positive = (name: string): number | undefined => {
    const given = effective.get(name);
    const value = (given && integerOf(given)) ?? 0;
    return value > 0 ? Math.min(value, DURATION_MS_MAX) : undefined;
  };
  const minMs = positive('x-delayed-retry-min');
  if (minMs === undefined || (type !== 'all' && type !== 'failed' && type !== 'returned')) return undefined;
  return { type, minMs, maxMs: positive('x-delayed-retry-max') ?? minMs };
}

/** Whether a delivery that the client gives back, as with `basic.nack`, is left out of the queue's delivery count. */
export function countsOnlyFailures(config: AmqpConfig, queue: Queue): boolean {
  return (
    queue.type === 'quorum' &&
    (announcedRules(config).countsOnlyFailures || delayedRetryOf(queue) !== undefined)
  );
}

/**
 * Undefined for a plain, counted requeue. Only a failed delivery is counted, and the delay grows with that count. `receiveCount`
 * includes the delivery that ends now.
 */
export function retryOf(
  config: AmqpConfig,
  queue: Queue,
  hasFailed: boolean,
  receiveCount: number,
): Retry | undefined {
  const retry = delayedRetryOf(queue);
  if (retry === undefined)
    return !hasFailed && countsOnlyFailures(config, queue) ? { delayMs: 0, uncounted: true } : undefined;
  const failures = hasFailed ? receiveCount : receiveCount - 1;
  const isDelayed = retry.type === 'all' || hasFailed === (retry.type === 'failed');
  const delayMs = isDelayed ? Math.min(retry.minMs * Math.max(failures, 1), retry.maxMs) : 0;
  return { delayMs, uncounted: !hasFailed };
}

/** Nothing else would take a message that always fails out of the way, so such a queue puts one that its client requeues at the back. */
export function requeuesAtTail({ type, effective }: Queue): boolean {
  if (type !== 'quorum') return false;
  const limit = effective.get('x-delivery-limit');
  return ((limit && integerOf(limit)) ?? -1) < 0;
}
