import type { AmqpChannel } from '../../channel/amqp-channel.ts';
import type { ConnectionInfo } from '../../connection/connection-info.ts';
import { ReplyError } from '../../wire/reply.ts';
import { connectionName, type Views } from './views.ts';
import type { Json, Wants, ListedClient, ConsumerFacts } from '../../model/clients.ts';

export function listClient(views: Views, connection: ConnectionInfo, wants: Wants): ListedClient {
  const { session } = connection;
  const name = connectionName(connection);
  const channels = session.channels.all();
  const isNamed = wants.named?.startsWith(name);
  const view = isNamed === false ? undefined : wants.view;
  const consumersOf = (channel: AmqpChannel): ConsumerFacts[] =>
    Array.from(channel.consumers.values(), (consumer) => {
      const { queue, tag, exclusive, single } = consumer.options;
      const isShown = isNamed === true || view === 'consumers' || wants.queue === queue.name;
      return {
        queue: queue.name,
        channel: channel.number,
        sole: (single || exclusive) && consumer.active ? { tag, exclusive, single } : undefined,
        view: isShown ? views.consumer({ connection, channel, consumer }) : undefined,
      };
    });
  return {
    id: connection.id,
    name,
    user: session.identity.user,
    vhost: session.vhost.name,
    channelCount: channels.length,
    consumers: channels.flatMap(consumersOf),
    views: [
      ...(view === 'connection' ? [views.connection(connection)] : []),
      ...(view === 'channels' ? channels.map((channel) => views.channel(connection, channel)) : []),
    ],
    close: async (reason) => session.closeConnection(new ReplyError(320, reason), undefined),
  };
}

export function consumerViews(consumers: readonly ConsumerFacts[]): readonly Json[] {
  return consumers.flatMap(({ view }) => (view === undefined ? [] : [view]));
}
