import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

export interface LoadBalancer {
  readonly port: number;
  /** Takes nothing new; connections end with their servers. */
  close(): void;
}

/** Gives each TCP connection to the next of these ports of the loopback. */
export async function startLoadBalancer(ports: readonly number[]): Promise<LoadBalancer> {
  const options = { allowHalfOpen: true, noDelay: true };
  let connections = 0;
  const server = createServer(options, (client) => {
    const node = connect({ ...options, host: '127.0.0.1', port: ports[connections++ % ports.length] ?? 0 });
    pass(client, node);
    pass(node, client);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { port: (server.address() as AddressInfo).port, close: () => void server.close() };
}

function pass(from: Socket, to: Socket): void {
  from.on('error', () => undefined).pipe(to);
  // What a server said before it closed is to arrive.
  from.once('close', () => to.resume().destroySoon());
}
