import type { EventEmitter } from 'node:events';
import { createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { realTime, type Clock } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import type { MemoryAccount } from '../../base/memory/account.ts';
import { logRefusal } from '../../base/refusal-log.ts';
import { within } from '../../base/within.ts';
import { bind } from './bind.ts';
import { connectionId, peerAddress, type ClientConnection } from './client-connection.ts';
import { channelsOf, knownConnectionOf, noteAccepted, type ListenerName } from './consumer-connection.ts';
import { HANDED_OVER, joinedSockets, SHARED_PORT_LIMITS, SharedPort, type PortGuest } from './shared-port.ts';
import { chargeSocket } from './socket-memory.ts';
import type { IoThreads } from './threads/io-threads.ts';
import { logFailedHandshake, TlsGate, type TlsSource } from './tls-gate.ts';
import { inputOf } from './connection-input.ts';
import type { DrainablePeer } from './consumers-first.ts';
import { LEAVING, type LeavingConnections } from './leaving-connections.ts';
import type { OutageMode } from '../../core/ports/faults.ts';
import { eventsOf, openScope } from './connection-scope.ts';

/** One client of a TCP listener: what the listener needs to drain and stop it. */
export interface PeerConnection extends DrainablePeer {
  /** Closes the socket at once. */
  destroy(): void;
  /** The details for the list of connections. */
  describe?(): Partial<Pick<ClientConnection, 'user' | 'name' | 'library' | 'consumes'>>;
}

export interface TcpListenerOptions {
  /** Lets traces name its connections. */
  readonly name?: ListenerName | undefined;
  readonly host: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** Additional ports that serve the same protocol. */
  readonly extraPorts?: readonly number[] | undefined;
  /** The limit on open sockets; further ones are closed immediately. 0 means no limit. */
  readonly connectionsMax: number;
  /** The setting that `connectionsMax` comes from, if any. */
  readonly connectionsSetting?: string | undefined;
  /** Turns on TCP keep-alive probes. */
  readonly keepAlive?: boolean;
  readonly clock: Clock;
  readonly log: Log;
  /** Charged for every connection. Absent where sockets are only piped to another node, which charges them. */
  readonly memory?: MemoryAccount | undefined;
  /** Connections begin with a TLS handshake. `protocols` are offered by ALPN. */
  readonly tls?: { readonly source: TlsSource; readonly protocols: readonly string[] } | undefined;
  /** Absent: the main thread serves all sockets. */
  readonly threads?: IoThreads | undefined;
  /** Other connectors that take some of the port's connections, behind its TLS. Those count for their limits instead. */
  readonly guests?: readonly PortGuest[] | undefined;
  /** Sees each connection to the bound port first, behind its TLS. Returns whether it has taken the socket. */
  readonly divert?: ((socket: Socket) => boolean) | undefined;
  /** Takes over a new socket, with Nagle's algorithm off. It runs in the connection's scope. */
  readonly accept: (socket: Socket) => PeerConnection;
}

/** A bound TCP port and the connections it accepted. `start`, `drain` and `stop` are idempotent. */
export class TcpListener {
  readonly #options: TcpListenerOptions;
  #servers: readonly Server[] = [];
  readonly #gate: TlsGate | undefined;
  readonly #shared: SharedPort | undefined;
  readonly #peers = new Map<Socket, PeerConnection>();
  readonly #accepted = new WeakMap<Socket, Pick<ClientConnection, 'id' | 'connectedAt'>>();
  /** Resolves when the last connection closes during a drain or a stop. */
  readonly #idle = Promise.withResolvers<undefined>();
  #draining = false;
  #outage: OutageMode | undefined;
  acceptedConnections = 0;
  refusedConnections = 0;

  constructor(options: TcpListenerOptions) {
    this.#options = options;
    const { tls, clock, log, guests = [] } = options;
    if (guests.length > 0) {
      this.#shared = new SharedPort(guests, realTime(clock), (socket) => {
        if (this.#isAtLimit(0)) this.#refuse(socket);
        else this.#open(socket);
      });
    }
    if (tls !== undefined) {
      this.#gate = new TlsGate({
        ...tls,
        clock: realTime(clock),
        failed: (failure) => logFailedHandshake({ log, clock: realTime(clock) }, failure),
      });
    }
  }

  get connections(): number {
    return this.#peers.size;
  }

  /** The open connections. Closing one destroys its socket. */
  *list(protocol: string): Iterable<ClientConnection> {
    for (const [socket, peer] of this.#peers) {
      const accepted = this.#accepted.get(socket);
      if (accepted === undefined || socket.destroyed) continue;
      const known = knownConnectionOf(socket);
      const described = peer.describe?.();
      yield {
        ...accepted,
        protocol,
        peer: peerAddress(socket.remoteAddress, socket.remotePort),
        bytesIn: socket.bytesRead,
        bytesOut: socket.bytesWritten,
        pauseReasons: inputOf(socket).reasons,
        library: known?.library,
        ...described,
        consumes: [...new Set([...(described?.consumes ?? []), ...channelsOf(known)])],
        close: () => peer.destroy(),
      };
    }
  }

  /** Binds the port; rejects when it cannot. Resolves with the bound port. */
  async start(): Promise<number> {
    if (this.#servers.length === 0) {
      const { host, port, extraPorts = [], keepAlive = false, threads, log } = this.#options;
      if (threads !== undefined) await threads.start();
      const create = (): Server =>
        createServer({ noDelay: true, keepAlive }, (socket) =>
          this.#inScope(socket, () => this.#onConnection(socket)),
        );
      for (const one of new Set([port, ...extraPorts]))
        this.#servers = [...this.#servers, ...(await bind(create, host, one))];
      // Without a listener, a failing accept (out of file descriptors) would end the process.
      for (const server of this.#servers)
        server.on('error', (error) => log.error('TCP listener failed', { error }));
    }
    return this.address.port;
  }

  /** The bound address. Only after `start`. */
  get address(): AddressInfo {
    const address = this.#servers[0]?.address() ?? null;
    if (address === null || typeof address === 'string') throw new Error('The listener is not bound');
    return address;
  }

  /** Serves a connection that another node accepted and decrypted, and drains it on `LEAVING`. */
  admit(socket: Socket): void {
    this.serve(socket);
    eventsOf(socket).once(LEAVING, (leaving: LeavingConnections) =>
      leaving.join(socket, () => this.#peers.get(socket)),
    );
  }

  peers(): Iterable<readonly [Socket, PeerConnection]> {
    return this.#peers;
  }

  /** Like `admit`, but ignores `LEAVING`. */
  serve(socket: Socket): void {
    if (this.#isFull()) this.#refuse(socket);
    else this.#inScope(socket, () => this.#route(socket));
  }

  /** Begins or ends an outage. The port stays bound, so that no other process can take it meanwhile. */
  async setOutage(mode: OutageMode | undefined): Promise<void> {
    this.#outage = mode;
    await Promise.all([...this.#peers.keys()].map((socket) => applyOutage(socket, mode)));
  }

  /** Closes the port. Open connections stay open. */
  unbind(): void {
    for (const server of this.#servers) server.close();
    this.#servers = [];
  }

  /** Stops accepting, drains every connection, and resolves when all are closed or after `graceMs`. */
  async drain(graceMs: number): Promise<void> {
    this.stopAccepting();
    if (this.#peers.size === 0) return;
    const gone = within(this.#options.clock, graceMs, this.#idle.promise);
    for (const peer of [...this.#peers.values()]) peer.drain();
    await gone;
  }

  /** Closes the port and every socket; resolves when all are closed. */
  async stop(): Promise<void> {
    this.stopAccepting();
    if (this.#peers.size === 0) return;
    for (const peer of [...this.#peers.values()]) peer.destroy();
    await this.#idle.promise;
  }

  stopAccepting(): void {
    this.#draining = true;
    this.unbind();
    this.#gate?.stop();
    this.#shared?.stop();
  }

  #inScope(socket: Socket, begin: () => void): void {
    openScope(socket, this.#options.log).run(begin);
  }

  #onConnection(socket: Socket): void {
    if (this.#outage === 'refuse') socket.on('error', () => undefined).resetAndDestroy();
    else if (this.#isFull()) this.#refuse(socket);
    else this.#admitOwn(this.#options.threads?.take(socket, this.#gate) ?? socket);
  }

  /** An I/O thread and TLS each replace the socket, and the new one needs a scope too. */
  #admitOwn(socket: Socket): void {
    const route = (admitted: Socket): void => this.#inScope(admitted, () => this.#routeOwn(admitted));
    if (this.#gate === undefined) route(socket);
    else this.#gate.admit(socket, route);
  }

  #routeOwn(socket: Socket): void {
    if (this.#options.divert?.(socket) !== true) this.#route(socket);
  }

  #route(socket: Socket): void {
    if (this.#shared === undefined || this.#draining || joinedSockets.has(socket)) this.#open(socket);
    else this.#shared.admit(socket);
  }

  /** Whether a new connection must be refused. On a shared port, it is not known yet whose limit applies to it. */
  #isFull(): boolean {
    const handshakes = this.#gate?.pending ?? 0;
    if (this.#shared === undefined) return this.#isAtLimit(handshakes);
    return handshakes + this.#shared.undecided >= SHARED_PORT_LIMITS.undecidedMax;
  }

  /** Logs a refusal if the answer is yes. */
  #isAtLimit(handshakes: number): boolean {
    const { connectionsMax, connectionsSetting } = this.#options;
    if (connectionsMax === 0 || this.#peers.size + handshakes < connectionsMax) return false;
    if (connectionsSetting !== undefined)
      logRefusal(this.#options, connectionsSetting, `${connectionsMax} connections are open already`);
    return true;
  }

  #refuse(socket: Socket): void {
    this.refusedConnections++;
    socket.destroy();
  }

  #open(socket: Socket): void {
    if (this.#draining || this.#outage === 'refuse') {
      this.#refuse(socket);
      return;
    }
    const connectedAt = realTime(this.#options.clock).now();
    this.#accepted.set(socket, { id: ++this.acceptedConnections, connectedAt });
    const { name, memory } = this.#options;
    if (memory !== undefined) {
      const id = name && connectionId(name.listener, this.acceptedConnections, name.node);
      chargeSocket(socket, memory, id ?? `port ${socket.localPort ?? 0}`);
    }
    if (name !== undefined) noteAccepted(socket, name, this.acceptedConnections);
    this.#peers.set(socket, this.#options.accept(socket));
    const forget = (): void => {
      (socket as EventEmitter).off('close', forget).off(HANDED_OVER, forget);
      this.#peers.delete(socket);
      if (this.#draining && this.#peers.size === 0) this.#idle.resolve(undefined);
    };
    eventsOf(socket).on('close', forget).on(HANDED_OVER, forget);
    if (this.#outage !== undefined) void applyOutage(socket, this.#outage);
  }
}

/** Makes an open connection follow the test API's outage, or its end. Resolves once a connection that has to close has closed. */
async function applyOutage(socket: Socket, mode: OutageMode | undefined): Promise<void> {
  const input = inputOf(socket);
  const hangs = mode === 'hang';
  if (mode !== 'refuse' && hangs !== input.has('outage')) {
    input.set('outage', hangs);
    if (hangs) socket.cork();
    else socket.uncork();
  }
  // A connection that Node's HTTP server reads cannot be paused. Its client connects again, and hangs then.
  if (mode === 'refuse' || (hangs && !input.isPaused))
    await new Promise((resolve) => {
      eventsOf(socket).once('close', resolve);
      socket.destroy();
    });
}
