import type { LinkedType } from '../../../../kit/schemas/avro-node.ts';
import { SchemaError } from '../../../../kit/schemas/schema-error.ts';
import { namespaceOf, PRIMITIVES, qualify } from './names.ts';

/** What `selfContainedAvro` returns. It has not checked the parts that are `unknown` here. */
type Written = string | Written[] | WrittenObject;

interface WrittenObject {
  readonly type: string;
  readonly name: string;
  readonly namespace?: string;
  readonly items: Written;
  readonly values: Written;
  readonly fields: readonly { name: string; type: Written; aliases?: unknown; order?: unknown }[];
  readonly aliases?: unknown;
  readonly symbols?: unknown;
  readonly default?: unknown;
  readonly size?: unknown;
}

/**
 * Links the types of a self-contained definition. Throws `SchemaError`. Registries hold schemas that avsc cannot load, because Avro's
 * Java parser can skip the check of names, and allows empty unions and enums.
 */
export function linkAvro(json: unknown): LinkedType {
  return new Linker().type(json as Written, '');
}

class Linker {
  readonly #known = new Map<string, LinkedType>(
    [...PRIMITIVES].map((typeName) => [typeName, { typeName, branchName: typeName }]),
  );

  type(json: Written, namespace: string): LinkedType {
    if (typeof json === 'string') return this.#known.get(qualify(json, '')) as LinkedType;
    if (Array.isArray(json)) {
      if (json.some(Array.isArray)) throw new SchemaError('unions cannot be directly nested');
      const types = json.map((branch) => this.type(branch, namespace));
      requireDistinct(
        'union branch name',
        types.map(({ branchName = '' }) => branchName),
      );
      return { typeName: 'union', types };
    }
    const head = { typeName: json.type, branchName: json.type };
    if (json.type === 'array') return { ...head, itemsType: this.type(json.items, namespace) };
    if (json.type === 'map') return { ...head, valuesType: this.type(json.values, namespace) };
    return PRIMITIVES.has(json.type) ? head : this.#named(json, json.namespace ?? namespace);
  }

  #named(json: WrittenObject, namespace: string): LinkedType {
    const name = qualify(json.name, namespace);
    if (this.#known.has(name)) throw new SchemaError(`duplicate type name: ${name}`);
    const aliases = requireTexts(json.aliases || [], `the aliases of '${name}'`).map((alias) =>
      qualify(alias, namespaceOf(name)),
    );
    const type = { typeName: json.type, name, branchName: name, aliases };
    // It is known before its fields are linked, because they may refer to it.
    this.#known.set(name, type);
    return Object.assign(type, this.#members(json, name));
  }

  #members(json: WrittenObject, name: string): Partial<LinkedType> {
    if (json.type === 'fixed') {
      const { size } = json;
      if (typeof size === 'number' && size >= 0 && (size | 0) === size) return { size };
      throw new SchemaError(`the size of '${name}' must be a whole number that is not negative`);
    }
    if (json.type === 'enum') {
      const symbols = requireTexts(json.symbols, `the symbols of '${name}'`);
      requireDistinct(`symbol in '${name}'`, symbols);
      if (typeof json.default !== 'string') return { symbols };
      if (symbols.includes(json.default)) return { symbols, default: json.default };
      throw new SchemaError(`the default of '${name}' is not one of its symbols`);
    }
    requireDistinct(
      `field name in '${name}'`,
      json.fields.map((field) => field.name),
    );
    const fields = json.fields.map(({ name: field, type, aliases, order = 'ascending' }) => {
      if (typeof order !== 'string' || !/^(ascending|descending|ignore)$/i.test(order))
        throw new SchemaError(`the order of '${name}.${field}' must be ascending, descending or ignore`);
      return { name: field, aliases, type: this.type(type, namespaceOf(name)) };
    });
    return { fields };
  }
}

function requireTexts(value: unknown, what: string): readonly string[] {
  if (Array.isArray(value) && value.every((one) => typeof one === 'string')) return value;
  throw new SchemaError(`${what} must be an array of strings`);
}

function requireDistinct(what: string, names: readonly string[]): void {
  const repeated = names.toSorted().find((name, index, sorted) => name === sorted[index + 1]);
  if (repeated !== undefined) throw new SchemaError(`duplicate ${what}: ${repeated}`);
}
