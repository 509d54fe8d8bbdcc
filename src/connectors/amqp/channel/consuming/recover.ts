import { ReplyError } from '../../wire/reply.ts';
import type { AmqpChannel } from '../amqp-channel.ts';

export function recoverAll(channel: AmqpChannel, requeue: boolean): void {
  if (!requeue) throw new ReplyError(540, 'requeue=false');
  channel.acknowledgements.requeueAll();
}
