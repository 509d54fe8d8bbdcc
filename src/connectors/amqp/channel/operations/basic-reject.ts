import type { MethodArgs } from '../../wire/methods.ts';
import type { AmqpChannel } from '../amqp-channel.ts';

export function basicReject(channel: AmqpChannel, args: MethodArgs<'basic.reject'>): void {
  channel.acknowledgements.settle(args.deliveryTag, false, args.requeue ? 'failed' : 'reject');
}
