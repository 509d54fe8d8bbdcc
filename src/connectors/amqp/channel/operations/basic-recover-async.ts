import type { MethodArgs } from '../../wire/methods.js';
import type { AmqpChannel } from '../amqp-channel.js';
import { recoverAll } from '../consuming/recover.js';

export function basicRecoverAsync(channel: AmqpChannel, args: MethodArgs<'basic.recover-async'>): void {
  recoverAll(channel, args.requeue);
}
