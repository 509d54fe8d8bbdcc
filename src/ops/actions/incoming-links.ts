import { inSlices } from '../../base/slices.ts';
import type { Resource, ResourceLink } from '../../connectors/kit/resources/resources.ts';
import { keyOf } from '../declarations/marks.ts';
import { routingOf, type ResourceView } from '../resources/view.ts';

/** Finds the resources that link to others. A kind without an index of its links is read once. */
export class IncomingLinks {
  readonly #view: ResourceView;
  /** By the kind of the resources that link, and then by the key of the one to which they link. */
  readonly #byKind = new Map<string, ReadonlyMap<string, readonly Resource[]>>();

  constructor(view: ResourceView) {
    this.#view = view;
  }

  async to(target: Resource, relations: readonly ResourceLink['relation'][]): Promise<readonly Resource[]> {
    const { manager } = this.#view;
    const key = keyOf(target);
    const owners: Resource[] = [];
    for (const { kind, description, linkedTo } of manager.kinds.map((one) => manager.collection(one))) {
      if (!description.linksTo.includes(target.kind)) continue;
      const candidates =
        linkedTo === undefined
          ? ((await this.#read(kind)).get(key) ?? [])
          : relations.values().flatMap((relation) => linkedTo(relation, target));
      await inSlices(candidates, (owner) => {
        if (routingOf(owner).links.some((link) => keyOf(link) === key && relations.includes(link.relation)))
          owners.push(owner);
      });
    }
    return owners;
  }

  async #read(kind: string): Promise<ReadonlyMap<string, readonly Resource[]>> {
    const known = this.#byKind.get(kind);
    if (known !== undefined) return known;
    const collection = this.#view.manager.collection(kind);
    const byTarget = new Map<string, Resource[]>();
    await inSlices(collection.each?.() ?? collection.list(''), (owner) => {
      if (owner === undefined) return;
      for (const link of routingOf(owner).links) byTarget.getOrInsert(keyOf(link), []).push(owner);
    });
    this.#byKind.set(kind, byTarget);
    return byTarget;
  }
}
