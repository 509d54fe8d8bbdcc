import type { AmqpChannel } from '../amqp-channel.ts';
import { transactionOf } from '../checks.ts';

/**
 * tx.rollback discards the publishes since the last commit, and makes its settled deliveries
 * unacknowledged again.
 */
export function txRollback(channel: AmqpChannel): void {
  channel.acknowledgements.restore(transactionOf(channel).take().settlements);
  channel.answer('tx.rollback-ok', {});
}
