import { existsSync, readFileSync } from 'node:fs';
import { connect, createServer, type Socket } from 'node:net';
import type { Endpoint } from '../../support/uniform-clients/client.ts';
import { LocalServer } from '../world/servers.ts';
import type { Scene } from './scene.ts';

const SOCKET_TABLE = '/proc/net/tcp';

/** Whether this system shows what a process has not yet read from its sockets. */
export const CAN_SEE_UNREAD = existsSync(SOCKET_TABLE);

const hex = (port: number): string => port.toString(16).toUpperCase().padStart(4, '0');

/** A proxy in front of one listener, which makes any protocol's client stop reading or leave. */
export class Tap extends LocalServer {
  /** Gets the bytes that the clients send, once they are on their way to the broker. */
  onSent: (chunk: Buffer) => void = () => undefined;
  readonly #port: number;
  /** The connections to the broker. */
  readonly #links = new Set<Socket>();

  protected readonly server = createServer({ noDelay: true }, (near) => {
    const far = connect({ host: '127.0.0.1', port: this.#port, noDelay: true });
    this.#links.add(far);
    near.on('error', () => {}).on('close', () => far.destroy());
    far.on('error', () => {}).on('close', () => near.destroy());
    near.on('data', (chunk: Buffer) => far.write(chunk, () => this.onSent(chunk))).on('end', () => far.end());
    far.pipe(near);
  });

  /** Returns the tap and the endpoint through which clients reach it. */
  static async open(scene: Scene, listener: string): Promise<[Tap, Endpoint]> {
    const endpoint = scene.world.broker.endpointAt(-1);
    const tap = await scene.world.connect({ connect: async () => new Tap(endpoint.port(listener)) });
    const port = Number((await tap.address()).split(':')[1]);
    return [tap, { ...endpoint, port: () => port }];
  }

  private constructor(port: number) {
    super();
    this.#port = port;
  }

  override cut(): void {
    this.server.close();
    super.cut();
  }

  stopReading(): void {
    for (const link of this.#links) link.unpipe().pause();
  }

  /** Ends the clients' half of each connection, and goes on reading. */
  end(): void {
    for (const link of this.#links) link.end();
  }

  reset(): void {
    for (const link of this.#links) link.resetAndDestroy();
  }

  /** Whether the broker's process has read every byte. It needs `CAN_SEE_UNREAD`. */
  isAllRead(): boolean {
    const rows = readFileSync(SOCKET_TABLE, 'utf8').split('\n');
    const queuesOf = (local: number, remote: number): string[] =>
      rows
        .map((row) => row.trim().split(/\s+/))
        .find(([, from, to]) => from?.endsWith(`:${hex(local)}`) && to?.endsWith(`:${hex(remote)}`))?.[4]
        ?.split(':') ?? [];
    return [...this.#links].every(({ localPort }) => {
      const [unsent] = queuesOf(localPort!, this.#port);
      const [, unread] = queuesOf(this.#port, localPort!);
      return Number(unsent) === 0 && Number(unread) === 0;
    });
  }
}
