import type { Binding } from '../../model/types.ts';
import type { MethodArgs } from '../../wire/methods.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { checkBinding, existingExchange, refuseDefaultExchange, noteChange } from '../checks.ts';
import { checkBindingForVersion } from '../version-checks.ts';

/** exchange.bind: messages of the source also go through the destination. Idempotent. */
export async function exchangeBind(channel: AmqpChannel, args: MethodArgs<'exchange.bind'>): Promise<void> {
  const { host } = channel;
  refuseDefaultExchange(args.source);
  refuseDefaultExchange(args.destination);
  const define = (): Binding => {
    const source = existingExchange(channel, args.source);
    const destination = existingExchange(channel, args.destination);
    checkBinding(source, args);
    checkBindingForVersion(host, source, args.routingKey);
    return {
      source: source.name,
      destination: { kind: 'exchange', name: destination.name },
      routingKey: args.routingKey,
      arguments: args.arguments,
      durable: source.durable && destination.durable,
    };
  };
  await host.topology.bind(host.vhost, define);
  noteChange(host, 'exchange.bind', args.destination);
  if (!args.nowait) channel.answer('exchange.bind-ok', {});
}
