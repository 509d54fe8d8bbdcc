import { expiryTime } from '../../../base/expiry.ts';
import { inSlices } from '../../../base/slices.ts';
import { GCP_LIMITS } from '../config.ts';
import type { TopicInfo } from '../registry/records.ts';
import { retentionMs } from '../registry/topic-rules.ts';
import { topicChannel } from '../names/resource-names.ts';
import type { GcpServices } from '../services.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';

type Services = Pick<GcpServices, 'catalog' | 'clients' | 'clock' | 'config' | 'placement' | 'snapshots'>;

/** Removes the messages that no subscription holds and no seek can restore from the logs of the topics that this node serves. */
export async function dropAckedMessages(services: Services): Promise<void> {
  const { catalog, clients, clock, config, placement, snapshots } = services;
  const quotas = clients.storageQuotas;
  if (config.keepAcked && quotas === undefined) return;
  await inSlices(catalog.topics(), (topic) => {
    const log = topicChannel(topic.id);
    // Under a storage quota, consuming must make room.
    if (config.keepAcked && quotas?.counting(log).length === 0) return;
    if (!placement.isHere({ log }) || (catalog.broker.logStats(log)?.events ?? 0) === 0) return;
    if (snapshots.mayNeedLogOf(topic)) return;
    ownBrokerOf(catalog).trimConsumed(log, expiryTime(clock) - replayWindowMs(services, topic));
  });
}

/** How far back a seek to a time can restore acknowledged messages. */
function replayWindowMs({ catalog }: Services, topic: TopicInfo): number {
  let windowMs = Math.max(GCP_LIMITS.ackedKeptMs, retentionMs(topic.resource));
  for (const { resource } of catalog.subscriptionsOf(topic.id))
    if (resource.retainAckedMessages) windowMs = Math.max(windowMs, retentionMs(resource));
  return windowMs;
}
