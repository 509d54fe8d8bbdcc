import { integerOf, isAtLeastOnce } from '../../mapping/queue-arguments.ts';
import type { ConnectionContext } from '../../connection/context.ts';
import type { ConnectionInfo } from '../../connection/connection-info.ts';
import type { AmqpChannel } from '../../channel/amqp-channel.ts';
import type { Consumer } from '../../channel/consuming/consumer.ts';
import { tableToJson } from '../../mapping/json-headers.ts';
import { bindingKey } from '../../topology/records.ts';
import { type Binding, type Exchange, type Queue, consumerCount } from '../../model/types.ts';
import type { Vhost } from '../../topology/vhost.ts';
import { EMPTY_TABLE } from '../../wire/field-table.ts';
import type { ConsumerFacts, Json } from '../../model/clients.ts';
import {
  channelStats,
  CLIENT_STATS,
  connectionStats,
  EXCHANGE_STATS,
  exchangeStats,
  LENGTHS,
  OCTETS,
  QUEUE_STATS,
  queueStats,
} from './stats.ts';
import type { Statistics } from './statistics.ts';

/** The node's name in every answer. */
export const NODE = 'polymq@localhost';

interface ConsumerPlace {
  readonly connection: ConnectionInfo;
  readonly channel: AmqpChannel;
  readonly consumer: Consumer;
}

function deliveryLimitOf({ effective }: Queue): number | 'unlimited' {
  const field = effective.get('x-delivery-limit');
  const limit = (field && integerOf(field)) ?? -1;
  return limit < 0 ? 'unlimited' : limit;
}

/**
 * Builds the management API's JSON for the broker's objects, with those fields of RabbitMQ 3.13
 * that tools read.
 */
export class Views {
  readonly #context: ConnectionContext;
  readonly statistics: Statistics;

  constructor(context: ConnectionContext, statistics: Statistics) {
    this.#context = context;
    this.statistics = statistics;
  }

  /** `served` is the queue's exclusive or single active consumer, if it has one. */
  queue(vhost: Vhost, queue: Queue, served?: ConsumerFacts['sole']): Json {
    const { name, durable, autoDelete, type } = queue;
    return {
      name,
      vhost: vhost.name,
      durable: durable && queue.exclusiveTo === undefined,
      auto_delete: autoDelete,
      exclusive: queue.exclusiveTo !== undefined,
      arguments: tableToJson(queue.arguments),
      type,
      node: NODE,
      state: this.#isPaused(queue) ? 'paused' : 'running',
      policy: queue.policies.user ?? null,
      operator_policy: queue.policies.operator ?? null,
      effective_policy_definition: queue.policies.definition,
      ...(type === 'quorum' && { delivery_limit: deliveryLimitOf(queue) }),
      exclusive_consumer_tag: served?.exclusive === true ? served.tag : null,
      single_active_consumer_tag: served?.single === true ? served.tag : null,
      consumers: consumerCount(queue),
      ...(type !== 'classic' && { leader: NODE, members: [NODE], online: [NODE] }),
      ...this.#contents(queue),
    };
  }

  #isPaused({ type, channel }: Queue): boolean {
    const { broker } = this.#context;
    return (
      (type === 'stream' ? broker.logStats(channel) : broker.queueStats(channel))?.settings.pausedAt !==
      undefined
    );
  }

  #contents(queue: Queue): Json {
    const { broker } = this.#context;
    const sampled = queueStats(broker, queue);
    const stats = queue.type === 'stream' ? undefined : broker.queueStats(queue.channel);
    const { ready = 0, delayed = 0, inFlight = 0, heldDeadLetters = 0 } = stats ?? {};
    const bytes = stats?.bodyBytes ?? stats?.bytes ?? broker.logStats(queue.channel)?.bytes ?? 0;
    // The core knows the bytes of the ready messages. The rest is divided by count.
    const [sharedBytes, sharers] =
      stats?.readyBodyBytes === undefined
        ? [bytes, ready + delayed + inFlight]
        : [bytes - stats.readyBodyBytes, delayed + inFlight];
    const unackedBytes = inFlight === 0 ? 0 : Math.round((sharedBytes * inFlight) / sharers);
    const isStored = queue.durable && queue.exclusiveTo === undefined;
    const messages = sampled.values['messages'];
    // RabbitMQ averages this over time for a classic queue, and asks only for a consumer otherwise.
    const capacity = Number(consumerCount(queue) > 0 && (queue.type !== 'classic' || ready === 0));
    return {
      consumer_utilisation: capacity,
      consumer_capacity: capacity,
      ...this.statistics.show([sampled], LENGTHS, 'lengths'),
      ...(isAtLeastOnce(queue.effective) && { messages_dlx: heldDeadLetters }),
      messages_persistent: isStored ? messages : 0,
      messages_ram: isStored ? 0 : messages,
      message_bytes: bytes,
      message_bytes_ready: bytes - unackedBytes,
      message_bytes_unacknowledged: unackedBytes,
      message_bytes_persistent: isStored ? bytes : 0,
      message_bytes_ram: isStored ? 0 : bytes,
      message_stats: this.statistics.show([sampled], QUEUE_STATS, 'msg_rates'),
      disk_reads: 0,
      disk_writes: 0,
      memory: 0,
      head_message_timestamp: null,
      garbage_collection: {},
    };
  }

  exchange(vhost: Vhost, exchange: Exchange): Json {
    const { name, type, durable, autoDelete, internal } = exchange;
    return {
      name,
      vhost: vhost.name,
      type,
      durable,
      auto_delete: autoDelete,
      internal,
      arguments: tableToJson(exchange.arguments),
      policy: exchange.policies.user ?? null,
      user_who_performed_action: 'rmq-internal',
      message_stats: this.statistics.show(
        [exchangeStats(vhost, name === '' ? undefined : exchange)],
        EXCHANGE_STATS,
        'msg_rates',
      ),
    };
  }

  /** The default exchange is implicit and has no entry in the virtual host. */
  defaultExchange(vhost: Vhost): Json {
    return this.exchange(vhost, {
      name: '',
      type: 'direct',
      durable: true,
      autoDelete: false,
      internal: false,
      arguments: EMPTY_TABLE,
      policies: vhost.policies.ofExchange(''),
      alternate: undefined,
      published: 0,
    });
  }

  binding(vhost: Vhost, binding: Binding): Json {
    const { source, destination, routingKey } = binding;
    return {
      source,
      vhost: vhost.name,
      destination: destination.name,
      destination_type: destination.kind,
      routing_key: routingKey,
      arguments: tableToJson(binding.arguments),
      properties_key: propertiesKey(vhost.name, binding),
    };
  }

  connection(info: ConnectionInfo): Json {
    const { session } = info;
    const properties = tableToJson(session.clientProperties) as Readonly<Record<string, unknown>>;
    return {
      name: connectionName(info),
      user_provided_name: properties['connection_name'] ?? '',
      vhost: session.vhost.name,
      user: session.identity.user,
      user_who_performed_action: session.identity.user,
      node: NODE,
      type: 'network',
      protocol: info.protocol,
      ...(info.containerId !== undefined && { container_id: info.containerId }),
      state: info.blocked ? 'blocked' : 'running',
      host: info.host,
      port: info.port,
      peer_host: info.peerHost,
      peer_port: info.peerPort,
      ssl: info.secure,
      auth_mechanism: session.mechanism,
      channels: session.channels.count,
      channel_max: session.channelMax,
      frame_max: info.frameMax,
      timeout: info.heartbeatSeconds,
      client_properties: properties,
      connected_at: info.connectedAt,
      ...this.statistics.show([connectionStats(info)], OCTETS, 'data_rates'),
      recv_cnt: 0,
      send_cnt: 0,
      send_pend: info.sendPending,
    };
  }

  channel(info: ConnectionInfo, channel: AmqpChannel): Json {
    return {
      name: `${connectionName(info)} (${channel.number})`,
      number: channel.number,
      connection_details: connectionDetails(info),
      vhost: info.session.vhost.name,
      user: info.session.identity.user,
      user_who_performed_action: info.session.identity.user,
      node: NODE,
      state: channel.credit.flowing ? 'running' : 'flow',
      consumer_count: channel.consumers.size,
      prefetch_count: channel.prefetch,
      global_prefetch_count: channel.credit.sharedPrefetch,
      confirm: channel.confirms !== undefined,
      transactional: channel.transaction !== undefined,
      messages_unacknowledged: channel.acknowledgements.size,
      messages_unconfirmed: channel.confirms === undefined ? 0 : channel.publishes.count,
      messages_uncommitted: channel.transaction?.publishes.length ?? 0,
      acks_uncommitted: channel.transaction?.settlements.length ?? 0,
      message_stats: this.statistics.show([channelStats(channel)], CLIENT_STATS, 'msg_rates'),
    };
  }

  consumer({ connection, channel, consumer }: ConsumerPlace): Json {
    const { tag, queue, noAck, exclusive, prefetch, single } = consumer.options;
    const limited = prefetch < this.#context.config.maxUnacked;
    return {
      consumer_tag: tag,
      queue: { name: queue.name, vhost: connection.session.vhost.name },
      channel_details: {
        name: `${connectionName(connection)} (${channel.number})`,
        number: channel.number,
        user: connection.session.identity.user,
        connection_name: connectionName(connection),
        peer_host: connection.peerHost,
        peer_port: connection.peerPort,
        node: NODE,
      },
      ack_required: !noAck,
      exclusive,
      prefetch_count: limited ? prefetch : 0,
      active: consumer.active,
      activity_status: consumer.active ? (single ? 'single_active' : 'up') : 'waiting',
      arguments: tableToJson(consumer.options.arguments),
      consumer_timeout: consumer.options.ackTimeoutMs,
    };
  }

  connections(): readonly ConnectionInfo[] {
    return [...this.#context.connections.values()].flatMap((connection) => connection.info() ?? []);
  }
}

export function connectionName({ host, port, peerHost, peerPort }: ConnectionInfo): string {
  return `${peerHost}:${peerPort} -> ${host}:${port}`;
}

function connectionDetails(info: ConnectionInfo): Json {
  return { name: connectionName(info), peer_host: info.peerHost, peer_port: info.peerPort };
}

/**
 * Identifies a binding among those with the same source and destination: its routing key and a
 * digest of its arguments.
 */
export function propertiesKey(vhost: string, binding: Binding): string {
  const key = encodeURIComponent(binding.routingKey).replaceAll('~', '%7E');
  if (binding.arguments.size === 0) return key === '' ? '~' : key;
  return `${key}~${bindingKey(vhost, binding).split('/').at(-1) ?? ''}`;
}

/** The implicit binding of a queue to the default exchange. */
export function defaultBinding(queue: Queue): Binding {
  return {
    source: '',
    destination: { kind: 'queue', name: queue.name },
    routingKey: queue.name,
    arguments: EMPTY_TABLE,
    durable: queue.durable,
  };
}
