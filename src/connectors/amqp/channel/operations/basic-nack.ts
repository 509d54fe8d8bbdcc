import type { MethodArgs } from '../../wire/methods.ts';
import type { AmqpChannel } from '../amqp-channel.ts';

/** Requeued messages go back to their old place; others are dead-lettered or dropped. */
export function basicNack(channel: AmqpChannel, args: MethodArgs<'basic.nack'>): void {
  channel.acknowledgements.settle(args.deliveryTag, args.multiple, args.requeue ? 'returned' : 'reject');
}
