import { percentDecode } from '../../base/percent.ts';
import { isVisible } from '../../connectors/kit/resources/resource-manager.ts';
import type { Endpoint, Onward, Resource, ResourceLink } from '../../connectors/kit/resources/resources.ts';
import { INTERNAL_SUBSCRIPTION_PREFIX, type ChannelName } from '../../core/channel-name.ts';
import { pausedAtOf } from '../pauses/paused.ts';
import { ALIAS } from './aliases.ts';
import { mayDelay } from './may-delay.ts';
import type { ResourceKey } from './types.ts';
import { routingOf, type ResourceView } from './view.ts';

export interface GraphNode {
  readonly id: string;
  readonly kind: string;
  readonly type: string;
  readonly name: string;
  readonly role: Resource['role'] | 'endpoint';
  /** Absent for an endpoint, and for a resource that does not exist. */
  readonly resource?: Resource;
  readonly isMissing?: true;
  /** The edges that begin or end at it. */
  readonly edges: Edge[];
}

/** Messages flow from `from` to `to`. */
export interface Edge {
  readonly from: GraphNode;
  readonly to: GraphNode;
  readonly relation:
    | 'subscription'
    | 'binding'
    | 'route'
    | 'dead-letter'
    | 'alternate'
    | 'alias'
    | Endpoint['relation'];
  readonly label?: string | undefined;
  /** The subscription, binding or route that it stands for. */
  readonly resource?: ResourceKey | undefined;
  /** Set for the edge from a route's source to its target. */
  readonly route?: Resource | undefined;
  /** The resource that delivers along it, unless that is a node itself. */
  readonly carrier?: Resource | undefined;
  /** See `ResourceRouting.inactive`. */
  readonly inactive?: string | undefined;
  readonly onward?: Onward | undefined;
}

/** The relations of links along which messages flow into the linked resource. */
const INCOMING = ['target', 'dead-letter', 'alternate'] as const;

export function nodeIdOf({ kind, id }: ResourceKey): string {
  return `${kind}:${id}`;
}

/** Whether a route has created the resource to read its source. The map shows only the route. */
export function isInternalSubscription({ name }: Resource): boolean {
  return name.includes(INTERNAL_SUBSCRIPTION_PREFIX);
}

/** How the resources that a caller may see are connected. Only resources with an edge are stored. */
export class Graph {
  readonly nodes = new Map<string, GraphNode>();
  readonly edges: Edge[] = [];
  readonly #view: ResourceView;

  private constructor(view: ResourceView) {
    this.#view = view;
  }

  static async of(view: ResourceView): Promise<Graph> {
    const graph = new Graph(view);
    const kinds = view.manager.kinds.filter((kind) => view.descriptionOf(kind).linksTo.length > 0);
    for await (const batch of view.batches(kinds))
      for (const resource of batch) if (!isInternalSubscription(resource)) graph.#add(resource);
    return graph;
  }

  /**
   * The part of the graph that explains one resource: its own edges, the paths on which dead letters can reach it and, if it may be a
   * delay queue, those on which they leave it. `seen` is called for each link to the resource.
   */
  static async around(
    view: ResourceView,
    resource: Resource,
    seen: (owner: Resource, link: ResourceLink) => void,
  ): Promise<Graph> {
    const graph = new Graph(view);
    const added = new Set<string>();
    const add = (one: Resource): void => {
      if (added.has(nodeIdOf(one))) return;
      added.add(nodeIdOf(one));
      graph.#add(one);
    };
    add(resource);
    await view.linksTo(resource, ['source', ...INCOMING], (owner, link) => {
      add(owner);
      seen(owner, link);
    });
    if (resource.role !== 'queue') return graph;
    const start = graph.nodeOf(resource);
    const upstream = new Set([start]);
    for (const node of upstream) {
      if (node !== start && node.resource !== undefined) await view.linksTo(node.resource, INCOMING, add);
      for (const { from, to } of node.edges) if (to === node && from.role !== 'queue') upstream.add(from);
    }
    const downstream = new Set([graph.nodeOf(resource)]);
    for (const node of downstream) {
      if (node.resource === undefined || (node.role === 'queue' && !mayDelay(view, node.resource))) continue;
      add(node.resource);
      if (node.role !== 'queue') await view.linksTo(node.resource, ['source'], add);
      for (const { from, to } of node.edges) if (from === node) downstream.add(to);
    }
    return graph;
  }

  nodeOf(resource: Resource): GraphNode {
    const { kind, type, name, role } = resource;
    const id = nodeIdOf(resource);
    return this.nodes.get(id) ?? { id, kind, type, name, role, resource, edges: [] };
  }

  /** Undefined if the caller may not know whether the resource exists. */
  nodeAt(key: ResourceKey & Pick<ResourceLink, 'missingName'>): GraphNode | undefined {
    const { manager, client } = this.#view;
    const known = this.nodes.get(nodeIdOf(key));
    if (known !== undefined) return known;
    const { missingName } = key;
    const resource = missingName === undefined ? manager.collection(key.kind).get(key.id) : undefined;
    if (resource !== undefined) return isVisible(resource, client) ? this.nodeOf(resource) : undefined;
    const { type, role } = this.#view.descriptionOf(key.kind);
    const channel =
      `${manager.prefixes.find(({ kind }) => kind === key.kind)?.prefix ?? ''}${key.id}` as ChannelName;
    // Whoever sees a route sees the names of its ends.
    if (missingName === undefined && !client.sees('queue', channel) && !client.sees('log', channel))
      return undefined;
    // An id may be a path whose parts are percent-encoded.
    const name = missingName ?? percentDecode(key.id.slice(key.id.lastIndexOf('/') + 1)) ?? key.id;
    return { id: nodeIdOf(key), kind: key.kind, type, name, role, isMissing: true, edges: [] };
  }

  #add(resource: Resource): void {
    const { links, filter, endpoints = [], inactive, onward } = routingOf(resource);
    if (links.length + endpoints.length === 0) return;
    const { edge } = this.#view.descriptionOf(resource.kind);
    const flow = resource.kind === ALIAS ? 'alias' : (edge ?? 'subscription');
    const label = filter === '' ? undefined : filter;
    const key = edge && { kind: resource.kind, id: resource.id };
    const route = edge === 'route' ? resource : undefined;
    const carrier = edge && resource;
    const source = links.find(({ relation }) => relation === 'source');
    // The edges of a subscription or binding that holds no messages begin at its source.
    const own = edge === undefined ? this.nodeOf(resource) : source && this.nodeAt(source);
    if (own === undefined) return;
    // A pause stops what leaves a resource, also through a route, and messages still arrive.
    const isPaused = [resource, route && own.resource].some(
      (one) => one !== undefined && pausedAtOf(this.#view.parts.broker, one) !== undefined,
    );
    const outward = inactive ?? (isPaused ? 'paused' : undefined);
    for (const link of links) {
      const { relation } = link;
      const other = relation === 'source' && edge !== undefined ? undefined : this.nodeAt(link);
      if (other === undefined) continue;
      if (relation === 'source') this.#connect({ from: other, to: own, relation: flow, label, inactive });
      else if (relation === 'target') {
        const next = edge && onward?.();
        this.#connect({
          from: own,
          to: other,
          relation: flow,
          label,
          resource: key,
          route,
          carrier,
          inactive: outward,
          onward: next,
        });
      } else {
        const next = relation === 'dead-letter' && !other.isMissing ? onward?.() : undefined;
        this.#connect({ from: own, to: other, relation, label: next?.label, resource: key, onward: next });
      }
    }
    for (const { kind, name, relation } of endpoints) {
      const to = { id: `${kind}:${name}`, kind, type: kind, name, role: 'endpoint' as const, edges: [] };
      this.#connect({
        from: own,
        to,
        relation,
        label: edge && label,
        resource: key,
        carrier,
        inactive: outward,
      });
    }
  }

  #connect(given: Edge): void {
    const edge = { ...given, from: this.#keep(given.from), to: this.#keep(given.to) };
    this.edges.push(edge);
    edge.from.edges.push(edge);
    if (edge.to !== edge.from) edge.to.edges.push(edge);
  }

  #keep(node: GraphNode): GraphNode {
    const known = this.nodes.get(node.id);
    if (known === undefined) this.nodes.set(node.id, node);
    return known ?? node;
  }
}
