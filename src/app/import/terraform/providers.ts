import { otherResourcesNote } from '../../../connectors/kit/import-notes.ts';
import type { ImportOptions } from '../../../connectors/kit/importer.ts';
import type { ComputedAttribute, TerraformMapping } from '../../../connectors/kit/terraform.ts';
import { ResourceReader, type Instance, type Reporting } from './block.ts';
import { fromPlain, type Value } from './values.ts';

/** What the connectors know about Terraform's providers. */
export class Providers {
  readonly mappings: readonly TerraformMapping[];
  readonly options: ImportOptions;
  readonly #types: ReadonlySet<string>;
  readonly #computed = new Map<string, ReadonlyMap<string, ComputedAttribute>>();

  constructor(mappings: readonly TerraformMapping[], options: ImportOptions) {
    this.mappings = mappings;
    this.options = options;
    this.#types = new Set(mappings.flatMap(({ types }) => types));
    for (const [type, attributes] of mappings.flatMap(({ computed }) => Object.entries(computed)))
      this.#computed.set(type, new Map(Object.entries(attributes)));
  }

  imports(type: string): boolean {
    return this.#types.has(type);
  }

  /** Whether a type that is not imported sends or routes messages. */
  isRelated(type: string): boolean {
    return this.mappings.some(({ related }) => related.test(type));
  }

  computedNames(type: string): string[] {
    return [...(this.#computed.get(type)?.keys() ?? [])];
  }

  /** Null if no connector computes the attribute. Throws NotKnown. */
  compute(instance: Instance, name: string, reporting: Reporting): Value {
    const compute = this.#computed.get(instance.type)?.get(name);
    return fromPlain(compute?.(new ResourceReader(instance, reporting), this.options));
  }

  standIn(source: string): string | undefined {
    return this.mappings
      .flatMap(({ modules = {} }) => Object.entries(modules))
      .find(([name]) => name === source)?.[1];
  }
}

/** The resources of a configuration, a state or a plan. */
export interface Resources extends Reporting {
  /** Undefined stands for a block whose `count` or `for_each` is unknown, which has been listed as skipped. */
  instancesOf(type: string): readonly (Instance | undefined)[];
  has(type: string): boolean;
}

/** Lists the resources that no connector imports: one line for each type that concerns messaging, and one for all the others. */
export function noteOthers(
  others: Iterable<readonly [type: string, prefix: string, address: string]>,
  providers: Providers,
  reporting: Reporting,
): void {
  const byType = new Map<string, { prefix: string; addresses: Set<string> }>();
  for (const [type, prefix, address] of others) {
    const group = byType.getOrInsertComputed(type, () => ({ prefix, addresses: new Set() }));
    group.addresses.add(address.replace(/\[("[^"]*"|\d+)\]/g, ''));
  }
  const unrelated = [...byType].flatMap(([type, { prefix, addresses }]) => {
    if (!providers.isRelated(type)) return Array.from(addresses, () => type);
    reporting.note(`${prefix}${[...addresses].join(', ')}: skipped: Polymq does not import this type`);
    return [];
  });
  if (unrelated.length > 0) reporting.note(otherResourcesNote(unrelated));
}
