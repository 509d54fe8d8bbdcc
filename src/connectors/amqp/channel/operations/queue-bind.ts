import { isDurable } from '../../topology/channel-settings.ts';
import type { Binding } from '../../model/types.ts';
import { rulesOf } from '../../rabbitmq-versions.ts';
import { isReplyName } from '../../topology/direct-replies.ts';
import type { MethodArgs } from '../../wire/methods.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import {
  bindingKeyOf,
  checkBinding,
  existingExchange,
  queueName,
  refuseDefaultExchange,
  usableQueue,
  noteChange,
} from '../checks.ts';
import { checkBindingForVersion, replyBindingRefused } from '../version-checks.ts';

/** queue.bind: messages of an exchange with this key (or these headers) reach the queue. Idempotent. */
export async function queueBind(channel: AmqpChannel, args: MethodArgs<'queue.bind'>): Promise<void> {
  const { host } = channel;
  refuseDefaultExchange(args.exchange);
  const name = queueName(channel, args.queue);
  if (isReplyName(name) && rulesOf(host.config).forbidsReplyBindings) throw replyBindingRefused();
  const define = (): Binding => {
    // As in RabbitMQ, a missing exchange is reported before a missing queue.
    const exchange = existingExchange(channel, args.exchange);
    const queue = usableQueue(channel, name);
    checkBinding(exchange, args);
    checkBindingForVersion(host, exchange, args.routingKey);
    return {
      source: exchange.name,
      destination: { kind: 'queue', name: queue.name },
      routingKey: bindingKeyOf(args, queue.name),
      arguments: args.arguments,
      durable: exchange.durable && isDurable(queue),
    };
  };
  await host.topology.bind(host.vhost, define);
  noteChange(host, 'queue.bind', name);
  if (!args.nowait) channel.answer('queue.bind-ok', {});
}
