import type { Socket } from 'node:net';
import { BrokerError } from '../../../core/errors.js';
import type { ChannelPrefix } from '../channel-prefixes.js';
import type { ClientConnection } from '../../../transport/net/client-connection.js';
import type {
  Address,
  Connector,
  ConnectorContext,
  ConnectorStatus,
  MetricFamily,
  SavedResources,
} from '../connector.js';
import type { CoreHooks } from '../core-hooks.js';
import { applyDeclarations } from '../resources/declarations.js';
import { listenOrYield, type ListenerPlan } from '../../../transport/net/listener-plan.js';
import type { ConnectorResources } from '../resources/resources.js';
import { TcpListener } from '../../../transport/net/tcp-listener.js';
import { HostedConnection } from './hosted-connection.js';
import { ProtocolUse, USED_KIND } from './protocol-use.js';
import type { HostedProtocol, ProtocolServer, Session, SessionContext } from './protocol.js';

export interface HostedParts {
  readonly name: string;
  readonly prefixes: readonly ChannelPrefix[];
  readonly listeners: readonly ListenerPlan[];
  /** The names of its listeners that another connector may hand connections to. */
  readonly sharedListeners?: readonly string[] | undefined;
  /** Open connections on each port, and the setting that changes their number. */
  readonly connections: { readonly max: number; readonly variable: string };
  readonly hasDeclarations: boolean;
  readonly load: () => Promise<HostedProtocol>;
  readonly install: (hooks: CoreHooks) => void;
}

interface Loaded {
  readonly protocol: HostedProtocol;
  readonly server: ProtocolServer;
}

/** Opens the ports of a hosted protocol, and loads its code at the first connection or resource request, or when the store needs it. */
export class HostedConnector implements Connector {
  readonly name: string;
  readonly #context: ConnectorContext;
  readonly #parts: HostedParts;
  readonly #use: ProtocolUse;
  readonly #listeners = new Map<string, TcpListener>();
  #loading: Promise<Loaded> | undefined;
  #leading: Promise<void> | undefined;
  /** Set once it has restored its state and its hooks are installed. */
  #server: ProtocolServer | undefined;
  #starting: Promise<readonly Address[]> | undefined;
  #unwatch: (() => void) | undefined;
  #isLeader = false;
  #stopping: Promise<void> | undefined;

  constructor(context: ConnectorContext, parts: HostedParts) {
    const { host, clock, log, ownBroker } = context;
    this.name = parts.name;
    this.#context = context;
    this.#parts = parts;
    this.#use = new ProtocolUse(ownBroker, parts.name, parts.prefixes);
    const { max: connectionsMax, variable: connectionsSetting } = parts.connections;
    for (const name of new Set([
      ...parts.listeners.map((one) => one.name),
      ...(parts.sharedListeners ?? []),
    ])) {
      // A listener without a plan is never bound.
      const { port = 0, tls } = parts.listeners.find((one) => one.name === name) ?? {};
      const accept = (socket: Socket): HostedConnection =>
        new HostedConnection(context, { listener: name, socket }, this.#opener());
      const options = { host, port, tls, connectionsMax, connectionsSetting, clock, log, accept };
      this.#listeners.set(
        name,
        new TcpListener({
          ...options,
          guests: context.guestsOf?.(name),
          name: { listener: name, node: context.placement?.node },
        }),
      );
    }
  }

  start(): Promise<readonly Address[]> {
    return (this.#starting ??= this.#start());
  }

  async #start(): Promise<readonly Address[]> {
    const { host, log, placement } = this.#context;
    if (this.#parts.hasDeclarations || this.#use.isUsed) await this.#load();
    this.#unwatch = this.#use.watch(() => {
      if (this.#loading === undefined) this.#load().catch((error: unknown) => this.#logFailure(error));
    });
    if (placement === undefined) await this.lead();
    const addresses: Address[] = [];
    for (const plan of this.#parts.listeners) {
      const listener = this.#listeners.get(plan.name);
      const port = listener && (await listenOrYield(listener, plan, log));
      if (port !== undefined) addresses.push({ name: plan.name, host, port });
    }
    return addresses;
  }

  async lead(): Promise<void> {
    // A load that begins during this wait finds `#isLeader` set when it ends.
    const loaded = await this.#loading;
    if (loaded !== undefined) await this.declare();
    this.#isLeader = true;
    if (this.#server !== undefined) await this.#load();
  }

  async declare(): Promise<void> {
    const server = this.#server;
    if (server !== undefined) await applyDeclarations(server.resources, server.declarations);
  }

  /** Loads the code, and on the leader begins its background work. A step that has failed is tried again by the next call. */
  async #load(): Promise<Loaded> {
    const loaded = await (this.#loading ??= this.#create().catch((error: unknown) => {
      this.#loading = undefined;
      throw error;
    }));
    this.#requireRunning();
    if (this.#isLeader)
      await (this.#leading ??= loaded.server.lead?.().catch((error: unknown) => {
        this.#leading = undefined;
        throw error;
      }));
    return loaded;
  }

  async #create(): Promise<Loaded> {
    const protocol = await this.#parts.load();
    this.#requireRunning();
    const server = protocol.createServer(this.#context);
    try {
      await server.restore?.();
      this.#parts.install(server.hooks);
    } catch (error) {
      await server.stop();
      throw error;
    }
    this.#server = server;
    return { protocol, server };
  }

  #requireRunning(): void {
    if (this.#stopping !== undefined) throw new BrokerError('draining', 'The broker is stopping');
  }

  async #opener(): Promise<(context: SessionContext) => Session> {
    const { protocol, server } = await this.#load().catch((error: unknown) => {
      this.#logFailure(error);
      throw error;
    });
    return (context) => {
      // Only a client that has logged in can store messages, and nobody else may cause a write to the store.
      const logIn: SessionContext['logIn'] = async (credentials) => {
        const client = await context.logIn(credentials);
        await this.#recordUse();
        return client;
      };
      return protocol.openSession({ ...context, logIn }, server.shared);
    };
  }

  /** Never rejects, because consumers must be able to log in during a resource alarm. The next login tries again. */
  async #recordUse(): Promise<void> {
    try {
      await this.#use.record();
    } catch (error) {
      this.#context.log.warn('Failed to record in the store that this protocol is in use', { error });
    }
  }

  #logFailure(error: unknown): void {
    if (this.#stopping === undefined)
      this.#context.log.error("Failed to load the protocol's code", { error });
  }

  admit(listener: string, socket: Socket): void {
    const found = this.#listeners.get(listener);
    if (found === undefined) socket.destroy();
    else found.admit(socket);
  }

  async drain(graceMs: number): Promise<void> {
    await Promise.all([...this.#listeners.values()].map((listener) => listener.drain(graceMs)));
  }

  stop(): Promise<void> {
    return (this.#stopping ??= this.#stop());
  }

  async #stop(): Promise<void> {
    this.#unwatch?.();
    await Promise.all([...this.#listeners.values()].map((listener) => listener.stop()));
    await Promise.allSettled([this.#loading, this.#leading]);
    await this.#server?.stop();
  }

  async loadResources(): Promise<ConnectorResources> {
    return (await this.#load()).server.resources;
  }

  saveResources(): SavedResources {
    const isKept = (kind: string): boolean =>
      kind === USED_KIND || this.#server?.keptOnReset?.includes(kind) === true;
    return { revise: (kind, _key, { saved, current }) => (isKept(kind) ? current : saved) };
  }

  async clear(): Promise<void> {
    await this.#server?.clear();
  }

  *connections(): Iterable<ClientConnection> {
    for (const [name, listener] of this.#listeners) yield* listener.list(name);
  }

  takePublishCounts(): ReturnType<NonNullable<Connector['takePublishCounts']>> {
    return this.#server?.takePublishCounts?.() ?? [];
  }

  async slowMetrics(): Promise<readonly MetricFamily[]> {
    return (await this.#server?.slowMetrics?.()) ?? [];
  }

  status(): ConnectorStatus {
    const connections = [...this.#listeners.values()].reduce((sum, one) => sum + one.connections, 0);
    return { connections, counters: { ...this.#server?.counters } };
  }
}
