import { parseExactJson, stringifyExactJson } from '../../../../../base/exact-json.ts';
import { isObject } from '../../../../../base/json.ts';
import { SchemaError } from '../../../../kit/schemas/schema-error.ts';
import { parseSchemaJson, withSortedKeys } from '../json-text.ts';
import { FORMAT_LIMITS } from '../limits.ts';
import type { Dependencies } from '../references.ts';
import {
  isJsonSchema,
  keywordProblem,
  subschemasOf,
  type JsonSchema,
  type JsonSchemaObject,
} from './keywords.ts';

export interface ParsedJsonSchema {
  readonly type: 'JSON';
  readonly root: JsonSchema;
  /** What each subschema with a `$ref` points to, in the schema itself or in a reference. */
  readonly targets: ReadonlyMap<JsonSchemaObject, JsonSchema>;
  /** The text to store. */
  print(normalize: boolean): string;
}

/** The base of a schema without an `$id`. It only lets `URL` resolve relative names. */
const BASE = 'polymq://schema/';
/** The keywords whose subschemas apply to the value itself. */
const SAME_VALUE = ['allOf', 'anyOf', 'oneOf', 'not', 'if', 'then', 'else'];
const DEFINITION = /^(definitions|\$defs)\//;
const META_SCHEMA = /^https?:\/\/json-schema\.org\//;

export function parseJsonSchema(text: string, dependencies: Dependencies): ParsedJsonSchema {
  const linker = new Linker();
  for (const [name, referenced] of dependencies) linker.addDocument(name, parseSchemaJson(referenced));
  const root = linker.addDocument('', parseSchemaJson(text));
  return {
    type: 'JSON',
    root,
    targets: linker.link(root),
    print: (normalize) =>
      stringifyExactJson(normalize ? withSortedKeys(parseExactJson(text)) : parseExactJson(text)),
  };
}

interface Place {
  readonly base: string;
  readonly path: string;
  readonly problem?: string | undefined;
}

/** Checks the subschemas of some documents, and finds the target of each `$ref` among them. */
class Linker {
  /** Documents and subschemas by URI, which for an anchor has a fragment. */
  readonly #resources = new Map<string, JsonSchema>();
  readonly #places = new Map<JsonSchemaObject, Place>();

  addDocument(name: string, json: unknown): JsonSchema {
    const base = resolveUri(name, BASE);
    const schema = this.#add(json, { base, path: `${name}#` });
    this.#resources.set(base, schema);
    return schema;
  }

  #add(json: unknown, { base: outerBase, path }: Place): JsonSchema {
    if (!isJsonSchema(json)) throw new SchemaError(`${path} must be an object or a boolean`);
    if (typeof json === 'boolean' || this.#places.has(json)) return json;
    if (this.#places.size >= FORMAT_LIMITS.jsonSubschemasMax)
      throw new SchemaError(`it has more than ${FORMAT_LIMITS.jsonSubschemasMax} subschemas`);
    const problem = keywordProblem(json);
    const id = json['$id'] ?? json['id'];
    const uri = typeof id === 'string' ? resolveUri(id, outerBase) : undefined;
    const [base = ''] = (uri ?? outerBase).split('#');
    if (uri !== undefined && !this.#resources.has(uri)) this.#resources.set(uri, json);
    for (const anchor of [json['$anchor'], json['$dynamicAnchor']])
      if (typeof anchor === 'string') this.#resources.set(`${base}#${anchor}`, json);
    this.#places.set(json, { base, path, problem });
    if (problem !== undefined) return json;
    for (const [key, inner] of subschemasOf(json))
      if (isObject(inner)) this.#add(inner, { base, path: `${path}/${key}` });
    return json;
  }

  /** As in Confluent's server, a mistake in a definition that nothing uses does not count. */
  link(root: JsonSchema): ReadonlyMap<JsonSchemaObject, JsonSchema> {
    const targets = new Map<JsonSchemaObject, JsonSchema>();
    const used = new Set([root]);
    // The loop also visits the subschemas that it adds.
    for (const schema of used) {
      if (typeof schema === 'boolean') continue;
      const place = this.#places.get(schema) as Place;
      if (place.problem !== undefined) throw new SchemaError(`${place.path}: ${place.problem}`);
      for (const [key, inner] of subschemasOf(schema))
        if (!DEFINITION.test(key))
          used.add(this.#add(inner, { base: place.base, path: `${place.path}/${key}` }));
      if (typeof schema['$ref'] !== 'string') continue;
      const target = this.#target(schema['$ref'], place);
      targets.set(schema, target);
      used.add(target);
    }
    this.#refuseLoops(targets);
    return targets;
  }

  /** A schema may refer to itself for a property or an item, but not for the same value, whose validation would never end. */
  #refuseLoops(targets: ReadonlyMap<JsonSchemaObject, JsonSchema>): void {
    const { depthMax } = FORMAT_LIMITS;
    const finished = new Set<unknown>();
    const visit = (schema: unknown, depth: number): void => {
      if (!isObject(schema) || finished.has(schema)) return;
      if (depth > depthMax)
        throw new SchemaError(
          `${this.#places.get(schema)?.path ?? '#'} is circular, or applies more than ${depthMax} levels of schemas to one value`,
        );
      for (const inner of [targets.get(schema), ...SAME_VALUE.flatMap((keyword) => schema[keyword])])
        visit(inner, depth + 1);
      finished.add(schema);
    };
    for (const schema of targets.keys()) visit(schema, 0);
  }

  #target(ref: string, { base, path }: Place): JsonSchema {
    const [address = '', fragment = ''] = ref.split('#');
    // A reference's name may be the `$ref` as it is written, whatever `$id` the schema has.
    const candidates = address === '' ? [base] : [resolveUri(address, base), resolveUri(address, BASE)];
    const uri = candidates.find((one) => this.#resources.has(one));
    if (uri === undefined && META_SCHEMA.test(address)) return true;
    if (uri === undefined)
      throw new SchemaError(
        `the $ref '${ref}' at ${path} is not among the references. Nothing is fetched: register that schema, and name it in "references"`,
      );
    const document = this.#resources.get(uri);
    const documentBase = typeof document === 'object' ? (this.#places.get(document)?.base ?? uri) : uri;
    const isPointer = fragment === '' || fragment.startsWith('/');
    const found = isPointer
      ? followPointer(document, fragment)
      : this.#resources.get(`${documentBase}#${fragment}`);
    if (found === undefined) throw new SchemaError(`the $ref '${ref}' at ${path} points to nothing`);
    return this.#add(found, { base: documentBase, path: ref });
  }
}

function resolveUri(uri: string, base: string): string {
  return (URL.canParse(uri, base) ? new URL(uri, base).href : uri).replace(/#$/, '');
}

function followPointer(document: unknown, pointer: string): unknown {
  let value = document;
  for (const part of decodeURIComponent(pointer).split('/').slice(1)) {
    const key = part.replaceAll('~1', '/').replaceAll('~0', '~');
    if (typeof value !== 'object' || value === null || !Object.hasOwn(value, key)) return undefined;
    value = (value as Record<string, unknown>)[key];
  }
  return value;
}
