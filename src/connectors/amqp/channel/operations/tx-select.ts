import { ReplyError } from '../../wire/reply.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { Transaction } from '../transaction.ts';

/** tx.select: publishes and acknowledgements of this channel wait for tx.commit from now on. Repeating it changes nothing. */
export function txSelect(channel: AmqpChannel): void {
  if (channel.confirms !== undefined) throw new ReplyError(406, 'cannot switch from confirm to tx mode');
  channel.transaction ??= new Transaction(channel.host.heldBytes);
  channel.answer('tx.select-ok', {});
}
