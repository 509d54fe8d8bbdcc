import { checkNesting, type ExpansionBudget } from '../../../input/files/expansion.ts';
import { NotKnown, notKnown, orUnknown } from '../../../connectors/kit/not-known.ts';
import type { TerraformBlock, TerraformResource } from '../../../connectors/kit/terraform.ts';
import { parametersIn, UnknownJson } from './unknowns.ts';
import {
  EvaluationError,
  isList,
  known,
  listOf,
  mapOf,
  convertToString,
  sortedEntries,
  toPlain,
  type Value,
} from './values.ts';

/** The arguments of a block, from a configuration or from Terraform's JSON output. */
export interface Arguments {
  /** The key of a nested block that has one, as in `device "a" {}`. */
  readonly label?: string | undefined;
  /** The file and the line of an argument or of the block, followed by a colon and a space. Empty if there are no lines. */
  prefixOf(name?: string): string;
  /** The arguments that were written. */
  names(): Iterable<string>;
  /** Null if it is absent. Nested blocks are a list of maps. */
  get(name: string): Value;
  /** The nested blocks, if they have their own lines. */
  blocks?(name: string): readonly Arguments[] | undefined;
}

/** An instance of a resource or a data source. */
export interface Instance {
  readonly type: string;
  readonly address: string;
  readonly arguments: Arguments;
  provider(): Arguments;
}

export interface Reporting {
  readonly budget: ExpansionBudget;
  /** The parameters without a value that imported arguments need. */
  readonly missing: Set<string>;
  note(line: string): void;
}

/** Notes the variables that a skipped block would need next. Other unknown values are left out, because most arguments are never read. */
export function noteMissingVariables(given: Arguments, { budget, missing }: Reporting): void {
  const values = Array.from(given.names(), (name) => given.get(name));
  for (const name of parametersIn(values, budget)) if (!name.includes('.')) missing.add(name);
}

const FILTER = /filter|pattern/i;

export function argumentsOf(value: Value, prefix = ''): Arguments {
  const map = mapOf(value);
  return { prefixOf: () => prefix, names: () => map.keys(), get: (name) => map.get(name) ?? null };
}

/** Gives a connector the arguments of a block, and lists those that it leaves out. */
class BlockReader implements TerraformBlock {
  readonly #address: string;
  readonly #arguments: Arguments;
  readonly #reporting: Reporting;
  readonly #read = new Set<string>();
  readonly #nested: BlockReader[] = [];

  constructor(address: string, given: Arguments, reporting: Reporting) {
    this.#address = address;
    this.#arguments = given;
    this.#reporting = reporting;
  }

  get place(): string {
    return this.#arguments.prefixOf() + this.#address;
  }

  value(name: string): unknown {
    return this.#use(name, (value) => toPlain(value, this.#reporting.budget) ?? undefined);
  }

  text(name: string): string | undefined {
    return this.#use(name, (value) => (value === null || value === '' ? undefined : convertToString(value)));
  }

  required(name: string): string {
    return this.text(name) ?? notKnown(`it has no ${name}`);
  }

  optional(name: string): unknown {
    return this.attempt(name, () => this.value(name));
  }

  optionalMembers(name: string): unknown {
    const { budget } = this.#reporting;
    const knownPart = (path: string, value: Value, depth: number): unknown => {
      checkNesting(depth);
      if (!(value instanceof Map))
        return this.attempt(path, () => this.#use(name, () => toPlain(value, budget)));
      const members = sortedEntries(value).map(
        ([key, one]) => [key, knownPart(`${path}.${key}`, one, depth + 1)] as const,
      );
      budget.spend(members.length);
      return Object.fromEntries(members.filter(([, member]) => member !== undefined));
    };
    const given = orUnknown(() => this.#arguments.get(name));
    if (!(given instanceof UnknownJson)) return this.optional(name);
    this.#read.add(name);
    return knownPart(name, given.members, 0);
  }

  texts(name: string): Record<string, string> {
    const items = this.attempt(name, () =>
      // Terraform 0.11 wrote a map as a block, which is a list of maps here.
      this.#use(name, (value) =>
        value === null ? [] : (isList(value) ? listOf(value) : [value]).flatMap((one) => [...mapOf(one)]),
      ),
    );
    return Object.fromEntries(
      (items ?? []).flatMap(([key, item]) => {
        const text =
          item === null
            ? undefined
            : this.attempt(`${name}.${key}`, () => this.#use(name, () => convertToString(item)));
        return text === undefined ? [] : [[key, text]];
      }),
    );
  }

  blocks(name: string): readonly TerraformBlock[] {
    const all = this.#use(name, (value) => {
      const items = known(value) === null ? [] : isList(value) ? listOf(value) : [value];
      return (
        this.#arguments.blocks?.(name) ??
        items.map((item) => argumentsOf(item, this.#arguments.prefixOf(name)))
      );
    });
    return all.map((one) => {
      const block = new BlockReader(`${this.#address}.${name}`, one, this.#reporting);
      this.#nested.push(block);
      return block;
    });
  }

  attempt<T>(name: string, read: () => T): T | undefined {
    const nestedBefore = this.#nested.length;
    try {
      return read();
    } catch (error) {
      if (!(error instanceof NotKnown)) throw error;
      this.#nested.length = nestedBefore;
      this.#note(name, error.message.replace(`${name.split('.')[0]}: `, ''));
      return undefined;
    }
  }

  skip(name: string, reason: string): void {
    this.#read.add(name);
    if (this.#has(name)) this.#note(name, reason);
  }

  skipRest(withoutEffect?: RegExp): void {
    for (const name of this.#arguments.names()) {
      if (this.#read.has(name) || withoutEffect?.test(name) === true || !this.#has(name)) continue;
      if (FILTER.test(name))
        notKnown(`${name} cannot be imported, and without it the wrong messages would be delivered`);
      this.skip(name, 'Polymq has no such setting');
    }
    for (const block of this.#nested) block.skipRest(withoutEffect);
  }

  #has(name: string): boolean {
    const value = this.#arguments.get(name);
    const isEmpty = isList(value) ? listOf(value).length === 0 : value instanceof Map && value.size === 0;
    return !isEmpty && value !== null && value !== '' && value !== false && value !== 0;
  }

  #use<T>(name: string, convert: (value: Value) => T): T {
    this.#read.add(name);
    try {
      return convert(this.#arguments.get(name));
    } catch (error) {
      if (error instanceof NotKnown)
        for (const parameter of error.parameters) this.#reporting.missing.add(parameter);
      if (error instanceof NotKnown || error instanceof EvaluationError)
        notKnown(`${name}: ${error.message}`, error instanceof NotKnown ? error.parameters : []);
      throw error;
    }
  }

  #note(name: string, reason: string): void {
    this.#reporting.note(
      `${this.#arguments.prefixOf(name.split('.')[0])}${this.#address}.${name}: skipped: ${reason}`,
    );
  }
}

export class ResourceReader extends BlockReader implements TerraformResource {
  readonly type: string;
  readonly label: string;
  readonly #provider: () => TerraformBlock;

  constructor(instance: Instance, reporting: Reporting) {
    const { type, address } = instance;
    super(address, instance.arguments, reporting);
    this.type = type;
    this.label = (
      address
        .replace(`${type}.`, '')
        .replace(/(^|\.)module\./g, '.')
        .match(/[\w-]+/g) ?? []
    ).join('-');
    this.#provider = () => new BlockReader('provider', instance.provider(), reporting);
  }

  get provider(): TerraformBlock {
    return this.#provider();
  }
}
