import type {
  DeclaredKind,
  DeclaredResources,
  Present,
} from '../../connectors/kit/declared/declared-kinds.ts';
import { BrokerError } from '../../core/errors.ts';
import type { Target } from './types.ts';

export interface LoadedKind {
  readonly declared: DeclaredKind;
  readonly group: string;
  /** Its place in the order of creation. */
  readonly rank: number;
}

/** The declared kinds of some of a target's groups. A connector's code is loaded only if it has something to do. */
export class Kinds {
  readonly groups: ReadonlyMap<string, DeclaredResources>;
  readonly #byName = new Map<string, LoadedKind>();

  private constructor(groups: ReadonlyMap<string, DeclaredResources>) {
    this.groups = groups;
    for (const [group, { kinds }] of groups)
      for (const declared of kinds)
        this.#byName.set(declared.kind, { declared, group, rank: this.#byName.size });
  }

  static async load({ groups }: Target, names: ReadonlySet<string>): Promise<Kinds> {
    const wanted = groups.filter(({ name }) => names.has(name));
    return new Kinds(
      new Map(await Promise.all(wanted.map(async (one) => [one.name, await one.load()] as const))),
    );
  }

  /** Undefined also for a kind whose connector is not enabled. */
  find(kind: string): LoadedKind | undefined {
    return this.#byName.get(kind);
  }

  get(kind: string): LoadedKind {
    const found = this.find(kind);
    if (found === undefined) throw new Error(`No running connector declares resources of the kind '${kind}'`);
    return found;
  }

  present({ kind, id }: { readonly kind: string; readonly id: string | undefined }): Present | undefined {
    return id === undefined ? undefined : this.find(kind)?.declared.present(id);
  }

  /** Converts what an operation of this group has thrown. */
  errorOf(group: string, caught: unknown): BrokerError {
    if (caught instanceof BrokerError) return caught;
    return this.groups.get(group)?.brokerErrorOf?.(caught) ?? BrokerError.from(caught);
  }
}
