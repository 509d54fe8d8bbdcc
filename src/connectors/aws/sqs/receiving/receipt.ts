import { SQS_ERRORS, missingParameter, invalidValue, toAwsError } from '../../shared/errors.ts';
import { optionalText, type Input } from '../../shared/calls/input.ts';
import { GROUP_SEPARATOR } from '../../shared/names.ts';
import type { Call } from '../../shared/calls/operation.ts';
import type { LeaseToken } from '../../../../core/queue-types.ts';
import type { ChannelName } from '../../../../core/channel-name.ts';
import { AwsError } from '../../wire/error.ts';
import { decodeReceiptHandle } from '../../wire/receipt-handle.ts';
import type { Queue } from '../queues/queue-registry.ts';
import type { SqsContext } from '../context.ts';

/** A decoded receipt handle that belongs to the queue. */
export interface Receipt {
  readonly text: string;
  readonly token: LeaseToken;
  /** Whether the handle's original lease has ended. The lease may have been extended since. */
  readonly expired: boolean;
  /** When the message was received, in Unix ms, accurate to a second. */
  readonly receivedAt: number;
}

/** Reads a request's `ReceiptHandle`. Throws MissingParameter and ReceiptHandleIsInvalid. */
export function readReceipt(call: Call, queue: Queue, input: Input): Receipt {
  const text = optionalText(input, 'ReceiptHandle');
  if (text === undefined || text === '') throw missingParameter('ReceiptHandle');
  const handle = decodeReceiptHandle(text);
  const base = call.services.broker.resolve(queue.channel);
  if (
    handle === undefined ||
    !(handle.channel === base || handle.channel.startsWith(base + GROUP_SEPARATOR))
  ) {
    throw new AwsError(
      SQS_ERRORS.receiptHandleIsInvalid,
      `The input receipt handle "${text.slice(0, 1_024)}" is not a valid receipt handle.`,
    );
  }
  return {
    text,
    token: { channel: handle.channel as ChannelName, sequence: handle.sequence, attempt: handle.attempt },
    expired: handle.leaseEndsAt <= call.services.clock.now(),
    receivedAt: handle.leaseEndsAt - handle.leaseSeconds * 1000,
  };
}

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
    // The first attempt of a repeated request may have deleted the message in time.
    const isLate = receipt?.expired === true && call.isRepeat !== true;
    if (receipt !== undefined && (isLate || kept?.includes(i) === true)) {
      errors[i] = invalidValue(receipt.text, 'ReceiptHandle', 'The receipt handle has expired.');
    }
  }
  return errors;
}
