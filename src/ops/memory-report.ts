import { residentBytes } from '../base/memory/usage.ts';
import type { Holding, MemoryAccount } from '../base/memory/account.ts';
import { inSlices } from '../base/slices.ts';
import type { Json } from './api/responses/json.ts';
import type { MetricSet } from './metric-set.ts';

const HOLDERS_MAX = 20;

function listParts({ limits, storedBytes, connections, requests }: MemoryAccount): Json<'Memory'>['parts'] {
  const used = { stored: storedBytes, connections: connections.heldBytes, requests: requests.heldBytes };
  return (['stored', 'connections', 'requests'] as const).map((part) => ({
    part,
    usedBytes: used[part],
    ...(limits[part] !== Infinity && { limitBytes: limits[part] }),
  }));
}

export async function reportMemory(account: MemoryAccount): Promise<Json<'Memory'>> {
  let holders: Holding[] = [];
  await inSlices(account.holdings(), (holding) => {
    if (holding.bytes > (holders[HOLDERS_MAX - 1]?.bytes ?? 0))
      holders = [...holders, holding].sort((a, b) => b.bytes - a.bytes).slice(0, HOLDERS_MAX);
  });
  return {
    residentBytes: residentBytes(),
    parts: listParts(account),
    holders,
    actions: account.recentActions.toReversed(),
  };
}

export function memoryMetrics(metrics: MetricSet, account: MemoryAccount): void {
  metrics.gauge(
    'memory_used_bytes',
    'Memory that is charged to stored state, connections and partly received requests.',
    () => listParts(account).map(({ part, usedBytes }) => ({ labels: { part }, value: usedBytes })),
  );
  metrics.gauge('memory_limit_bytes', 'The limit of each part of the memory account; 0 if it has none.', () =>
    listParts(account).map(({ part, limitBytes = 0 }) => ({ labels: { part }, value: limitBytes })),
  );
  metrics.counter(
    'memory_actions_total',
    'Connections that were paused or closed for holding memory, and resources whose messages were refused (once a minute each).',
    () => Object.entries(account.actionCounts).map(([action, value]) => ({ labels: { action }, value })),
  );
}
