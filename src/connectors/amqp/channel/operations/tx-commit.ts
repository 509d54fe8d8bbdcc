import { BrokerError } from '../../../../core/errors.js';
import type { OutgoingMessage } from '../../../../core/message.js';
import { dropCopy, QUEUE_DELETED } from '../../tracing/dropped-copies.js';
import { isAppended } from '../../topology/stream-delays.js';
import { ReplyError } from '../../wire/reply.js';
import type { AmqpChannel } from '../amqp-channel.js';
import type { HeldPublish } from '../transaction.js';
import { isStreamDelivery, isOfDeletedQueue } from '../unacked.js';
import { transactionOf } from '../checks.js';
import { REPLY_OF_KIND } from '../../errors.js';

/**
 * tx.commit stores all publishes and acknowledgements since the last commit atomically, in one
 * journal entry. If a queue refuses a message, the commit fails with 406, and closing the channel
 * requeues the deliveries that were to be acknowledged.
 */
export async function txCommit(channel: AmqpChannel): Promise<void> {
  const { host } = channel;
  const transaction = transactionOf(channel);
  const { publishes, settlements } = transaction.take();
  const acks = settlements.flatMap(({ how, unacked }) =>
    how === 'ack' && !isStreamDelivery(unacked) && !isOfDeletedQueue(unacked) && unacked.late !== true
      ? [unacked]
      : [],
  );
  try {
    if (host.cluster?.isShared === true) await host.cluster.transactions.prepare(acks, publishes);
  } catch (caught) {
    channel.acknowledgements.restore(settlements);
    // Only the channel closes, so that the connection keeps its other consumers.
    throw caught instanceof BrokerError && caught.kind === 'unavailable'
      ? new ReplyError(406, `the transaction was rolled back: ${caught.message}`, { cause: caught })
      : caught;
  }
  for (const { report } of publishes) report?.();
  const orphans = publishes.flatMap(({ queues, messages }) =>
    messages.filter((_, i) => queues[i]?.alive !== true),
  );
  channel.publishesInFlight++;
  let stored = false;
  try {
    stored = await host.commit(messagesOf(publishes, false), messagesOf(publishes, true), acks);
  } catch (caught) {
    throw host.cluster?.isShared === true ? asUnknownOutcome(caught) : caught;
  } finally {
    channel.publishEnded();
    if (!stored) channel.acknowledgements.restore(settlements);
  }
  if (!stored) throw new ReplyError(406, 'partial tx completion');
  channel.acknowledgements.committed(settlements);
  for (const copy of orphans) dropCopy(host, copy, QUEUE_DELETED);
  for (const { committed } of publishes) committed();
  if (channel.closed) return;
  for (const { returned } of publishes) {
    if (returned !== undefined) channel.returnUnroutable(returned);
  }
  channel.answer('tx.commit-ok', {});
}

/** Closes the connection, because clients take a channel's 406 for a rollback, and a lost connection for an unknown outcome. */
function asUnknownOutcome(caught: unknown): unknown {
  if (!(caught instanceof BrokerError) || (caught.kind !== 'unavailable' && caught.kind !== 'draining'))
    return caught;
  const text = `the outcome of the transaction is unknown: ${caught.message}`;
  return new ReplyError(REPLY_OF_KIND[caught.kind], text, { cause: caught });
}

/** Selects the messages for queues, or with `streams` those for logs, whose target still exists. */
function messagesOf(publishes: readonly HeldPublish[], streams: boolean): readonly OutgoingMessage[] {
  return publishes.flatMap(({ queues, messages }) =>
    messages.filter((message, i) => queues[i]?.alive === true && isAppended(queues[i], message) === streams),
  );
}
