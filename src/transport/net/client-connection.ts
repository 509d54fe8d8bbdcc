import type { PauseReason } from './connection-input.ts';

/** An open connection of a client. */
export interface ClientConnection {
  /** Unique among the open connections of its protocol on this node. */
  readonly id: number;
  /** The name of its listener, such as `amqp` or `native-grpc`. */
  readonly protocol: string;
  /** The client's address and port. */
  readonly peer: string;
  /** Known only where a client logs in for the whole connection. */
  readonly user?: string | undefined;
  /** What the client calls the connection. */
  readonly name?: string | undefined;
  /** The client library. An HTTP or gRPC connection has it once it has asked for messages. */
  readonly library?: string | undefined;
  /** Unix ms. */
  readonly connectedAt: number;
  readonly bytesIn: number;
  readonly bytesOut: number;
  /** Why the broker is not reading it. Undefined while it is being read. */
  readonly pauseReasons?: readonly PauseReason[] | undefined;
  /** The channels that it consumes or has polled. */
  readonly consumes: readonly string[];
  /** Tells the client the reason if the protocol can. */
  readonly close: (reason: string) => void;
}

/** `127.0.0.1:5312` or `[::1]:5312`. */
export function peerAddress(address = '', port = 0): string {
  const host = address.replace(/^::ffff:/, '');
  return `${host.includes(':') ? `[${host}]` : host}:${port}`;
}

/** The id in the admin API: `LISTENER-NUMBER`, followed in a cluster with several partitions by `@NODE`. */
export function connectionId(listener: string, number: number, node: string | undefined): string {
  return `${listener}-${number}${node === undefined ? '' : `@${node}`}`;
}
