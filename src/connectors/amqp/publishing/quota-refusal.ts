import type { BrokerError } from '../../../core/errors.ts';
import { channelOf } from '../mapping/queue-channel.ts';
import type { Queue } from '../model/types.ts';
import type { PublishMethod } from '../wire/command-reader.ts';
import type { AmqpChannel } from '../channel/amqp-channel.ts';
import { reportRefusedPublish } from '../tracing/refused-publishes.ts';
import { ReplyError } from '../wire/reply.ts';
import type { BatchesHost } from './batches.ts';
import type { Published } from '../tracing/publish-events.ts';
import type { RecordedPublish } from '../../../transport/publishes/publish-ledger.ts';

/**
 * The error for a client's publish that would reach a full storage quota. The core checks those of a shovel, which then waits. `queues` is
 * `routed`, or the delay queue in which the publish waits first.
 */
export function quotaRefusalOf(
  host: BatchesHost,
  { args }: PublishMethod,
  queues: readonly Queue[],
  routed: readonly Queue[],
): BrokerError | undefined {
  const quotas = host.clients.storageQuotas;
  if (quotas === undefined || host.isMoving !== undefined) return undefined;
  const { broker, topology, vhost } = host;
  const refusal = quotas.refusalOf(queues);
  if (refusal !== undefined) return refusal;
  if (queues !== routed) {
    // When the delay ends, nobody can be refused any more.
    const later = quotas.refusalOf(routed);
    if (later !== undefined) return later;
    // All exchanges of the virtual host share that queue, so a quota for some of them does not count it.
    const { channel } = queues[0] as Queue;
    const ofExchange = quotas.covering(channelOf(topology.mapping, vhost.name, args.exchange));
    const uncounted = ofExchange.filter((quota) => !quotas.counting(channel).includes(quota));
    return quotas.refusalAmong([channel], () => uncounted, broker.queueStats(channel)?.bytes);
  }
  const { bridgeQueue } = vhost;
  if (bridgeQueue === undefined || !queues.includes(bridgeQueue.queue) || quotas.full().length === 0)
    return undefined;
  return quotas.refusalOf(bridgeQueue.queuesBehind(args.routingKey).map((channel) => ({ channel })));
}

/**
 * Refuses one publish for a storage quota. A nack leaves the channel and its consumers alone, but has no text, so a mandatory publish is
 * also returned with the reason. Where no nack can reach the client, or its protocol has a better answer, this throws.
 */
export function refuseForQuota(
  host: BatchesHost,
  { channel, recorded }: { readonly channel: AmqpChannel; readonly recorded: RecordedPublish },
  { publish, read, body }: Published,
  refusal: BrokerError,
): 'refused' {
  const { confirms } = channel;
  if (confirms === undefined || publish.isTranslated === true || host.isInProcess === true)
    throw new ReplyError(406, refusal.message, { cause: refusal });
  const content = { route: publish.route, properties: read.bytes, body };
  reportRefusedPublish(host, { ...content, route: publish.args }, refusal);
  if (publish.args.mandatory) channel.host.writer.return(channel.number, 406, refusal.message, content);
  host.flushSoon();
  nack(channel, recorded, confirms.take());
  return 'refused';
}

/** It is a function of its own so that an answer which has to wait does not keep the body alive. */
function nack(channel: AmqpChannel, recorded: RecordedPublish, number: number): void {
  recorded.whenAnswerable('storage-quota', () => {
    recorded.refuse({ cause: 'storage-quota', isAnswered: true });
    if (channel.closed) return;
    channel.confirms?.resolve(number, false);
    channel.confirms?.flush();
    channel.host.flushSoon();
  });
}
