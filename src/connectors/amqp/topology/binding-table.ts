import type { Properties } from '../wire/properties.ts';
import { EMPTY_TABLE } from '../wire/field-table.ts';
import { chooseByHash, chooseByModulus, hashedText } from './consistent-hash.ts';
import { HeadersIndex } from './headers-index.ts';
import { sameTable, tableKey } from './headers-match.ts';
import { TopicTrie } from './topic-trie.ts';
import { type Binding, type Exchange, type RoutingType, routingTypeOf } from '../model/types.ts';

/** The bindings of one exchange, indexed for its routing type. */
interface BindingIndex {
  add(binding: Binding): void;
  remove(binding: Binding): void;
  match(exchange: Exchange, key: string, properties: () => Properties): Iterable<Binding>;
}

/** A binding with this argument takes every message, whatever the type of its exchange. Routes use it. */
export const EVERY_MESSAGE = 'x-polymq-every-message';

const NONE: readonly Binding[] = [];

class DirectIndex implements BindingIndex {
  readonly #byKey = new Map<string, Set<Binding>>();

  add(binding: Binding): void {
    const sameKey = this.#byKey.get(binding.routingKey);
    if (sameKey === undefined) this.#byKey.set(binding.routingKey, new Set([binding]));
    else sameKey.add(binding);
  }

  remove(binding: Binding): void {
    const sameKey = this.#byKey.get(binding.routingKey);
    if (sameKey?.delete(binding) === true && sameKey.size === 0) this.#byKey.delete(binding.routingKey);
  }

  match(_exchange: Exchange, key: string): Iterable<Binding> {
    return this.#byKey.get(key) ?? NONE;
  }
}

class FanoutIndex implements BindingIndex {
  protected readonly all = new Set<Binding>();

  add(binding: Binding): void {
    this.all.add(binding);
  }

  remove(binding: Binding): void {
    this.all.delete(binding);
  }

  match(_exchange: Exchange, _key: string, _properties: () => Properties): Iterable<Binding> {
    return this.all;
  }
}

class HashIndex extends FanoutIndex {
  override match(exchange: Exchange, key: string, properties: () => Properties): Iterable<Binding> {
    const chosen = chooseByHash(this.all, hashedText(exchange.arguments, key, properties));
    return chosen === undefined ? NONE : [chosen];
  }
}

class ModulusIndex extends FanoutIndex {
  /** By destination, because the order of binding differs between nodes and after a restart. */
  #sorted: readonly Binding[] | undefined;

  override add(binding: Binding): void {
    super.add(binding);
    this.#sorted = undefined;
  }

  override remove(binding: Binding): void {
    super.remove(binding);
    this.#sorted = undefined;
  }

  override match(_exchange: Exchange, key: string): Iterable<Binding> {
    const nameOf = ({ destination }: Binding): string => `${destination.kind} ${destination.name}`;
    this.#sorted ??= [...this.all].sort(
      (a, b) => Number(nameOf(a) > nameOf(b)) - Number(nameOf(a) < nameOf(b)),
    );
    const chosen = chooseByModulus(this.#sorted, key);
    return chosen === undefined ? NONE : [chosen];
  }
}

class TopicIndex implements BindingIndex {
  readonly #trie = new TopicTrie();

  add(binding: Binding): void {
    this.#trie.add(binding);
  }

  remove(binding: Binding): void {
    this.#trie.remove(binding);
  }

  match(_exchange: Exchange, key: string): Iterable<Binding> {
    return this.#trie.match(key);
  }
}

class HeaderIndex implements BindingIndex {
  readonly #index = new HeadersIndex();

  add(binding: Binding): void {
    this.#index.add(binding);
  }

  remove(binding: Binding): void {
    this.#index.remove(binding);
  }

  match(_exchange: Exchange, _key: string, properties: () => Properties): Iterable<Binding> {
    return this.#index.match(properties().headers ?? EMPTY_TABLE);
  }
}

/** Keeps the bindings that take every message out of the exchange's own index, so that they change no other binding's share. */
class WithEveryMessage implements BindingIndex {
  readonly #index: BindingIndex;
  readonly #every = new Set<Binding>();

  constructor(index: BindingIndex) {
    this.#index = index;
  }

  add(binding: Binding): void {
    if (binding.arguments.has(EVERY_MESSAGE)) this.#every.add(binding);
    else this.#index.add(binding);
  }

  remove(binding: Binding): void {
    if (!this.#every.delete(binding)) this.#index.remove(binding);
  }

  match(exchange: Exchange, key: string, properties: () => Properties): Iterable<Binding> {
    const matched = this.#index.match(exchange, key, properties);
    return this.#every.size === 0 ? matched : [...matched, ...this.#every];
  }
}

const INDEXES: Readonly<Record<RoutingType, () => BindingIndex>> = {
  direct: () => new DirectIndex(),
  fanout: () => new FanoutIndex(),
  topic: () => new TopicIndex(),
  headers: () => new HeaderIndex(),
  'x-consistent-hash': () => new HashIndex(),
  'x-modulus-hash': () => new ModulusIndex(),
};

/** The bindings of one exchange at one moment. It never changes. */
export interface BindingList {
  readonly bindings: readonly Binding[];
  readonly leadsToExchange: boolean;
}

/** The bindings whose source is one exchange. */
export class BindingTable {
  readonly #all = new Set<Binding>();
  /**
   * Keyed by destination, routing key and `tableKey`. Bindings with different arguments can share a
   * key.
   */
  readonly #byIdentity = new Map<string, Binding[]>();
  // Built at the first message, because bindings may be read from the registry before their
  // exchange.
  #index: BindingIndex | undefined;
  #list: BindingList | undefined;

  get all(): ReadonlySet<Binding> {
    return this.#all;
  }

  /** The same object until a binding is added or removed. */
  get list(): BindingList {
    if (this.#list !== undefined) return this.#list;
    const bindings = [...this.#all];
    const leadsToExchange = bindings.some(({ destination }) => destination.kind === 'exchange');
    return (this.#list = { bindings, leadsToExchange });
  }

  add(binding: Binding): void {
    this.#all.add(binding);
    this.#list = undefined;
    const identity = identityOf(binding);
    const alike = this.#byIdentity.get(identity);
    if (alike === undefined) this.#byIdentity.set(identity, [binding]);
    else alike.push(binding);
    this.#index?.add(binding);
  }

  /** The binding with the same ends, key and arguments. */
  find(wanted: Binding): Binding | undefined {
    return this.#byIdentity
      .get(identityOf(wanted))
      ?.find((binding) => sameTable(binding.arguments, wanted.arguments));
  }

  /** Removes one that `find` gave. */
  remove(binding: Binding): void {
    this.#all.delete(binding);
    this.#list = undefined;
    const identity = identityOf(binding);
    const alike = this.#byIdentity.get(identity)?.filter((other) => other !== binding) ?? [];
    if (alike.length === 0) this.#byIdentity.delete(identity);
    else this.#byIdentity.set(identity, alike);
    this.#index?.remove(binding);
  }

  match(exchange: Exchange, key: string, properties: () => Properties): Iterable<Binding> {
    if (this.#index === undefined) {
      this.#index = new WithEveryMessage(INDEXES[routingTypeOf(exchange)]());
      for (const binding of this.#all) this.#index.add(binding);
    }
    return this.#index.match(exchange, key, properties);
  }
}

function identityOf({ destination, routingKey, arguments: table }: Binding): string {
  return `${destination.kind}\0${destination.name}\0${routingKey}\0${tableKey(table)}`;
}
