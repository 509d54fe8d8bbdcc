/** Asks the router where messages can go before there is one, for the map of the topology. */
import type { Binding, Exchange, Queue } from '../model/types.ts';
import { isHashing, routingTypeOf } from '../model/types.ts';
import type { BindingTable } from './binding-table.ts';
import type { Survey, Vhost } from './vhost.ts';

/** A queue with more keys than this counts as getting any key. */
const KEYS_MAX = 100;
/** The answers that are kept for one version of a virtual host, because many queues share a dead-letter exchange. */
const REMEMBERED_MAX = 1_000;

export interface PossibleRoutes {
  readonly bindings: ReadonlySet<Binding>;
  /** The exchanges that can hand a message to their alternate. */
  readonly alternating: ReadonlySet<string>;
  readonly reachesQueue: boolean;
}

interface Taken {
  readonly bindings: Set<Binding>;
  readonly alternating: Set<string>;
  /** Where a survey begins. One without a key adds to this list when a binding tells it the key. */
  readonly starts: { readonly exchange: Exchange; readonly key: string | undefined }[];
}

const remembered = new WeakMap<Vhost, { version: number; readonly routes: Map<string, PossibleRoutes> }>();

/** The routes of the messages that have one of these keys, or any key, and any headers. */
export function possibleRoutes(
  vhost: Vhost,
  exchange: Exchange,
  keys: readonly string[] | undefined,
): PossibleRoutes {
  const known = remembered.getOrInsertComputed(vhost, () => ({ version: vhost.version, routes: new Map() }));
  if (known.version !== vhost.version || known.routes.size >= REMEMBERED_MAX) known.routes.clear();
  known.version = vhost.version;
  return known.routes.getOrInsertComputed(JSON.stringify([exchange.name, keys]), () => {
    const taken: Taken = {
      bindings: new Set(),
      alternating: new Set(),
      starts: (keys ?? [undefined]).map((key) => ({ exchange, key })),
    };
    let reachesQueue = false;
    for (const start of taken.starts)
      if (vhost.survey(start.exchange, start.key ?? '', new KeySurvey(vhost, start.key, taken)))
        reachesQueue = true;
    return { bindings: taken.bindings, alternating: taken.alternating, reachesQueue };
  });
}

/** The keys with which messages can enter a queue. Undefined if a binding takes other keys than its own. */
export function keysInto(vhost: Vhost, { name }: Queue): readonly string[] | undefined {
  const bindings = vhost.bindingsTo({ kind: 'queue', name });
  if (bindings.size > KEYS_MAX) return undefined;
  const keys = Array.from(bindings, (binding) => onlyKeyOf(vhost, binding));
  // The default exchange routes by the queue's name.
  return keys.every((key) => key !== undefined) ? [...new Set([name, ...keys])] : undefined;
}

/** Undefined if the binding takes several keys. */
export function onlyKeyOf(vhost: Vhost, { source, routingKey }: Binding): string | undefined {
  const exchange = vhost.exchanges.get(source);
  const type = exchange && routingTypeOf(exchange);
  const isLiteral = type === 'topic' && !routingKey.split('.').some((word) => word === '*' || word === '#');
  return type === 'direct' || isLiteral ? routingKey : undefined;
}

/** Lets each exchange match the key by itself, and takes all of its bindings where the rest of a message decides. */
class KeySurvey implements Survey {
  readonly #vhost: Vhost;
  readonly #key: string | undefined;
  readonly #taken: Taken;

  constructor(vhost: Vhost, key: string | undefined, taken: Taken) {
    this.#vhost = vhost;
    this.#key = key;
    this.#taken = taken;
  }

  *bindingsOf(exchange: Exchange, table: BindingTable): Iterable<readonly [Binding, isCertain: boolean]> {
    const type = routingTypeOf(exchange);
    const matched = new Set(table.match(exchange, this.#key ?? '', () => ({})));
    const hashesMore = exchange.arguments.has('hash-header') || exchange.arguments.has('hash-property');
    const isDecided = type === 'fanout' || (this.#key !== undefined && type !== 'headers' && !hashesMore);
    const alwaysFindsQueue = isHashing(type) && !table.list.leadsToExchange;
    for (const binding of isDecided ? matched : table.all) {
      this.#taken.bindings.add(binding);
      if (this.#key === undefined && this.#continuesWithKey(binding)) continue;
      const takesAll = matched.has(binding) && (type === 'headers' || binding.routingKey === '#');
      yield [binding, isDecided || alwaysFindsQueue || takesAll];
    }
  }

  #continuesWithKey(binding: Binding): boolean {
    const { kind, name } = binding.destination;
    const exchange = kind === 'exchange' ? this.#vhost.exchanges.get(name) : undefined;
    const key = onlyKeyOf(this.#vhost, binding);
    if (exchange === undefined || key === undefined) return false;
    this.#taken.starts.push({ exchange, key });
    return true;
  }

  noteAlternate({ name }: Exchange): void {
    this.#taken.alternating.add(name);
  }
}
