/*
 * A queue or an exchange with very many bindings is deleted in one change without them, together with a record that names it. Its bindings
 * route nothing from then on, and are removed in steps. If that is interrupted, the record lets the next start, or the next declaration of
 * the name, finish it.
 */
import { nextTurn } from '../../../base/turn.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { Change } from '../../../core/registry/types.ts';
import type { Binding, Destination } from '../model/types.ts';
import { BINDING_KIND, bindingKey, ORPHANED_KIND, resourceKey } from './records.ts';
import { recorded, type Sharing } from './sharing.ts';
import type { Vhost } from './vhost.ts';

/** The most bindings of one queue or exchange that one change removes. */
export const BINDINGS_PER_CHANGE_MAX = 1_000;

/** A deleted queue or exchange whose bindings are still stored. */
export interface OrphanedRecord extends Destination {
  readonly vhost: string;
}

/** The bindings to a queue, or to and from an exchange. */
export function bindingsOf(vhost: Vhost, end: Destination): Binding[] {
  const incoming = [...vhost.bindingsTo(end)];
  if (end.kind === 'queue') return incoming;
  return incoming.filter(({ source }) => source !== end.name).concat([...vhost.bindingsFrom(end.name)]);
}

export function hasManyBindings(vhost: Vhost, end: Destination): boolean {
  const outgoing = end.kind === 'exchange' ? vhost.bindingsFrom(end.name).size : 0;
  return outgoing + vhost.bindingsTo(end).size > BINDINGS_PER_CHANGE_MAX;
}

export function orphanedChange(vhost: Vhost, { kind, name }: Destination): Change {
  const value: OrphanedRecord = { vhost: vhost.name, kind, name };
  return { do: 'put', kind: ORPHANED_KIND, key: keyOf(vhost, value), value };
}

export function bindingRemoval(vhost: Vhost, binding: Binding, sharing: Sharing): readonly Change[] {
  if (!binding.durable && !sharing.isShared) return [];
  return recorded(sharing, binding.durable, {
    do: 'remove',
    kind: BINDING_KIND,
    key: bindingKey(vhost.name, binding),
  });
}

export function hasOrphanedBindings({ registry }: Broker, vhost: Vhost, end: Destination): boolean {
  return registry.get(ORPHANED_KIND, keyOf(vhost, end)) !== undefined;
}

/** Removes the bindings that a deletion has left, and then its record. The caller must hold the lock on the name, with this `fence`. */
export async function removeOrphanedBindings(
  { broker, sharing }: { readonly broker: Broker; readonly sharing: Sharing },
  vhost: Vhost,
  end: Destination,
  fence: readonly Change[],
): Promise<void> {
  // A node of the previous release may have declared the name again. The bindings then belong to the new queue or exchange.
  const exists = (end.kind === 'exchange' ? vhost.exchanges : vhost.queues).has(end.name);
  const bindings = exists ? [] : bindingsOf(vhost, end);
  for (let at = 0; at < bindings.length; at += BINDINGS_PER_CHANGE_MAX) {
    await nextTurn();
    const some = bindings.slice(at, at + BINDINGS_PER_CHANGE_MAX);
    const changes = some.flatMap((binding) => bindingRemoval(vhost, binding, sharing));
    if (changes.length > 0) await broker.change([...changes, ...fence]);
    if (!sharing.isShared) for (const binding of some) vhost.removeBinding(binding);
  }
  await broker.change([{ do: 'remove', kind: ORPHANED_KIND, key: keyOf(vhost, end) }, ...fence]);
}

function keyOf(vhost: Vhost, { kind, name }: Destination): string {
  return `${kind}/${resourceKey(vhost.name, name)}`;
}
