import type { Topology, TopologyEdge, TopologyNode } from '../api/types.ts';
import { compact, rate } from '../lib/format.ts';

export interface DeadLetterQueue {
  readonly queue: TopologyNode;
  readonly sources: TopologyNode[];
}

export function edgesBySource(edges: readonly TopologyEdge[]): ReadonlyMap<string, readonly TopologyEdge[]> {
  return Map.groupBy(edges, ({ from }) => from);
}

/** The queues in which dead letters end up, the fullest first. AMQP and Pub/Sub send them through an exchange or a topic. */
export function deadLetterQueues({ nodes, edges }: Topology): readonly DeadLetterQueue[] {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const outgoing = edgesBySource(edges);
  const found = new Map<string, DeadLetterQueue>();
  const entryOf = (queue: TopologyNode): DeadLetterQueue => {
    const entry = found.get(queue.id) ?? { queue, sources: [] };
    found.set(queue.id, entry);
    return entry;
  };
  for (const node of nodes)
    if (node.problems.some(({ code }) => code.startsWith('dead-letters'))) entryOf(node);
  for (const { from, to } of edges.filter(({ relation }) => relation === 'dead-letter')) {
    const source = byId.get(from);
    // The loop also visits the ids that it adds.
    const reached = new Set([to]);
    for (const id of reached) {
      const node = byId.get(id);
      if (node === undefined || source === undefined || node.missing) continue;
      if (node.role !== 'queue') for (const edge of outgoing.get(id) ?? []) reached.add(edge.to);
      else if (!entryOf(node).sources.includes(source)) entryOf(node).sources.push(source);
    }
  }
  return [...found.values()].sort((a, b) => (b.queue.stats.ready ?? 0) - (a.queue.stats.ready ?? 0));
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

/** The ids of the nodes and edges through which messages can reach a node or leave it. */
export function pathsThrough(id: string, edges: readonly TopologyEdge[]): ReadonlySet<string> {
  const found = new Set([id]);
  for (const [near, far] of [
    ['from', 'to'],
    ['to', 'from'],
  ] as const) {
    const byNode = Map.groupBy(edges, (edge) => edge[near]);
    const reached = new Set([id]);
    for (const node of reached)
      for (const edge of byNode.get(node) ?? []) {
        reached.add(edge[far]);
        found.add(edge[far]).add(edge.id);
      }
  }
  return found;
}

/** The id of the node with the most outgoing edges. */
export function hubOf({ nodes, edges }: Pick<Topology, 'nodes' | 'edges'>): string {
  const [busiest] = [...edgesBySource(edges)].sort(([, a], [, b]) => b.length - a.length);
  return busiest?.[0] ?? nodes[0]?.id ?? '';
}

export function labelOf({ label, relation }: TopologyEdge): string {
  if (label !== undefined && label !== '') return label;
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
  stats: { ready, blocked = 0, inFlight = 0, delayed = 0, lag, inRate = 0, deadLetters = 0 },
}: TopologyNode): string {
  if (lag !== undefined) return `lag ${compact(lag)}`;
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
