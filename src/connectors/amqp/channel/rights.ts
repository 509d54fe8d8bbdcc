/**
 * What each method needs, of RabbitMQ's permissions and of the access rules. A check throws 403. STOMP, AMQP 1.0, shovels and the
 * management APIs run these same methods.
 */
import { nothing, type Declaration } from '../../kit/access/declarations.ts';
import type { MethodArgs, MethodName } from '../wire/methods.ts';
import type { AmqpChannel } from './amqp-channel.ts';
import { cleanName, queueName, refuseDefaultExchange, bindingKeyOf } from './checks.ts';
import {
  CONFIGURE_TEMPORARY,
  REDECLARE,
  requireAnyQueue,
  requirePermission,
  requirePublish,
  requireTargetQueue,
  requireTopic,
  requireVisible,
  toRedirect,
  PUBLISH_RIGHTS,
} from '../access/permissions.ts';
import { isReplyName, REPLY_QUEUE } from '../topology/direct-replies.ts';
import type { ChannelHost } from './host.ts';
import { belongsToAnother } from './private-queues.ts';
import { decodeString } from '../wire/field-table.ts';

type Check<N extends MethodName> = (channel: AmqpChannel, args: MethodArgs<N>) => void;

interface MethodRights<N extends MethodName> extends Declaration<
  never,
  Check<N>,
  (...subject: never[]) => void
> {
  readonly audit: 'effects' | 'none';
}

function toRead(channel: AmqpChannel, { queue }: { readonly queue: string }): void {
  requirePermission(channel.host, 'read', 'queue', queueName(channel, queue));
}

/** Unroutable messages go to the alternate exchange, so naming one reads this exchange and writes to that one. */
const toDeclareExchange: Check<'exchange.declare'> = ({ host }, args) => {
  const name = cleanName(args.exchange);
  refuseDefaultExchange(name);
  if (args.passive) {
    requireVisible(host, 'exchange', name);
    return;
  }
  const exists = host.vhost.exchanges.has(name);
  const toCreate = args.autoDelete ? CONFIGURE_TEMPORARY : 'configure';
  requirePermission(host, exists ? REDECLARE : toCreate, 'exchange', name);
  const alternate = decodeString(args.arguments.get('alternate-exchange'));
  if (alternate === undefined) return;
  requirePermission(host, toRedirect('read', exists), 'exchange', name);
  requirePermission(host, toRedirect('write', exists), 'exchange', alternate);
};

const toBindExchange: Check<'exchange.bind'> = ({ host }, { source, destination, routingKey }) => {
  requirePermission(host, 'write', 'exchange', destination);
  requirePermission(host, 'read', 'exchange', source);
  requireTopic(host, 'read', host.vhost.exchanges.get(source), routingKey);
};

const toBindQueue: Check<'queue.unbind'> = (channel, args) => {
  const { host } = channel;
  refuseDefaultExchange(args.exchange);
  const name = queueName(channel, args.queue);
  requirePermission(host, 'write', 'queue', name);
  // Write on another user's private queue allows only replies. An exclusive one is locked anyway.
  if (host.vhost.queues.get(name)?.exclusiveTo === undefined && belongsToAnother(host, name))
    toRead(channel, args);
  requirePermission(host, 'read', 'exchange', args.exchange);
  requireTopic(host, 'read', host.vhost.exchanges.get(args.exchange), bindingKeyOf(args, name));
};

/** Naming a dead-letter exchange reads the queue and writes to that exchange. */
function toDeclareQueue(host: ChannelHost, name: string, args: MethodArgs<'queue.declare'>): void {
  const { access, identity, vhost } = host;
  const exists = vhost.queues.has(name);
  // A mere sender could otherwise take the name of a queue before its readers declare it, or make an exchange private.
  const takesExchange = args.exclusive && vhost.exchanges.has(name);
  const mayNameIt =
    !access.isolates(identity) || (!takesExchange && access.rulesAllow(identity, vhost.name, 'read', name));
  const isTemporary = args.queue === '' || ((args.exclusive || args.autoDelete) && mayNameIt);
  const toCreate = isTemporary ? CONFIGURE_TEMPORARY : 'configure';
  requirePermission(host, exists ? REDECLARE : toCreate, 'queue', name);
  const exchange = decodeString(args.arguments.get('x-dead-letter-exchange'));
  if (exchange === undefined) return;
  requirePermission(host, toRedirect('read', exists), 'queue', name);
  requirePermission(host, toRedirect('write', exists), 'exchange', exchange);
  if (exists || exchange !== '' || !access.hasRules) return;
  // With the default exchange, the dead-letter routing key names the target queue. Without that
  // key, messages keep their own keys and can reach any queue.
  const key = decodeString(args.arguments.get('x-dead-letter-routing-key'));
  if (key === undefined) requireAnyQueue(host);
  else requireTargetQueue(host, key);
}

/** A temporary queue can be deleted by its connection or its readers, and may have deleted itself already. */
const toDeleteQueue: Check<'queue.delete'> = (channel, args) => {
  const { host } = channel;
  const name = queueName(channel, args.queue);
  const queue = host.vhost.queues.get(name);
  const isOwn =
    queue === undefined ||
    queue.exclusiveTo === host.connectionId ||
    ((queue.autoDelete || name.startsWith('amq.gen-')) &&
      host.access.rulesAllow(host.identity, host.vhost.name, 'read', name));
  requirePermission(host, isOwn ? CONFIGURE_TEMPORARY : 'configure', 'queue', name);
};

const OWN_CHANNEL = { needs: nothing("It concerns only the client's own channel"), audit: 'none' } as const;
const SETTLE = {
  needs: nothing('It settles deliveries that the client was allowed to receive'),
  audit: 'none',
} as const;

export const AMQP_RIGHTS = {
  'exchange.declare': { needs: toDeclareExchange, audit: 'effects' },
  'exchange.delete': {
    needs: ({ host }, { exchange }) => requirePermission(host, 'configure', 'exchange', exchange),
    audit: 'effects',
  },
  'exchange.bind': { needs: toBindExchange, audit: 'effects' },
  'exchange.unbind': { needs: toBindExchange, audit: 'effects' },
  'queue.declare': {
    needs: (channel, { queue, passive }) => {
      if (passive && !isReplyName(queue))
        requireVisible(channel.host, 'queue', queueName(channel, cleanName(queue)));
    },
    each: {
      // The handler chooses the name of a server-named queue.
      queue: toDeclareQueue,
      // A temporary queue that took over an existing channel would delete it.
      existingChannel: (host: ChannelHost, name: string) =>
        requirePermission(host, 'configure', 'queue', name),
    },
    audit: 'effects',
  },
  'queue.bind': { needs: toBindQueue, audit: 'effects' },
  'queue.unbind': { needs: toBindQueue, audit: 'effects' },
  'queue.purge': { needs: toRead, audit: 'effects' },
  'queue.delete': { needs: toDeleteQueue, audit: 'effects' },
  'basic.publish': PUBLISH_RIGHTS,
  'basic.get': { needs: toRead, audit: 'none' },
  'basic.consume': {
    needs: (channel, args) => {
      if (args.queue !== REPLY_QUEUE) toRead(channel, args);
    },
    audit: 'none',
  },
  'tx.commit': {
    // The access rules may have changed since the publishes and acknowledgements.
    needs: ({ host, transaction }) => {
      if (transaction === undefined || !host.access.hasRules) return;
      for (const { exchange, keys } of transaction.publishes) requirePublish(host, exchange, keys);
      for (const { unacked } of transaction.settlements)
        requirePermission(host, 'read', 'queue', unacked.queue.name);
    },
    audit: 'none',
  },
  'basic.ack': SETTLE,
  'basic.nack': SETTLE,
  'basic.reject': SETTLE,
  'basic.recover': SETTLE,
  'basic.recover-async': SETTLE,
  'access.request': OWN_CHANNEL,
  'channel.flow': OWN_CHANNEL,
  'basic.qos': OWN_CHANNEL,
  'basic.cancel': OWN_CHANNEL,
  'confirm.select': OWN_CHANNEL,
  'tx.select': OWN_CHANNEL,
  'tx.rollback': OWN_CHANNEL,
} satisfies { readonly [N in MethodName]?: MethodRights<N> };
