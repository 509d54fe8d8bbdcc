import { BrokerError } from '../../../../core/errors.js';
import { consumerCount } from '../../model/types.js';
import type { MethodArgs } from '../../wire/methods.js';
import { ReplyError } from '../../wire/reply.js';
import type { AmqpChannel } from '../amqp-channel.js';
import { queueName, readyCount, refuseLocked, noteChange } from '../checks.js';
import { isEmpty, isInUse } from '../../../../core/queue-state.js';

/**
 * queue.delete also cancels the queue's consumers. A missing queue is not an error and reports 0
 * messages.
 */
export async function queueDelete(channel: AmqpChannel, args: MethodArgs<'queue.delete'>): Promise<void> {
  const { host } = channel;
  const name = queueName(channel, args.queue);
  const queue = host.vhost.queues.get(name);
  let messageCount = 0;
  if (queue !== undefined) {
    refuseLocked(channel, queue);
    const subject = `queue '${name}' in vhost '${host.vhost.name}'`;
    const notEmpty = (): ReplyError => new ReplyError(406, `${subject} not empty`);
    const check = (): void => {
      const ready = readyCount(host.broker, queue);
      // RabbitMQ reports 0 messages for a stream.
      if (queue.type !== 'stream') messageCount = ready;
      if (
        args.ifUnused &&
        (consumerCount(queue) > 0 || (queue.type !== 'stream' && isInUse(host.broker, queue.channel)))
      )
        throw new ReplyError(406, `${subject} in use`);
      if (
        args.ifEmpty &&
        (queue.type === 'stream' ? ready > 0 : !isEmpty(host.broker.queueStats(queue.channel)))
      )
        throw notEmpty();
    };
    try {
      const { ifUnused, ifEmpty } = args;
      // The check's count stands for a queue that is an alias, or whose partition does not answer.
      const onCounted = (count: number): void => void (messageCount = Math.max(messageCount, count));
      await host.lifetimes.delete(host.vhost, queue, { ifUnused, ifEmpty, check, onCounted });
      noteChange(host, 'queue.delete', name);
    } catch (caught) {
      // `precondition` means that messages arrived between the check and the deletion.
      throw args.ifEmpty && caught instanceof BrokerError && caught.kind === 'precondition'
        ? notEmpty()
        : caught;
    }
  }
  if (!args.nowait) channel.answer('queue.delete-ok', { messageCount });
}
