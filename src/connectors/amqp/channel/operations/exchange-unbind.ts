import type { MethodArgs } from '../../wire/methods.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { refuseDefaultExchange, noteChange } from '../checks.ts';

/** exchange.unbind: removes exactly that binding; a missing one is fine. */
export async function exchangeUnbind(
  channel: AmqpChannel,
  args: MethodArgs<'exchange.unbind'>,
): Promise<void> {
  const { host } = channel;
  refuseDefaultExchange(args.source);
  refuseDefaultExchange(args.destination);
  await host.topology.unbind(host.vhost, {
    source: args.source,
    destination: { kind: 'exchange', name: args.destination },
    routingKey: args.routingKey,
    arguments: args.arguments,
    durable: true,
  });
  noteChange(host, 'exchange.unbind', args.destination);
  if (!args.nowait) channel.answer('exchange.unbind-ok', {});
}
