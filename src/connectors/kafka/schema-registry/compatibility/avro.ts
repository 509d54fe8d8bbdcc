import type { AvroNode } from '../../../kit/schemas/avro-node.ts';
import { PairOutcomes, type Comparison, type Problem } from './problems.ts';

/** For each primitive type, the other types that it can read. */
const PROMOTIONS: Readonly<Record<string, readonly string[]>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  string: ['bytes'],
  bytes: ['string'],
};
const SYMBOLS_SHOWN_MAX = 10;

/** Avro's schema resolution as its Java library checks it. Unlike Pub/Sub's check, it compares names without their namespaces. */
export function avroProblems(reader: AvroNode, writer: AvroNode, comparison: Comparison): readonly Problem[] {
  return new Resolution(comparison).problems(reader, writer, reader.name ?? 'the top level');
}

class Resolution {
  readonly #comparison: Comparison;
  readonly #records = new PairOutcomes<AvroNode>();

  constructor(comparison: Comparison) {
    this.#comparison = comparison;
  }

  problems(reader: AvroNode, writer: AvroNode, path: string): readonly Problem[] {
    const names = this.#comparison;
    names.budget.spend(1 + reader.aliases.length);
    const problem = (rule: string, text: string): Problem[] => [{ path, rule, text }];
    if (writer.typeName === 'union')
      return writer.types.flatMap((branch) => this.problems(reader, branch, path));
    if (reader.typeName === 'union') return this.#union(reader, writer, path);
    if (reader.typeName !== writer.typeName)
      return PROMOTIONS[reader.typeName]?.includes(writer.typeName) === true
        ? []
        : problem(
            'TYPE_MISMATCH',
            `${names.writer} writes ${labelOf(writer)}, which ${names.reader} cannot read as ${labelOf(reader)}`,
          );
    if (!hasName(reader, writer))
      return problem(
        'NAME_MISMATCH',
        `${names.writer} calls the type ${labelOf(writer)}, and ${names.reader} calls it ${labelOf(reader)} without such an alias`,
      );
    if (reader.size !== writer.size)
      return problem(
        'FIXED_SIZE_MISMATCH',
        `the size is ${writer.size} in ${names.writer} and ${reader.size} in ${names.reader}`,
      );
    if (reader.typeName === 'record')
      return this.#records.of(reader, writer, () => this.#fields(reader, writer, path));
    const [readerItems] = reader.types;
    const [writerItems] = writer.types;
    if (readerItems !== undefined && writerItems !== undefined)
      return this.#records.nested(() => this.problems(readerItems, writerItems, `${path}[]`));
    names.budget.spend(writer.symbols.size);
    const missing = reader.hasDefaultSymbol
      ? []
      : [...writer.symbols].filter((symbol) => !reader.symbols.has(symbol));
    return missing.length === 0
      ? []
      : problem(
          'MISSING_ENUM_SYMBOLS',
          `${names.writer} has the symbols ${missing.slice(0, SYMBOLS_SHOWN_MAX).join(', ')}, but the enum in ${names.reader} has neither them nor a default`,
        );
  }

  #union(reader: AvroNode, writer: AvroNode, path: string): readonly Problem[] {
    const sameName = reader.branches.get(labelOf(writer));
    const problems = sameName === undefined ? undefined : this.problems(sameName, writer, path);
    if (problems?.length === 0) return [];
    if (
      reader.types.some((branch) => branch !== sameName && this.problems(branch, writer, path).length === 0)
    )
      return [];
    const names = this.#comparison;
    return (
      problems ?? [
        {
          path,
          rule: 'MISSING_UNION_BRANCH',
          text: `${names.writer} writes ${labelOf(writer)}, which no branch of the union in ${names.reader} can read`,
        },
      ]
    );
  }

  #fields(reader: AvroNode, writer: AvroNode, outer: string): readonly Problem[] {
    const names = this.#comparison;
    return [...reader.fields].flatMap(([name, { type, aliases, defaultJson }]) => {
      names.budget.spend(2 + aliases.length);
      const path = `${outer}.${name}`;
      const [written, other] = [...new Set([name, ...aliases])].flatMap(
        (one) => writer.fields.get(one) ?? [],
      );
      if (other !== undefined)
        return {
          path,
          rule: 'AMBIGUOUS_ALIAS',
          text: `its name and aliases in ${names.reader} match several fields of ${names.writer}`,
        };
      if (written !== undefined) return this.problems(type, written.type, path);
      return defaultJson === undefined
        ? {
            path,
            rule: 'READER_FIELD_MISSING_DEFAULT_VALUE',
            text: `the field '${name}' is missing in ${names.writer} and has no default value in ${names.reader}`,
          }
        : [];
    });
  }
}

function labelOf({ name, typeName }: AvroNode): string {
  return name ?? typeName;
}

function hasName(reader: AvroNode, { name = '' }: AvroNode): boolean {
  return shortName(reader.name ?? '') === shortName(name) || reader.aliases.includes(name);
}

function shortName(fullName: string): string {
  return fullName.slice(fullName.lastIndexOf('.') + 1);
}
