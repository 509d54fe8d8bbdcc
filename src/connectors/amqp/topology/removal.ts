import type { Change } from '../../../core/registry/types.ts';
import { bindingRemoval, bindingsOf, hasManyBindings, orphanedChange } from './orphaned-bindings.ts';
import { EXCHANGE_KIND, resourceKey } from './records.ts';
import { recorded, type Sharing } from './sharing.ts';
import type { Binding, Destination, Exchange } from '../model/types.ts';
import type { Vhost } from './vhost.ts';

/** What a deletion or an unbinding names. */
export interface Removed {
  readonly bindings?: readonly Binding[];
  /** The queues and exchanges that the caller deletes. All their bindings go too. */
  readonly ends?: readonly Destination[];
  /** Selects auto-delete exchanges that stay although they lose their last binding. */
  readonly isKept?: ((exchange: string) => boolean) | undefined;
}

/** Everything that must be removed together with some bindings. */
export interface Removal {
  /** The exchanges that lose a binding or are deleted. */
  readonly sources: ReadonlySet<string>;
  /** The auto-delete exchanges that are deleted. */
  readonly exchanges: readonly Exchange[];
  /** The deleted queues and exchanges whose bindings are too many for `changes`. See `orphaned-bindings.ts`. */
  readonly orphaning: readonly Destination[];
  readonly changes: readonly Change[];
  /** Takes what was removed out of the virtual host. */
  readonly apply: () => void;
}

/** Computes the cascade of a removal: the auto-delete exchanges that lose their last outgoing binding, the bindings to those, and so on. */
export function removalOf(
  vhost: Vhost,
  { bindings = [], ends = [], isKept }: Removed,
  sharing: Sharing,
): Removal {
  const named = new Set(bindings);
  const deleted = { queue: new Set<string>(), exchange: new Set<string>() };
  const isGone = (binding: Binding): boolean =>
    named.has(binding) ||
    deleted.exchange.has(binding.source) ||
    deleted[binding.destination.kind].has(binding.destination.name);
  const sources = new Set(bindings.map(({ source }) => source));
  /** The exchanges that have lost a binding since they were last looked at. */
  const unchecked = new Set(sources);
  const allEnds: Destination[] = [];
  const addEnd = (end: Destination): void => {
    allEnds.push(end);
    deleted[end.kind].add(end.name);
    if (end.kind === 'exchange') sources.add(end.name);
    for (const { source } of vhost.bindingsTo(end)) unchecked.add(source);
  };
  for (const end of ends) addEnd(end);
  const exchanges = new Map<string, Exchange>();
  // The set grows during the loop, because the bindings to a deleted exchange are removed too.
  for (const source of unchecked) {
    unchecked.delete(source);
    sources.add(source);
    const exchange = vhost.exchanges.get(source);
    if (exchange?.autoDelete !== true || deleted.exchange.has(source) || isKept?.(source) === true) continue;
    if (!vhost.bindingsFrom(source).values().every(isGone)) continue;
    exchanges.set(source, exchange);
    addEnd({ kind: 'exchange', name: source });
  }
  const orphaning = allEnds.filter((end) => hasManyBindings(vhost, end));
  const ofOtherEnds = allEnds.flatMap((end) => (orphaning.includes(end) ? [] : bindingsOf(vhost, end)));
  const removed = [...new Set([...bindings, ...ofOtherEnds])];
  const changes = [
    ...removed.flatMap((binding) => bindingRemoval(vhost, binding, sharing)),
    ...exchanges
      .values()
      .flatMap(({ name, durable }) =>
        recorded(sharing, durable, { do: 'remove', kind: EXCHANGE_KIND, key: resourceKey(vhost.name, name) }),
      ),
    ...orphaning.map((end) => orphanedChange(vhost, end)),
  ];
  const apply = (): void => {
    for (const binding of removed) vhost.removeBinding(binding);
    for (const name of exchanges.keys()) vhost.removeExchange(name);
  };
  return { changes, sources, exchanges: [...exchanges.values()], orphaning, apply };
}
