import { BrokerError } from '../../../../core/errors.ts';
import { consumerCount, type Queue } from '../../model/types.ts';
import type { MethodArgs } from '../../wire/methods.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { queueName, readyCount, refuseLocked, noteChange } from '../checks.ts';
import { isEmptyFor, isInUse } from '../../../../core/queue-state.ts';
import { AMQP_POINTS } from '../../strict-points.ts';

/** `isOwn` marks a deletion by Polymq's admin API or a shovel, whose conditions follow neither a version of RabbitMQ nor strict mode. */
export type QueueDeleteArgs = MethodArgs<'queue.delete'> & { readonly isOwn?: true };

/**
 * queue.delete also cancels the queue's consumers. A missing queue is not an error and reports 0
 * messages.
 */
export async function queueDelete(channel: AmqpChannel, args: QueueDeleteArgs): Promise<void> {
  const { host } = channel;
  const name = queueName(channel, args.queue);
  const queue = host.vhost.queues.get(name);
  let messageCount = 0;
  if (queue !== undefined) {
    refuseLocked(channel, queue);
    const subject = `queue '${name}' in vhost '${host.vhost.name}'`;
    if (args.isOwn !== true) checkQuorumConditions(channel, queue, args, subject);
    const dropsLeased =
      args.isOwn !== true && queue.type === 'classic' && host.vhost.rules.ifEmptyDropsUnacked;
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
        (queue.type === 'stream'
          ? ready > 0
          : !isEmptyFor(host.broker.queueStats(queue.channel), { dropsLeased }))
      )
        throw notEmpty();
    };
    try {
      const { ifUnused, ifEmpty } = args;
      // The check's count stands for a queue that is an alias, or whose partition does not answer.
      const onCounted = (count: number): void => void (messageCount = Math.max(messageCount, count));
      await host.lifetimes.delete(host.vhost, queue, { ifUnused, ifEmpty, dropsLeased, check, onCounted });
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

function checkQuorumConditions(
  { host }: AmqpChannel,
  queue: Queue,
  args: QueueDeleteArgs,
  subject: string,
): void {
  if (queue.type !== 'quorum' || !(args.ifUnused || args.ifEmpty)) return;
  const flag = args.ifUnused ? 'if-unused' : 'if-empty';
  const refusal = `cannot delete ${subject}. queue.delete operations with ${flag} flag set are not supported by quorum queues`;
  host.vhost.strict?.hit(
    AMQP_POINTS['rabbitmq-quorum-conditional-delete'],
    queue.channel,
    `Quorum queue '${queue.name}' is deleted with ${flag}, which RabbitMQ does not implement.`,
    (_, label) => new ReplyError(540, refusal + label, { setting: 'STRICT_POINTS' }),
  );
}
