import type { Settlement, LeaseToken } from '../../../../core/queue-types.ts';
import { invalidValue, missingParameter } from '../../shared/errors.ts';
import { optionalInteger, type Input } from '../../shared/calls/input.ts';
import type { Call } from '../../shared/calls/operation.ts';
import type { AwsError } from '../../wire/error.ts';
import { QUEUE_ATTRIBUTES } from '../../config/queue-attribute-table.ts';
import type { Queue } from '../queues/queue-registry.ts';
import { readReceipt, type Receipt } from './receipt.ts';
import type { SqsContext } from '../context.ts';
import type { AwsContext } from '../../shared/context.ts';

const VISIBILITY_SECONDS_MAX = QUEUE_ATTRIBUTES.VisibilityTimeout.max;

export interface VisibilityChange {
  readonly receipt: Receipt;
  readonly seconds: number;
}

export function readVisibilityChange(call: Call, queue: Queue, input: Input): VisibilityChange {
  const receipt = readReceipt(call, queue, input);
  const seconds = readVisibilitySeconds(input);
  if (seconds === undefined) throw missingParameter('VisibilityTimeout');
  // Rounds down to seconds, so that the maximum timeout can still be set right after the receive.
  const hiddenSeconds = Math.floor((call.services.clock.now() - receipt.receivedAt) / 1000);
  if (seconds > 0 && !receipt.expired && hiddenSeconds + seconds > VISIBILITY_SECONDS_MAX) {
    throw invalidValue(
      String(seconds),
      'VisibilityTimeout',
      `Total VisibilityTimeout for the message is beyond the limit [${VISIBILITY_SECONDS_MAX} seconds]`,
    );
  }
  return { receipt, seconds };
}

/**
 * Changes the visibility of messages and returns their errors by index. A timeout of 0 requeues a message at once: at
 * the tail of a standard queue, or at its original position in a FIFO group. On a standard queue, an expired receipt
 * changes the timeout of a later receive. If there is none, it succeeds and changes nothing.
 */
export async function changeAll(
  call: Call<SqsContext>,
  queue: Queue,
  changes: readonly VisibilityChange[],
): Promise<readonly (AwsError | undefined)[]> {
  const errors: (AwsError | undefined)[] = changes.map(() => undefined);
  if (queue.fifo) call.services.attempts.spend(changes.map(({ receipt }) => receipt.token));
  // The client's node then keeps nothing that it could repeat if this leader crashed after its answer.
  const runsAtLeader = queue.fifo && call.services.placement.isPartitioned;
  // One settle call for each timeout: usually a single one.
  const bySeconds = new Map<number, number[]>();
  for (const [i, { seconds }] of changes.entries()) bySeconds.getOrInsert(seconds, []).push(i);
  const change = async ([seconds, indexes]: readonly [number, readonly number[]]): Promise<void> => {
    const receipts = indexes.map((i) => changes[i]?.receipt).filter((receipt) => receipt !== undefined);
    const tokens = receipts.map(({ token }) => token);
    const { refused } = await call.services.broker.settle({
      tokens,
      settlement: settlementOf(queue, seconds),
      // A repeated request could end the lease of a receive that followed its first attempt.
      late: !queue.fifo && call.isRepeat !== true,
      durable: runsAtLeader || (seconds === 0 && mayLeavePartition(call.services, queue, tokens)),
    });
    // The first attempt may have ended these leases.
    if (seconds === 0 && call.isRepeat === true) return;
    for (const at of refused) {
      const receipt = receipts[at];
      const index = indexes[at];
      if (receipt === undefined || index === undefined || (!queue.fifo && receipt.expired)) continue;
      errors[index] = invalidValue(
        receipt.text,
        'ReceiptHandle',
        'Message does not exist or is not available for visibility timeout change.',
      );
    }
  };
  // They are made together, because a call that waited for the answer to another could miss its lease's end.
  await Promise.all(Array.from(bySeconds, change));
  return errors;
}

function settlementOf(queue: Queue, seconds: number): Settlement {
  if (seconds > 0) return { kind: 'extend', leaseMs: seconds * 1000 };
  return { kind: 'nack', to: queue.fifo ? 'origin' : 'tail', cause: 'failed' };
}

export function readRange(input: Input, name: string, low: number, high: number): number | undefined {
  const value = optionalInteger(input, name);
  if (value !== undefined && (value < low || value > high)) {
    throw invalidValue(String(value), name, `Must be between ${low} and ${high}, if provided.`);
  }
  return value;
}

/** A VisibilityTimeout parameter, 0 to 12 hours, in seconds. */
export function readVisibilitySeconds(input: Input): number | undefined {
  return readRange(input, 'VisibilityTimeout', 0, VISIBILITY_SECONDS_MAX);
}

/**
 * Whether a requeue must be durable before the response. It may dead-letter the messages to another
 * partition, which can take longer than the client's next request takes to arrive.
 */
export function mayLeavePartition(
  { broker, placement }: AwsContext,
  queue: Queue,
  tokens: readonly LeaseToken[],
): boolean {
  const { maxReceiveCount = Infinity, target } = broker.queueStats(queue.channel)?.settings.deadLetter ?? {};
  if (target === undefined || !tokens.some(({ attempt }) => attempt >= maxReceiveCount)) return false;
  const partition = placement.partitionOf({ queue: queue.channel });
  return !('channel' in target) || placement.partitionOf({ queue: target.channel }) !== partition;
}
