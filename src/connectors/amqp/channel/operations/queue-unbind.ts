import type { MethodArgs } from '../../wire/methods.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { bindingKeyOf, queueName, refuseDefaultExchange, usableQueue, noteChange } from '../checks.ts';
import { checkUnbindingForVersion } from '../version-checks.ts';

/**
 * queue.unbind removes exactly that binding. A missing binding, queue or exchange is not an error.
 */
export async function queueUnbind(channel: AmqpChannel, args: MethodArgs<'queue.unbind'>): Promise<void> {
  const { host } = channel;
  refuseDefaultExchange(args.exchange);
  const name = queueName(channel, args.queue);
  checkUnbindingForVersion(host, name);
  if (host.vhost.queues.has(name)) usableQueue(channel, name);
  await host.topology.unbind(host.vhost, {
    source: args.exchange,
    destination: { kind: 'queue', name },
    routingKey: bindingKeyOf(args, name),
    arguments: args.arguments,
    durable: true,
  });
  noteChange(host, 'queue.unbind', name);
  channel.answer('queue.unbind-ok', {});
}
