import { SQS_ERRORS, missingParameter } from '../../shared/errors.js';
import { optionalText, type Input } from '../../shared/calls/input.js';
import { GROUP_SEPARATOR } from '../../shared/names.js';
import type { Call } from '../../shared/calls/operation.js';
import type { LeaseToken } from '../../../../core/queue-types.js';
import type { ChannelName } from '../../../../core/channel-name.js';
import { AwsError } from '../../wire/error.js';
import { decodeReceiptHandle } from '../../wire/receipt-handle.js';
import type { Queue } from '../queues/queue-registry.js';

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
