import type { Socket } from 'node:net';
import type { ClientConnection } from '../../../transport/net/client-connection.ts';
import { listenOrYield, type ListenerPlan } from '../../../transport/net/listener-plan.ts';
import { TcpListener, type PeerConnection } from '../../../transport/net/tcp-listener.ts';
import type { Address, ConnectorContext } from '../connector.ts';
import type { ConnectionRules } from '../descriptor.ts';
import { HostedConnection } from './hosted-connection.ts';
import type { HostedPorts, OpenSession } from './protocol.ts';

export interface PortsPlan {
  readonly listeners: readonly ListenerPlan[];
  /** The names of its listeners that get connections from a shared port. */
  readonly sharedListeners: readonly string[];
  readonly rulesOf: (listener: string) => ConnectionRules;
}

interface Port {
  readonly name: string;
  readonly plan: ListenerPlan | undefined;
  readonly rules: ConnectionRules;
  readonly listener: TcpListener;
}

/** The listeners of one connector. Every connection of every protocol is accepted, limited, drained and closed here. */
export class Ports implements HostedPorts {
  readonly addresses: Address[] = [];
  readonly startedAt: number;
  readonly #context: ConnectorContext;
  readonly #ports: readonly Port[];

  constructor(
    context: ConnectorContext,
    { listeners, sharedListeners, rulesOf }: PortsPlan,
    sessionsOf: (listener: string) => Promise<OpenSession>,
    servesHere: () => boolean,
  ) {
    const { host, clock, log, placement } = context;
    this.#context = context;
    this.startedAt = clock.now();
    const names = new Set([...listeners.map(({ name }) => name), ...sharedListeners]);
    this.#ports = Array.from(names, (name) => {
      const plan = listeners.find((one) => one.name === name);
      const rules = rulesOf(name);
      const { checksRequests = false, keepAlive = false } = rules;
      const listener = new TcpListener({
        name: rules.listing === undefined ? { listener: name, node: placement.node } : undefined,
        host,
        // A listener without a plan is never bound.
        port: plan?.port ?? 0,
        extraPorts: rules.extraPorts,
        tls: plan?.tls,
        threads: context.threads,
        connectionsMax: rules.max,
        connectionsSetting: rules.variable,
        keepAlive,
        clock,
        log,
        memory: context.memory,
        guests: context.guestsOf?.(name),
        divert: (socket) => !servesHere() && context.nodes?.peers?.forward(name, socket) === true,
        accept: (socket) =>
          new HostedConnection(context, { listener: name, socket, checksRequests }, sessionsOf(name)),
      });
      context.faults?.outage.follow((mode) => listener.setOutage(mode));
      return { name, plan, rules, listener };
    });
  }

  get connections(): number {
    return this.#ports
      .filter(({ rules }) => rules.listing !== 'none')
      .reduce((sum, { listener }) => sum + listener.connections, 0);
  }

  get refusedConnections(): number {
    return this.#ports.reduce((sum, { listener }) => sum + listener.refusedConnections, 0);
  }

  *list(): Iterable<ClientConnection> {
    for (const { name, rules, listener } of this.#ports)
      if (rules.listing === undefined) yield* listener.list(name);
  }

  async bind(): Promise<void> {
    const { host, log } = this.#context;
    for (const { name, plan, listener } of this.#ports) {
      const port = plan && (await listenOrYield(listener, plan, log));
      if (port !== undefined) this.addresses.push({ name, host, port });
    }
  }

  admit(name: string, socket: Socket): void {
    const port = this.#ports.find((one) => one.name === name);
    if (port === undefined) socket.destroy();
    else if (port.rules.ignoresLeaving === true) port.listener.serve(socket);
    else port.listener.admit(socket);
  }

  stopAccepting(): void {
    for (const { listener } of this.#ports) listener.stopAccepting();
  }

  *peers(): Iterable<readonly [Socket, PeerConnection]> {
    for (const { listener } of this.#ports) yield* listener.peers();
  }

  async drain(graceMs: number): Promise<void> {
    await Promise.all(this.#ports.map(({ listener }) => listener.drain(graceMs)));
  }

  async stop(): Promise<void> {
    await Promise.all(this.#ports.map(({ listener }) => listener.stop()));
  }
}
