import type { Socket } from 'node:net';
import type { Address, ConnectorContext } from '../../kit/connector.js';
import { listenOrYield, type ListenerPlan } from '../../../transport/net/listener-plan.js';
import { TcpListener, type PeerConnection } from '../../../transport/net/tcp-listener.js';
import type { ConnectionContext } from '../connection/context.js';
import type { StompConfig } from './config.js';

/** What all STOMP connections share. */
export interface StompContext {
  readonly amqp: ConnectionContext;
  readonly config: StompConfig;
}

type Serve = (socket: Socket) => PeerConnection;

/** The ports of STOMP. The code behind a port is imported at its first connection. */
export class StompPorts {
  readonly #context: StompContext;
  readonly #host: string;
  readonly #ports: readonly { readonly plan: ListenerPlan; readonly listener: TcpListener }[];

  constructor({ host, planOf }: ConnectorContext, context: StompContext) {
    const { clock, log } = context.amqp;
    this.#context = context;
    this.#host = host;
    const plans = ['stomp', 'stomp-tls', 'stomp-websocket'].flatMap((name) => planOf?.(name) ?? []);
    this.#ports = plans.map((plan) => {
      let serving: Promise<Serve> | undefined;
      const listener = new TcpListener({
        ...{ host, clock, log, port: plan.port, tls: plan.tls },
        connectionsMax: context.config.maxConnections,
        connectionsSetting: 'CONNECTORS_STOMP_MAX_CONNECTIONS',
        keepAlive: true,
        accept: (socket) => this.#accept(socket, (serving ??= this.#load(plan.name))),
      });
      return { plan, listener };
    });
  }

  get connections(): number {
    return this.#ports.reduce((sum, { listener }) => sum + listener.connections, 0);
  }

  listenerOf(name: string): TcpListener | undefined {
    return this.#ports.find(({ plan }) => plan.name === name)?.listener;
  }

  async start(): Promise<readonly Address[]> {
    const addresses: Address[] = [];
    for (const { plan, listener } of this.#ports) {
      const port = await listenOrYield(listener, plan, this.#context.amqp.log);
      if (port !== undefined) addresses.push({ name: plan.name, host: this.#host, port });
    }
    return addresses;
  }

  async drain(graceMs: number): Promise<void> {
    await Promise.all(this.#ports.map(({ listener }) => listener.drain(graceMs)));
  }

  async stop(): Promise<void> {
    await Promise.all(this.#ports.map(({ listener }) => listener.stop()));
  }

  async #load(listener: string): Promise<Serve> {
    if (listener === 'stomp-websocket') {
      return (await import('./web-socket.js')).webSocketServer(this.#context, this.#host);
    }
    const { StompConnection } = await import('./connection.js');
    return (socket) => new StompConnection(this.#context, { listener, socket, transport: socket });
  }

  #accept(socket: Socket, serving: Promise<Serve>): PeerConnection {
    let peer: PeerConnection = { drain: () => socket.destroy(), destroy: () => socket.destroy() };
    // Connection resets are routine, and the close event follows.
    socket.on('error', () => undefined);
    socket.allowHalfOpen = true;
    serving
      .then((serve) => {
        if (socket.destroyed) return;
        peer = serve(socket);
        socket.resume();
      })
      .catch((error: unknown) => {
        this.#context.amqp.log.error('Failed to serve a STOMP connection', { error });
        socket.destroy();
      });
    return { drain: () => peer.drain(), destroy: () => peer.destroy() };
  }
}
