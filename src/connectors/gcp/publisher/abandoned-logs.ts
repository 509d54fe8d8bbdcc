import { inSlices } from '../../../base/slices.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { TOPIC_KIND } from '../registry/records.ts';
import { LOG_RETENTION_MS } from '../registry/topic-rules.ts';
import { topicChannel, topicIdOfChannel } from '../names/resource-names.ts';
import type { GcpServices } from '../services.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';

type Services = Pick<GcpServices, 'catalog'>;

/** Deletes the logs of deleted topics, which a reader of another protocol or an alias had kept. */
export async function deleteAbandonedLogs(services: Services): Promise<void> {
  const { catalog } = services;
  const ids: string[] = [];
  await inSlices(catalog.broker.channelNames('log'), (name) => {
    const id = topicIdOfChannel(name);
    if (id !== undefined && catalog.topic(id) === undefined) ids.push(id);
  });
  for (const id of ids) await deleteLogIfAbandoned(services, id);
}

/**
 * Pub/Sub has no use for the log: the topic's subscriptions have their own copies, and neither they nor its snapshots can seek in it.
 * Does nothing if the topic has been created again.
 */
export async function deleteLogIfAbandoned({ catalog }: Services, topicId: string): Promise<void> {
  const broker = ownBrokerOf(catalog);
  const channel = topicChannel(topicId);
  await broker.refresh([channel]);
  if (!isAbandoned(broker, channel)) return;
  try {
    await broker.change([
      { do: 'remove', kind: TOPIC_KIND, key: topicId, expected: 0 },
      { do: 'delete-log', channel },
    ]);
  } catch (caught) {
    if (!(caught instanceof BrokerError && caught.kind === 'already-exists')) throw caught;
  }
}

/** Whether a topic's log has no use once the topic is gone. */
export function isAbandoned(broker: Broker, channel: ChannelName): boolean {
  const stats = broker.logStats(channel);
  if (stats?.channel !== channel) return false;
  // A log without a topic's retention was created through another protocol.
  if (stats.settings.inherited === true || stats.settings.retentionMs < LOG_RETENTION_MS) return false;
  return stats.subscriptions === 0 && broker.aliases(channel).length === 0;
}
