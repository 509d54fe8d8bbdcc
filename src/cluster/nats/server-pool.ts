import type { NatsConnection } from '@nats-io/transport-node';

/*
 * Access to the servers that a NATS connection knows. This file uses the client's private pool, because the client calls its
 * `reconnectToServer` option only after it has waited for the server that it would have chosen itself.
 */

export interface KnownServer {
  /** As it was configured or announced. */
  readonly src: string;
  /** `host:port` */
  readonly listen: string;
  readonly hostname: string;
  readonly port: number;
  /** For an address that a host name resolved to: that name. */
  readonly tlsName: string;
  /** The cluster announced it; it is not in the configuration. */
  readonly gossiped: boolean;
  /** When it was last dialled; 0 if it never was. */
  readonly lastConnect: number;
}

interface Pool {
  currentServer: KnownServer | undefined;
  getServers(): KnownServer[];
  selectServer(): KnownServer | undefined;
}

function poolOf(nc: NatsConnection): Pool {
  return (nc as unknown as { protocol: { servers: Pool } }).protocol.servers;
}

/** The configured servers and those that the cluster has announced. */
export function knownServers(nc: NatsConnection): readonly KnownServer[] {
  return poolOf(nc).getServers();
}

/** Makes each reconnect try the server that was dialled longest ago. The client may otherwise wait for the one that it has just lost. */
export function reconnectToLeastRecent(nc: NatsConnection): void {
  const pool = poolOf(nc);
  pool.selectServer = () => {
    pool.currentServer = pool.getServers().toSorted((a, b) => a.lastConnect - b.lastConnect)[0];
    return pool.currentServer;
  };
}

/** Leaves the present server, and tries `server` first. It needs `reconnectToLeastRecent`. */
export function reconnectTo(nc: NatsConnection, server: KnownServer): Promise<void> {
  (server as { lastConnect: number }).lastConnect = -1;
  return nc.reconnect();
}
