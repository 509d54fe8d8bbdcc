import type { Holder } from '../../base/memory/holder.ts';
import type { OutputPosition } from '../../base/memory/output-progress.ts';

type CloseCause = 'disconnected' | 'interrupted' | 'unconfirmed';

/** By the memory holder, which a connection's socket and all its descriptions share. */
const interrupted = new WeakSet<Holder>();

/** Notes that a connection ends because of the cluster, and not because of its client: for example, the node that forwards it has failed. */
export function noteInterrupted(connection: Holder): void {
  interrupted.add(connection);
}

/**
 * The cause for a lease that ends with its consumer's channel or connection. `position` is from the holder's `output.next()` at the time of the
 * delivery. One that may still be in the broker's buffers must not use up its message's limit.
 */
export function causeOfClose(connection: Holder, position: OutputPosition): CloseCause {
  if (interrupted.has(connection)) return 'interrupted';
  return connection.output.hasBegun(position) ? 'disconnected' : 'unconfirmed';
}

/** Groups deliveries by their `causeOfClose`, in the order in which they are given. */
export function byCauseOfClose<Sent extends { readonly position: OutputPosition }>(
  connection: Holder,
  deliveries: readonly Sent[],
): Map<CloseCause, Sent[]> {
  const groups = new Map<CloseCause, Sent[]>();
  for (const delivery of deliveries) {
    const cause = causeOfClose(connection, delivery.position);
    const group = groups.get(cause);
    if (group === undefined) groups.set(cause, [delivery]);
    else group.push(delivery);
  }
  return groups;
}
