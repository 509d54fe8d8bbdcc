import { logRetentionMs } from '../registry/topic-rules.ts';
import { topicChannel } from '../names/resource-names.ts';
import type { GcpServices } from '../services.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';

/**
 * Updates the retention of a topic's log to what the topic and its subscriptions need. A log
 * without a retention limit is left unchanged.
 */
export async function keepLog({ catalog }: Pick<GcpServices, 'catalog'>, topicId: string): Promise<void> {
  const topic = catalog.topic(topicId);
  if (topic === undefined) return;
  const channel = topicChannel(topicId);
  const kept = catalog.broker.logStats(channel)?.settings.retentionMs ?? 0;
  if (kept === 0) return;
  const retentionMs = logRetentionMs(topic.resource, catalog.longestRetentionMs(topicId));
  if (retentionMs === kept) return;
  await ownBrokerOf(catalog).change([{ do: 'update-log', channel, settings: { retentionMs } }]);
}
