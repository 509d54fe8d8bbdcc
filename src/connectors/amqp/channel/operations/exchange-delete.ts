import type { MethodArgs } from '../../wire/methods.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { refuseDefaultExchange, noteChange } from '../checks.ts';

/** exchange.delete also removes the exchange's bindings. A missing exchange is not an error. */
export async function exchangeDelete(
  channel: AmqpChannel,
  args: MethodArgs<'exchange.delete'>,
): Promise<void> {
  const { host } = channel;
  const { vhost } = host;
  const name = args.exchange;
  refuseDefaultExchange(name);
  if (name.startsWith('amq.')) {
    throw new ReplyError(403, `deletion of system exchange '${name}' in vhost '${vhost.name}' not allowed`);
  }
  const exchange = vhost.exchanges.get(name);
  if (exchange !== undefined) {
    await host.topology.deleteExchange(vhost, exchange, () => {
      if (args.ifUnused && vhost.bindingsFrom(name).size > 0) {
        throw new ReplyError(406, `exchange '${name}' in vhost '${vhost.name}' in use`);
      }
    });
    noteChange(host, 'exchange.delete', name);
  }
  if (!args.nowait) channel.answer('exchange.delete-ok', {});
}
