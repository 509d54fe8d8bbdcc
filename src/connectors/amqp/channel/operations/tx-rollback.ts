import type { AmqpChannel } from '../amqp-channel.js';
import { transactionOf } from '../checks.js';

/** tx.rollback: publishes since the last commit are forgotten, acknowledged deliveries wait for theirs again. */
export function txRollback(channel: AmqpChannel): void {
  channel.acknowledgements.restore(transactionOf(channel).take().settlements);
  channel.answer('tx.rollback-ok', {});
}
