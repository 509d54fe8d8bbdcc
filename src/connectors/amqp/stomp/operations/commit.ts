import { Transaction } from '../../channel/transaction.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { StompSession } from '../session.ts';
import type { Frame } from '../wire/frame.ts';
import { unansweredRefusalOf } from '../../errors.ts';

/** COMMIT runs the held frames as one AMQP transaction, so its sends and acknowledgements are stored together or not at all. */
export async function commit(session: StompSession, frame: Frame): Promise<void> {
  const { channel, parts } = session;
  const { sends, acks, hasRefusedFrame } = session.transactions.end(frame);
  if (hasRefusedFrame)
    throw new ReplyError(406, 'the transaction was rolled back, because one of its frames was refused');
  // The channel is in transaction mode only for this frame. After a failure it stays so, and closing it requeues the deliveries.
  channel.model.transaction = new Transaction(channel.model.host.heldBytes);
  for (const { target, properties, body } of sends)
    parts.amqp.ledger.receive(false, unansweredRefusalOf, (recorded) =>
      channel.publish(recorded, { publish: target, properties, body }),
    );
  for (const { tags, how } of acks) for (const tag of tags) channel.settle(tag, how);
  await channel.call('tx.commit', {});
  // A subscription that the broker cancelled meanwhile has put its requeues into the next transaction.
  const { settlements } = channel.model.transaction.take();
  channel.model.transaction = undefined;
  channel.model.acknowledgements.committed(settlements);
  parts.amqp.session.flushSettlements();
  for (const { receipt } of sends) parts.output.receipt(receipt);
  parts.output.receipt(frame.headers.get('receipt'));
}
