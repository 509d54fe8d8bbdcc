import { NotKnown, orUnknown } from '../../../connectors/kit/not-known.ts';
import type { Arguments } from './block.ts';
import { placeOf, scopeWith, type Evaluator, type Scope } from './evaluator.ts';
import type { Block, Body } from './syntax/outline.ts';
import { entriesOf, known, listOf, type Value } from './values.ts';

/** They tell Terraform how to manage a resource, and are no arguments of it. */
const META = /^(count|for_each|provider|depends_on|lifecycle|provisioner|connection|timeouts)$/;

/** Computes each value once. A value that needs itself is unknown. */
export class Memo {
  readonly #values = new Map<string, Value | undefined>();

  get(key: string, compute: () => Value): Value {
    const stored = this.#values.get(key);
    if (stored !== undefined) return stored;
    if (this.#values.has(key)) return new NotKnown(`${key} refers to itself`);
    this.#values.set(key, undefined);
    const value = orUnknown(compute);
    this.#values.set(key, value);
    return value;
  }
}

const nameOf = ({ type, labels }: Block): string => (type === 'dynamic' ? (labels[0] ?? '') : type);

/** The arguments of a block in a configuration, computed when they are used. */
export class BodyArguments implements Arguments {
  readonly label: string | undefined;
  readonly #body: Body;
  readonly #scope: Scope;
  readonly #evaluator: Evaluator;
  readonly #values = new Memo();
  readonly #blocks = new Map<string, readonly BodyArguments[]>();

  constructor(body: Body, scope: Scope, evaluator: Evaluator, label?: string) {
    this.label = label;
    this.#body = body;
    this.#scope = scope;
    this.#evaluator = evaluator;
  }

  prefixOf(name = ''): string {
    const { attributes, blocks } = this.#body;
    return `${placeOf(attributes.get(name) ?? blocks.find((block) => nameOf(block) === name) ?? this.#body)}: `;
  }

  names(): string[] {
    return [...new Set([...this.#body.attributes.keys(), ...this.#body.blocks.map(nameOf)])].filter(
      (name) => !META.test(name),
    );
  }

  get(name: string): Value {
    return this.#values.get(name, () => {
      const attribute = this.#body.attributes.get(name);
      if (attribute !== undefined) return this.#evaluator.attribute(attribute, this.#scope);
      return (
        this.blocks(name)?.map((block) => new Map(block.names().map((key) => [key, block.get(key)]))) ?? null
      );
    });
  }

  /** Throws NotKnown if the `for_each` of a dynamic block is unknown. */
  blocks(name: string): readonly BodyArguments[] | undefined {
    const written = this.#body.blocks.filter((block) => nameOf(block) === name);
    if (written.length === 0) return undefined;
    return this.#blocks.getOrInsertComputed(name, () =>
      written.flatMap((block) =>
        block.type === 'dynamic'
          ? this.#expand(block)
          : [new BodyArguments(block, this.#scope, this.#evaluator, block.labels[0])],
      ),
    );
  }

  #expand(dynamic: Block): BodyArguments[] {
    const forEach = dynamic.attributes.get('for_each');
    const content = dynamic.blocks.find(({ type }) => type === 'content');
    if (forEach === undefined || content === undefined)
      throw new NotKnown(`a dynamic block needs for_each and content (${placeOf(dynamic)})`);
    const iterator = dynamic.attributes.get('iterator')?.expression();
    const name = iterator?.kind === 'name' ? iterator.name : nameOf(dynamic);
    const items = this.#evaluator.attribute(forEach, this.#scope, (all) =>
      entriesOf(all).map(([key, value]) => eachOf(key, value)),
    );
    return listOf(known(items)).map((item) => {
      this.#evaluator.budget.spend(1 + content.attributes.size);
      return new BodyArguments(content, scopeWith(this.#scope, name, item), this.#evaluator);
    });
  }
}

/** The value of `each`, and of a dynamic block's iterator. */
export function eachOf(key: Value, value: Value): Value {
  return new Map([
    ['key', key],
    ['value', value],
  ]);
}
