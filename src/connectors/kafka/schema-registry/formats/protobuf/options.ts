import {
  getExtension,
  merge,
  ScalarType,
  type DescExtension,
  type DescField,
  type DescMessage,
  type Message,
  type Registry,
} from '@bufbuild/protobuf';
import { reflect } from '@bufbuild/protobuf/reflect';
import { fromText, toText } from '@bufbuild/protobuf/txtpb';
import { FieldDescriptorProto_Type } from '@bufbuild/protobuf/wkt';
import { isObject } from '../../../../../base/json.ts';
import { escapeLiteral, type ProtoSource } from './literals.ts';
import { lookUp } from './names.ts';
import type { CustomOptions, WrittenOption } from './option-syntax.ts';

type AnyField = DescField | DescExtension;

/** Turns the options of a file's text into the options messages of its descriptor. */
export class OptionReader {
  /** The options that no imported file defines, or that do not fit their definition. They stay in the text, but a descriptor has no place for them. */
  readonly unknown: string[] = [];
  readonly #source: ProtoSource;
  readonly #custom: CustomOptions;
  readonly #registry: Registry;

  constructor(source: ProtoSource, custom: CustomOptions, registry: Registry) {
    this.#source = source;
    this.#custom = custom;
    this.#registry = registry;
  }

  /** `scope` is the full name of the element that has the options. */
  read(schema: DescMessage, options: readonly WrittenOption[], scope: string): Message | undefined {
    let all: Message | undefined;
    for (const [name, value] of this.#custom.restore(options)) {
      try {
        const one = fromText(schema, this.#message(schema, [[name, value]], scope), {
          registry: this.#registry,
        });
        if (all === undefined) all = one;
        else merge(schema, all, one);
      } catch {
        // Confluent's server checks only the syntax of an option.
        this.unknown.push(`${scope} ${name} ${this.#source.written(JSON.stringify(value))}`);
      }
    }
    return all;
  }

  #fieldOf(message: DescMessage, name: string, scope: string): AnyField | undefined {
    if (!/^[([]/.test(name))
      return (
        message.fields.find((field) => field.name === name) ??
        message.fields.find((field) => groupName(field) === name)
      );
    return lookUp(name.slice(1, -1), scope, (fullName) => this.#registry.getExtension(fullName));
  }

  /** The fields of a message in Protobuf's text format, with the full names of extensions. */
  #message(message: DescMessage, entries: readonly WrittenOption[], scope: string): string {
    const values = new Map<AnyField, unknown[]>();
    for (const [name, value] of entries) {
      const packed = name.includes('/')
        ? this.#registry.getMessage(name.slice(name.lastIndexOf('/') + 1, -1))
        : undefined;
      if (packed !== undefined && entries.length === 1)
        return `${name} ${this.#braces(packed, [value], scope)}`;
      const field = this.#fieldOf(message, name, scope);
      if (field === undefined) throw new Error(`${message.typeName} has no field '${name}'`);
      values.set(field, (values.get(field) ?? []).concat(value));
    }
    return [...values]
      .map(([field, all]) => {
        const name = field.kind === 'extension' ? `[${field.typeName}]` : (groupName(field) ?? field.name);
        return `${name}: ${this.#field(field, all, scope)}`;
      })
      .join(' ');
  }

  #field(field: AnyField, values: readonly unknown[], scope: string): string {
    if (field.fieldKind === 'list')
      return `[${values.map((value) => this.#value(field, [value], scope)).join()}]`;
    if (field.fieldKind !== 'map') return this.#value(field, values, scope);
    const entries = values.filter(isObject).map(({ key, value }) => {
      const keyText = key === undefined ? '' : `key: ${this.#scalar(field.mapKey, key)}`;
      return `{ ${keyText} ${value === undefined ? '' : `value: ${this.#value(field, [value], scope)}`} }`;
    });
    return `[${entries.join()}]`;
  }

  #value({ message, scalar }: AnyField, parts: readonly unknown[], scope: string): string {
    return message === undefined ? this.#scalar(scalar, parts.at(-1)) : this.#braces(message, parts, scope);
  }

  /** A message may be written in several parts. */
  #braces(message: DescMessage, parts: readonly unknown[], scope: string): string {
    if (!parts.every(isObject)) throw new Error(`${message.typeName} needs a value in braces`);
    return `{ ${this.#message(
      message,
      parts.flatMap((part) => Object.entries(part)),
      scope,
    )} }`;
  }

  #scalar(type: ScalarType | undefined, value: unknown): string {
    if (type === ScalarType.STRING || type === ScalarType.BYTES)
      return `"${escapeLiteral(this.#source.bytes(value))}"`;
    const word = this.#source.text(value);
    if (!/^[\w.+-]+$/.test(word)) throw new Error('the value is neither a number nor a name');
    return type === ScalarType.BOOL ? word.toLowerCase() : word;
  }
}

/** The text format calls a group by the name of its type. */
function groupName({ proto, message }: DescField): string | undefined {
  return proto.type === FieldDescriptorProto_Type.GROUP ? message?.name : undefined;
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
