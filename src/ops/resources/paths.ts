// The paths that messages can take through the graph. An edge's `onward` comes from its protocol's router.
import { inSlices } from '../../base/slices.ts';
import type { Edge, Graph, GraphNode } from './graph.ts';

/** The edges that messages take behind one edge, up to the first queues, and the nodes that they reach. */
interface Stretch {
  readonly edges: ReadonlySet<Edge>;
  readonly nodes: ReadonlySet<GraphNode>;
}

export interface DeadLetterSources {
  readonly sources: Set<GraphNode>;
  /** Some of its dead letters come through no exchange or topic. */
  isDirect: boolean;
}

/** A paused route keeps its messages for later. */
function carries({ inactive, route }: Edge): boolean {
  return inactive === undefined || route !== undefined;
}

/** The id by which `Onward.hops` names an edge, if its protocol's router decides about it. */
function hopOf({ relation, resource, from }: Edge): string | undefined {
  if (relation === 'binding') return resource?.id;
  return relation === 'alternate' ? from.resource?.id : undefined;
}

export class Paths {
  readonly #graph: Graph;
  readonly #byHop = new Map<string, Edge>();
  /** For each node, the outgoing edges that are no hops. */
  readonly #unconditional = new Map<GraphNode, Edge[]>();
  /** By the edge's end, and then by its hops. Many queues share both. */
  readonly #stretches = new Map<GraphNode, Map<object | undefined, Stretch>>();

  private constructor(graph: Graph) {
    this.#graph = graph;
  }

  static async of(graph: Graph): Promise<Paths> {
    const paths = new Paths(graph);
    await inSlices(graph.edges, (edge) => {
      const hop = hopOf(edge);
      if (hop === undefined) paths.#unconditional.getOrInsert(edge.from, []).push(edge);
      else paths.#byHop.set(hop, edge);
    });
    return paths;
  }

  /** The first queues that the messages of an edge reach. */
  queuesBehind(edge: Edge): readonly GraphNode[] {
    return [...this.#behind(edge).nodes].filter(
      ({ role, resource }) => role === 'queue' && resource !== undefined,
    );
  }

  /** The queues in which dead letters end up. What leaves a delay queue has not failed. */
  async deadLetterQueues(
    delayQueues: ReadonlyMap<GraphNode, unknown>,
  ): Promise<Map<GraphNode, DeadLetterSources>> {
    const queues = new Map<GraphNode, DeadLetterSources>();
    await inSlices(this.#graph.edges, (edge) => {
      if (edge.relation !== 'dead-letter' || delayQueues.has(edge.from)) return;
      for (const node of this.queuesBehind(edge)) {
        const queue = queues.getOrInsertComputed(node, () => ({ sources: new Set(), isDirect: false }));
        queue.sources.add(edge.from);
        queue.isDirect ||= node === edge.to;
      }
    });
    return queues;
  }

  /** The edges on which messages can reach the focus or leave it, with the inactive ones that border on them. */
  async through(focus: GraphNode): Promise<ReadonlySet<Edge>> {
    return new Set([...(await this.#leaving(focus)), ...(await this.#reaching(focus))]);
  }

  async #leaving(focus: GraphNode): Promise<ReadonlySet<Edge>> {
    const edges = new Set<Edge>();
    const starts = new Set([focus]);
    const followed = new Set<Stretch>();
    await inSlices(starts, (node) => {
      for (const edge of node.edges) {
        if (edge.from !== node) continue;
        edges.add(edge);
        if (!carries(edge)) continue;
        if (edge.onward?.hops === undefined) starts.add(edge.to);
        else this.#takeStretch(this.#behind(edge), { edges, starts, followed });
      }
    });
    return edges;
  }

  #takeStretch(
    stretch: Stretch,
    { edges, starts, followed }: { edges: Set<Edge>; starts: Set<GraphNode>; followed: Set<Stretch> },
  ): void {
    if (followed.has(stretch)) return;
    followed.add(stretch);
    for (const edge of stretch.edges) edges.add(edge);
    for (const node of stretch.nodes) if (node.role === 'queue') starts.add(node);
  }

  async #reaching(focus: GraphNode): Promise<ReadonlySet<Edge>> {
    const edges = new Set<Edge>();
    const reached = new Set([focus]);
    /** The edges whose messages take only some of the next ones. A queue that is reached later may show that they count. */
    const undecided = new Set<Edge>();
    const leadsThere = (edge: Edge): boolean =>
      this.#behind(edge)
        .nodes.values()
        .some((node) => node === focus || (node.role === 'queue' && reached.has(node)));
    for (let open = new Set([focus]); open.size > 0;) {
      const take = (edge: Edge, next: Set<GraphNode>): void => {
        edges.add(edge);
        if (!carries(edge) || reached.has(edge.from)) return;
        reached.add(edge.from);
        next.add(edge.from);
      };
      const current = open;
      await inSlices(current, (node) => {
        for (const edge of node.edges) {
          if (edge.to !== node) continue;
          if (edge.onward?.hops === undefined) take(edge, current);
          else undecided.add(edge);
        }
      });
      const next = new Set<GraphNode>();
      await inSlices(undecided, (edge) => {
        if (leadsThere(edge) && undecided.delete(edge)) take(edge, next);
      });
      open = next;
    }
    return edges;
  }

  #behind({ to, onward }: Edge): Stretch {
    const hops = onward?.hops;
    return this.#stretches
      .getOrInsertComputed(to, () => new Map())
      .getOrInsertComputed(hops, () => this.#stretchFrom(to, hops));
  }

  #stretchFrom(start: GraphNode, hops: ReadonlySet<string> | undefined): Stretch {
    const edges = new Set(Array.from(hops ?? []).flatMap((hop) => this.#byHop.get(hop) ?? []));
    const routed = new Set(hops === undefined ? [] : [start, ...Array.from(edges, ({ to }) => to)]);
    // Behind a route or a topic, a message may take any edge.
    const free = new Set(hops === undefined ? [start] : []);
    const follow = (edge: Edge): void => {
      edges.add(edge);
      if (carries(edge)) free.add(edge.to);
    };
    for (const node of routed) if (node.role !== 'queue') this.#unconditional.get(node)?.forEach(follow);
    for (const node of free)
      if (node.role !== 'queue') node.edges.filter(({ from }) => from === node).forEach(follow);
    return { edges, nodes: routed.union(free) };
  }
}
