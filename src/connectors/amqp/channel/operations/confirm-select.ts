import type { MethodArgs } from '../../wire/methods.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { AmqpChannel } from '../amqp-channel.ts';

/** confirm.select: publishes on this channel are confirmed from now on, numbered from 1. Repeating it changes nothing. */
export function confirmSelect(channel: AmqpChannel, args: MethodArgs<'confirm.select'>): void {
  if (channel.transaction !== undefined) throw new ReplyError(406, 'cannot switch from tx to confirm mode');
  channel.enableConfirms();
  if (!args.nowait) channel.answer('confirm.select-ok', {});
}
