import {
  fromJson,
  getExtension,
  ScalarType,
  type DescExtension,
  type DescField,
  type DescMessage,
  type JsonObject,
  type JsonValue,
  type Message,
  type Registry,
} from '@bufbuild/protobuf';
import { reflect } from '@bufbuild/protobuf/reflect';
import { toText } from '@bufbuild/protobuf/txtpb';
import { isObject } from '../../../../../base/json.js';
import { problemOf, SchemaError } from '../../../../kit/schemas/schema-error.js';
import { escapeLiteral, type ProtoSource } from './literals.js';
import { lookUp } from './names.js';

/** An option's name, with parentheses if it is an extension, and its value as protobuf.js parses it. */
export type WrittenOption = readonly [name: string, value: unknown];

type AnyField = DescField | DescExtension;

/** Turns the options of a file's text into the options messages of its descriptor. */
export class OptionReader {
  /** The options that no imported file defines. They stay in the text, but a descriptor has no place for them. */
  readonly unknown: string[] = [];
  readonly #source: ProtoSource;
  readonly #registry: Registry;

  constructor(source: ProtoSource, registry: Registry) {
    this.#source = source;
    this.#registry = registry;
  }

  /** `scope` is the full name of the element that has the options. */
  read(schema: DescMessage, options: readonly WrittenOption[], scope: string): Message | undefined {
    const known = options.filter(([name, value]) => {
      if (this.#fieldOf(schema, name, scope) !== undefined) return true;
      this.unknown.push(`${scope} ${name} ${this.#source.written(JSON.stringify(value))}`);
      return false;
    });
    if (known.length === 0) return undefined;
    try {
      return fromJson(schema, this.#message(schema, known, scope), { registry: this.#registry });
    } catch (error) {
      throw new SchemaError(`an option of '${scope}' is invalid: ${problemOf(error)}`);
    }
  }

  #fieldOf(message: DescMessage, name: string, scope: string): AnyField | undefined {
    if (!/^[([]/.test(name)) return message.fields.find((field) => field.name === name);
    const extension = lookUp(name.slice(1, -1), scope, (fullName) => this.#registry.getExtension(fullName));
    return extension?.extendee.typeName === message.typeName ? extension : undefined;
  }

  #message(message: DescMessage, entries: readonly WrittenOption[], scope: string): JsonObject {
    const values = new Map<AnyField, unknown[]>();
    for (const [name, value] of entries) {
      const field = this.#fieldOf(message, name, scope);
      if (field === undefined) throw new Error(`${message.typeName} has no field '${name}'`);
      values.set(field, [...(values.get(field) ?? []), value].flat());
    }
    return Object.fromEntries(
      [...values].map(([field, all]) => [
        field.kind === 'extension' ? `[${field.typeName}]` : field.name,
        this.#field(field, all, scope),
      ]),
    );
  }

  #field(field: AnyField, values: readonly unknown[], scope: string): JsonValue {
    if (field.fieldKind === 'list') return values.map((value) => this.#value(field, [value], scope));
    if (field.fieldKind !== 'map') return this.#value(field, values, scope);
    return Object.fromEntries(
      values
        .filter(isObject)
        .map(({ key = '', value = '' }) => [this.#source.text(key), this.#value(field, [value], scope)]),
    );
  }

  /** A message may be written in several parts. */
  #value({ message, scalar }: AnyField, parts: readonly unknown[], scope: string): JsonValue {
    const value = parts.at(-1);
    if (message === undefined) {
      if (scalar === ScalarType.BYTES) return this.#source.bytes(value).toString('base64');
      return typeof value === 'boolean' ? value : this.#source.text(value);
    }
    if (!parts.every(isObject)) throw new Error(`${message.typeName} needs a value in braces`);
    const json = this.#message(
      message,
      parts.flatMap((part) => Object.entries(part)),
      scope,
    );
    return specialJson(message, json) ?? json;
  }
}

/** The JSON form of the well-known types that are not written as objects, as far as options use them. */
function specialJson({ typeName, file }: DescMessage, json: JsonObject): JsonValue | undefined {
  if (file.name === 'google/protobuf/wrappers') return json['value'] ?? null;
  const seconds = Number(json['seconds'] ?? 0) + Number(json['nanos'] ?? 0) / 1e9;
  if (typeName === 'google.protobuf.Duration') return `${seconds.toFixed(9)}s`;
  return typeName === 'google.protobuf.Timestamp' ? new Date(seconds * 1000).toISOString() : undefined;
}

/** Each option as `name = value`, sorted by name. */
export function printOptions(
  schema: DescMessage,
  options: Message | undefined,
  registry: Registry,
): string[] {
  if (options === undefined) return [];
  const reflected = reflect(schema, options);
  const values = new Map<AnyField, unknown>();
  for (const field of schema.fields)
    if (reflected.isSet(field))
      values.set(field, (options as unknown as Record<string, unknown>)[field.localName]);
  for (const { no } of options.$unknown ?? []) {
    const extension = registry.getExtensionFor(schema, no);
    if (extension !== undefined && !values.has(extension))
      values.set(extension, getExtension(options, extension));
  }
  return [...values]
    .map(([field, value]) => ({
      field,
      value,
      name: field.kind === 'extension' ? `(${field.typeName})` : field.name,
    }))
    .filter(({ name }) => name !== 'uninterpreted_option')
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap(({ field, value, name }) =>
      [value].flat().map((one) => `${name} = ${printValue(field, one, registry)}`),
    );
}

function printValue(field: AnyField, value: unknown, registry: Registry): string {
  if (field.message !== undefined) {
    // An extension of a wrapper type gives its bare value.
    const message = isObject(value) ? value : { $typeName: field.message.typeName, value };
    return `{ ${toText(field.message, message as Message, { registry })
      .trim()
      .replace(/\n */g, ' ')} }`;
  }
  if (field.enum !== undefined) return field.enum.value[value as number]?.name ?? String(value);
  if (typeof value === 'string' || value instanceof Uint8Array) return `"${escapeLiteral(value)}"`;
  return String(value).replace('Infinity', 'inf').replace('NaN', 'nan');
}
