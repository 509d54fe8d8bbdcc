import { residentBytes } from '../base/memory/usage.ts';
import { inSlices } from '../base/slices.ts';
import type { BrokerStats } from '../core/broker.ts';
import type { Broker } from '../core/broker-api.ts';
import type { ChannelName } from '../core/channel-name.ts';
import type { QueueStats } from '../core/queue-stats-types.ts';
import { blockedOf, hasOrderedGroups, type MessageGroups } from './groups/message-groups.ts';
import type { MetricsSources } from './metrics.ts';
import type { Json } from './api/responses/json.ts';

const STATES = ['ready', 'delayed', 'inFlight', 'bytes'] as const;
const EVENTS = ['sent', 'delivered', 'acknowledged', 'expired', 'deadLettered'] as const;

export type OverviewSources = Pick<
  MetricsSources,
  'journal' | 'connectors' | 'version' | 'holdsState' | 'restartNeeded'
> & {
  readonly stats: () => Pick<BrokerStats, 'resourceAlarm'>;
};

/** `broker` is the caller's view. The console polls this, so the queues are read in slices that let messages pass. */
export async function overviewOf(
  sources: OverviewSources,
  broker: Broker,
  groups?: Pick<MessageGroups, 'factsOf'>,
): Promise<Json<'Overview'>> {
  await broker.refresh([]);
  const names: ChannelName[] = [];
  await inSlices(broker.channelNames('queue'), (name) => names.push(name));
  await broker.refresh(names);
  const messages = sums([], STATES);
  const sinceStart = sums([], EVENTS);
  const ordered: QueueStats[] = [];
  let [queues, logs] = [0, 0];
  await inSlices(names, (name) => {
    const stats = broker.queueStats(name);
    if (stats === undefined || sources.holdsState?.(stats) === true) return;
    queues++;
    if (stats.ready > 0 && hasOrderedGroups(stats.settings)) ordered.push(stats);
    for (const key of STATES) messages[key] += stats[key];
    for (const key of EVENTS) sinceStart[key] += stats[key];
  });
  await inSlices(broker.channelNames('log'), () => logs++);
  const facts = await groups?.factsOf(ordered);
  const blocked = facts && ordered.reduce((sum, stats) => sum + (blockedOf(stats, facts) ?? 0), 0);
  const { resourceAlarm } = sources.stats();
  const { usedBytes, freeBytes } = sources.journal.space();
  const restartNeeded = sources.restartNeeded?.() ?? [];
  return {
    version: sources.version,
    uptimeSeconds: Math.floor(process.uptime()),
    queues,
    messages: { ...messages, blocked },
    sinceStart,
    logs,
    connections: Object.fromEntries(
      sources.connectors().map((connector) => [connector.name, connector.status().connections]),
    ),
    memoryBytes: residentBytes(),
    store: { usedBytes, freeBytes },
    ...(resourceAlarm === undefined ? {} : { refuses: resourceAlarm }),
    ...(restartNeeded.length > 0 && { restartNeeded }),
  };
}

/** The total of each of `keys` over all records. */
export function sums<K extends string>(
  all: readonly Readonly<Record<NoInfer<K>, number>>[],
  keys: readonly K[],
): Record<K, number> {
  const total = Object.fromEntries(keys.map((key) => [key, 0])) as Record<K, number>;
  for (const stats of all) for (const key of keys) total[key] += stats[key];
  return total;
}
