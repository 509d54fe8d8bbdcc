import { once } from 'node:events';
import type { AddressInfo, Server } from 'node:net';

/** The errors of a machine without IPv6. */
const NO_IPV6: ReadonlySet<string | undefined> = new Set([
  'EADDRNOTAVAIL',
  'EAFNOSUPPORT',
  'EPROTONOSUPPORT',
  'EINVAL',
]);

/** How often port 0 is tried: the port that the system picks for IPv4 may be taken for IPv6. */
const FREE_PORT_ATTEMPTS = 20;

/**
 * Listens on a port and returns the listening servers. `localhost` takes both 127.0.0.1 and, where the machine has it, ::1, because
 * clients differ in which of the two they try.
 */
export async function bind(create: () => Server, host: string, port: number): Promise<readonly Server[]> {
  if (host !== 'localhost') return [await listen(create(), host, port)];
  for (let attempt = 1; ; attempt++) {
    const ipv4 = await listen(create(), '127.0.0.1', port);
    try {
      return [ipv4, await listen(create(), '::1', (ipv4.address() as AddressInfo).port)];
    } catch (error) {
      if (NO_IPV6.has((error as NodeJS.ErrnoException).code)) return [ipv4];
      ipv4.close();
      if (port !== 0 || attempt === FREE_PORT_ATTEMPTS) throw error;
    }
  }
}

async function listen(server: Server, host: string, port: number): Promise<Server> {
  await once(server.listen(port, host), 'listening');
  return server;
}
