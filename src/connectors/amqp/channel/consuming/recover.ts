import { ReplyError } from '../../wire/reply.js';
import type { AmqpChannel } from '../amqp-channel.js';

export function recoverAll(channel: AmqpChannel, requeue: boolean): void {
  if (!requeue) throw new ReplyError(540, 'requeue=false');
  channel.acknowledgements.requeueAll();
}
