import type { MethodArgs } from '../../wire/methods.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { deleteUnused } from '../consuming/auto-delete.ts';
import { awaitCleanUp } from '../remote-queue.ts';

/**
 * basic.cancel ends a consumer and accepts an unknown tag. An auto-delete queue is deleted with its
 * last consumer.
 */
export async function basicCancel(channel: AmqpChannel, args: MethodArgs<'basic.cancel'>): Promise<void> {
  const consumer = channel.removeConsumer(args.consumerTag);
  if (channel.replyConsumer?.tag === args.consumerTag) channel.dropReplyConsumer();
  const { host } = channel;
  const deleted = consumer && awaitCleanUp(host, deleteUnused(host, [consumer.options.queue]));
  if (host.placement.isPartitioned) await deleted;
  if (!args.nowait) {
    channel.answer('basic.cancel-ok', { consumerTag: args.consumerTag });
  }
  await deleted;
}
