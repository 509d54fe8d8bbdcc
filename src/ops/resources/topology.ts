import { containsIgnoringCase } from '../../base/text-search.ts';
import { inSlices } from '../../base/slices.ts';
import { showsChannel } from '../../connectors/kit/resources/resource-manager.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Json } from '../api/responses/json.ts';
import { STANDING } from '../problems/codes.ts';
import { urgencyOf } from '../problems/list.ts';
import { Graph, isInternalSubscription, nodeIdOf, type Edge, type GraphNode } from './graph.ts';
import { Paths } from './paths.ts';
import { Problems } from './problems.ts';
import { Ranking } from './ranking.ts';
import type { TopologyQuery } from './types.ts';
import { matches, protocolOf, routingOf, shownRole, type ResourceStats, type ResourceView } from './view.ts';

/** Most edges in a response. */
const EDGES_MAX = 10_000;
/** Most sources that a dead-letter queue names. */
const SOURCES_MAX = 20;
/** How many edges away from the focus, or from the matches of a search, nodes are shown by default. */
const DEPTHS = { focus: 2, search: 1 } as const;

interface Selection {
  /** The most important first. There may be more than fit into the response. */
  readonly nodes: readonly GraphNode[];
  readonly total: number;
  /** Absent: all edges between the nodes. */
  readonly edges?: ReadonlySet<Edge>;
}

/** The map of all resources that the caller may see, or of one neighbourhood. */
export async function topologyOf(view: ResourceView, query: TopologyQuery): Promise<Json<'Topology'>> {
  const graph = await Graph.of(view);
  const problems = await Problems.of(view, graph);
  const selection = await select(view, graph, problems, query);
  const shown = selection.nodes.slice(0, query.max);
  const routes = graph.edges.flatMap(({ route }) => route ?? []);
  await problems.refresh([...shown.flatMap(({ resource }) => resource ?? []), ...routes]);

  const stats = new Map<GraphNode, ResourceStats>();
  const nodes: Json<'Topology'>['nodes'][number][] = [];
  await inSlices(shown, (node) => {
    const { id, kind, type, name, role, resource, isMissing: missing } = node;
    const own = resource === undefined ? {} : view.statsOf(resource);
    const names = {
      id,
      kind,
      resourceId: resource?.id,
      type,
      protocol: protocolOf(kind),
      name,
      scope: resource?.scope,
      role: shownRole(role),
    };
    const channel = showsChannel(node) ? resource?.channel : undefined;
    stats.set(node, own);
    const sources = problems.deadLetterSourcesOf(node);
    const deadLetterSources = sources && {
      ids: sources
        .values()
        .take(SOURCES_MAX)
        .map((source) => source.id)
        .toArray(),
      total: sources.size,
    };
    nodes.push({
      ...names,
      channel,
      missing,
      deadLetterSources,
      stats: own,
      problems: problems.at(node, own),
    });
  });
  const edges: Json<'Topology'>['edges'][number][] = [];
  let edgeCount = 0;
  await inSlices(selection.edges ?? graph.edges, (edge) => {
    const { from, to, relation, label, resource, inactive } = edge;
    if (!stats.has(from) || !stats.has(to) || ++edgeCount > EDGES_MAX) return;
    const id = `${from.id} ${relation} ${resource?.id ?? to.id}`;
    const { inRate: rate = rateOf(edge, stats), backlog } = edge.route ? view.statsOf(edge.route) : {};
    edges.push({ id, from: from.id, to: to.id, relation, label, resource, inactive, rate, backlog });
  });
  return {
    nodes,
    edges,
    total: selection.total,
    truncated: selection.total > query.max || edgeCount > EDGES_MAX,
    brokerProblems: problems.ofBroker(),
    ...(query.onlyProblems === true && {
      declarationProblems: await declarationProblems(view, query.search ?? ''),
    }),
    unreachableNodes: problems.unreachableNodes,
  };
}

async function declarationProblems(
  { parts, client }: ResourceView,
  search: string,
): Promise<Json<'Topology'>['declarationProblems']> {
  const differences = await parts.declarations.differences(client, containsIgnoringCase(search));
  return differences.map((one) => ({ ...one, ...STANDING[one.code] }));
}

async function select(
  view: ResourceView,
  graph: Graph,
  problems: Problems,
  query: TopologyQuery,
): Promise<Selection> {
  const { focus, search = '', depth, max, onlyProblems = false } = query;
  if (focus !== undefined && query.paths === 'true')
    return pathsThrough(graph, nodeNamed(view, graph, focus));
  if (focus !== undefined) return neighbourhood([nodeNamed(view, graph, focus)], depth ?? DEPTHS.focus);
  const { nodes: seeds, total } = await mostImportant(view, graph, problems, {
    hasText: containsIgnoringCase(search),
    max,
    onlyProblems,
  });
  if (onlyProblems) return { nodes: seeds, total };
  if (search !== '') {
    const near = await neighbourhood(seeds, depth ?? DEPTHS.search);
    return { nodes: near.nodes, total: Math.max(near.total, total) };
  }
  if (total <= max) return { nodes: seeds, total };
  // Each node brings its neighbours, or the map would show few edges.
  const nodes = new Set<GraphNode>();
  for (const seed of seeds) {
    if (nodes.size >= max) break;
    nodes.add(seed);
    for (const { from, to } of seed.edges.slice(0, max)) nodes.add(from).add(to);
  }
  return { nodes: [...nodes], total };
}

interface Wanted {
  readonly hasText: (text: string) => boolean;
  readonly max: number;
  readonly onlyProblems: boolean;
}

/** The order of the nodes in a map that cannot show all. Urgent problems have ranks below `problem`. */
const RANKS = { problem: 0, linked: 1, busy: 2, other: 3 } as const;

function rankOf(node: GraphNode, stats: ResourceStats, problems: Problems): number {
  const [first] = problems.at(node, stats);
  if (first !== undefined) return RANKS.problem - urgencyOf(first.code);
  if (node.edges.length > 0) return RANKS.linked;
  return (stats.inRate ?? 0) > 0 ? RANKS.busy : RANKS.other;
}

/** The nodes that match, by their rank. */
async function mostImportant(
  view: ResourceView,
  graph: Graph,
  problems: Problems,
  { hasText, max, onlyProblems }: Wanted,
): Promise<Selection> {
  const ranking = new Ranking(max, 1, 1);
  // An end of a route need not be in any list, as a topic filter is not.
  const unlisted = new Set(graph.edges.flatMap(({ route, from, to }) => (route ? [from.id, to.id] : [])));
  let total = 0;
  for await (const batch of view.batches(
    view.manager.kinds.filter((kind) => view.descriptionOf(kind).edge === undefined),
  )) {
    const found = batch.filter(
      (one) =>
        matches(one, hasText) &&
        !isInternalSubscription(one) &&
        (graph.nodeOf(one).edges.length > 0 || routingOf(one).isBuiltIn !== true),
    );
    for (const one of found) unlisted.delete(nodeIdOf(one));
    await problems.refresh(found);
    const ranked = found
      .map((one) => ({
        kind: one.kind,
        id: one.id,
        name: one.name.toLowerCase(),
        value: rankOf(graph.nodeOf(one), view.statsOf(one), problems),
      }))
      .filter(({ value }) => !onlyProblems || value <= RANKS.problem);
    total += ranked.length;
    ranking.add(ranked);
  }
  const nodes: GraphNode[] = [];
  await inSlices(ranking.items, (key) => {
    const node = graph.nodeAt(key);
    // It may have been deleted meanwhile.
    if (node?.resource !== undefined) nodes.push(node);
  });
  await inSlices(graph.nodes.values(), (node) => {
    if ((node.resource !== undefined && !unlisted.has(node.id)) || !hasText(node.name)) return;
    if (onlyProblems && problems.at(node, node.resource ? view.statsOf(node.resource) : {}).length === 0)
      return;
    total++;
    if (nodes.length < max) nodes.push(node);
  });
  return { nodes, total };
}

/** The nodes at most `depth` edges away from the seeds, in either direction, the nearest first. */
async function neighbourhood(seeds: readonly GraphNode[], depth: number): Promise<Selection> {
  const distances = new Map(seeds.map((seed) => [seed, 0]));
  function* steps(): Iterable<readonly [GraphNode, number]> {
    for (const [node, distance] of distances) {
      if (distance === depth) return;
      for (const { from, to } of node.edges) yield [from === node ? to : from, distance + 1];
    }
  }
  await inSlices(steps(), ([node, distance]) => {
    distances.getOrInsert(node, distance);
  });
  return { nodes: [...distances.keys()], total: distances.size };
}

/** The nodes that can pass messages to the focus, and those that can get messages from it. */
async function pathsThrough(graph: Graph, focus: GraphNode): Promise<Selection> {
  const edges = await (await Paths.of(graph)).through(focus);
  const nodes = new Set([focus]);
  await inSlices(edges, ({ from, to }) => {
    nodes.add(from).add(to);
  });
  return { nodes: [...nodes], total: nodes.size, edges };
}

function nodeNamed(view: ResourceView, graph: Graph, id: string): GraphNode {
  const kind = id.slice(0, Math.max(0, id.indexOf(':')));
  const known = graph.nodes.get(id);
  if (known !== undefined) return known;
  if (!view.manager.kinds.includes(kind) || view.descriptionOf(kind).edge !== undefined)
    throw new BrokerError(
      'not-found',
      `The topology has no node '${id}'. A node's id is a resource's kind and id, with a colon between them.`,
    );
  return graph.nodeOf(view.manager.get(view.client, { kind, id: id.slice(kind.length + 1) }));
}

/** Rates are counted for each resource, so an edge has one only where it carries all of a queue's messages of one sort. */
function rateOf(edge: Edge, stats: ReadonlyMap<GraphNode, ResourceStats>): number | undefined {
  const { from, to, relation } = edge;
  if (edge.inactive !== undefined) return undefined;
  if (relation === 'dead-letter') return stats.get(from)?.deadLetterRate;
  if (to.role === 'endpoint') return stats.get(from)?.outRate;
  const isOnlyInput = to.role === 'queue' && to.edges.every((other) => other === edge || other.to !== to);
  return isOnlyInput && relation !== 'alias' ? stats.get(to)?.inRate : undefined;
}
