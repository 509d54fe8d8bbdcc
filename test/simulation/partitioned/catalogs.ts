import type { Catalog } from '../../../src/cluster/catalog/catalog.ts';
import { Violation } from '../history.ts';
import type { Member } from './member.ts';

/** Checks that a version names one content, and that no node serves from a catalog that is partly old and partly new. */
export class Catalogs {
  /** Every content that a catalog leader has had. */
  readonly #led = new Set<string>();
  readonly #contentsByVersion = new Map<string, string>();
  readonly #checkedAt = new WeakMap<Catalog, number>();

  /** Call this when the catalog's node has become the controller's leader. */
  lead(catalog: Catalog): void {
    const apply = catalog.apply.bind(catalog);
    this.#led.add(contentOf(catalog));
    catalog.apply = (facts) => {
      apply(facts);
      this.#led.add(contentOf(catalog));
    };
  }

  /** Called after every step. */
  check({ name, node, isServing }: Member): void {
    const { catalog } = node.access;
    if (!isServing || this.#checkedAt.get(catalog) === catalog.writes) return;
    this.#checkedAt.set(catalog, catalog.writes);
    const content = contentOf(catalog);
    if (!this.#led.has(content)) throw new Violation(`${name} has a catalog that no leader has had`);
    const version = JSON.stringify(catalog.version.digests());
    if ((this.#contentsByVersion.get(version) ?? content) !== content)
      throw new Violation(`${name} has the version of another catalog`);
    this.#contentsByVersion.set(version, content);
  }
}

function contentOf(catalog: Catalog): string {
  return Array.from(catalog.facts(), (fact) => JSON.stringify(fact))
    .sort()
    .join();
}
