import type { LeaseHolder } from '../reclaim-types.ts';
import type { ConsumerConnection } from '../waiting-types.ts';

const nodes = new WeakMap<ConsumerConnection, LeaseHolder>();

/**
 * Notes that another node has accepted this connection, and forwards its requests or its bytes. That node then holds the leases of the
 * connection's deliveries, because they may never have left it.
 */
export function noteForwarded(connection: ConsumerConnection | undefined, node: LeaseHolder): void {
  if (connection !== undefined) nodes.set(connection, node);
}

export function forwardingNodeOf(connection: ConsumerConnection | undefined): LeaseHolder | undefined {
  return connection && nodes.get(connection);
}
