import type { MethodArgs } from '../../wire/methods.js';
import type { AmqpChannel } from '../amqp-channel.js';

export function basicReject(channel: AmqpChannel, args: MethodArgs<'basic.reject'>): void {
  channel.acknowledgements.settle(args.deliveryTag, false, args.requeue ? 'failed' : 'reject');
}
