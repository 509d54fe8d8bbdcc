import type { BrokerView } from '../../../core/broker-api.ts';
import { weightOf } from '../topology/consistent-hash.ts';
import { matchMode } from '../topology/headers-match.ts';
import { type Binding, type Exchange, type Queue, routingTypeOf } from '../model/types.ts';
import type { Method } from '../wire/methods.ts';
import { ReplyError } from '../wire/reply.ts';
import type { AmqpChannel } from './amqp-channel.ts';
import type { ChannelHost } from './host.ts';
import type { Transaction } from './transaction.ts';
import { EVERY_MESSAGE } from '../topology/binding-table.ts';
import { channelOf } from '../mapping/queue-channel.ts';
import { RABBITMQ_4_DEFAULTS } from '../rabbitmq-versions.ts';
import { AMQP_POINTS } from '../strict-points.ts';
import type { PublishMethod } from '../wire/command-reader.ts';
import { DEFAULT_CORE_LIMITS } from '../../../core/core-context.ts';
import type { Origin } from '../../../core/message.ts';

/** Resolves `""` to the last queue declared on this channel. Throws 404 if there is none. */
export function queueName(channel: AmqpChannel, name: string): string {
  if (name !== '') return name;
  if (channel.lastQueue === '') throw new ReplyError(404, 'no previously declared queue');
  return channel.lastQueue;
}

/** Tells the audit log that the user has changed a queue or an exchange. */
export function noteChange(
  { access, identity, vhost }: ChannelHost,
  method: Method['name'],
  name: string,
): void {
  access.noteChange(identity, vhost.name, method, name);
}

/**
 * Returns a queue that this connection may use. Throws 404 if it does not exist, and 405 if it is
 * exclusive to another connection.
 */
export function usableQueue(channel: AmqpChannel, name: string): Queue {
  const wanted = queueName(channel, name);
  const { vhost } = channel.host;
  const queue = vhost.queues.get(wanted);
  if (queue === undefined) throw noQueue(channel, wanted);
  refuseLocked(channel, queue);
  return queue;
}

export function noQueue(channel: AmqpChannel, name: string): ReplyError {
  return new ReplyError(404, `no queue '${name}' in vhost '${channel.host.vhost.name}'`);
}

/** The message count in declare-ok and delete-ok. */
export function readyCount(broker: BrokerView, queue: Queue): number {
  return queue.type === 'stream'
    ? (broker.logStats(queue.channel)?.events ?? 0)
    : (broker.queueStats(queue.channel)?.ready ?? 0);
}

/** Throws 405 if the queue is exclusive to another connection. */
export function refuseLocked(channel: AmqpChannel, queue: Queue): void {
  if (queue.exclusiveTo !== undefined && queue.exclusiveTo !== channel.host.connectionId)
    throw locked(channel, queue.name);
}

export function locked(channel: Pick<AmqpChannel, 'host'>, queue: string): ReplyError {
  return new ReplyError(
    405,
    `cannot obtain exclusive access to locked queue '${queue}' in vhost '${channel.host.vhost.name}'. It could be originally declared on another connection or the exclusive property value does not match that of the original declaration.`,
  );
}

/** Returns the named exchange, or throws 404. Do not call it for the default exchange. */
export function existingExchange(channel: AmqpChannel, name: string): Exchange {
  const { vhost } = channel.host;
  const exchange = vhost.exchanges.get(name);
  if (exchange === undefined) throw new ReplyError(404, `no exchange '${name}' in vhost '${vhost.name}'`);
  return exchange;
}

/** Throws 406 if the key or the arguments of a binding are invalid for the exchange's type. */
export function checkBinding(source: Exchange, binding: Pick<Binding, 'routingKey' | 'arguments'>): void {
  const type = routingTypeOf(source);
  if (type === 'headers') matchMode(binding.arguments);
  else if (type === 'x-consistent-hash' && !binding.arguments.has(EVERY_MESSAGE))
    weightOf(binding.routingKey);
}

/** Throws 403 for the default exchange, which cannot be declared, deleted or bound. */
export function refuseDefaultExchange(name: string): void {
  if (name === '') throw new ReplyError(403, 'operation not permitted on the default exchange');
}

/** RabbitMQ takes carriage returns and line feeds out of names. */
export function cleanName(name: string): string {
  return /[\r\n]/.test(name) ? name.replaceAll(/[\r\n]/g, '') : name;
}

/**
 * If both the queue name and the key are empty, the key is the name of the last queue declared on
 * the channel.
 */
export function bindingKeyOf(
  args: { readonly queue: string; readonly routingKey: string },
  queue: string,
): string {
  return args.queue === '' && args.routingKey === '' ? queue : args.routingKey;
}

/** Returns the channel's transaction. Throws 406 if the channel is not in tx mode. */
export function transactionOf(channel: AmqpChannel): Transaction {
  if (channel.transaction === undefined) throw new ReplyError(406, 'channel is not transactional');
  return channel.transaction;
}

/** The name of the queue that a method is about. */
export function namedQueue(channel: AmqpChannel, args: Method['args']): string {
  const name = 'queue' in args ? cleanName(args.queue) : '';
  return name === '' ? channel.lastQueue : name;
}

/** Throws 406 if the `user_id` property names another user. */
export function checkUserId(host: ChannelHost, publish: PublishMethod, userId: string): void {
  const { user, tags } = host.identity;
  if (userId === user || (host.access.enforced && tags.includes('impersonator'))) return;
  const refusal = (label = ''): ReplyError =>
    new ReplyError(406, `user_id property set to '${userId}' but authenticated user was '${user}'${label}`, {
      reason: 'foreign-user-id',
    });
  if (host.access.enforced) throw refusal();
  const problem = `User '${user}' publishes a message with the user-id '${userId}'.`;
  host.strict?.hit(AMQP_POINTS['rabbitmq-user-id'], targetOf(host, publish), problem, (_, label) =>
    refusal(label),
  );
}

/**
 * For a body that is within `CONNECTORS_AMQP_MAX_MESSAGE_SIZE`, but too large for RabbitMQ 4. Throws 406 if the store could never take
 * the message, because a nack would make the client send it again.
 */
export function checkLargeMessage(
  host: ChannelHost,
  publish: PublishMethod,
  bodyBytes: number,
  origin: Origin,
): void {
  const { messageBytesMax } = DEFAULT_CORE_LIMITS;
  const bytes = bodyBytes + origin.bytes.length;
  if (bytes > messageBytesMax)
    throw new ReplyError(
      406,
      `message size ${bytes}, with its properties, is larger than the store's max size ${messageBytesMax}`,
    );
  const problem = `A message has ${bodyBytes} bytes, and RabbitMQ 4 allows ${RABBITMQ_4_DEFAULTS.maxMessageSize} by default.`;
  host.strict?.allowed(AMQP_POINTS['rabbitmq-message-size'], targetOf(host, publish), problem);
}

function targetOf({ topology, vhost }: ChannelHost, { args }: PublishMethod): string {
  return channelOf(topology.mapping, vhost.name, args.exchange || args.routingKey);
}
