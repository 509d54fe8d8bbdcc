import { invalidValue, toAwsError } from '../../shared/errors.js';
import type { Call } from '../../shared/calls/operation.js';
import type { AwsError } from '../../wire/error.js';
import type { Queue } from '../queues/queue-registry.js';
import type { Receipt } from './receipt.js';
import type { SqsContext } from '../context.js';

/**
 * Deletes the messages of the receipts in one step, and returns the error of each receipt at its index. Standard queues
 * do not wait for the disk, and an expired receipt still deletes unless the message has been received since. FIFO
 * queues respond once the deletion is durable, and success means that the message is gone for good: a receipt that has
 * expired or lost its lease is an error. Repeating a deletion is not.
 */
export async function deleteAll(
  call: Call<SqsContext>,
  queue: Queue,
  receipts: readonly Receipt[],
): Promise<readonly (AwsError | undefined)[]> {
  const { faults } = call.services;
  if (faults?.isActive !== true) return deleteNow(call, queue, receipts);
  const injected = receipts.map(({ token }) => faults.calls.failEntry('ack', token));
  const errors = await deleteNow(
    call,
    queue,
    receipts.filter((_, i) => injected[i] === undefined),
  );
  let next = 0;
  return injected.map((fault) => (fault === undefined ? errors[next++] : toAwsError('sqs', fault)));
}

async function deleteNow(
  call: Call<SqsContext>,
  queue: Queue,
  receipts: readonly Receipt[],
): Promise<readonly (AwsError | undefined)[]> {
  if (queue.fifo) call.services.attempts.spend(receipts.map(({ token }) => token));
  const { refused, kept } = await call.services.broker.settle({
    tokens: receipts.map(({ token }) => token),
    settlement: { kind: 'ack' },
    // Once a FIFO receipt has expired, its message group has moved on.
    late: !queue.fifo,
    durable: queue.fifo,
  });
  const errors: (AwsError | undefined)[] = receipts.map(() => undefined);
  if (!queue.fifo) return errors;
  for (const i of refused) {
    const receipt = receipts[i];
    if (receipt !== undefined && (receipt.expired || kept?.includes(i) === true)) {
      errors[i] = invalidValue(receipt.text, 'ReceiptHandle', 'The receipt handle has expired.');
    }
  }
  return errors;
}
