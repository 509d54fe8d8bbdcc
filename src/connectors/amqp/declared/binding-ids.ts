// Finds a binding by its `bindingKey`, which is its id as a resource.
import { percentDecode } from '../../../base/percent.ts';
import type { Binding } from '../model/types.ts';
import { bindingKey } from '../topology/records.ts';
import type { Vhost } from '../topology/vhost.ts';
import { EMPTY_TABLE } from '../wire/field-table.ts';

/** A headers exchange may have thousands of bindings to one queue, which only the digests in their ids tell apart. */
const idsOfBindings = new WeakMap<Binding, string>();

export function bindingWithId(vhost: Vhost, id: string): Binding | undefined {
  const [, source = '', kind, name = '', routingKey = '', digest] = id
    .split('/', 6)
    .map((part) => percentDecode(part) ?? '');
  const destination = { kind: kind === 'queue' ? 'queue' : 'exchange', name } as const;
  if (digest === undefined) {
    const found = vhost.findBinding({
      source,
      destination,
      routingKey,
      arguments: EMPTY_TABLE,
      durable: true,
    });
    return found !== undefined && bindingKey(vhost.name, found) === id ? found : undefined;
  }
  const from = vhost.bindingsFrom(source);
  const to = vhost.bindingsTo(destination);
  const idOf = (binding: Binding): string => bindingKey(vhost.name, binding);
  for (const one of from.size < to.size ? from : to)
    if (one.routingKey === routingKey && idsOfBindings.getOrInsertComputed(one, idOf) === id) return one;
  return undefined;
}
