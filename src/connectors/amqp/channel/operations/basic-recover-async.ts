import type { MethodArgs } from '../../wire/methods.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { recoverAll } from '../consuming/recover.ts';

export function basicRecoverAsync(channel: AmqpChannel, args: MethodArgs<'basic.recover-async'>): void {
  recoverAll(channel, args.requeue);
}
