import type { Socket } from 'node:net';
import type { ConnectionHead } from '../../../cluster/connections.ts';
import type { Address } from '../../../connectors/kit/connector.ts';
import { ForwardedSocket } from '../../../transport/net/forwarded-socket.ts';
import { listenOrYield } from '../../../transport/net/listener-plan.ts';
import { TcpListener, type PeerConnection } from '../../../transport/net/tcp-listener.ts';
import { isSecure, peerNameOf } from '../../../transport/net/tls-gate.ts';
import { BrokerError } from '../../../core/errors.ts';
import { started } from '../../instance.ts';
import { plannedListeners, type PlannedListener } from '../../serving/listeners.ts';
import { StandbyApi } from './api.ts';
import { dialledName } from '../../../transport/net/certificate-hosts.ts';
import { join } from './join.ts';
import { STANDBY_LIMITS, type Admit, type StandbyOptions } from './options.ts';
import { Refusals } from './refusals.ts';
import { inputOf } from '../../../transport/net/connection-input.ts';
import { eventsOf } from '../../../transport/net/connection-scope.ts';

/**
 * The ports of a standby. It terminates TLS and forwards every connection to the leader. While there is no leader, a connection waits
 * briefly for one. If this node becomes the leader, its own connectors take the connection over.
 */
export class StandbyListeners {
  readonly #options: StandbyOptions;
  readonly #refusals: Refusals;
  readonly #listeners: TcpListener[] = [];
  /** The listeners that are never bound, because a connector of this node has their port. */
  readonly #unbound = new Map<string, TcpListener>();
  readonly #api: StandbyApi | undefined;
  #open = 0;
  #total = 0;
  #refused = 0;

  constructor(options: StandbyOptions) {
    this.#options = options;
    this.#refusals = new Refusals(options.clock, options.log);
    if (options.onlyControllerPorts === true) return;
    this.#api = new StandbyApi(options, () => ({
      open: this.#open,
      total: this.#total,
      refused: this.#refused,
    }));
  }

  async start(): Promise<readonly Address[]> {
    const { config, tls, log } = this.#options;
    const { host } = config;
    const addresses: Address[] = [];
    for (const plan of plannedListeners(config, tls)) {
      if (this.#options.onlyControllerPorts === true && plan.runsOn !== 'controller') continue;
      const listener = this.#addListener(plan);
      const port = await listenOrYield(listener, plan, log);
      if (port !== undefined) addresses.push({ name: plan.name, host, port });
    }
    if (this.#api !== undefined) addresses.push({ name: 'api', host, port: await this.#api.start() });
    return addresses;
  }

  /** Forwards a connection that a connector of this node has accepted, behind its TLS. */
  take(name: string, socket: Socket): void {
    const { config, tls } = this.#options;
    const plan = this.#unbound.has(name)
      ? undefined
      : plannedListeners(config, tls).find((one) => one.name === name);
    if (plan !== undefined) this.#unbound.set(name, this.#addListener({ ...plan, tls: undefined }));
    started(this.#unbound.get(name)).serve(socket);
  }

  #addListener(plan: PlannedListener): TcpListener {
    const { config, threads, clock, log } = this.#options;
    const listener = new TcpListener({
      host: config.host,
      port: plan.port,
      connectionsMax: STANDBY_LIMITS.connectionsMax,
      clock,
      log,
      tls: plan.tls,
      threads,
      accept: (socket) => this.#accept(plan, socket),
    });
    this.#listeners.push(listener);
    return listener;
  }

  /** Releases the ports for this node's own connectors. Connections that wait for a leader stay open. */
  async unbind(): Promise<void> {
    for (const listener of this.#listeners) listener.unbind();
    await this.#api?.stop();
  }

  /** Stops accepting and waits up to `graceMs` for running calls. Without a leader, no call can finish, so it returns at once. */
  async drain(graceMs: number): Promise<void> {
    const gone = this.#listeners.map((listener) => listener.drain(graceMs));
    if (this.#open > 0 && !(await this.#options.connections.leave())) return;
    await Promise.all(gone);
  }

  async stop(): Promise<void> {
    await Promise.all([this.#api?.stop(), ...this.#listeners.map((listener) => listener.stop())]);
  }

  #accept(plan: PlannedListener, socket: Socket): PeerConnection {
    inputOf(socket).set('opening', true);
    // Connection resets are normal, and the close event that follows handles them.
    socket.on('error', () => undefined);
    void this.#forward(plan, socket);
    // The leader asks the client to disconnect.
    return { drain: () => undefined, destroy: () => void socket.destroy() };
  }

  /** Takes over the socket, also when forwarding fails. */
  async #forward(plan: PlannedListener, socket: Socket): Promise<void> {
    const { connections, clock, log } = this.#options;
    const head = this.#headOf(plan, socket);
    try {
      const way = await connections.open(head, STANDBY_LIMITS.holdMs);
      if (way === 'here') {
        const admit = await this.#opened();
        if (socket.destroyed) return;
        // Reading begins in the next tick, unless the connector pauses the socket again while it loads its code.
        inputOf(socket).set('opening', false);
        admit(plan.name, socket);
      } else if (socket.destroyed) way.abort();
      else {
        this.#total++;
        this.#open++;
        eventsOf(socket).once('close', () => {
          this.#open--;
        });
        inputOf(socket).set('opening', false);
        join(socket, new ForwardedSocket(way, head), clock);
      }
    } catch (error) {
      log.debug('Failed to forward a client connection to the leader', {
        listener: plan.name,
        error: String(error),
      });
      this.#refused++;
      this.#refusals.take(plan.refusal, socket);
    }
  }

  /** Waits for this node's own connectors. Replaying the journal can take long, so the wait has the same limit as waiting for a leader. */
  #opened(): Promise<Admit> {
    const { ownConnectors, clock } = this.#options;
    return new Promise((resolve, reject) => {
      const timer = clock.after(STANDBY_LIMITS.holdMs, () =>
        reject(
          new BrokerError(
            'unavailable',
            'This node is becoming the leader and has not finished loading the store',
          ),
        ),
      );
      void ownConnectors.then((admit) => {
        timer.cancel();
        resolve(admit);
      });
    });
  }

  #headOf({ name }: PlannedListener, socket: Socket): ConnectionHead {
    return {
      listener: name,
      remoteAddress: socket.remoteAddress ?? '',
      remotePort: socket.remotePort ?? 0,
      localAddress: socket.localAddress ?? '',
      localPort: socket.localPort ?? 0,
      secure: isSecure(socket),
      certificateName: peerNameOf(socket, this.#options.tls),
      serverName: dialledName(socket),
    };
  }
}
