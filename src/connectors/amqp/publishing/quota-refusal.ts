import type { BrokerError } from '../../../core/errors.ts';
import type { FullQuota } from '../../../core/storage-quotas/storage-quotas.ts';
import { channelOf } from '../mapping/queue-channel.ts';
import type { Queue } from '../model/types.ts';
import type { PublishMethod } from '../wire/command-reader.ts';
import type { AmqpChannel } from '../channel/amqp-channel.ts';
import { reportRefusedPublish } from '../tracing/refused-publishes.ts';
import { ReplyError } from '../wire/reply.ts';
import type { BatchesHost } from './batches.ts';
import type { Published } from '../tracing/publish-events.ts';
import type { PublishRouter } from './router.ts';
import { reachedQuota } from '../../kit/quotas/reached-limits.ts';
import type { ReachedLimit } from '../../../transport/publishes/room-wait.ts';
import type { RecordedPublish } from '../../../transport/publishes/publish-ledger.ts';

/**
 * The full storage quota that a client's publish would reach. The core checks those of a shovel, which then waits. `queues` is
 * `routed`, or the delay queue in which the publish waits first.
 */
export function fullQuotaOf(
  host: BatchesHost,
  { args }: PublishMethod,
  queues: readonly Queue[],
  routed: readonly Queue[],
): FullQuota | undefined {
  const quotas = host.clients.storageQuotas;
  if (quotas === undefined || host.isMoving !== undefined) return undefined;
  const { broker, topology, vhost } = host;
  const full = quotas.fullOf(queues);
  if (full !== undefined) return full;
  if (queues !== routed) {
    // When the delay ends, nobody can be refused any more.
    const later = quotas.fullOf(routed);
    if (later !== undefined) return later;
    // All exchanges of the virtual host share that queue, so a quota for some of them does not count it.
    const { channel } = queues[0] as Queue;
    const ofExchange = quotas.covering(channelOf(topology.mapping, vhost.name, args.exchange));
    const uncounted = ofExchange.filter((quota) => !quotas.counting(channel).includes(quota));
    return quotas.fullAmong([channel], () => uncounted, broker.queueStats(channel)?.bytes);
  }
  const { bridgeQueue } = vhost;
  if (bridgeQueue === undefined || !queues.includes(bridgeQueue.queue) || !quotas.hasFull()) return undefined;
  return quotas.fullOf(bridgeQueue.queuesBehind(args.routingKey).map((channel) => ({ channel })));
}

export function reachedLimitOf(
  host: BatchesHost,
  router: PublishRouter,
  { publish, properties }: { readonly publish: PublishMethod; readonly properties: Buffer },
): ReachedLimit | undefined {
  const quotas = host.clients.storageQuotas;
  if (quotas?.hasFull() !== true || host.isLeaving === true) return undefined;
  try {
    const read = router.read(properties);
    const routed = router.route(publish, read);
    const waitsIn = (read.policy?.delayMs ?? 0) === 0 ? undefined : router.delayQueue(publish, read, routed);
    return reachedQuota(quotas, fullQuotaOf(host, publish, waitsIn ?? routed, routed));
  } catch {
    // The publish itself meets the same error, and reports it.
    return undefined;
  }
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
  recorded.refuse({ cause: 'storage-quota', isAnswered: true });
  confirms.resolve(confirms.take(), false);
  host.flushSoon();
  return 'refused';
}
