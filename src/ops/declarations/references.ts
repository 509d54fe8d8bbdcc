// Follows the links between resources: to those that a declaration needs, and from those that need one which is to go.
import { inSlices } from '../../base/slices.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { Resource, ResourceLink } from '../../connectors/kit/resources/resources.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import { isVisible } from '../../connectors/kit/resources/resource-manager.ts';
import { isInternalSubscription } from '../resources/graph.ts';
import type { Kinds } from './kinds.ts';
import { keyOf } from './marks.ts';
import type { Target } from './types.ts';

/** A resource that links to another. */
export interface Dependent {
  readonly kind: string;
  readonly id: string;
  readonly relation: ResourceLink['relation'];
  /** Such as `AMQP binding 'shop to orders'`. */
  readonly label: string;
  isVisibleTo(client: Client): boolean;
}

/** Finds the links that lead nowhere. */
export class MissingLinks {
  readonly #target: Target;
  readonly #kinds: Kinds;
  readonly #existing = new Set<string>();
  #manager: Promise<ResourceManager> | undefined;

  constructor(target: Target, kinds: Kinds) {
    this.#target = target;
    this.#kinds = kinds;
  }

  /** Names what the link leads to, unless that exists. */
  async find(link: ResourceLink): Promise<string | undefined> {
    const key = keyOf(link);
    if (this.#existing.has(key)) return undefined;
    if (this.#kinds.present(link) === undefined) {
      const manager = await (this.#manager ??= this.#target.openResources());
      const collection = manager.kinds.includes(link.kind) ? manager.collection(link.kind) : undefined;
      const type = this.#kinds.find(link.kind)?.declared.type ?? collection?.description.type ?? link.kind;
      if (collection?.get(link.id) === undefined) return `${type} '${link.missingName ?? link.id}'`;
    }
    this.#existing.add(key);
    return undefined;
  }
}

/** The resources of a broker that link to those of each kind. It reads them once for each kind, when first asked. */
export class Dependents {
  readonly #live: Target;
  readonly #byKind = new Map<string, Promise<ReadonlyMap<string, readonly Dependent[]>>>();
  #manager: Promise<ResourceManager> | undefined;

  constructor(live: Target) {
    this.#live = live;
  }

  async of({ kind, id }: { readonly kind: string; readonly id: string }): Promise<readonly Dependent[]> {
    return (await this.#byKind.getOrInsertComputed(kind, () => this.#read(kind))).get(id) ?? [];
  }

  async #read(kind: string): Promise<ReadonlyMap<string, readonly Dependent[]>> {
    const manager = await (this.#manager ??= this.#live.openResources());
    const byId = new Map<string, Dependent[]>();
    const add = (resource: Resource | undefined): void => {
      // A route's own subscription goes with the route, which links to the same source.
      if (resource === undefined || isInternalSubscription(resource)) return;
      for (const link of (resource.routing?.() ?? resource.describe()).links)
        if (link.kind === kind)
          byId.getOrInsert(link.id, []).push({
            kind: resource.kind,
            id: resource.id,
            relation: link.relation,
            label: `${resource.type} '${resource.name}'`,
            isVisibleTo: (client) => isVisible(resource, client),
          });
    };
    for (const collection of manager.kinds.map((one) => manager.collection(one))) {
      const { linksTo, isNested = false, role } = collection.description;
      // A part goes with its whole, and a reader only keeps offsets.
      if (linksTo.includes(kind) && !isNested && role !== 'reader')
        await inSlices(collection.each?.() ?? collection.list(''), add);
    }
    return byId;
  }
}
