import { holderOf, type Holder } from '../../base/memory/holder.js';

/** By the memory holder, which a connection's socket and all its descriptions share. */
const interrupted = new WeakSet<Holder>();

/** Notes that a connection ends because of the cluster, and not because of its client: for example, the node that forwards it has failed. */
export function noteInterrupted(connection: Holder): void {
  interrupted.add(connection);
}

/** The cause for the leases that end with a connection, which is given as its socket or its `ConsumerConnection`. */
export function causeOfClose(connection: object | undefined): 'disconnected' | 'interrupted' {
  return interrupted.has(holderOf(connection)) ? 'interrupted' : 'disconnected';
}
