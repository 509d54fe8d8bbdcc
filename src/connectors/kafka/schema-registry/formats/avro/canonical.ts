import { isDeepStrictEqual } from 'node:util';
import { isObject } from '../../../../../base/json.ts';
import { SchemaError } from '../../../../kit/schemas/schema-error.ts';
import { withSortedKeys } from '../json-text.ts';
import { FORMAT_LIMITS } from '../limits.ts';
import { namespaceOf, PRIMITIVES, qualify } from './names.ts';

type JsonObject = Record<string, unknown>;

const NAMED = new Set(['record', 'error', 'enum', 'fixed']);

interface Definition {
  readonly json: JsonObject;
  readonly namespace: string;
}

/** The definition with keys in the order of Avro's Java library, and with short names. `sort` also sorts the custom properties. */
export function canonicalAvro(json: unknown, sort: boolean): unknown {
  return new Rewriter({ sort }).type(json, '', '');
}

/** The definition with the named types of `referenced` written out where they are first used. Throws `SchemaError`. */
export function selfContainedAvro(json: unknown, referenced: readonly unknown[]): unknown {
  const collector = new Rewriter({ sort: false });
  for (const one of referenced) collector.type(one, '', '');
  const own = new Rewriter({ sort: false });
  own.type(json, '', '');
  return new Rewriter({ sort: false, external: collector.defined, own: own.defined }).type(json, '', '');
}

/** The same for all self-contained definitions that Confluent's server finds equal. */
export function comparableAvro(json: unknown): unknown {
  return withSortedKeys(new Rewriter({ sort: false, sortAliases: true }).type(json, '', ''));
}

interface Options {
  readonly sort: boolean;
  /** If present, every name must be defined, here or in the definition itself. */
  readonly external?: ReadonlyMap<string, Definition>;
  /** The types of the definition itself, which it may use before it defines them. */
  readonly own?: ReadonlyMap<string, Definition>;
  readonly sortAliases?: boolean;
}

/** Copies a type. `inherited` is the namespace that names are read in, and `enclosing` is the one that they are written in. */
class Rewriter {
  readonly defined = new Map<string, Definition>();
  readonly #options: Options;
  /** The names of the enclosing fields, for errors. */
  readonly #path: string[] = [];
  #depth = 0;

  constructor(options: Options) {
    this.#options = options;
  }

  type(json: unknown, inherited: string, enclosing: string): unknown {
    if (++this.#depth > FORMAT_LIMITS.depthMax)
      throw new SchemaError(`its types are nested deeper than ${FORMAT_LIMITS.depthMax} levels`);
    const copy = this.#copy(json, inherited, enclosing);
    this.#depth--;
    return copy;
  }

  #copy(json: unknown, inherited: string, enclosing: string): unknown {
    if (typeof json === 'string') return PRIMITIVES.has(json) ? json : this.#name(json, inherited, enclosing);
    if (Array.isArray(json)) return json.map((branch) => this.type(branch, inherited, enclosing));
    if (!isObject(json)) throw this.#error('a type must be a name, an object or an array');
    const { type } = json;
    if (typeof type !== 'string') throw this.#error('"type" must be the name of a type');
    if (NAMED.has(type)) return this.#named(json, inherited, enclosing);
    if (PRIMITIVES.has(type)) return Object.keys(json).length === 1 ? type : this.#ordered({ type }, json);
    if (type !== 'array' && type !== 'map') return this.#name(type, inherited, enclosing);
    const key = type === 'array' ? 'items' : 'values';
    if (json[key] === undefined) throw this.#error(`the ${type} has no "${key}"`);
    return this.#ordered({ type, [key]: this.type(json[key], inherited, enclosing) }, json);
  }

  #name(name: string, inherited: string, enclosing: string): unknown {
    const { external, own } = this.#options;
    const qualified = qualify(name, inherited);
    const known =
      [qualified, name].find((one) => this.defined.has(one) || external?.has(one) === true) ??
      [qualified, name].find((one) => own?.has(one));
    if (external === undefined) return shorten(known ?? (name.includes('.') ? qualified : name), enclosing);
    if (known === undefined)
      throw this.#error(`type '${qualified}' is not defined, and no reference defines it`);
    const definition = this.defined.has(known) ? undefined : (external.get(known) ?? own?.get(known));
    return definition === undefined
      ? absolute(known)
      : this.#named(definition.json, definition.namespace, enclosing);
  }

  #named(json: JsonObject, inherited: string, enclosing: string): unknown {
    const { type, name, namespace, doc, symbols, size, fields } = json;
    if (typeof name !== 'string' || name === '') throw this.#error(`the ${String(type)} has no name`);
    const fullName = qualify(name, typeof namespace === 'string' ? namespace : inherited);
    if (this.#isRepeated(fullName, json)) return absolute(fullName);
    this.defined.getOrInsertComputed(fullName, () => ({ json, namespace: inherited }));
    const own = namespaceOf(fullName);
    const head = { type, name: shorten(fullName, own), namespace: own === enclosing ? undefined : own, doc };
    const rest = this.#withSortedAliases(json, own);
    if (type === 'enum') return this.#ordered({ ...head, symbols, default: json['default'] }, rest);
    if (type === 'fixed') return this.#ordered({ ...head, size }, rest);
    if (!Array.isArray(fields)) throw this.#error(`record '${fullName}' has no array of "fields"`);
    return this.#ordered({ ...head, fields: fields.map((field) => this.#field(field, own)) }, rest);
  }

  /** A type may be defined again in the same words, or in any way if a reference has it. */
  #isRepeated(fullName: string, json: JsonObject): boolean {
    const { external } = this.#options;
    const earlier = this.defined.get(fullName);
    if (earlier === undefined || external === undefined) return false;
    return external.has(fullName) || isDeepStrictEqual(earlier.json, json);
  }

  #withSortedAliases(json: JsonObject, namespace: string): JsonObject {
    const { aliases, ...others } = json;
    if (this.#options.sortAliases !== true || !Array.isArray(aliases)) return json;
    const names = aliases
      .filter((alias) => typeof alias === 'string')
      .map((alias) => qualify(alias, namespace));
    return names.length === 0 ? others : { ...others, aliases: names.sort() };
  }

  #field(json: unknown, namespace: string): unknown {
    if (!isObject(json) || typeof json['name'] !== 'string') throw this.#error('a field has no name');
    const { name, doc, order } = json;
    const { aliases } = this.#withSortedAliases(json, '');
    this.#path.push(name);
    if (json['type'] === undefined) throw this.#error('it has no "type"');
    const type = this.type(json['type'], namespace, namespace);
    this.#path.pop();
    const head = {
      name,
      type,
      doc,
      default: json['default'],
      order: order === 'ascending' ? undefined : order,
      aliases,
    };
    return this.#ordered(head, json);
  }

  /** The keys of `head` that have a value, and then the other properties of `json`. */
  #ordered(head: JsonObject, json: JsonObject): JsonObject {
    const others = Object.fromEntries(Object.entries(json).filter(([key]) => !Object.hasOwn(head, key)));
    const isSet = ([key, value]: [string, unknown]): boolean =>
      value !== undefined && (value !== null || key === 'default');
    return {
      ...Object.fromEntries(Object.entries(head).filter(isSet)),
      ...(this.#options.sort ? (withSortedKeys(others) as JsonObject) : others),
    };
  }

  #error(problem: string): SchemaError {
    return new SchemaError(this.#path.length === 0 ? problem : `field '${this.#path.join('.')}': ${problem}`);
  }
}

function shorten(fullName: string, enclosing: string): string {
  return enclosing !== '' && namespaceOf(fullName) === enclosing
    ? fullName.slice(enclosing.length + 1)
    : fullName;
}

/** A name that means the same in every namespace. */
function absolute(fullName: string): string {
  return fullName.includes('.') ? fullName : `.${fullName}`;
}
