import type { Holder } from '../../base/memory/holder.ts';
import type { ClientFailure } from '../../core/ports/setbacks.ts';

/** `user` and `name` are needed only where the protocol's session does not describe its connection. */
export interface ConnectionFailure extends Pick<ClientFailure, 'cause' | 'reason'> {
  readonly user?: string | undefined;
  readonly name?: string | undefined;
}

/** By the memory holder, which a connection's socket and all its descriptions share. */
const listeners = new WeakMap<Holder, (failure: ConnectionFailure) => void>();

/** A later call replaces the listener, as when a shared port hands the connection over. */
export function onConnectionFailure(
  connection: Holder,
  listener: (failure: ConnectionFailure) => void,
): void {
  listeners.set(connection, listener);
}

/**
 * Tells the search for problems that a client has caused an error. Only a connection's first one counts. Do not call it for an outage,
 * a quota or a missing right to write, or for a peer that has not spoken the protocol, which may be a health probe.
 */
export function reportConnectionFailure(connection: Holder, failure: ConnectionFailure): void {
  const listener = listeners.get(connection);
  listeners.delete(connection);
  listener?.(failure);
}
