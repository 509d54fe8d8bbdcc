import { describe, expect, it } from 'vitest';
import type { ChannelName } from '../../../core/channel-name.ts';
import { type FieldTable, type FieldValue, EMPTY_TABLE, stringField } from '../wire/field-table.ts';
import type { Binding, ExchangeType } from '../model/types.ts';
import { Vhost } from './vhost.ts';

const BINDINGS = 100_000;
const LOOKUPS = 2_000;
/**
 * The maximum number of binding accesses in one lookup or removal: a few for each binding that it
 * concerns.
 */
const ACCESSES_MAX = 12;

/** The number of binding accesses so far. */
let accesses = 0;

/** A binding that counts accesses. */
class CountedBinding implements Binding {
  readonly source = 'x';
  readonly durable = false;
  readonly #of: Pick<Binding, 'destination' | 'routingKey' | 'arguments'>;

  constructor(of: Pick<Binding, 'destination' | 'routingKey' | 'arguments'>) {
    this.#of = of;
  }

  get destination(): Binding['destination'] {
    accesses++;
    return this.#of.destination;
  }

  get routingKey(): string {
    accesses++;
    return this.#of.routingKey;
  }

  get arguments(): FieldTable {
    accesses++;
    return this.#of.arguments;
  }
}

function vhostWith(type: ExchangeType): Vhost {
  const vhost = new Vhost('/');
  vhost.putExchange({
    name: 'x',
    type,
    durable: false,
    autoDelete: false,
    internal: false,
    arguments: EMPTY_TABLE,
  });
  for (let i = 0; i < 100; i++) {
    vhost.putQueue({
      name: `q${String(i)}`,
      channel: `amqp.default.q${String(i)}` as ChannelName,
      durable: false,
      exclusiveTo: undefined,
      autoDelete: false,
      arguments: EMPTY_TABLE,
    });
  }
  return vhost;
}

function bindingOf(i: number, routingKey: string, args: FieldTable = EMPTY_TABLE): Binding {
  const destination = { kind: 'queue', name: `q${String(i % 100)}` } as const;
  return new CountedBinding({ destination, routingKey, arguments: args });
}

const headersOf = (i: number): FieldTable =>
  new Map<string, FieldValue>([
    ['kind', stringField('order')],
    ['customer', { tag: 'I', value: i }],
  ]);

const KINDS: readonly {
  readonly type: ExchangeType;
  readonly bind: (i: number) => Binding;
  readonly key: (i: number) => string;
  readonly headers: (i: number) => FieldTable;
}[] = [
  {
    type: 'direct',
    bind: (i) => bindingOf(i, `key.${String(i)}`),
    key: (i) => `key.${String(i)}`,
    headers: () => EMPTY_TABLE,
  },
  {
    type: 'topic',
    bind: (i) => bindingOf(i, i % 2 === 0 ? `eu.${String(i)}.*.#` : `*.${String(i)}.created`),
    key: (i) => `eu.${String(i)}.created`,
    headers: () => EMPTY_TABLE,
  },
  { type: 'headers', bind: (i) => bindingOf(i, '', headersOf(i)), key: () => '', headers: headersOf },
];

describe(`${String(BINDINGS)} bindings of one exchange`, () => {
  for (const { type, bind, key, headers } of KINDS) {
    it(`${type}: routing visits only the bindings that match`, () => {
      const vhost = vhostWith(type);
      const exchange = vhost.exchanges.get('x');
      const bindings = Array.from({ length: BINDINGS }, (_, i) => bind(i));
      for (const binding of bindings) vhost.putBinding(binding);
      const lookUp = (i: number): readonly string[] =>
        vhost.route(exchange, [key(i)], () => ({ headers: headers(i) })).map((queue) => queue.name);
      expect(lookUp(77)).toEqual(['q77']);
      let most = 0;
      for (let i = 0; i < LOOKUPS; i++) {
        const before = accesses;
        expect(lookUp((i * 7919) % BINDINGS)).toHaveLength(1);
        most = Math.max(most, accesses - before);
      }
      expect(most).toBeLessThanOrEqual(ACCESSES_MAX);
      // Removing them is just as cheap.
      most = 0;
      for (const binding of vhost.bindingsTo({ kind: 'queue', name: 'q77' })) {
        const before = accesses;
        vhost.removeBinding(binding);
        most = Math.max(most, accesses - before);
      }
      expect(most).toBeLessThanOrEqual(ACCESSES_MAX);
      expect(lookUp(77)).toEqual([]);
      expect(vhost.bindingsFrom('x').size).toBe(BINDINGS - BINDINGS / 100);
    });
  }
});

describe('the alternate exchange of `inner`', () => {
  it.each([
    ['its queue was reached before', ['x q0', 'x inner', 'inner q0'], ['q0']],
    ['its exchange was visited before', ['x next', 'x inner', 'inner next', 'next q0'], ['q0']],
    ['it is only part of a cycle', ['x inner', 'inner x'], ['q1']],
    ['it has no binding', ['x q0', 'x inner'], ['q0', 'q1']],
    ['its binding leads to no queue', ['x next', 'x inner', 'inner next'], ['q1']],
  ])('gets only what `inner` cannot route: %s', (_case, bindings, queues) => {
    const vhost = vhostWith('fanout');
    const entry = vhost.exchanges.get('x')!;
    for (const name of ['next', 'spare']) vhost.putExchange({ ...entry, name });
    vhost.putExchange({
      ...entry,
      name: 'inner',
      arguments: new Map([['alternate-exchange', stringField('spare')]]),
    });
    for (const ends of [...bindings, 'spare q1']) {
      const [source = '', name = ''] = ends.split(' ');
      const destination = { kind: name.startsWith('q') ? 'queue' : 'exchange', name } as const;
      vhost.putBinding({ source, destination, routingKey: '', arguments: EMPTY_TABLE, durable: false });
    }
    expect(vhost.route(entry, [''], () => ({})).map(({ name }) => name)).toEqual(queues);
  });
});
