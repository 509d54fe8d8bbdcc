import type { Socket } from 'node:net';
import { BrokerError } from '../../../core/errors.ts';
import { ON_CONTROLLER } from '../../../core/ports/placement.ts';
import type { ChannelPrefix } from '../channel-prefixes.ts';
import type { ClientConnection } from '../../../transport/net/client-connection.ts';
import type {
  Address,
  Connector,
  ConnectorContext,
  ConnectorStatus,
  MetricFamily,
  SavedResources,
} from '../connector.ts';
import type { CoreHooks } from '../core-hooks.ts';
import type { DeclaredResources } from '../declared/declared-kinds.ts';
import type { ConnectorResources } from '../resources/resources.ts';
import { ProtocolUse, USED_KIND } from './protocol-use.ts';
import type { HostedProtocol, OpenSession, ProtocolServer, SessionContext } from './protocol.ts';
import { Ports, type PortsPlan } from './ports.ts';
import type { ReaderSample } from '../resources/reader-samples.ts';
import type { Captures } from '../resources/captures.ts';
import { outsideConnections } from '../../../transport/net/connection-scope.ts';

export interface HostedParts extends PortsPlan {
  readonly name: string;
  readonly prefixes: readonly ChannelPrefix[];
  /** See the descriptor's `code`. */
  readonly unrecordedKinds: string | undefined;
  /** The configuration needs the code, whatever the store holds. */
  readonly isNeededAtStart: boolean;
  /** This node is the controller's leader already. */
  readonly leadsAtStart: boolean;
  readonly load: () => Promise<HostedProtocol>;
  readonly install: (hooks: CoreHooks) => void;
  /** Lets other protocols read its stored messages without its server. */
  readonly installTranslators: () => Promise<void>;
  readonly announce: (address: Address) => void;
}

interface Loaded {
  readonly protocol: HostedProtocol;
  readonly server: ProtocolServer;
}

/** Work that is done once, however many callers wait for it. If it fails, the next caller tries again. */
class Step<T> {
  /** Undefined before the first run and after a failure. */
  result: Promise<T> | undefined;

  run(work: () => Promise<T>): Promise<T> {
    return (this.result ??= outsideConnections(work).catch((error: unknown) => {
      this.result = undefined;
      throw error;
    }));
  }
}

/** Runs a connector: opens its ports, and loads its code at the first connection or resource request, or when the store needs it. */
export class HostedConnector implements Connector {
  readonly name: string;
  readonly #context: ConnectorContext;
  readonly #parts: HostedParts;
  readonly #use: ProtocolUse;
  readonly #ports: Ports;
  readonly #loading = new Step<Loaded>();
  readonly #serverStart = new Step<void>();
  readonly #takingOver = new Step<void>();
  readonly #leading = new Step<void>();
  readonly #sessions = new Map<string, Step<OpenSession>>();
  /** Set once it has restored its state and its hooks are installed. */
  #server: ProtocolServer | undefined;
  #starting: Promise<readonly Address[]> | undefined;
  #unwatch: (() => void) | undefined;
  /** Shared by every `saveResources` that came before the code was loaded. */
  #savedOnLoad: { own?: SavedResources | undefined } | undefined;
  #isLeader = false;
  #stopping: Promise<void> | undefined;

  constructor(context: ConnectorContext, parts: HostedParts) {
    this.name = parts.name;
    this.#context = context;
    this.#parts = parts;
    this.#use = new ProtocolUse(context.ownBroker, parts);
    const sessionsOf = (listener: string): Promise<OpenSession> => {
      const step = this.#sessions.getOrInsertComputed(listener, () => new Step<OpenSession>());
      return step.run(() =>
        this.#loadSessions(listener).catch((error: unknown) => {
          this.#logFailure(error);
          throw error;
        }),
      );
    };
    this.#ports = new Ports(context, parts, sessionsOf, () => this.#server?.servesHere?.() ?? true);
  }

  /** Installs what the configuration and the store need. Call it for all connectors before any starts, because one may read another's messages. */
  async restore(): Promise<void> {
    if (this.#parts.isNeededAtStart || this.#use.isUsed) await this.#loading.run(() => this.#create());
    else if (this.#use.mayHaveLeftMessages) await this.#parts.installTranslators();
  }

  start(): Promise<readonly Address[]> {
    return (this.#starting ??= this.#start());
  }

  async #start(): Promise<readonly Address[]> {
    const { leadsAtStart, announce } = this.#parts;
    this.#unwatch = this.#use.watch(() => {
      if (this.#loading.result === undefined) this.#load().catch((error: unknown) => this.#logFailure(error));
    });
    if (this.#server !== undefined || this.#use.isUsed) await this.#load();
    if (leadsAtStart) await this.takeOver();
    await this.#ports.bind();
    for (const address of this.#ports.addresses) announce(address);
    return this.#ports.addresses;
  }

  takeOver(): Promise<void> {
    return this.#takingOver.run(async () => this.#server?.takeOver?.());
  }

  async loadDeclared(): Promise<DeclaredResources> {
    return (await this.#load()).server.declared();
  }

  async lead(): Promise<void> {
    this.#isLeader = true;
    if (this.#loading.result !== undefined) await this.#load();
  }

  async rehearse({ hasSurvivors }: { readonly hasSurvivors: boolean }): Promise<void> {
    if (this.#server === undefined) return;
    await this.#load();
    if (!hasSurvivors) await this.takeOver();
  }

  warnOfConfiguration(): void {
    this.#server?.warnOfConfiguration?.();
  }

  /** Loads the code and starts the server, with its background work on the leader. */
  async #load(): Promise<Loaded> {
    const loaded = await this.#loading.run(() => this.#create());
    this.#requireRunning();
    await this.#serverStart.run(async () => {
      await loaded.server.start?.();
      if (this.#context.placement.isPartitioned) await loaded.server.join?.();
      if (this.#savedOnLoad !== undefined) this.#savedOnLoad.own ??= loaded.server.saveResources?.();
    });
    this.#requireRunning();
    if (this.#isLeader)
      await this.#leading.run(async () => {
        await loaded.server.lead?.();
        loaded.server.warnOfConfiguration?.();
      });
    return loaded;
  }

  async #create(): Promise<Loaded> {
    const protocol = await this.#parts.load();
    this.#requireRunning();
    const server = await protocol.createServer({ ...this.#context, ports: this.#ports });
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

  async #loadSessions(listener: string): Promise<OpenSession> {
    await this.#starting;
    await this.#context.whenDeclared;
    const { protocol, server } = await this.#load();
    const { host, browserOrigins, ownPorts, bodies, clock, log } = this.#context;
    const open = await protocol.sessionsOf(listener, server.shared, {
      host,
      browserOrigins,
      ownPorts,
      bodies,
      clock,
      log,
    });
    return (context) => {
      // Only a client that has logged in can store messages, and nobody else may cause a write to the store.
      const logIn: SessionContext['logIn'] = async (credentials) => {
        const client = await context.logIn(credentials);
        const recorded = this.#recordUse();
        // Another node's controller may be away. Until it has the record, the protocol's resources show that it is used.
        if (this.#context.placement.isHere(ON_CONTROLLER) || !this.#use.isUsed) await recorded;
        return client;
      };
      return open({ ...context, logIn });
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
    this.#ports.admit(listener, socket);
  }

  stopAccepting(): void {
    this.#ports.stopAccepting();
  }

  peers(): ReturnType<Connector['peers']> {
    return this.#ports.peers();
  }

  async drain(graceMs: number): Promise<void> {
    const closed = this.#ports.drain(graceMs);
    await Promise.all([closed, this.#server?.drain?.(graceMs, closed)]);
  }

  stop(): Promise<void> {
    return (this.#stopping ??= this.#stop());
  }

  async #stop(): Promise<void> {
    this.#unwatch?.();
    await this.#ports.stop();
    await Promise.allSettled([this.#loading.result, this.#serverStart.result, this.#leading.result]);
    await this.#server?.stop();
  }

  async loadResources(): Promise<ConnectorResources> {
    return (await this.#load()).server.loadResources();
  }

  saveResources(): SavedResources {
    const isKept = (kind: string): boolean =>
      kind === USED_KIND || this.#server?.keptOnReset?.includes(kind) === true;
    // Nothing can change a connector's resources before its code is loaded.
    const saved =
      this.#server === undefined ? (this.#savedOnLoad ??= {}) : { own: this.#server.saveResources?.() };
    return {
      restore: async () => saved.own?.restore?.(),
      keeps: (channel) => saved.own?.keeps?.(channel) === true,
      warnings: () => saved.own?.warnings?.() ?? [],
      cutsOff: (channel) => saved.own?.cutsOff?.(channel),
      isClientQueue: (channel) => saved.own?.isClientQueue?.(channel) === true,
      isClientEntry: (kind, key) => saved.own?.isClientEntry?.(kind, key) === true,
      timeFieldsOf: (kind) => saved.own?.timeFieldsOf?.(kind),
      revise(kind, key, values) {
        if (isKept(kind)) return values.current;
        const { own } = saved;
        return own?.revise === undefined ? values.saved : own.revise(kind, key, values);
      },
    };
  }

  async clear(): Promise<void> {
    await this.#server?.clear();
  }

  *connections(): Iterable<ClientConnection> {
    yield* this.#ports.list();
    yield* this.#server?.connections?.() ?? [];
  }

  takeUnstoredCount(): number {
    return this.#server?.takeUnstoredCount?.() ?? 0;
  }

  takePublishCounts(): ReturnType<NonNullable<Connector['takePublishCounts']>> {
    return this.#server?.takePublishCounts?.() ?? [];
  }

  async slowMetrics(): Promise<readonly MetricFamily[]> {
    // Released metrics are reported while the connector is unused too.
    if (this.#parts.unrecordedKinds !== undefined && this.#isLeader && this.#server === undefined)
      await this.#load().catch((error: unknown) => this.#logFailure(error));
    return (await this.#server?.slowMetrics?.()) ?? [];
  }

  async sampleReaders(): Promise<readonly ReaderSample[]> {
    return (await this.#server?.sampleReaders?.()) ?? [];
  }

  captures(): Captures | undefined {
    return this.#server?.captures?.();
  }

  status(): ConnectorStatus {
    return { connections: this.#ports.connections, counters: {}, ...this.#server?.status() };
  }
}
