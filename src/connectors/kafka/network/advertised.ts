import type { Socket } from 'node:net';
import type { KafkaConfig } from '../config.js';

export interface Endpoint {
  readonly host: string;
  readonly port: number;
}

/** The address of this node for a client that has reached it through `socket`. */
export function advertisedEndpoint(
  config: KafkaConfig,
  { socket }: { readonly listener: string; readonly socket: Socket },
): Endpoint {
  return {
    host: config.advertisedHost || (socket.localAddress ?? '').replace(/^::ffff:/, ''),
    port: config.advertisedPort || (socket.localPort ?? 0),
  };
}
