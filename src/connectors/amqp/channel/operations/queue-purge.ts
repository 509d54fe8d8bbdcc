import type { MethodArgs } from '../../wire/methods.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { queueName, usableQueue, noteChange } from '../checks.ts';
import { grantRead } from '../../access/grants.ts';

/** queue.purge removes the ready messages, and those that wait for a delayed retry. Unacknowledged messages stay. */
export async function queuePurge(channel: AmqpChannel, args: MethodArgs<'queue.purge'>): Promise<void> {
  const name = queueName(channel, args.queue);
  const grant = grantRead(channel.host, name);
  const queue = usableQueue(channel, name);
  if (queue.type === 'stream') {
    const { vhost } = channel.host;
    throw new ReplyError(
      540,
      `queue.purge not supported by stream queues queue '${queue.name}' in vhost '${vhost.name}'`,
    );
  }
  const purged = await grant.purge(queue.channel, {
    client: channel.host.identity.user,
    ready: true,
    delayed: false,
    retries: true,
    inFlight: false,
  });
  noteChange(channel.host, 'queue.purge', name);
  if (args.nowait) return;
  channel.answer('queue.purge-ok', { messageCount: purged.ready + purged.delayed });
}
