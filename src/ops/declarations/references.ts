// Follows the links between resources: to those that a declaration needs, and from those that need one which is to go.
import { inSlices } from '../../base/slices.ts';
import type { ResourceCollection, ResourceLink } from '../../connectors/kit/resources/resources.ts';
import type { Client } from '../../core/access/gatekeeper.ts';
import { isVisible, type ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import { isInternalSubscription } from '../resources/graph.ts';
import { protocolOf } from '../resources/view.ts';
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

/** The resources of a broker that link to others. It reads each kind of them once, when that is first needed. */
export class Dependents {
  readonly #live: Target;
  readonly #kinds: Kinds;
  /** By the dependents' kind, and then by the key of the resource to which they link. */
  readonly #byKind = new Map<string, Promise<ReadonlyMap<string, readonly Dependent[]>>>();
  #manager: Promise<ResourceManager> | undefined;

  constructor(live: Target, kinds: Kinds) {
    this.#live = live;
    this.#kinds = kinds;
  }

  async of(resource: { readonly kind: string; readonly id: string }): Promise<readonly Dependent[]> {
    const manager = await (this.#manager ??= this.#live.openResources());
    const group = this.#kinds.get(resource.kind).group;
    // Within a protocol, a kind that no file can declare is a part that goes with its whole, or a reader that only keeps offsets.
    const mayLink = ({ kind, description }: ResourceCollection): boolean =>
      this.#kinds.find(kind)?.group === group ||
      (protocolOf(kind) !== protocolOf(resource.kind) && description.linksTo.includes(resource.kind));
    const found: (readonly Dependent[])[] = [];
    for (const collection of manager.kinds.map((kind) => manager.collection(kind)).filter(mayLink)) {
      const byTarget = await this.#byKind.getOrInsertComputed(collection.kind, () => this.#read(collection));
      found.push(byTarget.get(keyOf(resource)) ?? []);
    }
    return found.flat();
  }

  async #read(collection: ResourceCollection): Promise<ReadonlyMap<string, readonly Dependent[]>> {
    const byTarget = new Map<string, Dependent[]>();
    await inSlices(collection.each?.() ?? collection.list(''), (resource) => {
      // A route's own subscription goes with the route, which links to the same source.
      if (resource === undefined || isInternalSubscription(resource)) return;
      const present = this.#kinds.present(resource);
      for (const link of (present ?? resource.routing?.() ?? resource.describe()).links)
        byTarget.getOrInsert(keyOf(link), []).push({
          kind: resource.kind,
          id: resource.id,
          relation: link.relation,
          label: `${resource.type} '${present?.name ?? resource.name}'`,
          isVisibleTo: (client) => isVisible(resource, client),
        });
    });
    return byTarget;
  }
}
