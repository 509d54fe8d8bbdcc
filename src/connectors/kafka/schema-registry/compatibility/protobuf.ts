import {
  ScalarType,
  type DescField,
  type DescFile,
  type DescMessage,
  type DescOneof,
} from '@bufbuild/protobuf';
import { nestedTypes } from '@bufbuild/protobuf/reflect';
import { FeatureSet_FieldPresence, FieldDescriptorProto_Label } from '@bufbuild/protobuf/wkt';
import type { Comparison, Problem } from './problems.ts';

/** The types that have one encoding, so that each can read the others. */
const INTERCHANGEABLE = [
  ['int32', 'int64', 'uint32', 'uint64', 'bool', 'enum'],
  ['sint32', 'sint64'],
  ['string', 'bytes'],
  ['fixed32', 'sfixed32'],
  ['fixed64', 'sfixed64'],
];

/** Compares messages by their names, and fields by their numbers. Imported messages are compared where a field uses them. */
export function protobufProblems(
  reader: DescFile,
  writer: DescFile,
  comparison: Comparison,
): readonly Problem[] {
  const [readerPackage, writerPackage] = [reader, writer].map(({ proto }) => proto.package);
  if (readerPackage !== writerPackage) {
    const text = `the package is '${writerPackage ?? ''}' in ${comparison.writer} and '${readerPackage ?? ''}' in ${comparison.reader}`;
    return [{ path: 'the package', rule: 'PACKAGE_CHANGED', text }];
  }
  const problems: Problem[] = [];
  const readable = new Map(messagesOf(reader).map((message) => [message.typeName, message]));
  const pairs: (readonly [DescMessage, DescMessage])[] = [];
  for (const written of messagesOf(writer)) {
    const read = readable.get(written.typeName);
    if (read !== undefined) pairs.push([written, read]);
    else
      problems.push({
        path: written.typeName,
        rule: 'MESSAGE_REMOVED',
        text: `${comparison.writer} has this message, and ${comparison.reader} does not`,
      });
  }
  const compared = new Set<string>();
  // The loop also visits the pairs that it adds.
  for (const [written, read] of pairs) {
    const key = `${written.typeName} ${read.typeName}`;
    if (compared.has(key)) continue;
    compared.add(key);
    comparison.budget.spend(1 + written.fields.length + read.fields.length);
    const fields = new FieldComparison(read, written, comparison);
    problems.push(...fields.problems());
    pairs.push(...fields.messagePairs());
  }
  return problems;
}

function messagesOf(file: DescFile): DescMessage[] {
  return [...nestedTypes(file)].filter((type) => type.kind === 'message');
}

class FieldComparison {
  readonly #reader: DescMessage;
  readonly #names: Comparison;
  readonly #read: ReadonlyMap<number, DescField>;
  readonly #written: ReadonlyMap<number, DescField>;
  /** The writer's oneofs of which the reader has the name or a member. Only the others may lose their members. */
  readonly #keptOneofs: ReadonlySet<DescOneof>;

  constructor(reader: DescMessage, writer: DescMessage, names: Comparison) {
    this.#reader = reader;
    this.#names = names;
    this.#read = new Map(reader.fields.map((field) => [field.number, field]));
    this.#written = new Map(writer.fields.map((field) => [field.number, field]));
    const readOneofs = new Set(reader.oneofs.map(({ name }) => name));
    this.#keptOneofs = new Set(
      writer.oneofs.filter(
        ({ name, fields }) => readOneofs.has(name) || fields.some(({ number }) => this.#read.has(number)),
      ),
    );
  }

  *problems(): Iterable<Problem> {
    const { reader, writer } = this.#names;
    for (const [number, written] of this.#written) {
      const read = this.#read.get(number);
      if (read !== undefined) yield* this.#changes(read, written);
      else if (written.oneof !== undefined && this.#keptOneofs.has(written.oneof))
        yield problemAt(
          written,
          'ONEOF_FIELD_REMOVED',
          `it is a member of the oneof '${written.oneof.name}' in ${writer}, and missing in ${reader}`,
        );
      else if (isRequired(written))
        yield problemAt(
          written,
          'REQUIRED_FIELD_REMOVED',
          `it is required in ${writer} and missing in ${reader}`,
        );
    }
    for (const [number, read] of this.#read)
      if (isRequired(read) && !this.#written.has(number))
        yield problemAt(read, 'REQUIRED_FIELD_ADDED', `it is required in ${reader} and missing in ${writer}`);
    for (const oneof of this.#reader.oneofs) yield* this.#moves(oneof);
  }

  /** The writer's and the reader's type of each field that has the same message type in both. */
  *messagePairs(): Iterable<readonly [DescMessage, DescMessage]> {
    for (const [number, { message }] of this.#written) {
      const other = this.#read.get(number)?.message;
      if (message !== undefined && other !== undefined && localName(other) === localName(message))
        yield [message, other];
    }
  }

  *#changes(read: DescField, written: DescField): Iterable<Problem> {
    const { reader, writer } = this.#names;
    const [readTypes, writtenTypes] = [typesOf(read), typesOf(written)];
    if (readTypes.map(encodingOf).join() !== writtenTypes.map(encodingOf).join()) {
      const rule =
        read.scalar !== undefined && written.scalar !== undefined
          ? 'FIELD_SCALAR_KIND_CHANGED'
          : 'FIELD_KIND_CHANGED';
      const isNamed =
        read.fieldKind !== 'map' &&
        written.fieldKind !== 'map' &&
        read.message !== undefined &&
        written.message !== undefined;
      yield problemAt(
        read,
        isNamed ? 'FIELD_NAMED_TYPE_CHANGED' : rule,
        `its type is ${printTypes(writtenTypes)} in ${writer} and ${printTypes(readTypes)} in ${reader}`,
      );
      return;
    }
    const isNumber =
      read.fieldKind !== 'map' && read.message === undefined && encodingOf(readTypes[0] ?? '') !== 'string';
    const [readLabel, writtenLabel] = [labelOf(read), labelOf(written)];
    if (isNumber && readLabel !== undefined && writtenLabel !== undefined && readLabel !== writtenLabel)
      yield problemAt(
        read,
        'FIELD_NUMERIC_LABEL_CHANGED',
        `it is ${writtenLabel} in ${writer} and ${readLabel} in ${reader}`,
      );
  }

  /** A oneof keeps only one of its fields, so it must not join fields that the writer can set together. */
  *#moves(oneof: DescOneof): Iterable<Problem> {
    const { reader, writer } = this.#names;
    const members = oneof.fields.flatMap(({ number }) => this.#written.get(number) ?? []);
    const origins = [...new Map(members.map((field) => [field.oneof ?? field, field])).values()];
    const moved = origins.findLast((field) => field.oneof?.name !== oneof.name);
    if (origins.length < 2 || moved === undefined) return;
    const text = `${writer} can set the fields ${origins.map(({ name }) => name).join(', ')} together, but they are in the oneof '${oneof.name}' in ${reader}`;
    yield origins.filter((field) => field.oneof === undefined).length > 1
      ? { path: `${this.#reader.typeName}.${oneof.name}`, rule: 'MULTIPLE_FIELDS_MOVED_TO_ONEOF', text }
      : problemAt(moved, 'FIELD_MOVED_TO_EXISTING_ONEOF', text);
  }
}

/** The name within its package, with a leading dot. An imported message may move to another package. */
function localName({ parent, name }: DescMessage): string {
  return `${parent === undefined ? '' : localName(parent)}.${name}`;
}

function problemAt({ parent, name, number }: DescField, rule: string, text: string): Problem {
  return { path: `${parent.typeName}.${name} (field ${number})`, rule, text };
}

function isRequired({ presence }: DescField): boolean {
  return presence === FeatureSet_FieldPresence.LEGACY_REQUIRED;
}

/** The label as it is written. Undefined for a field without one. */
function labelOf(field: DescField): string | undefined {
  const { label, proto3Optional } = field.proto;
  const isImplicit = field.oneof !== undefined || !['', 'proto2'].includes(field.parent.file.proto.syntax);
  return label === FieldDescriptorProto_Label.OPTIONAL && isImplicit && !proto3Optional
    ? undefined
    : FieldDescriptorProto_Label[label].toLowerCase();
}

/** The field's type, or the key's and the value's type of a map. A message's name begins with a dot. */
function typesOf(field: DescField): readonly string[] {
  const scalarName = (type: ScalarType): string => ScalarType[type].toLowerCase();
  const named = field.message === undefined ? 'enum' : localName(field.message);
  const value = field.scalar === undefined ? named : scalarName(field.scalar);
  return field.fieldKind === 'map' ? [scalarName(field.mapKey), value] : [value];
}

function encodingOf(type: string): string {
  return INTERCHANGEABLE.find((types) => types.includes(type))?.[0] ?? type;
}

function printTypes(types: readonly string[]): string {
  return types.length === 1 ? types.join() : `map<${types.join(', ')}>`;
}
