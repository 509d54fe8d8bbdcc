import { ownedCopy } from '../../../../base/memory/owned-bytes.ts';
import type { MethodArgs } from '../../wire/methods.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { REPLY_QUEUE } from '../../topology/direct-replies.ts';
import { noQueue } from '../checks.ts';

/**
 * basic.consume for direct reply-to. A channel can have one such consumer, and it must be no-ack.
 */
export function consumeReplies(
  channel: AmqpChannel,
  tag: string,
  args: Pick<MethodArgs<'basic.consume'>, 'noAck'>,
): void {
  const { host } = channel;
  if (channel.replyConsumer !== undefined) throw new ReplyError(406, 'reply consumer already set');
  if (!args.noAck) throw new ReplyError(406, 'reply consumer cannot acknowledge');
  const bytes = Buffer.from(tag, 'utf8');
  const tagBytes = ownedCopy(Buffer.concat([Buffer.from([bytes.length]), bytes]));
  const consumer = {
    name: host.replies.nameOf(host.ids.bytes(16)),
    vhost: host.vhost,
    tag,
    deliver: channel.replyDelivery(tagBytes),
  };
  host.replies.add(consumer);
  channel.replyConsumer = consumer;
}

/** queue.declare of a direct reply-to name. Throws 404 if no consumer has that name. */
export function checkReplyName(channel: AmqpChannel, name: string): void {
  if (name === REPLY_QUEUE) return;
  if (channel.host.replies.find(channel.host.vhost, name) === undefined) throw noQueue(channel, name);
}
