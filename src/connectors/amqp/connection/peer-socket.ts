import type { Duplex } from 'node:stream';

/** The byte stream of a connection: a TCP or TLS socket, or a wrapped WebSocket. */
export type PeerSocket = Duplex & {
  /** Octets of AMQP so far, in each direction. */
  readonly bytesRead: number;
  readonly bytesWritten: number;
};
