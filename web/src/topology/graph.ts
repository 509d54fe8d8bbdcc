import type { Topology, TopologyEdge, TopologyNode } from '../api/types.ts';
import { compact, rate } from '../lib/format.ts';

export const NODES_MAX = 2_000;

export interface DeadLetterQueue {
  readonly queue: TopologyNode;
  /** Some of the `total` sources. */
  readonly sources: readonly TopologyNode[];
  readonly total: number;
}

export function edgesBySource(edges: readonly TopologyEdge[]): ReadonlyMap<string, readonly TopologyEdge[]> {
  return Map.groupBy(edges, ({ from }) => from);
}

/** The queues in which dead letters end up, the fullest first. */
export function deadLetterQueues({ nodes }: Topology): readonly DeadLetterQueue[] {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  return nodes
    .flatMap((queue) => {
      if (queue.deadLetterSources === undefined) return [];
      const { ids, total } = queue.deadLetterSources;
      return { queue, sources: ids.flatMap((id) => byId.get(id) ?? []), total };
    })
    .sort((a, b) => (b.queue.stats.ready ?? 0) - (a.queue.stats.ready ?? 0));
}

/** The resources whose dead letters have nowhere to go, each with the problem that says why. */
export function strandedSources({
  nodes,
  edges,
}: Topology): readonly { node: TopologyNode; message: string }[] {
  const missing = new Set(nodes.filter((node) => node.missing).map(({ id }) => id));
  const withoutTarget = new Set(
    edges.filter(({ relation, to }) => relation === 'dead-letter' && missing.has(to)).map(({ from }) => from),
  );
  return nodes.flatMap((node) =>
    node.problems
      .filter(
        ({ code }) =>
          code === 'no-dead-letter-queue' || (code === 'missing-target' && withoutTarget.has(node.id)),
      )
      .map(({ message }) => ({ node, message })),
  );
}

/** Draws an alias between two resources as one edge. It stays a node if nothing leads to it, or if it has a problem. */
export function withAliasesAsEdges(topology: Topology): Topology {
  const outgoing = edgesBySource(topology.edges);
  const reached = new Set(topology.edges.map(({ to }) => to));
  const targets = new Map<string, string>();
  for (const { id, kind, problems } of topology.nodes) {
    const target = outgoing.get(id)?.[0]?.to;
    if (kind === 'alias' && problems.length === 0 && reached.has(id) && target !== undefined)
      targets.set(id, target);
  }
  return {
    ...topology,
    nodes: topology.nodes.filter(({ id }) => !targets.has(id)),
    edges: topology.edges
      .filter(({ from }) => !targets.has(from))
      .map((edge) => ({ ...edge, to: targets.get(edge.to) ?? edge.to })),
  };
}

/** Shows a built-in dead-letter queue as a count on its parent. It stays a node if it forwards its messages, or is `pinned`. */
export function withDeadLettersOnParents(topology: Topology, pinned: string): Topology {
  const outgoing = edgesBySource(topology.edges);
  const byId = new Map(topology.nodes.map((node) => [node.id, node]));
  for (const { from, to, relation } of topology.edges) {
    const parent = byId.get(from);
    if (relation !== 'dead-letter' || parent?.stats.deadLetters === undefined) continue;
    if (outgoing.has(to) || to === pinned) continue;
    byId.set(from, { ...parent, problems: [...parent.problems, ...(byId.get(to)?.problems ?? [])] });
    byId.delete(to);
  }
  return { ...topology, nodes: [...byId.values()], edges: topology.edges.filter(({ to }) => byId.has(to)) };
}

/** The ids of the drawn nodes and edges that stand for a part of `paths`. A group and its edges have ids of their own. */
export function drawnPaths(
  drawn: {
    readonly nodes: readonly (TopologyNode & { members?: readonly TopologyNode[] })[];
    readonly edges: readonly TopologyEdge[];
  },
  paths: Topology,
): ReadonlySet<string> {
  const found = new Set([...paths.nodes, ...paths.edges].map(({ id }) => id));
  for (const { id, members = [] } of drawn.nodes) if (members.some((one) => found.has(one.id))) found.add(id);
  const parallel = new Set(paths.edges.map(({ from, to }) => `${from} ${to}`));
  const isGroup = (id: string): boolean => id.startsWith('group:');
  for (const { id, from, to, label } of drawn.edges) {
    if (!label?.startsWith('× ') || !found.has(from) || !found.has(to)) continue;
    if (isGroup(from) || isGroup(to) || parallel.has(`${from} ${to}`)) found.add(id);
  }
  return found;
}

/** The id of the node with the most outgoing edges. */
export function hubOf({ nodes, edges }: Pick<Topology, 'nodes' | 'edges'>): string {
  const [busiest] = [...edgesBySource(edges)].sort(([, a], [, b]) => b.length - a.length);
  return busiest?.[0] ?? nodes[0]?.id ?? '';
}

export function labelOf({ label = '', relation, inactive }: TopologyEdge): string {
  if (inactive !== undefined) return label === '' ? inactive : `${inactive}: ${label}`;
  if (label !== '') return relation === 'dead-letter' && !label.startsWith('× ') ? `dead: ${label}` : label;
  return relation === 'subscription' || relation === 'binding' ? '' : relation.replace('-', ' ');
}

/** An edge's rate, and the backlog of a route. */
export function flowOf({ rate: perSecond = 0, backlog = 0 }: TopologyEdge): string {
  return [perSecond > 0 && rate(perSecond), backlog > 0 && `${compact(backlog)} waiting`]
    .filter(Boolean)
    .join(' · ');
}

/** A node's backlog and rate in a few characters. */
export function figuresOf({
  missing,
  stats: {
    ready,
    blocked = 0,
    inFlight = 0,
    delayed = 0,
    lag,
    partitionsWithUnknownLag,
    inRate = 0,
    deadLetters = 0,
  },
}: TopologyNode): string {
  if (lag !== undefined) return `lag ${partitionsWithUnknownLag === undefined ? '' : '≥ '}${compact(lag)}`;
  if (partitionsWithUnknownLag !== undefined) return 'lag unknown';
  if (missing) return 'does not exist';
  if (deadLetters > 0) return `${compact((ready ?? 0) + inFlight + delayed)} + ${compact(deadLetters)} dead`;
  if (blocked > 0)
    return `${blocked === ready ? '' : `${compact((ready ?? 0) - blocked)} + `}${compact(blocked)} blocked`;
  // There is room for one count, and "0 ready" would make a queue look empty.
  const counts = Object.entries({ ready: ready ?? 0, 'in flight': inFlight, delayed });
  const [state, messages] = counts.find(([, one]) => one > 0) ?? ['ready', 0];
  return [ready !== undefined && `${compact(messages)} ${state}`, inRate > 0 && rate(inRate)]
    .filter(Boolean)
    .join(' · ');
}
