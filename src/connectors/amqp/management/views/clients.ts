import type { AmqpChannel } from '../../channel/amqp-channel.js';
import type { ConsumerOptions } from '../../channel/consuming/consumer.js';
import type { ConnectionInfo } from '../../connection/connection-info.js';
import { ReplyError } from '../../wire/reply.js';
import { connectionName, type Json, type Views } from './views.js';

/** The views that a request needs of each client. */
export interface Wants {
  readonly view?: 'connection' | 'channels' | 'consumers';
  /** Only the connection or the channel with this name gets views, and those have all samples. */
  readonly named?: string | undefined;
  /** Only the consumers of queues with this name get views. */
  readonly queue?: string | undefined;
}

export interface ConsumerFacts {
  readonly queue: string;
  readonly channel: number;
  /** Set for the queue's exclusive or single active consumer. */
  readonly sole?: Pick<ConsumerOptions, 'tag' | 'exclusive' | 'single'> | undefined;
  readonly view?: Json | undefined;
}

/** An open connection, in a form that can travel between nodes. */
export interface ClientFacts {
  readonly id: number;
  readonly name: string;
  readonly user: string;
  readonly vhost: string;
  readonly channelCount: number;
  readonly consumers: readonly ConsumerFacts[];
  /** That of the connection, or those of its channels. */
  readonly views: readonly Json[];
}

/** Whether a request can be answered with only these clients of other nodes. */
export type Suffice = (clients: readonly ClientFacts[]) => boolean;

export interface ListedClient extends ClientFacts {
  close(reason: string): Promise<unknown>;
}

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
