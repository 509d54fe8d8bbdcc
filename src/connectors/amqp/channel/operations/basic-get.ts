import { deliveryParts, isRedelivery } from '../../mapping/delivery-parts.ts';
import { withEncodedValue } from '../../mapping/value-bodies.ts';
import type { Queue } from '../../model/types.ts';
import type { MethodArgs } from '../../wire/methods.ts';
import { ReplyError } from '../../wire/reply.ts';
import type { AmqpChannel } from '../amqp-channel.ts';
import { ackTimeoutOf } from '../consuming/ack-timeout.ts';
import { queueName, usableQueue } from '../checks.ts';
import { recount } from '../remote-queue.ts';
import { takingFrom } from '../../../../transport/net/consumer-connection.ts';
import { grantRead } from '../../access/grants.ts';
import type { ReceiveRequest } from '../../../../core/queue-types.ts';
import { countsOf } from '../../model/message-counts.ts';
import { requeue } from '../../../../core/lease-ends.ts';

/**
 * basic.get returns at most one message. Neither the prefetch nor an exclusive consumer restricts
 * it.
 */
export async function basicGet(channel: AmqpChannel, args: MethodArgs<'basic.get'>): Promise<void> {
  const { broker, faults, identity, topology, traffic, vhost, writer } = channel.host;
  const name = queueName(channel, args.queue);
  const grant = grantRead(channel.host, name);
  const queue = usableQueue(channel, name);
  refuseGet(queue, vhost.name);
  topology.touch(queue);
  const request: ReceiveRequest = {
    channel: queue.channel,
    consumer: identity.user,
    connection: takingFrom(queue.channel, channel.host.connection),
    max: 1,
    waitMs: 0,
    dispatchMode: args.noAck ? { kind: 'auto' } : { kind: 'lease', leaseMs: 0 },
  };
  const [delivery] = await (faults?.calls.receive(grant, request) ?? grant.receive(request));
  const redelivered = delivery !== undefined && isRedelivery(delivery, queue, channel.host.config);
  for (const counts of [channel.counts, vhost.counts, traffic.receiving[queue.type], countsOf(queue)])
    counts.countGet(args.noAck, delivery && redelivered);
  if (delivery === undefined) {
    channel.answer('basic.get-empty', { reserved1: '' });
    return;
  }
  const counting = recount(broker, [queue.channel]);
  if (counting !== undefined) await counting;
  if (channel.closed) {
    if (!args.noAck) channel.host.settle(delivery, requeue('unsent'));
    return;
  }
  const { host, acknowledgements } = channel;
  const { route, properties } = deliveryParts(delivery, queue, {
    countsFirst: !host.config.rabbitmq4Strict,
    frameMax: host.frameMax,
    config: host.config,
  });
  const left = broker.queueStats(queue.channel)?.ready ?? 0;
  const holder = { queue, consumer: undefined, ackTimeoutMs: ackTimeoutOf(host, queue) };
  const tag = args.noAck ? acknowledgements.nextTag() : acknowledgements.add(delivery, holder);
  const content = withEncodedValue({ route, properties, body: delivery.message.body });
  writer.getOk(channel.number, tag, redelivered, left, content);
  host.vhost.tracer?.delivered(channel, content, queue, redelivered);
}

function refuseGet(queue: Queue, vhost: string): void {
  const subject = `queue '${queue.name}' in vhost '${vhost}'`;
  if (queue.type === 'stream') {
    throw new ReplyError(540, `basic.get not supported by stream queues ${subject}`);
  }
  if (queue.type === 'quorum' && queue.arguments.get('x-single-active-consumer')?.value === true) {
    throw new ReplyError(
      405,
      `cannot obtain access to locked ${subject}. basic.get operations are not supported by quorum queues with single active consumer`,
    );
  }
}
