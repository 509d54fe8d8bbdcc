// Finds the queues in which messages wait for their expiry, as in RabbitMQ's pattern for delays and retries. They need no consumer.
import { inSlices } from '../../base/slices.ts';
import type { Graph, GraphNode } from './graph.ts';
import type { HeldDeadLetters } from './held-dead-letters.ts';
import { isWorkedOn, mayDelay } from './may-delay.ts';
import type { Paths } from './paths.ts';
import type { ResourceView } from './view.ts';

/**
 * The delay queues, each with the queues that its messages expire into. A work queue with a time to live and a dead-letter queue has the
 * same settings, so a queue counts only if somebody works on a queue behind it, which may follow further delay queues.
 */
export async function delayQueuesOf(
  view: ResourceView,
  { graph, paths, held }: { readonly graph: Graph; readonly paths: Paths; readonly held: HeldDeadLetters },
): Promise<ReadonlyMap<GraphNode, readonly GraphNode[]>> {
  const { broker } = view.parts;
  const candidates = new Map<GraphNode, readonly GraphNode[]>();
  await inSlices(graph.edges, (edge) => {
    const { resource } = edge.from;
    if (edge.relation === 'dead-letter' && resource !== undefined && mayDelay(view, resource))
      candidates.set(edge.from, paths.queuesBehind(edge));
  });
  const delayQueues = new Map<GraphNode, readonly GraphNode[]>();
  if (candidates.size === 0) return delayQueues;
  const sourcesOf = new Map<GraphNode, GraphNode[]>();
  await inSlices(candidates, ([source, targets]) => {
    for (const target of targets) sourcesOf.getOrInsert(target, []).push(source);
  });
  const involved = new Set([...candidates.keys(), ...sourcesOf.keys()]);
  await broker.refresh([...involved].flatMap(({ resource }) => resource?.channel ?? []));
  const served = new Set(
    sourcesOf.keys().filter(({ resource }) => {
      const stats = resource && broker.queueStats(resource.channel);
      return stats !== undefined && isWorkedOn(stats);
    }),
  );
  for (const target of served)
    for (const source of sourcesOf.get(target) ?? []) {
      const { resource } = source;
      if (resource === undefined || served.has(source) || !mayDelay(view, resource)) continue;
      if (!(await held.expireIn(resource))) continue;
      delayQueues.set(source, candidates.get(source) ?? []);
      served.add(source);
    }
  return delayQueues;
}
