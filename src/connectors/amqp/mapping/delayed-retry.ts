/** The delayed retries of quorum queues in RabbitMQ 4.3. */
import type { Queue } from '../model/types.ts';
import { DURATION_MS_MAX, integerOf } from './queue-arguments.ts';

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

/** Undefined without delayed retries. The delay grows with the number of failures. `receiveCount` includes the delivery that ends now. */
export function retryDelayMs(queue: Queue, hasFailed: boolean, receiveCount: number): number | undefined {
  const retry = delayedRetryOf(queue);
  if (retry === undefined) return undefined;
  const failures = hasFailed ? receiveCount : receiveCount - 1;
  const isDelayed = retry.type === 'all' || hasFailed === (retry.type === 'failed');
  return isDelayed ? Math.min(retry.minMs * Math.max(failures, 1), retry.maxMs) : 0;
}
