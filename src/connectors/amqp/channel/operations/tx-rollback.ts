import type { AmqpChannel } from '../amqp-channel.js';
import { transactionOf } from '../checks.js';

/**
 * tx.rollback discards the publishes since the last commit, and makes its settled deliveries
 * unacknowledged again.
 */
export function txRollback(channel: AmqpChannel): void {
  channel.acknowledgements.restore(transactionOf(channel).take().settlements);
  channel.answer('tx.rollback-ok', {});
}
