import { announcedRules } from '../../rabbitmq-versions.ts';
import { Equivalence } from '../../topology/equivalence.ts';
import { checkQueueArguments, COMPARED_QUEUE_ARGUMENTS } from '../../mapping/queue-arguments.ts';
import {
  checkQueueType,
  checkServerNamed,
  typeOfSetting,
  withDefaultType,
} from '../../mapping/queue-type.ts';
import { unusedChannel } from '../../topology/channel-settings.ts';
import { type Queue, type QueueDefinition, consumerCount } from '../../model/types.ts';
import { type FieldTable, stringField } from '../../wire/field-table.ts';
import type { MethodArgs } from '../../wire/methods.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { isReplyName } from '../../topology/direct-replies.ts';
import { cleanName, locked, queueName, readyCount, usableQueue, noteChange } from '../checks.ts';
import { recount } from '../remote-queue.ts';
import { checkReplyName } from '../consuming/reply-consumer.ts';
import { isInternalSubscriptionName } from '../../../../core/channel-name.ts';
import { AMQP_POINTS } from '../../strict-points.ts';
import type { ChannelHost } from '../host.ts';
import { AMQP_RIGHTS } from '../rights.ts';
import {
  checkNewQueueForVersion,
  checkPassiveForVersion,
  checkRedeclarationForVersion,
} from '../version-checks.ts';
import { ownerForNew } from '../private-queues.ts';

type Args = MethodArgs<'queue.declare'>;

/**
 * queue.declare creates a queue, or checks that the existing one is equivalent. With `passive`, it
 * only checks that the queue exists.
 */
export async function queueDeclare(channel: AmqpChannel, args: Args): Promise<void> {
  if (isReplyName(args.queue)) {
    await channel.host.replies.verify(channel.host.vhost, args.queue);
    declareReplyName(channel, args);
    return;
  }
  const queue = args.passive ? declarePassive(channel, args) : await declare(channel, args);
  channel.lastQueue = queue.name;
  if (!args.passive) channel.host.vhost.churn.queuesDeclared++;
  channel.host.topology.touch(queue);
  if (args.nowait) return;
  channel.answer('queue.declare-ok', {
    queue: queue.name,
    messageCount: readyCount(channel.host.broker, queue),
    consumerCount: consumerCount(queue),
  });
}

function declarePassive(channel: AmqpChannel, args: Args): Queue {
  const name = queueName(channel, cleanName(args.queue));
  checkPassiveForVersion(channel.host, 'queue', name);
  return usableQueue(channel, name);
}

/**
 * Creates nothing. Clients declare these names to check that direct reply-to is supported, or that
 * a requester is still connected.
 */
function declareReplyName(channel: AmqpChannel, { queue, nowait }: Args): void {
  checkReplyName(channel, queue);
  channel.lastQueue = queue;
  if (nowait) return;
  channel.answer('queue.declare-ok', {
    queue,
    messageCount: 0,
    consumerCount: 1,
  });
}

async function declare(channel: AmqpChannel, asked: Args): Promise<Queue> {
  const { host } = channel;
  const { vhost, topology } = host;
  const byDefault = vhost.defaultQueueType ?? typeOfSetting(host.config);
  const args: Args = { ...asked, arguments: withDefaultType(asked.arguments, byDefault, asked) };
  const name = args.queue === '' ? serverNamed(channel) : cleanName(args.queue);
  AMQP_RIGHTS['queue.declare'].each.queue(host, name, args);
  const known = vhost.queues.get(name);
  if (known !== undefined) {
    checkEquivalent(channel, known, args);
    const redeclaring =
      consumerCount(known) > 0 ? undefined : host.remoteUses?.redeclare(vhost, { kind: 'queue', name });
    if (redeclaring !== undefined) await redeclaring;
    if (known.alive) return known;
  }
  if (name.startsWith('amq.') && args.queue !== '') {
    throw new ReplyError(403, `queue name '${name}' contains reserved prefix 'amq.*'`);
  }
  const exclusiveTo = args.exclusive ? host.connectionId : undefined;
  const queue = await topology.createQueue(vhost, { name, exclusiveTo }, (queues) => {
    // A client on the network cannot avoid the limit by its choice of a name.
    if (host.connectionId !== 0 || !isInternalSubscriptionName(name))
      host.limits.requireQueue(vhost.name, queues, name);
    return definitionOf(channel, name, args);
  });
  // Another connection may have created the queue first.
  checkEquivalent(channel, queue, args);
  noteChange(host, 'queue.declare', name);
  // The queue's channel may have existed already, with messages in it.
  const counting = recount(host.broker, [queue.channel]);
  if (counting !== undefined) await counting;
  return queue;
}

/** Returns the definition of a new queue. Throws 406 if its name or arguments are invalid. */
function definitionOf({ host }: AmqpChannel, name: string, args: Args): QueueDefinition {
  const context = { vhost: host.vhost.name, queue: name };
  const channel = unusedChannel(
    host.broker,
    host.topology.vhosts.all,
    host.topology.channelOf(host.vhost, name),
  );
  if ((host.broker.queueStats(channel) ?? host.broker.logStats(channel)) !== undefined)
    AMQP_RIGHTS['queue.declare'].each.existingChannel(host, name);
  checkQueueArguments(args.arguments, context);
  if (args.queue === '') checkServerNamed(args.arguments);
  checkQueueType(args.arguments, context, args);
  checkDeprecated(host, channel, args);
  checkNewQueueForVersion(host, { name, channel, arguments: args.arguments });
  if (args.arguments.has('x-group-mode'))
    host.strict?.hit(
      AMQP_POINTS['rabbitmq-message-groups'],
      channel,
      `Queue '${name}' has x-group-mode, which RabbitMQ would ignore.`,
    );
  return {
    name,
    channel,
    durable: args.durable,
    exclusiveTo: args.exclusive ? host.connectionId : undefined,
    owner: ownerForNew(host, name, args.exclusive),
    autoDelete: args.autoDelete,
    arguments: args.arguments,
  };
}

/** RabbitMQ 4.3 closes the connection with 541 for a deprecated feature. */
function checkDeprecated({ config, strict }: ChannelHost, channel: string, args: Args): void {
  if (strict === undefined || !announcedRules(config).deniesDeprecated) return;
  const refusal =
    (feature: string) =>
    (_: string, label: string): ReplyError =>
      new ReplyError(
        541,
        `Feature \`${feature}\` is deprecated.\nBy default, this feature is not permitted anymore.${label}`,
        { setting: 'STRICT_ENABLE' },
      );
  if (!args.durable && !args.exclusive) {
    const problem = `Queue '${args.queue}' is neither durable nor exclusive.`;
    strict.hit(
      AMQP_POINTS['rabbitmq-transient-queue'],
      channel,
      problem,
      refusal('transient_nonexcl_queues'),
    );
  }
  if (args.arguments.has('x-queue-master-locator')) {
    const problem = `Queue '${args.queue}' has x-queue-master-locator. Use x-queue-leader-locator.`;
    strict.hit(AMQP_POINTS['rabbitmq-master-locator'], channel, problem, refusal('queue_master_locator'));
  }
}

function serverNamed(channel: AmqpChannel): string {
  return `amq.gen-${Buffer.from(channel.host.ids.bytes(16)).toString('base64url')}`;
}

/** Checks in RabbitMQ's order: exclusivity, durable, auto-delete, arguments. */
function checkEquivalent(channel: AmqpChannel, queue: Queue, args: Args): void {
  const exclusiveTo = args.exclusive ? channel.host.connectionId : undefined;
  if (queue.exclusiveTo !== exclusiveTo) throw locked(channel, queue.name);
  if (queue.name.startsWith('amq.') && args.queue !== '') {
    throw new ReplyError(403, `queue name '${queue.name}' contains reserved prefix 'amq.*'`);
  }
  const same = new Equivalence(`queue '${queue.name}' in vhost '${channel.host.vhost.name}'`);
  // An exclusive queue lives as long as its connection, whatever it was declared as.
  if (queue.exclusiveTo === undefined) same.same('durable', args.durable, queue.durable);
  same.same('auto_delete', args.autoDelete, queue.autoDelete);
  same.sameArguments(COMPARED_QUEUE_ARGUMENTS, withType(args.arguments), withType(queue.arguments));
  checkRedeclarationForVersion(channel.host, queue, args.arguments);
}

/** A queue without `x-queue-type` is a classic queue. */
function withType(table: FieldTable): FieldTable {
  return table.has('x-queue-type') ? table : new Map(table).set('x-queue-type', stringField('classic'));
}
