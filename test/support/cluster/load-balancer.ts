import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';

export interface LoadBalancer {
  readonly port: number;
  /** Stops accepting connections. Open ones end when their servers close them. */
  close(): void;
}

/** Distributes TCP connections round-robin over these loopback ports. */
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
  // Deliver what the server wrote before it closed the connection.
  from.once('close', () => to.resume().destroySoon());
}
