import type { DescMessage, Message, Registry } from '@bufbuild/protobuf';
import * as wkt from '@bufbuild/protobuf/wkt';
import { escapeLiteral } from './literals.ts';
import { defaultJsonName, joinName } from './names.ts';
import { printOptions } from './options.ts';

const FieldType = wkt.FieldDescriptorProto_Type;
const Label = wkt.FieldDescriptorProto_Label;
const FIELD_NUMBER_MAX = 2 ** 29 - 1;

/** The text of a file, with full type names and with sorted imports and options. `registry` has the extensions that its options use. */
export function printProtoFile(file: wkt.FileDescriptorProto, registry: Registry): string {
  return new Printer(file, registry).print();
}

/** The messages that are declared in one file or message, by their full name with a leading dot. */
type Siblings = ReadonlyMap<string, wkt.DescriptorProto>;

class Printer {
  readonly #file: wkt.FileDescriptorProto;
  readonly #registry: Registry;
  readonly #syntax: string;

  constructor(file: wkt.FileDescriptorProto, registry: Registry) {
    this.#file = file;
    this.#registry = registry;
    this.#syntax = file.syntax || 'proto2';
  }

  print(): string {
    const file = this.#file;
    const edition = wkt.Edition[file.edition].replace('EDITION_', '');
    const publicImports = new Set(file.publicDependency);
    const siblings = siblingsOf(file.messageType, file.package);
    const sections = [
      [
        this.#syntax === 'editions' ? `edition = "${edition}";` : `syntax = "${this.#syntax}";`,
        ...(file.package === '' ? [] : [`package ${file.package};`]),
      ],
      file.dependency
        .map((path, index) => `import ${publicImports.has(index) ? 'public ' : ''}"${escapeLiteral(path)}";`)
        .sort(),
      this.#statements(wkt.FileOptionsSchema, file.options),
      ...this.#messages(siblings, file.extension),
      ...file.enumType.map((type) => this.#enum(type)),
      ...file.extension.map((field) => this.#extension(field, siblings)),
      ...file.service.map((service) => this.#service(service)),
    ];
    return `${sections
      .filter((lines) => lines.length > 0)
      .map((lines) => lines.join('\n'))
      .join('\n\n')}\n`;
  }

  /** Map entries and groups are printed with their fields. */
  #messages(siblings: Siblings, fields: readonly wkt.FieldDescriptorProto[]): string[][] {
    const groups = new Set(fields.filter((field) => this.#isGroup(field)).map(({ typeName }) => typeName));
    return [...siblings]
      .filter(([name, { options }]) => options?.mapEntry !== true && !groups.has(name))
      .map(([name, message]) => block(`message ${message.name}`, this.#body(message, name.slice(1))));
  }

  #body(message: wkt.DescriptorProto, fullName: string): string[] {
    const siblings = siblingsOf(message.nestedType, fullName);
    const oneofs = new Map<number, wkt.FieldDescriptorProto[]>();
    for (const field of message.field.filter(isInOneof)) oneofs.getOrInsert(field.oneofIndex, []).push(field);
    const fields = message.field.flatMap((field) => {
      if (!isInOneof(field)) return this.#field(field, siblings);
      const members = oneofs.get(field.oneofIndex) ?? [];
      const oneof = message.oneofDecl[field.oneofIndex];
      if (members[0] !== field) return [];
      return block(`oneof ${oneof?.name ?? ''}`, [
        ...this.#statements(wkt.OneofOptionsSchema, oneof?.options),
        ...members.flatMap((member) => this.#field(member, siblings)),
      ]);
    });
    return [
      ...this.#statements(wkt.MessageOptionsSchema, message.options),
      ...this.#reserved(message, 1),
      ...message.extensionRange.map((range) => `extensions ${printRange(range, 1)};`),
      ...fields,
      ...this.#messages(siblings, [...message.field, ...message.extension]).flat(),
      ...message.enumType.flatMap((type) => this.#enum(type)),
      ...message.extension.flatMap((field) => this.#extension(field, siblings)),
    ];
  }

  #field(field: wkt.FieldDescriptorProto, siblings: Siblings): string[] {
    const { name, number, typeName, jsonName } = field;
    const nested = siblings.get(typeName);
    if (nested !== undefined && this.#isGroup(field))
      return block(
        `${this.#label(field)}group ${nested.name} = ${number}`,
        this.#body(nested, typeName.slice(1)),
      );
    const type =
      nested?.options?.mapEntry === true
        ? `map<${nested.field.map(printType).join(', ')}>`
        : this.#label(field) + printType(field);
    const options = [
      ...(Object.hasOwn(field, 'defaultValue') ? [`default = ${printDefault(field)}`] : []),
      ...(jsonName === '' || jsonName === defaultJsonName(name)
        ? []
        : [`json_name = "${escapeLiteral(jsonName)}"`]),
      ...printOptions(wkt.FieldOptionsSchema, field.options, this.#registry),
    ];
    return [`${type} ${name} = ${number}${inBrackets(options)};`];
  }

  #isGroup({ type }: wkt.FieldDescriptorProto): boolean {
    return type === FieldType.GROUP && this.#syntax === 'proto2';
  }

  #label(field: wkt.FieldDescriptorProto): string {
    if (field.label === Label.REPEATED) return 'repeated ';
    if (this.#syntax !== 'proto2' || isInOneof(field)) return field.proto3Optional ? 'optional ' : '';
    return field.label === Label.REQUIRED ? 'required ' : 'optional ';
  }

  #extension(field: wkt.FieldDescriptorProto, siblings: Siblings): string[] {
    return block(`extend ${field.extendee}`, this.#field(field, siblings));
  }

  #enum(type: wkt.EnumDescriptorProto): string[] {
    return block(`enum ${type.name}`, [
      ...this.#statements(wkt.EnumOptionsSchema, type.options),
      ...this.#reserved(type, 0),
      ...type.value.map(
        ({ name, number, options }) =>
          `${name} = ${number}${inBrackets(printOptions(wkt.EnumValueOptionsSchema, options, this.#registry))};`,
      ),
    ]);
  }

  #service(service: wkt.ServiceDescriptorProto): string[] {
    const methods = service.method.flatMap((method) => {
      const request = (method.clientStreaming ? 'stream ' : '') + method.inputType;
      const response = (method.serverStreaming ? 'stream ' : '') + method.outputType;
      return block(
        `rpc ${method.name}(${request}) returns (${response})`,
        this.#statements(wkt.MethodOptionsSchema, method.options),
      );
    });
    return block(`service ${service.name}`, [
      ...this.#statements(wkt.ServiceOptionsSchema, service.options),
      ...methods,
    ]);
  }

  #reserved(
    { reservedRange, reservedName }: wkt.DescriptorProto | wkt.EnumDescriptorProto,
    beyond: number,
  ): string[] {
    const quote = this.#syntax === 'editions' ? '' : '"';
    return [
      ...reservedRange.map((range) => `reserved ${printRange(range, beyond)};`),
      ...reservedName.map((name) => `reserved ${quote}${name}${quote};`),
    ];
  }

  #statements(schema: DescMessage, options: Message | undefined): string[] {
    return printOptions(schema, options, this.#registry).map((option) => `option ${option};`);
  }
}

function siblingsOf(messages: readonly wkt.DescriptorProto[], scope: string): Siblings {
  return new Map(messages.map((message) => [`.${joinName(scope, message.name)}`, message]));
}

function isInOneof(field: wkt.FieldDescriptorProto): boolean {
  return Object.hasOwn(field, 'oneofIndex') && !field.proto3Optional;
}

function printType({ type, typeName }: wkt.FieldDescriptorProto): string {
  return typeName || FieldType[type].toLowerCase();
}

/** A descriptor holds the default of a string as it is, and that of bytes with escapes. */
function printDefault({ type, defaultValue }: wkt.FieldDescriptorProto): string {
  if (type === FieldType.STRING) return `"${escapeLiteral(defaultValue)}"`;
  return type === FieldType.BYTES ? `"${defaultValue}"` : defaultValue;
}

function printRange(
  { start, end }: { readonly start: number; readonly end: number },
  beyond: number,
): string {
  const last = end - beyond;
  if (last === start) return String(start);
  return `${start} to ${beyond === 1 && last >= FIELD_NUMBER_MAX ? 'max' : last}`;
}

function inBrackets(options: readonly string[]): string {
  return options.length === 0 ? '' : ` [${options.join(', ')}]`;
}

function block(head: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [`${head} {}`] : [`${head} {`, ...lines.map((line) => `  ${line}`), '}'];
}
