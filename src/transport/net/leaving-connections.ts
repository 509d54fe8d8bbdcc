import type { Socket } from 'node:net';
import { dismissConsumers, type DrainablePeer } from './consumers-first.ts';

/** Emitted on a forwarded socket whose forwarding is about to end, with the `LeavingConnections` that it must join. */
export const LEAVING = Symbol('leaving');

/** Undefined once the connection has closed, or another listener has taken it over. */
type PeerOf = () => DrainablePeer | undefined;

/**
 * Closes the connections that a stopping node has forwarded here, in the phases of a stop. Those of all listeners go through the phases
 * together, because a relay may acknowledge in one protocol what it has published in another.
 */
export class LeavingConnections {
  #joined: (readonly [Socket, PeerOf])[] = [];

  /** Connections that join in the same tick are closed together. */
  join(socket: Socket, peerOf: PeerOf): void {
    if (this.#joined.push([socket, peerOf]) === 1) queueMicrotask(() => void this.#close());
  }

  async #close(): Promise<void> {
    const joined = this.#joined;
    this.#joined = [];
    const peers = (): (readonly [Socket, DrainablePeer])[] =>
      joined.flatMap(([socket, peerOf]) => {
        const peer = peerOf();
        return peer === undefined ? [] : [[socket, peer] as const];
      });
    await dismissConsumers(peers, Infinity);
    for (const [, peer] of peers()) peer.drain();
  }
}
