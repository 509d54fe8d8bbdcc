/* The servers on loopback that the broker calls. */
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

abstract class LocalServer {
  protected abstract readonly server: Server;
  readonly #sockets = new Set<Socket>();

  /** Starts the server if need be. */
  async address(): Promise<string> {
    if (!this.server.listening) {
      this.server.on('connection', (socket) =>
        this.#sockets.add(socket.on('close', () => this.#sockets.delete(socket))),
      );
      await once(this.server.listen(0, '127.0.0.1'), 'listening');
    }
    return `127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  close(): void {
    this.server.close();
    this.cut();
  }
}

export class Webhooks extends LocalServer {
  /** By the request's path, without its slash. */
  readonly bodies = new Map<string, readonly Buffer[]>();

  protected readonly server = createHttpServer({ keepAliveTimeout: 0 }, (request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const name = request.url!.slice(1);
      this.bodies.set(name, [...(this.bodies.get(name) ?? []), Buffer.concat(chunks)]);
      response.end();
    });
  });
}

export class TcpProxy extends LocalServer {
  /** Undefined: connections are closed at once. */
  port: number | undefined;

  protected readonly server = createServer({ noDelay: true }, (near) => {
    if (this.port === undefined) return void near.destroy();
    const far = connect({ host: '127.0.0.1', port: this.port, noDelay: true });
    near.on('error', () => {}).on('close', () => far.destroy());
    far.on('error', () => {}).on('close', () => near.destroy());
    near.pipe(far).pipe(near);
  });
}
