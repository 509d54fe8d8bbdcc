import type { Drop } from '../../../core/drop-reasons.ts';
import type { Broker } from '../../../core/broker-api.ts';
import { asSideCopy, keptBySender, type OutgoingMessage } from '../../../core/message.ts';
import type { Delivery, SettleReport } from '../../../core/queue-types.ts';
import { BrokerError } from '../../../core/errors.ts';
import { WORKER_MOVE, requireStored } from './move.ts';
import { requeue } from '../../../core/lease-ends.ts';

/** The delay before a message is delivered again after its dead letter could not be stored. */
export const DEAD_LETTER_RETRY_MS = 20_000;

/** What an attempt to deliver means for its messages. `error` says how the destination has failed, for the list of problems. It has no credentials. */
export type Outcome =
  /** The destination has the messages, or they are not meant for it, as `report` then says. They are removed. */
  | { readonly kind: 'done'; readonly report?: SettleReport }
  /** The attempt has no result. The messages are requeued. */
  | {
      readonly kind: 'interrupted';
      readonly cause: 'unsent' | 'recalled' | 'unconfirmed';
      readonly delayMs?: number;
      readonly report?: SettleReport;
      readonly error?: string;
    }
  /** The attempt failed, and counts. Without a policy, the queue's own back-off and delivery limit apply. */
  | {
      readonly kind: 'failed';
      readonly report?: SettleReport | undefined;
      readonly policy?: RetryPolicy;
      /** When `policy` will drop the message if all further attempts fail; 0 = now. Absent: it will not. */
      readonly dropsInMs?: number | undefined;
      readonly error?: string;
    }
  /** The destination has settled the messages itself, or leaves them until their leases expire. It has not seen them if `isUntried`. */
  | { readonly kind: 'settled'; readonly error?: string | undefined; readonly isUntried?: true };

/** Decides what happens to one message of a failed attempt. `receiveCount` is the number of that attempt. */
export type RetryPolicy = (delivery: Delivery) => RetryDecision;

export type RetryDecision =
  /** Without `delayMs`, the queue's back-off applies. */
  | { readonly kind: 'retry'; readonly delayMs?: number | undefined }
  | ({ readonly kind: 'drop' } & Drop & Pick<SettleReport, 'mentions'>)
  | DeadLetterDecision;

interface DeadLetterDecision {
  readonly kind: 'dead-letter';
  /** The dead letter, which replaces the message. Its channel is the dead-letter queue. */
  readonly message: OutgoingMessage;
  onStored(): void;
  /** Called when the broker refuses the dead letter. The message then stays in its queue. */
  onRefused(error: unknown): void;
}

export type SettlingBroker = Pick<Broker, 'send' | 'settle'>;

/** Settles the messages of one attempt. With `isAckDurable`, it waits until an acknowledgement is on disk. */
export async function applyOutcome(
  broker: SettlingBroker,
  deliveries: readonly Delivery[],
  outcome: Outcome,
  isAckDurable: boolean,
): Promise<void> {
  if (outcome.kind === 'settled' || deliveries.length === 0) return;
  if (outcome.kind === 'done') {
    const { report } = outcome;
    await broker.settle({ tokens: deliveries, settlement: { kind: 'ack' }, durable: isAckDurable, report });
    return;
  }
  if (outcome.kind === 'interrupted') {
    const { cause, delayMs, report } = outcome;
    await broker.settle({ tokens: deliveries, settlement: requeue(cause, delayMs), report });
    return;
  }
  const { policy, report } = outcome;
  for (const delivery of deliveries) {
    const decision = policy?.(delivery) ?? { kind: 'retry' };
    const tokens = [delivery];
    if (decision.kind === 'retry') {
      await broker.settle({ tokens, settlement: requeue('failed', decision.delayMs), report });
    } else if (decision.kind === 'drop') {
      const { dropReason, reason, mentions } = decision;
      const report = { event: 'dropped', dropReason, reason, mentions } as const;
      await applyOutcome(broker, tokens, { kind: 'done', report }, isAckDurable);
    } else await deadLetter(broker, delivery, decision);
  }
}

/** The outcome of an attempt that the broker has cut short. Its destination may have seen the messages if the request was `sent`. */
export function abortedOutcome({ sent }: { readonly sent?: boolean | undefined }): Outcome {
  return { kind: 'interrupted', cause: sent === true ? 'unconfirmed' : 'unsent' };
}

/** Stores the dead letter and removes the message in one step, so that a crash leaves exactly one of the two. */
async function deadLetter(
  broker: SettlingBroker,
  delivery: Delivery,
  decision: DeadLetterDecision,
): Promise<void> {
  try {
    const copy = { ...decision.message, provenance: keptBySender(asSideCopy(decision.message.provenance)) };
    requireStored(await broker.send([copy], { ...WORKER_MOVE, acks: [delivery] }));
  } catch (error) {
    if (BrokerError.from(error).kind === 'lease-lost') return;
    decision.onRefused(error);
    await broker.settle({ tokens: [delivery], settlement: requeue('recalled', DEAD_LETTER_RETRY_MS) });
    return;
  }
  decision.onStored();
}
