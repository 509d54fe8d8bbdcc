import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { bind } from '../bind.js';
import type { TlsGate } from '../tls-gate.js';
import type { Failure, PortDescription } from './protocol.js';
import type { ThreadLink } from './thread-link.js';

/** What a port needs of its listener. */
export interface PortOwner {
  readonly keepAlive: boolean;
  /** The main thread's gate, on a port with TLS. */
  readonly gate: TlsGate | undefined;
  /** Takes a new socket before its TLS handshake. A `ThreadSocket` must be started or destroyed. */
  accept(socket: Socket): void;
  acceptFailed(failure: Failure): void;
  handshakeFailed(failure: Failure): void;
}

let lastId = 0;

/** One bound address. The main thread accepts its connections, until I/O threads have taken it over. */
export class ListeningPort {
  readonly id = ++lastId;
  readonly owner: PortOwner;
  readonly address: AddressInfo;
  /** The threads that accept on it, each with its own file descriptor. */
  readonly threads = new Map<ThreadLink, number>();
  /** Absent while the main thread does not accept. */
  #server: Server | undefined;
  #parsed: { readonly text: string; readonly certificate: X509Certificate } | undefined;

  private constructor(owner: PortOwner, server: Server) {
    this.owner = owner;
    this.address = server.address() as AddressInfo;
    this.#keep(server);
  }

  /** Returns several ports for a host that has several addresses. */
  static async bind(owner: PortOwner, host: string, port: number): Promise<ListeningPort[]> {
    const servers = await bind(() => serverFor(owner), host, port);
    return servers.map((server) => new ListeningPort(owner, server));
  }

  /** Whether any thread, including the main thread, accepts on it. */
  get isBound(): boolean {
    return this.#server !== undefined || this.threads.size > 0;
  }

  /** The current certificate, on a port with TLS. */
  get certificate(): X509Certificate | undefined {
    const text = this.owner.gate?.source.credentials.certificate;
    if (text !== undefined && text !== this.#parsed?.text)
      this.#parsed = { text, certificate: new X509Certificate(text) };
    return this.#parsed?.certificate;
  }

  /** For a thread that is to accept on it. Throws where sockets have no file descriptors, as on Windows. */
  describe(): PortDescription {
    const own = (this.#server as { _handle?: { fd?: number } } | undefined)?._handle?.fd;
    const [fd = -1] = own === undefined ? this.threads.values() : [own];
    if (fd < 0) throw new Error('This platform cannot share a port between threads');
    const { keepAlive, gate } = this.owner;
    const tls = gate && {
      credentials: gate.source.credentials,
      clientCertificate: gate.source.clientCertificate,
      allowPlain: gate.source.allowPlain,
      certificateIdentity: gate.source.certificateIdentity,
      ticketKeys: gate.ticketKeys,
      protocols: gate.protocols,
    };
    return { id: this.id, fd, number: this.address.port, keepAlive, tls };
  }

  /** Gives the threads the current certificate, unless they have it. */
  renewThreads(): void {
    const { gate } = this.owner;
    if (gate === undefined) return;
    const secrets = { credentials: gate.source.credentials, ticketKeys: gate.ticketKeys };
    for (const link of this.threads.keys()) void link.call({ kind: 'renew', portId: this.id, secrets });
  }

  /** The port stays open if threads accept on it. */
  closeOnMainThread(): void {
    this.#server?.close();
    this.#server = undefined;
  }

  /** For a port whose last thread has died. */
  async bindAgain(): Promise<void> {
    const server = serverFor(this.owner);
    await once(server.listen(this.address.port, this.address.address), 'listening');
    this.#keep(server);
  }

  #keep(server: Server): void {
    this.#server = server;
    // Without a listener, a failing accept (out of file descriptors) would end the process.
    server.on('error', (error: NodeJS.ErrnoException) =>
      this.owner.acceptFailed({ code: error.code, message: error.message }),
    );
  }
}

function serverFor(owner: PortOwner): Server {
  return createServer({ noDelay: true, keepAlive: owner.keepAlive }, (socket) => owner.accept(socket));
}
