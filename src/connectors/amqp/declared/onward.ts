/** Where the dead letters of a queue, and the messages of a binding between two exchanges, go next. */
import type { Onward } from '../../kit/resources/resources.ts';
import { fieldToJson } from '../mapping/json-headers.ts';
import type { Binding, Queue } from '../model/types.ts';
import { keysInto, onlyKeyOf, possibleRoutes, type PossibleRoutes } from '../topology/possible-routes.ts';
import { bindingKey, resourceKey } from '../topology/records.ts';
import type { Vhost } from '../topology/vhost.ts';

/** The keys that a sentence names. */
const NAMED_KEYS_MAX = 5;

const hopsByRoutes = new WeakMap<PossibleRoutes, ReadonlySet<string>>();

function hopsOf({ name: vhost }: Vhost, routes: PossibleRoutes): ReadonlySet<string> {
  return hopsByRoutes.getOrInsertComputed(
    routes,
    () =>
      new Set([
        ...Array.from(routes.bindings, (binding) => bindingKey(vhost, binding)),
        ...Array.from(routes.alternating, (name) => resourceKey(vhost, name)),
      ]),
  );
}

/** Undefined if the exchange does not exist. */
export function deadLettersOnward(vhost: Vhost, queue: Queue, exchangeName: string): Onward | undefined {
  const exchange = vhost.exchanges.get(exchangeName);
  if (exchange === undefined) return undefined;
  const field = queue.effective.get('x-dead-letter-routing-key');
  const fixed = field && String(fieldToJson(field));
  const keys = fixed === undefined ? keysInto(vhost, queue) : [fixed];
  const routes = possibleRoutes(vhost, exchange, keys);
  const obstacle = routes.reachesQueue
    ? undefined
    : `the exchange '${exchangeName}' routes ${describeKeys(keys, fixed)} to no queue`;
  return { label: fixed, hops: hopsOf(vhost, routes), obstacle };
}

function describeKeys(keys: readonly string[] | undefined, fixed: string | undefined): string {
  if (fixed !== undefined) return `their key '${fixed}'`;
  if (keys === undefined || keys.length > NAMED_KEYS_MAX) return 'them';
  return `the keys that its messages can have (${keys.map((key) => `'${key}'`).join(', ')})`;
}

/** Undefined unless the binding leads to an exchange, and takes only one key. */
export function bindingOnward(vhost: Vhost, binding: Binding): Onward | undefined {
  const { kind, name } = binding.destination;
  const exchange = kind === 'exchange' ? vhost.exchanges.get(name) : undefined;
  const key = exchange && onlyKeyOf(vhost, binding);
  if (exchange === undefined || key === undefined) return undefined;
  return { hops: hopsOf(vhost, possibleRoutes(vhost, exchange, [key])) };
}
