import type { Socket } from 'node:net';
import type { OpenSession } from './open-session.ts';
import type { PauseReason } from '../../../transport/net/connection-input.ts';

/** The two endpoints of a TCP connection. */
export interface ConnectionEndpoints {
  readonly host: string;
  readonly port: number;
  readonly peerHost: string;
  readonly peerPort: number;
}

/** A snapshot of an open connection. */
export interface ConnectionInfo extends ConnectionEndpoints {
  readonly id: number;
  /** As the management API shows it. */
  readonly protocol: string;
  /** The listener under which the admin API lists it. */
  readonly listener: string;
  /** Of AMQP 1.0. */
  readonly containerId?: string | undefined;
  /** Unix ms. */
  readonly connectedAt: number;
  readonly heartbeatSeconds: number;
  readonly frameMax: number;
  readonly bytesRead: number;
  readonly bytesWritten: number;
  /** Bytes its socket has not taken yet. */
  readonly sendPending: number;
  /** The management API's state. Waiting for a turn does not count. */
  readonly blocked: boolean;
  readonly pauseReasons: readonly PauseReason[] | undefined;
  readonly secure: boolean;
  readonly session: OpenSession;
}

export function endpointsOf(socket: Socket): ConnectionEndpoints {
  return {
    host: plainAddress(socket.localAddress),
    port: socket.localPort ?? 0,
    peerHost: plainAddress(socket.remoteAddress),
    peerPort: socket.remotePort ?? 0,
  };
}

/** Strips the prefix of an IPv4-mapped IPv6 address. */
function plainAddress(address: string | undefined): string {
  return address?.replace(/^::ffff:/, '') ?? '';
}
