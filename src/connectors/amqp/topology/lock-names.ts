import type { Names } from './name-locks.ts';
import { bindingKey } from './records.ts';
import type { Removal } from './removal.ts';
import type { Binding } from '../model/types.ts';
import type { Vhost } from './vhost.ts';

/**
 * Topology changes lock the names of their resources, so that unrelated changes run concurrently.
 */

export function queueLock(vhost: Vhost, name: string): string {
  return `q ${vhost.name} ${name}`;
}

/** A change of policies holds it exclusively. In a cluster it thus keeps out the new queues that it would not know of. */
export function policyLock(vhost: Vhost): string {
  return `p ${vhost.name}`;
}

export function exchangeLock(vhost: Vhost, name: string): string {
  return `e ${vhost.name} ${name}`;
}

/**
 * Locks the binding exclusively. Its source and destination get shared locks: they must not be
 * deleted, but may gain and lose other bindings.
 */
export function bindingNames(vhost: Vhost, binding: Binding): Names {
  const { kind, name } = binding.destination;
  const destination = kind === 'queue' ? queueLock(vhost, name) : exchangeLock(vhost, name);
  return {
    exclusive: [`b ${bindingKey(vhost.name, binding)}`],
    shared: [exchangeLock(vhost, binding.source), destination],
  };
}

/**
 * Adds the exchanges that lose bindings to `own`. Auto-delete exchanges are locked exclusively,
 * because they may be deleted.
 */
export function removalNames(vhost: Vhost, own: Names, { sources }: Removal): Names {
  const exclusive = new Set(own.exclusive);
  const shared = new Set(own.shared);
  for (const name of sources) {
    const goes = vhost.exchanges.get(name)?.autoDelete === true;
    (goes ? exclusive : shared).add(exchangeLock(vhost, name));
  }
  return { exclusive, shared };
}

/** Whether the locks in `held` are at least as strong as those in `needed`. */
export function covers(held: Names, needed: Names): boolean {
  const exclusive = new Set(held.exclusive);
  const any = new Set([...exclusive, ...(held.shared ?? [])]);
  return (
    [...needed.exclusive].every((name) => exclusive.has(name)) &&
    [...(needed.shared ?? [])].every((name) => any.has(name))
  );
}
