import { create, type DescMessage, type Message, type Registry } from '@bufbuild/protobuf';
import * as wkt from '@bufbuild/protobuf/wkt';
import type { Enum, Field, IParserResult, ReflectionObject, Service, Type } from 'protobufjs';
import { protobufjs } from '../../../../kit/on-demand.ts';
import { SchemaError } from '../../../../kit/schemas/schema-error.ts';
import { escapeLiteral, type ProtoSource } from './literals.ts';
import { defaultJsonName, joinName, lookUp, mapEntryName } from './names.ts';
import type { WrittenOption } from './option-syntax.ts';
import type { OptionReader } from './options.ts';

const FieldType = wkt.FieldDescriptorProto_Type;
const Label = wkt.FieldDescriptorProto_Label;
const SCALAR = /^(double|float|bool|string|bytes|(u?int|sint|s?fixed)(32|64))$/;
/** These are written as options, but a descriptor has fields for them. */
const PSEUDO_OPTIONS = new Set(['default', 'json_name']);
const FIELD_NUMBER_MAX = 2 ** 29 - 1;

interface PendingOptions {
  readonly target: { options?: Message | undefined };
  readonly schema: DescMessage;
  readonly written: readonly WrittenOption[];
  readonly scope: string;
}

/** Builds the descriptor of a file that protobuf.js has parsed. That library's own converter loses options and leaves names unresolved. */
export class DescriptorBuilder {
  readonly file: wkt.FileDescriptorProto;
  readonly #source: ProtoSource;
  readonly #imported: Registry;
  readonly #types = new Map<string, Type | Enum>();
  readonly #pending: PendingOptions[] = [];

  constructor(name: string, source: ProtoSource, parsed: IParserResult, imported: Registry) {
    this.#source = source;
    this.#imported = imported;
    const scope = parsed.package ?? '';
    const own = scope === '' ? [] : [parsed.root.define(scope)];
    const members = [parsed.root, ...own].flatMap((namespace) => namespace.nestedArray);
    this.#collectTypes(members, scope);
    const { messages, enums, extensions } = this.#members(members, scope);
    this.file = create(wkt.FileDescriptorProtoSchema, {
      name,
      ...(scope === '' ? {} : { package: scope }),
      ...syntaxOf(source.code),
      ...importsOf(source),
      messageType: messages,
      enumType: enums,
      extension: extensions,
      service: members
        .filter((one) => one instanceof protobufjs().Service)
        .map((one) => this.#service(one, scope)),
    });
    this.#withOptions(this.file, wkt.FileOptionsSchema, [parsed.root, ...own].flatMap(optionsOf), scope);
  }

  /** A second step, because an option may be defined in the file that uses it. Returns whether there were any. */
  addOptions(reader: OptionReader): boolean {
    for (const { target, schema, written, scope } of this.#pending) {
      const options = reader.read(schema, written, scope);
      if (options !== undefined) target.options = options;
    }
    return this.#pending.length > 0;
  }

  #withOptions<T extends PendingOptions['target']>(
    target: T,
    schema: DescMessage,
    written: readonly WrittenOption[],
    scope: string,
  ): T {
    if (written.length > 0) this.#pending.push({ target, schema, written, scope });
    return target;
  }

  #collectTypes(members: readonly ReflectionObject[], scope: string): void {
    for (const member of members) {
      const fullName = joinName(scope, member.name);
      if (member instanceof protobufjs().Type) this.#collectTypes(member.nestedArray, fullName);
      else if (!(member instanceof protobufjs().Enum)) continue;
      this.#types.set(fullName, member);
    }
  }

  #members(members: readonly ReflectionObject[], scope: string) {
    const { Type, Enum, Field } = protobufjs();
    return {
      messages: members.filter((one) => one instanceof Type).map((one) => this.#message(one, scope)),
      enums: members.filter((one) => one instanceof Enum).map((one) => this.#enum(one, scope)),
      extensions: members.filter((one) => one instanceof Field).map((one) => this.#field(one, scope)),
    };
  }

  #message(type: Type, outer: string): wkt.DescriptorProto {
    const scope = joinName(outer, type.name);
    const { messages, enums, extensions } = this.#members(type.nestedArray, scope);
    // The parser copies an extension into the message that it extends.
    const fields = type.fieldsArray.filter((field) => field.declaringField === null);
    // The synthetic oneofs of optional fields come after the real ones.
    const oneofs = [false, true].flatMap((isSynthetic) =>
      type.oneofsArray.filter((one) => one.isProto3Optional === isSynthetic),
    );
    const oneofIndexes = new Map(oneofs.map((oneof, index) => [oneof, index]));
    const reserved = (type.reserved as Type['reserved'] | undefined) ?? [];
    const message = create(wkt.DescriptorProtoSchema, {
      name: type.name,
      field: fields.map((field) => {
        const descriptor = this.#field(field, scope);
        if (field.partOf !== null) descriptor.oneofIndex = oneofIndexes.get(field.partOf) ?? 0;
        return descriptor;
      }),
      oneofDecl: oneofs.map((oneof) =>
        this.#withOptions(
          create(wkt.OneofDescriptorProtoSchema, { name: oneof.name }),
          wkt.OneofOptionsSchema,
          optionsOf(oneof),
          scope,
        ),
      ),
      nestedType: [
        ...messages,
        ...fields.filter((field) => field.map).map((field) => this.#mapEntry(field, scope)),
      ],
      enumType: enums,
      extension: extensions,
      extensionRange: rangesOf(type.extensions, 1),
      reservedRange: rangesOf(reserved, 1),
      reservedName: reserved.filter((one) => typeof one === 'string'),
    });
    return this.#withOptions(message, wkt.MessageOptionsSchema, optionsOf(type), scope);
  }

  #field(field: Field, scope: string): wkt.FieldDescriptorProto {
    const { name, id, extend, options = {} } = field;
    const fullName = joinName(scope, name);
    if (id < 1 || id > FIELD_NUMBER_MAX)
      throw new SchemaError(`field '${fullName}' has the invalid number ${id}`);
    const { rule } = field as Field & { readonly rule?: string };
    const single = rule === 'required' ? Label.REQUIRED : Label.OPTIONAL;
    const descriptor = create(wkt.FieldDescriptorProtoSchema, {
      name,
      number: id,
      label: field.map || field.repeated ? Label.REPEATED : single,
      ...(field.map
        ? { type: FieldType.MESSAGE, typeName: `.${joinName(scope, mapEntryName(name))}` }
        : this.#typeOf(field.type, scope, fullName)),
      jsonName:
        options['json_name'] === undefined ? defaultJsonName(name) : this.#source.text(options['json_name']),
    });
    if (options['proto3_optional'] === true) descriptor.proto3Optional = true;
    if (extend !== undefined) descriptor.extendee = this.#typeOf(extend, scope, fullName).typeName ?? extend;
    if (options['default'] !== undefined)
      descriptor.defaultValue = this.#defaultOf(descriptor.type, options['default']);
    const written = optionsOf(field).filter(([option]) => !PSEUDO_OPTIONS.has(option));
    return this.#withOptions(descriptor, wkt.FieldOptionsSchema, written, fullName);
  }

  #defaultOf(type: wkt.FieldDescriptorProto_Type, value: unknown): string {
    if (type === FieldType.BYTES) return escapeLiteral(this.#source.bytes(value));
    const text = this.#source.text(value);
    return typeof value === 'number' ? text.replace('Infinity', 'inf').replace('NaN', 'nan') : text;
  }

  #mapEntry(field: Field, scope: string): wkt.DescriptorProto {
    const { keyType } = field as Field & { readonly keyType: string };
    const entry = (name: string, number: number, type: string) => ({
      name,
      number,
      label: Label.OPTIONAL,
      jsonName: name,
      ...this.#typeOf(type, scope, joinName(scope, field.name)),
    });
    return create(wkt.DescriptorProtoSchema, {
      name: mapEntryName(field.name),
      field: [entry('key', 1, keyType), entry('value', 2, field.type)],
      options: { mapEntry: true },
    });
  }

  #typeOf(
    name: string,
    scope: string,
    user: string,
  ): { type: wkt.FieldDescriptorProto_Type; typeName?: string } {
    if (SCALAR.test(name)) return { type: FieldType[name.toUpperCase() as keyof typeof FieldType] };
    const found = lookUp(name, scope, (fullName) => {
      const own = this.#types.get(fullName);
      const typeName = `.${fullName}`;
      if (
        own instanceof protobufjs().Enum ||
        (own === undefined && this.#imported.getEnum(fullName) !== undefined)
      )
        return { type: FieldType.ENUM, typeName };
      if (own === undefined && this.#imported.getMessage(fullName) === undefined) return undefined;
      const isGroup =
        own !== undefined &&
        'group' in own &&
        own.group === true &&
        user.toLowerCase() === fullName.toLowerCase();
      return { type: isGroup ? FieldType.GROUP : FieldType.MESSAGE, typeName };
    });
    if (found === undefined)
      throw new SchemaError(`'${user}' uses the type '${name}', which is not defined or imported`);
    return found;
  }

  #enum(type: Enum, scope: string): wkt.EnumDescriptorProto {
    const fullName = joinName(scope, type.name);
    const reserved = (type.reserved as Enum['reserved'] | undefined) ?? [];
    const value = Object.entries(type.values).map(([name, number]) =>
      this.#withOptions(
        create(wkt.EnumValueDescriptorProtoSchema, { name, number }),
        wkt.EnumValueOptionsSchema,
        Object.entries(type.valuesOptions?.[name] ?? {}).map(unflatten),
        joinName(scope, name),
      ),
    );
    if (value.length === 0) throw new SchemaError(`enum '${fullName}' has no values`);
    const descriptor = create(wkt.EnumDescriptorProtoSchema, {
      name: type.name,
      value,
      reservedRange: rangesOf(reserved, 0),
      reservedName: reserved.filter((one) => typeof one === 'string'),
    });
    return this.#withOptions(descriptor, wkt.EnumOptionsSchema, optionsOf(type), fullName);
  }

  #service(service: Service, outer: string): wkt.ServiceDescriptorProto {
    const scope = joinName(outer, service.name);
    const method = service.methodsArray.map((one) => {
      const fullName = joinName(scope, one.name);
      const descriptor = create(wkt.MethodDescriptorProtoSchema, {
        name: one.name,
        inputType: this.#typeOf(one.requestType, scope, fullName).typeName ?? one.requestType,
        outputType: this.#typeOf(one.responseType, scope, fullName).typeName ?? one.responseType,
        ...(one.requestStream === true ? { clientStreaming: true } : {}),
        ...(one.responseStream === true ? { serverStreaming: true } : {}),
      });
      return this.#withOptions(descriptor, wkt.MethodOptionsSchema, optionsOf(one), fullName);
    });
    const descriptor = create(wkt.ServiceDescriptorProtoSchema, { name: service.name, method });
    return this.#withOptions(descriptor, wkt.ServiceOptionsSchema, optionsOf(service), scope);
  }
}

/** The parser does not say which imports are public, so they are read here. */
export function importsOf(
  source: ProtoSource,
): Pick<wkt.FileDescriptorProto, 'dependency' | 'publicDependency'> {
  const found = [...source.code.matchAll(/\bimport\b\s*(?:(public|weak)\s*)?["']([^"']*)["']/g)];
  const isPublic = new Map(found.map(([, modifier, path]) => [source.text(path), modifier === 'public']));
  return {
    dependency: [...isPublic.keys()],
    publicDependency: [...isPublic.values()].flatMap((flag, index) => (flag ? index : [])),
  };
}

function syntaxOf(code: string): { syntax?: string; edition?: wkt.Edition } {
  const [, keyword, value = 'proto2'] = /\b(syntax|edition)\s*=\s*["']([^"']*)["']/.exec(code) ?? [];
  if (keyword === 'edition' && (value === '2023' || value === '2024'))
    return { syntax: 'editions', edition: wkt.Edition[`EDITION_${value}`] };
  if (value !== 'proto2' && value !== 'proto3')
    throw new SchemaError(`the ${String(keyword)} '${value}' is not supported`);
  return value === 'proto3' ? { syntax: value } : {};
}

function optionsOf({ parsedOptions }: ReflectionObject): WrittenOption[] {
  return ((parsedOptions as object[] | null | undefined) ?? []).flatMap((option) => Object.entries(option));
}

/** The parser gives the options of an enum value as `a.b.c`, which stands for `a = { b { c: … } }`. */
function unflatten([path, value]: WrittenOption): WrittenOption {
  const [name = '', ...keys] = path.split('.');
  return [name, keys.reduceRight((inner, key) => ({ [key]: inner }), value)];
}

/** A message's range ends after its last number, and an enum's range at it. */
function rangesOf(
  ranges: readonly (number[] | string)[] | undefined,
  beyond: number,
): { start: number; end: number }[] {
  return (ranges ?? [])
    .filter((range) => typeof range !== 'string')
    .map(([start = 0, end = 0]) => ({ start, end: end + beyond }));
}
