import type { StepBudget } from '../../../base/step-budget.ts';
import type { AvroNode } from '../../kit/schemas/avro-node.ts';

/** For each primitive type, the other types that it can read. */
const PROMOTIONS: Readonly<Record<string, readonly string[]>> = {
  long: ['int'],
  float: ['int', 'long'],
  double: ['int', 'long', 'float'],
  string: ['bytes'],
  bytes: ['string'],
};
/** Steps to compare one pair of types. */
const PAIR_STEPS = 4;

/** Why `reader` cannot read every value of `writer` under Avro's schema resolution, or undefined if it can. */
export function resolutionProblem(
  reader: AvroNode,
  writer: AvroNode,
  budget: StepBudget,
): string | undefined {
  return new Resolution(budget).problem(reader, writer);
}

class Resolution {
  readonly #budget: StepBudget;
  /** Outcomes by pair of record names. A pair that is still being compared counts as compatible, which ends recursion. */
  readonly #records = new Map<string, string | undefined>();

  constructor(budget: StepBudget) {
    this.#budget = budget;
  }

  problem(reader: AvroNode, writer: AvroNode): string | undefined {
    this.#budget.spend(PAIR_STEPS + reader.aliases.length);
    if (writer.typeName === 'union') {
      for (const branch of writer.types) {
        const problem = this.problem(reader, branch);
        if (problem !== undefined) return problem;
      }
      return undefined;
    }
    if (reader.typeName === 'record' && writer.typeName === 'record' && hasName(reader, writer)) {
      const key = `${String(reader.name)} ${String(writer.name)}`;
      if (!this.#records.has(key)) this.#records.set(key, undefined).set(key, this.#fields(reader, writer));
      return this.#records.get(key);
    }
    if (reader.typeName === writer.typeName && reader.types.length > 0) {
      return this.problem(reader.types[0] as AvroNode, writer.types[0] as AvroNode);
    }
    return this.#reads(reader, writer)
      ? undefined
      : `cannot read ${writer.name ?? writer.typeName} as ${reader.name ?? reader.typeName}`;
  }

  #reads(reader: AvroNode, writer: AvroNode): boolean {
    if (reader.typeName === 'union') {
      const sameName = reader.branches.get(writer.name ?? writer.typeName);
      if (sameName !== undefined && this.problem(sameName, writer) === undefined) return true;
      return reader.types.some((branch) => branch !== sameName && this.problem(branch, writer) === undefined);
    }
    if (reader.typeName !== writer.typeName)
      return PROMOTIONS[reader.typeName]?.includes(writer.typeName) === true;
    if (!hasName(reader, writer) || reader.size !== writer.size) return false;
    this.#budget.spend(writer.symbols.size);
    return reader.hasDefaultSymbol || [...writer.symbols].every((symbol) => reader.symbols.has(symbol));
  }

  #fields(reader: AvroNode, writer: AvroNode): string | undefined {
    for (const [name, { type, aliases, defaultJson }] of reader.fields) {
      this.#budget.spend(PAIR_STEPS + aliases.length);
      const [written, other] = [...new Set([name, ...aliases])].flatMap(
        (one) => writer.fields.get(one) ?? [],
      );
      const place = `field ${String(reader.name)}.${name}`;
      if (other !== undefined) return `the aliases of ${place} match several fields`;
      if (written === undefined && defaultJson === undefined)
        return `${place} is in only one revision and has no default`;
      const problem = written === undefined ? undefined : this.problem(type, written.type);
      if (problem !== undefined) return problem;
    }
    return undefined;
  }
}

function hasName(reader: AvroNode, { name }: AvroNode): boolean {
  return reader.name === name || reader.aliases.includes(name ?? '');
}
