import type { MethodArgs } from '../../wire/methods.js';
import type { AmqpChannel } from '../amqp-channel.js';
import { recoverAll } from '../consuming/recover.js';

/** basic.recover: everything unacknowledged on the channel goes back; redelivery to the same consumer alone does not exist. */
export function basicRecover(channel: AmqpChannel, args: MethodArgs<'basic.recover'>): void {
  recoverAll(channel, args.requeue);
  channel.answer('basic.recover-ok', {});
}
