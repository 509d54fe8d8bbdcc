import type { MethodArgs } from '../../wire/methods.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { recoverAll } from '../consuming/recover.ts';

/**
 * basic.recover requeues all unacknowledged deliveries of the channel. Redelivery to the same
 * consumer (`requeue=false`) is not supported.
 */
export function basicRecover(channel: AmqpChannel, args: MethodArgs<'basic.recover'>): void {
  recoverAll(channel, args.requeue);
  channel.answer('basic.recover-ok', {});
}
