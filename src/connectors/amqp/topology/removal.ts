import type { Change } from '../../../core/registry/types.ts';
import { BINDING_KIND, bindingKey, EXCHANGE_KIND, resourceKey } from './records.ts';
import { recorded, type Sharing } from './sharing.ts';
import type { Binding, Exchange } from '../model/types.ts';
import type { Vhost } from './vhost.ts';

/** Everything that must be removed together with some bindings. */
export interface Removal {
  readonly changes: readonly Change[];
  /** The exchanges that lose a binding or are deleted. */
  readonly sources: ReadonlySet<string>;
  /** The auto-delete exchanges that are deleted. */
  readonly exchanges: readonly Exchange[];
  /** Takes what was removed out of the virtual host. */
  readonly apply: () => void;
}

/**
 * Computes the cascade for removing `bindings`: the auto-delete exchanges (unless `isKept`) that lose
 * their last outgoing binding, the bindings to those exchanges, and so on.
 */
export function removalOf(
  vhost: Vhost,
  bindings: Iterable<Binding>,
  sharing: Sharing,
  isKept?: (exchange: string) => boolean,
): Removal {
  const gone = new Set(bindings);
  const exchanges = new Map<string, Exchange>();
  const sources = new Set<string>();
  // The set grows during the loop, because the bindings to a deleted exchange are removed too.
  for (const { source } of gone) {
    sources.add(source);
    const exchange = vhost.exchanges.get(source);
    if (exchange?.autoDelete !== true || exchanges.has(source) || isKept?.(source) === true) continue;
    if (!isSubset(vhost.bindingsFrom(source), gone)) continue;
    exchanges.set(source, exchange);
    for (const incoming of vhost.bindingsTo({ kind: 'exchange', name: source })) gone.add(incoming);
  }
  const changes: Change[] = [];
  for (const binding of gone) {
    if (!binding.durable && !sharing.isShared) continue;
    changes.push(
      ...recorded(sharing, binding.durable, {
        do: 'remove',
        kind: BINDING_KIND,
        key: bindingKey(vhost.name, binding),
      }),
    );
  }
  for (const { name, durable } of exchanges.values()) {
    changes.push(
      ...recorded(sharing, durable, {
        do: 'remove',
        kind: EXCHANGE_KIND,
        key: resourceKey(vhost.name, name),
      }),
    );
  }
  const apply = (): void => {
    for (const binding of gone) vhost.removeBinding(binding);
    for (const name of exchanges.keys()) vhost.removeExchange(name);
  };
  return { changes, sources, exchanges: [...exchanges.values()], apply };
}

function isSubset(some: ReadonlySet<Binding>, all: ReadonlySet<Binding>): boolean {
  for (const binding of some) if (!all.has(binding)) return false;
  return true;
}
