import { logRetentionMs } from '../registry/topic-rules.js';
import { topicChannel } from '../names/resource-names.js';
import type { GcpServices } from '../services.js';

/** Sees to it that the log of a topic keeps its messages as long as it must. Without a bound it keeps them for good. */
export async function keepLog({ catalog }: Pick<GcpServices, 'catalog'>, topicId: string): Promise<void> {
  const topic = catalog.topic(topicId);
  if (topic === undefined) return;
  const channel = topicChannel(topicId);
  const kept = catalog.broker.logStats(channel)?.settings.retentionMs ?? 0;
  if (kept === 0) return;
  const retentionMs = logRetentionMs(topic.resource, catalog.longestRetentionMs(topicId));
  if (retentionMs === kept) return;
  await catalog.broker.change([{ do: 'update-log', channel, settings: { retentionMs } }]);
}
