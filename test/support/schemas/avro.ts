import { relatedPairs, type Choose } from './decisions.ts';

const PRIMITIVES = ['null', 'boolean', 'int', 'long', 'float', 'double', 'bytes', 'string'];

class Builder {
  readonly #pick: Choose;
  readonly #defined: string[] = [];

  constructor(pick: Choose) {
    this.#pick = pick;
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
    // A few duplicates stay, to compare the refusals too.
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

export const avroPairs = relatedPairs((pick) => JSON.stringify(new Builder(pick).record('')));

/** Pairs for which avsc can make and resolve records: with one namespace, with defaults that fit, and without recursion or aliases. */
export const plainAvroPairs = relatedPairs((pick) => {
  const plain: Choose = (place, options) =>
    / (namespace|alias|aliases)$/.test(place)
      ? options[0]!
      : pick(
          place,
          options.filter((one) => one !== 'name'),
        );
  return JSON.stringify(new Builder(plain).record(''), (_key, value) =>
    value?.default === null ? { ...value, type: [...new Set(['null', value.type].flat())] } : value,
  );
});

const DEFAULTS = [
  null,
  true,
  1,
  1.5,
  2 ** 31,
  2 ** 70,
  '',
  'A',
  '1.5',
  'NaN',
  [],
  [1],
  [null],
  {},
  { a: 1 },
  { a: 'A' },
];
const LATER = { type: 'fixed', name: 'Later', size: 1 };
const ODD_TYPES = [
  [],
  [['int']],
  'Later',
  'Missing',
  LATER,
  { ...LATER, size: 2 },
  ...[0, -1, '1'].map((size) => ({ type: 'fixed', name: 'F', size })),
  ...[[], ['A', 'A'], ['a-b'], ['1']].map((symbols) => ({ type: 'enum', name: 'E', symbols })),
  { type: 'enum', name: 'E', symbols: ['A'], default: 'B' },
  { type: 'error', name: 'Failure', fields: [] },
  { type: 'string', logicalType: 'decimal' },
  { type: { type: 'int' } },
];

/** Schemas with unusual names, types and defaults, many of them invalid. */
export const oddAvroSchemas = relatedPairs((pick) => {
  const rarely = (place: string, usual: unknown, others: readonly unknown[]): unknown =>
    pick(`${place} odd`, [usual, usual, usual, usual, usual, pick(place, others)]);
  const field = {
    name: rarely('field', 'a', ['a-b', '1a', 'größe', 'a b', 'a.b', 'last']),
    type: rarely('type', new Builder(pick).type('abc'), ODD_TYPES),
    default: pick('has default', [undefined, pick('default', DEFAULTS)]),
    order: rarely('order', undefined, ['ignore', 'DESCENDING', 'up']),
    aliases: rarely('field aliases', undefined, [['b-c'], []]),
  };
  const schema = {
    type: 'record',
    name: rarely('name', 'R', ['a-b.R', 'R-1', 'x.R', 'record']),
    namespace: rarely('namespace', 'n', ['shop-db.orders', 'v1.2', '', null]),
    aliases: rarely('aliases', undefined, [['old-db.R'], ['Q']]),
    doc: 'See http://localhost/*',
    fields: [field, { name: 'last', type: LATER }],
  };
  return pick('comment', ['', '', '/* A "licence */ ']) + JSON.stringify(schema);
}).map(([text]) => text);
