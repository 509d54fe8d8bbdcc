import { BrokerError } from '../../../../core/errors.ts';
import { erlangType } from '../../mapping/publish-properties.ts';
import { integerOf } from '../../mapping/queue-arguments.ts';
import { rulesOf } from '../../rabbitmq-versions.ts';
import { queueLock } from '../../topology/lock-names.ts';
import type { Queue } from '../../model/types.ts';
import type { FieldTable } from '../../wire/field-table.ts';
import type { MethodArgs } from '../../wire/methods.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { inExclusiveUse, type ConsumerOptions } from '../consuming/consumer.ts';
import { REPLY_QUEUE } from '../../topology/direct-replies.ts';
import type { ChannelHost } from '../host.ts';
import { ackTimeoutOf } from '../consuming/ack-timeout.ts';
import { noQueue, queueName, usableQueue } from '../checks.ts';
import { checkConsumerForVersion } from '../version-checks.ts';
import { isRemote, searchSequenceAt } from '../remote-queue.ts';
import { consumeReplies } from '../consuming/reply-consumer.ts';
import { streamSequence } from '../consuming/stream-offset.ts';
import { grantRead } from '../../access/grants.ts';

type Args = MethodArgs<'basic.consume'>;
type Asked = Omit<ConsumerOptions, 'streamSequence'>;

/** basic.consume starts a consumer. As in RabbitMQ, `no-local` is accepted and ignored. */
export function basicConsume(channel: AmqpChannel, args: Args): void | Promise<void> {
  const { host } = channel;
  const tag = args.consumerTag === '' ? serverTag(channel) : args.consumerTag;
  if (args.queue === REPLY_QUEUE) {
    consumeReplies(channel, tag, args);
    if (!args.nowait) channel.answer('basic.consume-ok', { consumerTag: tag });
    return;
  }
  const options = optionsOf(channel, tag, args);
  const { queue } = options;
  // This node's own partition refuses asynchronously too, while it takes over.
  if (isRemote(host, queue) || (host.placement.isPartitioned && queue.type !== 'stream'))
    return (queue.type === 'stream' ? readRemote : consumeRemote)(channel, options, args);
  const first = firstSequence(host, options, (time) => options.grant.sequenceAt(queue.channel, time));
  if (typeof first !== 'number')
    return first.then((streamSequence) => beginIfOpen(channel, { ...options, streamSequence }, args));
  begin(channel, { ...options, streamSequence: first }, args);
}

/**
 * Validates the request as far as possible without the broker, and returns the consumer's options.
 */
function optionsOf(channel: AmqpChannel, tag: string, args: Args): Asked {
  const { host } = channel;
  const name = queueName(channel, args.queue);
  const grant = grantRead(host, name);
  const queue = usableQueue(channel, name);
  if (channel.consumers.has(tag) || channel.replyConsumer?.tag === tag)
    throw new ReplyError(530, `attempt to reuse consumer tag '${tag}'`);
  const single = queue.arguments.get('x-single-active-consumer')?.value === true;
  const exclusive =
    args.exclusive && !(queue.type === 'quorum' && rulesOf(host.config).ignoresExclusiveOnQuorum);
  if (single && exclusive) throw inExclusiveUse(queue, host.vhost.name);
  const priority = priorityOf(args.arguments, queue, host.vhost.name);
  checkType(channel, queue, args);
  checkConsumerForVersion(host, queue, args.arguments);
  host.topology.ignored.check('consumer argument', args.arguments.keys(), {
    vhost: host.vhost.name,
    queue: name,
  });
  if (args.noLocal)
    host.topology.ignored.check('consumer flag', ['no-local'], { vhost: host.vhost.name, queue: name });
  return {
    grant,
    tag,
    queue,
    noAck: args.noAck,
    exclusive,
    single,
    priority,
    prefetch: channel.prefetch === 0 || args.noAck ? host.config.maxUnacked : channel.prefetch,
    arguments: args.arguments,
    ackTimeoutMs: args.noAck ? 0 : ackTimeoutOf(host, queue, args.arguments),
  };
}

function firstSequence<T>(host: ChannelHost, asked: Asked, sequenceAt: (time: number) => T): number | T {
  if (asked.queue.type !== 'stream') return 0;
  const parts = { broker: host.broker, now: host.clock.now(), vhost: host.vhost.name, sequenceAt };
  return streamSequence(parts, asked.queue, asked.arguments);
}

/** A remote leader refuses asynchronously, and the client must get that instead of consume-ok. The refresh follows the consumer there. */
async function consumeRemote(channel: AmqpChannel, asked: Asked, { nowait }: Args): Promise<void> {
  const { grant, queue, tag } = asked;
  try {
    const consumer = channel.addConsumer({ ...asked, streamSequence: 0 }, {});
    let awaited: Promise<void> | undefined;
    do {
      awaited = consumer.trial?.reattachment;
      if (awaited !== undefined) await awaited;
      await grant.refresh([queue.channel], { waitsForLeader: true });
    } while (awaited !== consumer.trial?.reattachment);
    if (!queue.alive) throw noQueue(channel, queue.name);
    if (consumer.trial?.refusal !== undefined) throw consumer.trial.refusal;
    consumer.trial = undefined;
    if (!nowait) channel.answer('basic.consume-ok', { consumerTag: tag });
    channel.credit.refillCredit(consumer);
  } catch (caught) {
    channel.removeConsumer(tag);
    throw refusalOf(caught, queue, channel.host.vhost.name);
  }
}

async function readRemote(channel: AmqpChannel, asked: Asked, args: Args): Promise<void> {
  const { host } = channel;
  const { grant, queue } = asked;
  await grant.refresh([queue.channel], { waitsForLeader: true });
  const first = await firstSequence(host, asked, (time) => searchSequenceAt(grant, queue.channel, time));
  await beginIfOpen(channel, { ...asked, streamSequence: first }, args);
}

async function beginIfOpen(channel: AmqpChannel, options: ConsumerOptions, args: Args): Promise<void> {
  const { topology, vhost } = channel.host;
  const lock = queueLock(vhost, options.queue.name);
  // A deletion may have found the stream unused while the offset was looked up.
  while (topology.settles(lock) !== undefined) await topology.settles(lock);
  if (channel.closed) return;
  if (!options.queue.alive) throw noQueue(channel, options.queue.name);
  begin(channel, options, args);
}

function begin(channel: AmqpChannel, options: ConsumerOptions, { nowait }: Args): void {
  try {
    channel.addConsumer(options);
  } catch (caught) {
    throw refusalOf(caught, options.queue, channel.host.vhost.name);
  }
  if (!nowait) channel.answer('basic.consume-ok', { consumerTag: options.tag });
}

function refusalOf(caught: unknown, queue: Queue, vhost: string): unknown {
  return caught instanceof BrokerError && caught.kind === 'forbidden' ? inExclusiveUse(queue, vhost) : caught;
}

/** Rejects options that quorum queues and streams do not support, with RabbitMQ's texts. */
function checkType(channel: AmqpChannel, queue: Queue, args: Args): void {
  if (queue.type === 'classic') return;
  const subject = `queue '${queue.name}' in vhost '${channel.host.vhost.name}'`;
  if (queue.type === 'quorum') {
    if (channel.credit.sharedPrefetch > 0)
      throw new ReplyError(540, `${subject} does not support global qos`);
    return;
  }
  if (args.noAck) {
    throw new ReplyError(540, `automatic acknowledgement not supported by stream ${subject}`);
  }
  if (channel.prefetch === 0) {
    throw new ReplyError(406, `consumer prefetch count is not set for stream ${subject}`);
  }
}

function serverTag(channel: AmqpChannel): string {
  return `amq.ctag-${Buffer.from(channel.host.ids.bytes(16)).toString('base64url')}`;
}

function priorityOf(args: FieldTable, queue: Queue, vhost: string): number {
  const field = args.get('x-priority');
  if (field === undefined) return 0;
  const priority = integerOf(field);
  if (priority !== undefined) return priority;
  throw new ReplyError(
    406,
    `invalid arg 'x-priority' for queue '${queue.name}' in vhost '${vhost}': "expected integer, got ${erlangType(field)}"`,
  );
}
