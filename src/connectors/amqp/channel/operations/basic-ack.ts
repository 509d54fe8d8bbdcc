import type { MethodArgs } from '../../wire/methods.js';
import type { AmqpChannel } from '../amqp-channel.js';

export function basicAck(channel: AmqpChannel, args: MethodArgs<'basic.ack'>): void {
  channel.acknowledgements.settle(args.deliveryTag, args.multiple, 'ack');
}
