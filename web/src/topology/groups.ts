// Makes a large topology legible by drawing groups of resources as single nodes, which can be opened.
import type { Topology, TopologyEdge, TopologyNode } from '../api/types.ts';
import { count, nameOf, plural, typeOf } from '../lib/format.ts';
import { presentationOf } from '../lib/protocols.ts';
import { connectedParts } from './geometry.ts';

/** What a window can show legibly. A node with edges takes two places. */
const ROOM = { places: 60, edges: 40, edgesOfOneNode: 12 } as const;
/** A range of names has about this many resources. There are few ranges if edges run between them. */
const RANGE = { resources: 20, linkedMax: 6 } as const;

export type MapNode = TopologyNode & { readonly members?: readonly TopologyNode[] };
export interface MapGraph {
  readonly nodes: readonly MapNode[];
  readonly edges: readonly TopologyEdge[];
}

/** Gives a node's group. */
type Grouping = (node: TopologyNode) => { readonly key: string; readonly title: string };

/** The map inside the groups of `path`, as far as they still exist. The node `pinned` is never put in a group. */
export function openGroups(topology: Topology, path: readonly string[], pinned: string) {
  const opened: MapNode[] = [];
  let shown = grouped(topology, pinned);
  let hiddenEdges = 0;
  for (const id of path) {
    const group = shown.nodes.find((node) => node.id === id);
    if (group?.members === undefined) break;
    const ids = new Set(group.members.map((node) => node.id));
    const edges = topology.edges.filter(({ from, to }) => ids.has(from) && ids.has(to));
    hiddenEdges = topology.edges.filter(({ from, to }) => ids.has(from) !== ids.has(to)).length;
    shown = grouped({ nodes: group.members, edges }, pinned);
    opened.push(group);
  }
  return { shown, opened, hiddenEdges };
}

/** Uses the first grouping that fits. The earlier ones keep more of the structure. */
function grouped(graph: MapGraph, pinned: string): MapGraph {
  if (fits(graph)) return graph;
  const links = linksOf(graph);
  const hubs = hubsOf(graph, links);
  // Separate flows are kept whole. Only a single flow is cut.
  const isOneFlow = new Set(hubs.values()).size === 1;
  const leaderOf = (node: TopologyNode): TopologyNode => (isOneFlow ? node : (hubs.get(node.id) ?? node));
  const byKind: Grouping = (node) => ({ key: node.kind, title: pluralType(node) });
  const byFlow: Grouping = (node) =>
    links.has(node.id) ? { key: leaderOf(node).id, title: nameOf(leaderOf(node)) } : byKind(node);
  const byWord: Grouping = (node) => {
    const word = firstWord(leaderOf(node));
    return { key: word, title: `${word}…` };
  };
  for (const grouping of [byNeighbours(graph, links), byFlow, byWord, ...(isOneFlow ? [byKind] : [])]) {
    const merged = merge(graph, grouping, pinned);
    if (merged.nodes.length > 1 && fits(merged)) return merged;
  }
  return merge(graph, byRange(graph, leaderOf, isOneFlow ? RANGE.linkedMax : ROOM.places), pinned);
}

function fits(graph: MapGraph): boolean {
  const links = linksOf(graph);
  return (
    graph.nodes.length + links.size <= ROOM.places &&
    graph.edges.length <= ROOM.edges &&
    [...links.values()].every(({ length }) => length <= ROOM.edgesOfOneNode)
  );
}

/** For each node with edges: the direction and the other end of each. */
function linksOf({ edges }: MapGraph): ReadonlyMap<string, readonly string[]> {
  const ends = edges.flatMap(({ from, to }) => [
    { id: from, link: `to ${to}` },
    { id: to, link: `from ${from}` },
  ]);
  return new Map(
    Array.from(
      Map.groupBy(ends, ({ id }) => id),
      ([id, own]) => [id, own.map(({ link }) => link)],
    ),
  );
}

/** For each node: the node that its flow is named after, which is the one with the most edges. */
function hubsOf(
  { nodes, edges }: MapGraph,
  links: ReturnType<typeof linksOf>,
): ReadonlyMap<string, TopologyNode> {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const degree = (id: string): number => links.get(id)?.length ?? 0;
  const outgoing = (id: string): number =>
    links.get(id)?.filter((link) => link.startsWith('to ')).length ?? 0;
  const hubs = new Map<string, TopologyNode>();
  for (const part of connectedParts([...byId.keys()], edges)) {
    const hub = byId.get(
      [...part].sort().sort((a, b) => degree(b) - degree(a) || outgoing(b) - outgoing(a))[0] ?? '',
    );
    if (hub !== undefined) for (const id of part) hubs.set(id, hub);
  }
  return hubs;
}

/** Joins resources of one kind that have the same neighbours, such as the queues of a wide fan-out. */
function byNeighbours({ nodes }: MapGraph, links: ReturnType<typeof linksOf>): Grouping {
  const signatureOf = ({ id, kind }: TopologyNode): string =>
    [kind, ...[...new Set(links.get(id))].sort()].join('\n');
  const firstIds = new Map(
    nodes
      .toSorted(byName)
      .toReversed()
      .map((node) => [signatureOf(node), node.id]),
  );
  return (node) => ({ key: firstIds.get(signatureOf(node)) ?? node.id, title: pluralType(node) });
}

function byRange(
  { nodes }: MapGraph,
  leaderOf: (node: TopologyNode) => TopologyNode,
  rangesMax: number,
): Grouping {
  const leaders = [...new Set(nodes.map(leaderOf))].sort(byName);
  const size = Math.ceil(leaders.length / Math.min(rangesMax, Math.max(2, nodes.length / RANGE.resources)));
  const starts = new Map(leaders.map((leader, index) => [leader, leaders[index - (index % size)]]));
  return (node) => {
    const first = starts.get(leaderOf(node)) ?? node;
    return { key: first.id, title: `From ${nameOf(first)}` };
  };
}

function byName(a: TopologyNode, b: TopologyNode): number {
  return a.name.localeCompare(b.name) || a.id.localeCompare(b.id);
}

function firstWord(node: TopologyNode): string {
  return /[\p{L}\d]+/u.exec(nameOf(node).replace(/(?<=[a-z])(?=[A-Z])/, ' '))?.[0].toLowerCase() ?? '';
}

function pluralType(node: TopologyNode): string {
  return (presentationOf(node.kind)?.shortTitle ?? typeOf(node)).replace(/s?$/, (end) =>
    end === '' ? 's' : 'ses',
  );
}

function merge(graph: MapGraph, grouping: Grouping, pinned: string): MapGraph {
  const drawnAs = new Map<string, string>();
  const groups = Map.groupBy(graph.nodes, (node) =>
    node.id === pinned ? pinned : `group:${grouping(node).key}`,
  );
  const nodes = [...groups].flatMap(([id, members]) => {
    const [first, second] = members;
    if (first === undefined || second === undefined) return members;
    for (const member of members) drawnAs.set(member.id, id);
    return groupNode(id, grouping(first).title, members);
  });
  const between = graph.edges
    .filter(({ from, to }) => !drawnAs.has(from) || drawnAs.get(from) !== drawnAs.get(to))
    .map((edge) => ({
      ...edge,
      from: drawnAs.get(edge.from) ?? edge.from,
      to: drawnAs.get(edge.to) ?? edge.to,
    }));
  const parallel = Map.groupBy(
    between,
    ({ from, to, relation, inactive = '' }) => `${from} ${relation} ${to} ${inactive}`,
  );
  const edges = [...parallel].flatMap(([id, same]) => {
    const [first, second] = same;
    if (first === undefined || second === undefined) return same;
    const rate = sum(same.map((edge) => edge.rate));
    const backlog = sum(same.map((edge) => edge.backlog));
    return {
      id,
      from: first.from,
      to: first.to,
      relation: first.relation,
      ...(first.inactive !== undefined && { inactive: first.inactive }),
      label: `× ${count(same.length)}`,
      rate,
      backlog,
    };
  });
  return { nodes, edges };
}

function groupNode(id: string, name: string, members: readonly TopologyNode[]): MapNode {
  const [protocol = '', other] = new Set(members.map((node) => node.protocol));
  const troubled = members.filter(({ problems }) => problems.length > 0).length;
  const ready = sum(members.map(({ kind, stats }) => (kind === 'alias' ? 0 : (stats.ready ?? stats.lag))));
  return {
    id,
    name,
    members,
    kind: 'group',
    role: 'route',
    type: plural(members.length, 'resource'),
    protocol: other === undefined ? protocol : '',
    stats: ready > 0 ? { ready } : {},
    problems:
      troubled === 0 ? [] : [{ code: 'members', message: `${plural(troubled, 'resource')} to check.` }],
  };
}

function sum(values: readonly (number | undefined)[]): number {
  return values.reduce<number>((total, value = 0) => total + value, 0);
}
