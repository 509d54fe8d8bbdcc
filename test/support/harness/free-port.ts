import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';

/** Ports that were free a moment ago, for servers that cannot choose one themselves; no two are the same. */
export async function freePorts(count: number): Promise<number[]> {
  const holders = await Promise.all(
    Array.from({ length: count }, async () => {
      const server = createServer();
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
      return server;
    }),
  );
  const ports = holders.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(holders.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}

export async function freePort(): Promise<number> {
  const [port = 0] = await freePorts(1);
  return port;
}

/**
 * A port for a server that takes long to start. A closed connection leaves it in TIME_WAIT, so for a minute Linux gives it only to a
 * server that asks for it by number, with SO_REUSEADDR.
 */
export async function reservedPort(): Promise<number> {
  const server = createServer((socket) => socket.resume().end()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await once(connect(port, '127.0.0.1').resume(), 'close');
  await once(server.close(), 'close');
  return port;
}
