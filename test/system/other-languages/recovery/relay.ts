import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import type { BrokerNode } from '../../../support/deployments/deployment.ts';

/** A load balancer on loopback that sends each connection to the first node that is running. */
export class Relay {
  nodes: readonly BrokerNode[] = [];
  readonly #servers: Server[] = [];
  readonly #open = new Set<Socket>();

  /** Opens a port for one of the nodes' listeners. */
  async listen(listener: string): Promise<number> {
    const server = createServer({ noDelay: true }, (client) => this.#pass(client, listener));
    this.#servers.push(server);
    await once(server.listen(0, '127.0.0.1'), 'listening');
    return (server.address() as AddressInfo).port;
  }

  /** Ends every connection, so that each client must log in again. */
  cut(): void {
    for (const socket of this.#open) socket.destroy();
  }

  close(): void {
    for (const server of this.#servers) server.close();
    this.cut();
  }

  #pass(client: Socket, listener: string): void {
    const node = this.nodes.find(({ pid }) => pid !== undefined);
    if (node === undefined) {
      client.destroy();
      return;
    }
    const server = connect({ host: node.host, port: node.port(listener), noDelay: true });
    for (const [from, to] of [
      [client, server],
      [server, client],
    ] as const) {
      this.#open.add(from);
      from.on('error', () => undefined).pipe(to);
      from.once('close', () => {
        this.#open.delete(from);
        to.resume().destroySoon();
      });
    }
  }
}
