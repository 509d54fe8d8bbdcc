import type { MethodArgs } from '../../wire/methods.ts';
import type { AmqpChannel } from '../amqp-channel.ts';

export function basicAck(channel: AmqpChannel, args: MethodArgs<'basic.ack'>): void {
  channel.acknowledgements.settle(args.deliveryTag, args.multiple, 'ack');
}
