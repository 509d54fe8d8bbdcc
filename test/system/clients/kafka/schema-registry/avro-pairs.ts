import fc from 'fast-check';

const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'];
const DECISIONS = 200;

/** Builds a schema from a list of random decisions. Two lists that differ in a few places give related schemas. */
class Builder {
  readonly #decisions: readonly number[];
  readonly #defined: string[] = [];

  constructor(decisions: readonly number[]) {
    this.#decisions = decisions;
  }

  /** A decision depends on its place in the schema, so a changed one leaves the rest of the schema as it was. */
  #pick<T>(place: string, options: readonly T[]): T {
    let hash = 7;
    for (const character of place) hash = (hash * 31 + character.charCodeAt(0)) % 1_000_003;
    return options[this.#decisions[hash % DECISIONS]! % options.length]!;
  }

  type(
    place: string,
    kinds = [
      'primitive',
      'primitive',
      'logical',
      'name',
      'enum',
      'fixed',
      'record',
      'array',
      'map',
      'union',
      'union',
    ],
  ): unknown {
    const kind = this.#pick(`${place} kind`, place.length > 4 ? kinds.slice(0, 6) : kinds);
    switch (kind) {
      case 'record':
        return this.record(place);
      case 'enum': {
        const symbols = [
          'A',
          ...['B', 'C'].filter((symbol) => this.#pick(`${place} ${symbol}`, [true, false])),
        ];
        return {
          ...this.#named(kind, place),
          symbols,
          default: this.#pick(`${place} default`, [undefined, undefined, 'A']),
        };
      }
      case 'fixed':
        return { ...this.#named(kind, place), size: this.#pick(`${place} size`, [4, 4, 8]) };
      case 'array':
        return { type: kind, items: this.type(`${place}i`) };
      case 'map':
        return { type: kind, values: this.type(`${place}i`) };
      case 'union':
        return this.#union(
          place,
          kinds.filter((one) => one !== 'union'),
        );
      case 'name':
        return this.#pick(`${place} name`, this.#defined.length > 0 ? this.#defined : PRIMITIVES);
      case 'logical':
        return this.#pick(`${place} logical`, [
          { type: 'int', logicalType: 'date' },
          { type: 'long', logicalType: 'timestamp-millis' },
          { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 },
          { type: 'bytes', logicalType: 'decimal', precision: 10, scale: 3 },
        ]);
      default:
        return this.#pick(`${place} primitive`, PRIMITIVES);
    }
  }

  record(place: string): object {
    const head = this.#named('record', place);
    const fields = ['a', 'b', 'c']
      .filter((name) => this.#pick(`${place}${name} present`, [true, true, false]))
      .map((name) => ({
        name: this.#pick(`${place}${name} renamed`, [name, name, name, `${name}2`]),
        aliases: this.#pick(`${place}${name} alias`, [
          undefined,
          undefined,
          undefined,
          [name],
          [`${name}2`],
          ['a'],
        ]),
        type: this.type(place + name),
        default: this.#pick(`${place}${name} default`, [undefined, null]),
      }));
    // The Java library fails on a field that has its own name as an alias.
    return {
      ...head,
      fields: fields.map((field) => ({
        ...field,
        aliases: field.aliases?.filter((alias) => alias !== field.name),
      })),
    };
  }

  #union(place: string, kinds: string[]): unknown[] {
    const branches = ['x', 'y', 'z']
      .filter((name) => this.#pick(`${place}${name} present`, [true, true, false]))
      .map((name) => this.type(place + name, kinds));
    // A few duplicates stay, to compare the refusals too. Polymq refuses a union without branches, which Java accepts.
    return branches.length === 0 ? ['null'] : [...new Set(branches)];
  }

  #named(type: string, place: string): object {
    const name = this.#pick(`${place} name`, [`T${place}`, `T${place}`, `U${place}`]);
    const namespace = this.#pick(`${place} namespace`, ['n', 'n', 'm']);
    this.#defined.push(`${namespace}.${name}`);
    return {
      type,
      name,
      namespace,
      aliases: this.#pick(`${place} aliases`, [undefined, [`T${place}`], [`n.U${place}`]]),
    };
  }
}

/** The texts of two different schemas, of which the second has a few other decisions. */
export const avroPairs: fc.Arbitrary<readonly string[]> = fc
  .tuple(
    fc.array(fc.noBias(fc.nat(10_000)), { minLength: DECISIONS, maxLength: DECISIONS }),
    fc.array(fc.noBias(fc.nat(DECISIONS - 1)), { minLength: 3, maxLength: 20 }),
  )
  .map(([decisions, changed]) => [
    decisions,
    decisions.map((value, index) => (changed.includes(index) ? value + 1 + index : value)),
  ])
  .map((both) => both.map((decisions) => JSON.stringify(new Builder(decisions).record(''))))
  .filter(([one, other]) => one !== other);
