/* The servers on loopback that the broker calls. */
import { once } from 'node:events';
import { createServer as createHttpServer, type IncomingHttpHeaders } from 'node:http';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';

export abstract class LocalServer {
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

export interface Request {
  readonly body: Buffer;
  /** The method, the query, a rule's header and the credentials. */
  readonly summary: string;
  readonly headers: IncomingHttpHeaders;
  /** By `performance.now()`. */
  readonly at: number;
}

export class Webhooks extends LocalServer {
  /** By the request's path, without its slash. */
  readonly requests = new Map<string, readonly Request[]>();
  /** How many more requests get an error. */
  readonly failures = new Map<string, number>();
  /** The status of those errors, if it is not 500. */
  readonly statuses = new Map<string, number>();
  /** The paths whose next request gets no answer. */
  readonly silences = new Set<string>();
  /** The bodies of the next successful answers. */
  readonly answers = new Map<string, ((request: string) => object)[]>();
  /** From SNS's requests to confirm a subscription. */
  readonly tokens = new Map<string, string>();

  protected readonly server = createHttpServer({ keepAliveTimeout: 0 }, (request, response) => {
    const chunks: Buffer[] = [];
    request.on('data', (chunk: Buffer) => chunks.push(chunk));
    request.on('end', () => {
      const { method, url, headers } = request;
      const [name = '', query = ''] = url!.slice(1).split('?');
      if (this.silences.delete(name)) return;
      const body = Buffer.concat(chunks);
      const type = headers['x-amz-sns-message-type'] ?? 'Notification';
      const failures = this.failures.get(name) ?? 0;
      if (type === 'SubscriptionConfirmation') this.tokens.set(name, JSON.parse(body.toString()).Token);
      if (type === 'Notification' && failures > 0) {
        this.failures.set(name, failures - 1);
        response.statusCode = this.statuses.get(name) ?? 500;
      } else if (type === 'Notification') {
        const summary = [
          method,
          `?${query}`,
          headers['x-rule'],
          headers.authorization ?? headers['key'],
        ].join(' ');
        this.requests.set(name, [
          ...(this.requests.get(name) ?? []),
          { body, summary, headers, at: performance.now() },
        ]);
        const answer = this.answers.get(name)?.shift();
        if (answer) response.write(JSON.stringify(answer(body.toString())));
      }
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
