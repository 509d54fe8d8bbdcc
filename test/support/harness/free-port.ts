import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';

/**
 * Different ports for servers that cannot choose one themselves. A closed connection leaves each in TIME_WAIT, so for a minute Linux gives it
 * only to a server that asks for it by number, with SO_REUSEADDR. Otherwise any listener on port 0 could take it first.
 */
export async function freePorts(count: number): Promise<number[]> {
  const holders = Array.from({ length: count }, () =>
    createServer((socket) => socket.resume().end()).listen(0, '127.0.0.1'),
  );
  await Promise.all(holders.map((server) => once(server, 'listening')));
  const ports = holders.map((server) => (server.address() as AddressInfo).port);
  await Promise.all(ports.map((port) => once(connect(port, '127.0.0.1').resume(), 'close')));
  await Promise.all(holders.map((server) => once(server.close(), 'close')));
  return ports;
}

export async function freePort(): Promise<number> {
  const [port = 0] = await freePorts(1);
  return port;
}
