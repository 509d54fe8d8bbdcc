/** The numbers that have rates and samples, under RabbitMQ's names. */
import type { BrokerView } from '../../../../core/broker-api.ts';
import type { AmqpChannel } from '../../channel/amqp-channel.ts';
import type { ConnectionInfo } from '../../connection/connection-info.ts';
import type { ConnectionContext } from '../../connection/context.ts';
import { MessageCounts } from '../../model/message-counts.ts';
import type { Exchange, Queue } from '../../model/types.ts';
import type { Vhost } from '../../topology/vhost.ts';
import type { Stats } from './history.ts';
import { runAtOnce } from '../../../../base/slices.ts';

const NO_COUNTS = new MessageCounts();

function deliveryStats(counts: MessageCounts) {
  const { delivered, deliveredNoAck, got, gotNoAck } = counts;
  return {
    deliver_get: delivered + deliveredNoAck + got + gotNoAck,
    deliver: delivered,
    deliver_no_ack: deliveredNoAck,
    get: got,
    get_no_ack: gotNoAck,
    get_empty: counts.gotEmpty,
    redeliver: counts.redelivered,
    ack: counts.acknowledged,
  };
}

function clientStats(counts: MessageCounts) {
  return {
    publish: counts.published,
    confirm: counts.confirmed,
    return_unroutable: counts.returned,
    drop_unroutable: counts.dropped,
    ...deliveryStats(counts),
  };
}

export const LENGTHS = ['messages', 'messages_ready', 'messages_unacknowledged'];
export const QUEUE_STATS = ['publish', ...Object.keys(deliveryStats(NO_COUNTS))];
export const CLIENT_STATS = Object.keys(clientStats(NO_COUNTS));
export const EXCHANGE_STATS = ['publish_in', 'publish_out'];
export const OCTETS = ['recv_oct', 'send_oct'];
export const CHURN = [
  'connection_created',
  'connection_closed',
  'channel_created',
  'channel_closed',
  'queue_declared',
  'queue_created',
  'queue_deleted',
];

/** Delayed messages count as ready, and held dead letters only in the total. */
function lengthsOf(broker: BrokerView, { type, channel }: Queue) {
  if (type === 'stream') {
    const events = broker.logStats(channel)?.events ?? 0;
    return { messages: events, messages_ready: events, messages_unacknowledged: 0 };
  }
  const { ready = 0, delayed = 0, inFlight = 0, heldDeadLetters = 0 } = broker.queueStats(channel) ?? {};
  return {
    messages: ready + delayed + inFlight,
    messages_ready: ready + delayed - heldDeadLetters,
    messages_unacknowledged: inFlight,
  };
}

/** What other protocols receive from the queue counts as `deliver` and `ack`. */
export function queueStats(broker: BrokerView, queue: Queue): Stats {
  const own = deliveryStats(queue.counts ?? NO_COUNTS);
  const lengths = lengthsOf(broker, queue);
  if (queue.type === 'stream') {
    const publish = broker.logStats(queue.channel)?.lastSequence ?? 0;
    return { subject: queue, values: { ...lengths, publish, ...own } };
  }
  const { sent = 0, delivered = 0, acknowledged = 0 } = broker.queueStats(queue.channel) ?? {};
  const others = Math.max(delivered - own.deliver_get, 0);
  const stats = {
    ...own,
    deliver_get: own.deliver_get + others,
    deliver: own.deliver + others,
    // The core counts a delivery that needs no acknowledgement as acknowledged.
    ack: Math.max(acknowledged - own.deliver_no_ack - own.get_no_ack, own.ack),
  };
  return { subject: queue, values: { ...lengths, publish: sent, ...stats } };
}

/** Without an exchange, those of the default exchange. */
export function exchangeStats(vhost: Vhost, exchange: Exchange | undefined): Stats {
  const counts = exchange === undefined ? vhost.defaultExchangeCounts : exchange.counts;
  const values = { publish_in: counts?.in ?? 0, publish_out: counts?.out ?? 0 };
  return { subject: exchange ?? vhost.defaultExchangeCounts, values };
}

export function channelStats(channel: AmqpChannel): Stats {
  return { subject: channel, values: clientStats(channel.counts) };
}

export function connectionStats({ session, bytesRead, bytesWritten }: ConnectionInfo): Stats {
  return { subject: session, values: { recv_oct: bytesRead, send_oct: bytesWritten } };
}

export function vhostStats(broker: BrokerView, vhost: Vhost, connections: readonly ConnectionInfo[]): Stats {
  return runAtOnce(vhostSteps(broker, vhost, connections));
}

/** `connections` are the open connections of this virtual host. */
function* vhostSteps(
  broker: BrokerView,
  vhost: Vhost,
  connections: readonly ConnectionInfo[],
): Generator<undefined, Stats> {
  const lengths = { messages: 0, messages_ready: 0, messages_unacknowledged: 0 };
  for (const queue of vhost.queues.values()) {
    yield;
    const one = lengthsOf(broker, queue);
    lengths.messages += one.messages;
    lengths.messages_ready += one.messages_ready;
    lengths.messages_unacknowledged += one.messages_unacknowledged;
  }
  const { churn } = vhost;
  const channels = connections.reduce((sum, { session }) => sum + session.channels.count, 0);
  const values = {
    ...lengths,
    ...clientStats(vhost.counts),
    connection_created: churn.connections,
    connection_closed: churn.connections - connections.length - vhost.elsewhere.connections,
    channel_created: churn.channels,
    channel_closed: churn.channels - channels - vhost.elsewhere.channels,
    queue_declared: churn.queuesDeclared,
    queue_created: churn.queuesCreated,
    queue_deleted: churn.queuesDeleted,
  };
  return { subject: vhost, values };
}

export function connectionsByVhost(all: readonly ConnectionInfo[]): ReadonlyMap<Vhost, ConnectionInfo[]> {
  const groups = new Map<Vhost, ConnectionInfo[]>();
  for (const info of all) groups.getOrInsert(info.session.vhost, []).push(info);
  return groups;
}

/** In the order in which they get a history. It yields undefined where a long sum can be paused. */
export function* allStats(
  { broker, topology }: Pick<ConnectionContext, 'broker' | 'topology'>,
  connections: readonly ConnectionInfo[],
): Iterable<Stats | undefined> {
  const vhosts = topology.vhosts.all;
  const byVhost = connectionsByVhost(connections);
  for (const vhost of vhosts) yield yield* vhostSteps(broker, vhost, byVhost.get(vhost) ?? []);
  for (const { queues } of vhosts) for (const queue of queues.values()) yield queueStats(broker, queue);
  for (const vhost of vhosts)
    for (const exchange of [undefined, ...vhost.exchanges.values()]) yield exchangeStats(vhost, exchange);
  for (const info of connections) yield connectionStats(info);
  for (const { session } of connections) yield* session.channels.all().map(channelStats);
}
