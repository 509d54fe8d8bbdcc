import type { Socket } from 'node:net';
import type { Clock } from '../../base/clock.ts';
import { MemoryAccount } from '../../base/memory/account.ts';
import { MovableClock } from '../../base/movable-clock.ts';
import { within } from '../../base/within.ts';
import { stateQueueTest } from '../../connectors/kit/channel-prefixes.ts';
import type { Address, Connector } from '../../connectors/kit/connector.ts';
import { stopInPhases, type StoppingCore } from '../../connectors/kit/hosting/stop-in-phases.ts';
import type { Lifetime } from '../../connectors/kit/lifetime.ts';
import type { ResourceManager } from '../../connectors/kit/resources/resource-manager.ts';
import type { TopicBridge } from '../../connectors/kit/topic-bridge.ts';
import type { Gatekeeper } from '../../core/access/gatekeeper.ts';
import { GENERATION_KIND, USER_KIND } from '../../core/access/resource.ts';
import type { OpenBroker } from '../../core/broker-types.ts';
import type { ClusterNodes } from '../../connectors/kit/cluster-nodes.ts';
import { MessageEvents } from '../../core/ports/observer.ts';
import { LOCAL_PLACEMENT, type Placement } from '../../core/ports/placement.ts';
import { Backups } from '../../ops/backup/backups.ts';
import { SINGLE_NODE, type NodeBus } from '../../core/ports/node-bus.ts';
import { RouteHost } from '../../ops/routes/host.ts';
import { CertificateExpiry } from '../../ops/security/certificate-expiry.ts';
import { openSecurity, type Security } from '../../ops/security/security.ts';
import type { TestApi } from '../../ops/test-api/test-api.ts';
import { Tracer } from '../../ops/trace/tracer.ts';
import { Traces } from '../../ops/trace/traces.ts';
import type { Faults } from '../../core/faults/faults.ts';
import { IoThreads } from '../../transport/net/threads/io-threads.ts';
import { automaticThreadCount } from '../../transport/net/threads/thread-count.ts';
import { memoryLimits } from '../core-limits.ts';
import { createApiPort, type ApiSources } from './api-port.ts';
import { CHANNELS, enabledConnectors, isShared, openResources, runsOnController } from './connectors.ts';
import { portGuests } from './port-guests.ts';
import { keepDisabledFanOuts, openConnector } from './open-connectors.ts';
import type { InstanceParts } from '../instance.ts';
import type { Stage } from './lifecycle.ts';
import { followConfig } from '../reload/follow-config.ts';
import { VERSION } from '../version.ts';
import { ConnectorCredentials } from './credentials.ts';
import type { OwnBroker } from '../../core/own-broker.ts';
import { StrictMode } from '../../core/strict/strict-mode.ts';
import { RelaxedSettings } from '../../connectors/kit/relaxed-settings.ts';
import type { StorageQuotas } from '../../core/storage-quotas/storage-quotas.ts';
import type { StorageQuotaHost } from '../../ops/storage-quota-host.ts';
import { describeError } from '../../core/errors.ts';
import type { DeclarationHost } from '../../ops/declarations/host.ts';
import { summarize, type LedBroker, type Target } from '../../ops/declarations/types.ts';
import { createDeclarationHost, kindGroups, readNodeConfiguration } from './declarations.ts';
import { NodePorts } from './own-ports.ts';

/** Milliseconds for the connector of this name. */
type GraceOf = (connector: string) => number;

interface Served {
  readonly broker: OwnBroker;
  readonly gate: Gatekeeper;
  readonly placement: Placement;
}

/** The client-facing parts that both composition roots share: security, connectors and the API port. */
export class Serving {
  /** Every bound listener. */
  readonly addresses: Address[] = [];
  readonly ownPorts: NodePorts;
  readonly connectors: Connector[] = [];
  /** The message events of the core and of all connectors on this node. */
  readonly events: MessageEvents;
  readonly traces: Traces;
  readonly backups: Backups;
  readonly memory: MemoryAccount;
  readonly threads: IoThreads;
  readonly certificates: CertificateExpiry;
  readonly strict: StrictMode;
  readonly declarations: DeclarationHost;
  readonly #routes = new RouteHost();
  /** Message time. Only with the test API does it differ from the clock that the broker was given. */
  readonly clock: Clock;
  /** Set by `testApiStage`, if the test API is enabled. */
  testApi: TestApi | undefined;
  /** Set in a cluster, before the connectors start. */
  nodes: ClusterNodes | undefined;
  readonly #parts: InstanceParts;
  readonly #lifetime: Lifetime | undefined;
  readonly #bridge: TopicBridge;
  readonly #credentials: ConnectorCredentials;
  /** Connection handlers by listener name. */
  readonly #doors = new Map<string, (socket: Socket) => void>();
  /** The connectors that have finished starting and have not begun to stop. */
  readonly #running: Connector[] = [];
  #security: Security | undefined;
  #storage: StorageQuotaHost | undefined;
  #whenDeclared: Promise<undefined> | undefined;
  #bus: NodeBus = SINGLE_NODE;
  #faults: Faults | undefined;
  #sources: ApiSources | undefined;
  #served: Served | undefined;

  constructor(parts: InstanceParts, lifetime?: Lifetime) {
    this.#lifetime = lifetime;
    this.#parts = parts;
    this.ownPorts = new NodePorts(parts, this.addresses);
    this.#credentials = new ConnectorCredentials(
      parts.config,
      () => this.#serves().broker.registry,
      this.addresses,
    );
    this.certificates = new CertificateExpiry(parts.clock, parts.log.child({ component: 'security' }));
    const isTesting = parts.config.testApi.enable;
    const { enable: isStrict, points } = parts.config.strict;
    this.strict = new StrictMode(isStrict, parts.log, points, isTesting);
    this.clock = isTesting ? new MovableClock(parts.clock) : parts.clock;
    this.events = new MessageEvents((error) =>
      parts.log.error('An observer of message events failed', { error }),
    );
    this.events.holdsState = stateQueueTest(CHANNELS);
    this.traces = new Traces(
      new Tracer(this.events, parts.config.trace, { node: parts.ids.uuid(), keepsContent: isTesting }),
      () => this.#routes.waitingRoutes(),
    );
    this.backups = new Backups(parts.clock, parts.ids);
    this.declarations = createDeclarationHost(parts, (changes) =>
      this.security.audit.recordDeclared(changes),
    );
    const [plan] = enabledConnectors(parts.config).flatMap((one) => one.bridge?.(parts.config) ?? []);
    const [load] = enabledConnectors(parts.config).flatMap((one) => one.loadInboxReader ?? []);
    this.#bridge = { plan, ...(load && { loadReader: () => load(plan) }) };
    this.memory = new MemoryAccount(
      parts.clock,
      memoryLimits(parts.config),
      parts.log.child({ component: 'memory' }),
    );
    this.threads = new IoThreads({
      count: parts.config.io.threads,
      automaticCount: automaticThreadCount,
      memoryBytes: this.memory.limits.connections,
      log: parts.log.child({ component: 'io' }),
    });
  }

  get security(): Security {
    if (this.#security === undefined) throw new Error('Security settings have not been loaded yet');
    return this.#security;
  }

  get storageQuotas(): StorageQuotas | undefined {
    return this.#storage?.quotas;
  }

  address(name: string): Address {
    const found = this.addresses.find((address) => address.name === name);
    if (found === undefined)
      throw new Error(
        `There is no listener ${name}; there are: ${this.addresses.map((a) => a.name).join(', ')}`,
      );
    return found;
  }

  /** Lets the admin API reach the other nodes of a cluster. */
  join(bus: NodeBus): void {
    this.#bus = bus;
    void this.traces.join(bus);
    this.backups.join(bus);
    this.#routes.join(bus);
    if (!this.#parts.config.nats.gateway) this.declarations.join(bus);
    this.#storage?.join(bus);
    this.security.audit.join(bus);
  }

  reload(): void {
    this.#security?.reload();
  }

  /** Reads the certificates, keys, policy and quotas, and contacts nobody. `securityStage` does this, and its `stop` undoes it. */
  async loadSecurity(): Promise<Security> {
    const { config, clock, log } = this.#parts;
    if (config.quotas.storage.length > 0) {
      const loaded = await import('../../ops/storage-quota-host.ts');
      const parts = { prefixes: CHANNELS, spellings: this.#credentials, log, setbacks: this.events.setbacks };
      this.#storage = new loaded.StorageQuotaHost(config.quotas.storage, parts);
    }
    const security = await openSecurity({
      config,
      lists: this.#credentials,
      clock,
      log: log.child({ component: 'security' }),
    });
    this.#security = security;
    security.reportLoginsTo(this.events.setbacks);
    if (security.tls !== undefined) {
      this.certificates.watchListeners(security.tls);
      this.#credentials.warnOfUncertifiedHosts(security.tls, log);
    }
    return security;
  }

  /** Runs first, so that an invalid certificate or policy fails the start before the store is opened. */
  securityStage(): Stage {
    return {
      name: 'security',
      start: async () => {
        const security = await this.loadSecurity();
        const credentials = this.#credentials;
        const declare = async (): Promise<void> =>
          this.declarations.configure(await readNodeConfiguration(this.#parts));
        await declare();
        followConfig({ ...this.#parts, security, credentials, declare, broker: () => this.#served?.broker });
        security.start();
      },
      stop: async () => {
        // This stage is the last to stop, so no port is open any more.
        this.memory.stop();
        this.certificates.stop();
        this.#storage?.stop();
        this.#security?.stop();
        await this.threads.stop();
      },
    };
  }

  /** Loads OpenTelemetry's SDK only when there is a collector to export to. */
  spanExportStage(): Stage {
    const { config, log } = this.#parts;
    let stop = async (): Promise<void> => undefined;
    return {
      name: 'span export',
      start: async () => {
        if (config.otel.exporterOtlpEndpoint === '' && config.otel.exporterOtlpTracesEndpoint === '') return;
        const { startSpanExport } = await import('../../ops/trace/span-export.ts');
        const parts = { settings: config.otel, events: this.events, prefixes: CHANNELS, version: VERSION };
        stop = await startSpanExport({ ...parts, log: log.child({ component: 'otel' }) });
      },
      stop: () => stop(),
    };
  }

  /** Loads the test API only when it is enabled. It runs after the broker has opened and before the connectors start. */
  testApiStage(store: () => { broker: OpenBroker; hasStoredData: boolean }): Stage {
    const { clock, connectors } = this;
    return {
      name: 'test API',
      start: async () => {
        if (!(clock instanceof MovableClock)) return;
        const { TestApi } = await import('../../ops/test-api/test-api.ts');
        this.#faults = await store().broker.loadFaults();
        this.testApi = new TestApi({
          faults: this.#faults,
          strict: this.strict,
          ...store(),
          clock,
          connectors,
          tracer: this.traces.tracer,
          routes: this.#routes,
          openResources: () => this.openResources(),
          declarations: this.declarations,
        });
      },
      drain: async () => this.testApi?.stop(),
      stop: async () => this.testApi?.stop(),
    };
  }

  /** Sets the broker to serve. Call before the connectors or the API start. */
  serve(broker: OwnBroker, placement: Placement = LOCAL_PLACEMENT): void {
    this.#storage?.follow(broker);
    this.#served = { broker, gate: this.security.gateOf(broker, placement), placement };
  }

  /** This node's broker, with the kinds of the connectors that have started. */
  target(): Target {
    const { broker, gate } = this.#serves();
    const groups = kindGroups(this.#parts, { broker, running: this.#running, routes: this.#routes });
    return { broker, gate, groups, openResources: () => this.openResources() };
  }

  /**
   * On the controller's leader: runs `start`, applies the declarations, and begins the leader's work. The connectors that `start` starts
   * serve no client until `onOpen` is called. A single node rejects if a new declaration is refused, and has then applied none.
   */
  async lead(steps: { start(): Promise<void>; brokerOf(): LedBroker; onOpen?(): void }): Promise<void> {
    const declared = Promise.withResolvers<undefined>();
    this.#whenDeclared = declared.promise;
    try {
      await steps.start();
      await this.takeOver();
      this.startRoutes(true);
      const { stopping } = await this.declarations.lead(steps.brokerOf());
      if (stopping.length > 0 && this.declarations.cluster === undefined)
        throw new Error(summarize(stopping));
      for (const connector of this.connectors) await connector.lead().catch(cannotStart(connector));
      // A message that came before a declared route has subscribed would miss it.
      const hasRoutes = (this.#parts.configWatch?.latest ?? this.#parts.config).routes.length > 0;
      if (hasRoutes) await this.#routes.resume();
      declared.resolve(undefined);
      steps.onOpen?.();
      if (!hasRoutes) await this.#routes.resume();
    } finally {
      declared.resolve(undefined);
    }
  }

  /** Starts the enabled connectors that are `wanted`. A check of the configuration has its own `start`, which opens no port. */
  async startConnectors(
    wanted: (name: string) => boolean = () => true,
    start = (connector: Connector): Promise<readonly Address[]> => connector.start(),
  ): Promise<void> {
    const { config, ids, log } = this.#parts;
    const { identity, tls } = this.security;
    const { registry } = this.#serves().broker;
    this.security.requireUsersEnforced([USER_KIND, GENERATION_KIND].flatMap((kind) => registry.list(kind)));
    this.security.warnOfHiddenUsers(this.#serves().broker);
    this.security.warnOfListedStrangers();
    const context = {
      ...this.#serves(),
      events: this.events,
      faults: this.#faults,
      strict: this.strict,
      relaxed: new RelaxedSettings(config.log.relaxedSettings, log),
      storeSpace: () =>
        this.#sources && {
          freeBytes: this.#sources.journal.space().freeBytes,
          minFreeBytes: config.store.minFreeBytes,
        },
      lifetime: this.#lifetime,
      storageQuotas: this.storageQuotas,
      whenDeclared:
        this.#whenDeclared ?? this.#routes.untilDeclared(this.#serves(), config.routes.length > 0),
      nodes: this.nodes,
      bridge: this.#bridge,
      credentialsOf: this.#credentials.listOf.bind(this.#credentials),
      identity,
      tls,
      threads: this.threads,
      guestsOf: (listener: string) =>
        portGuests(config, listener, this.#running, {
          identity,
          bodies: this.memory.requests,
          clock: this.clock,
          log,
          tls,
          version: VERSION,
        }),
      bodies: this.memory.requests,
      memory: this.memory,
      browserOrigins: config.security.browserAllowedOrigins,
      ownPorts: this.ownPorts,
      clock: this.clock,
      ids,
      log,
      host: config.host,
      consolePort: () => this.addresses.find(({ name }) => name === 'api')?.port,
      version: VERSION,
    };
    await keepDisabledFanOuts(this.#serves(), config, wanted);
    const connectors: Connector[] = [];
    for (const descriptor of enabledConnectors(config).filter(({ name }) => wanted(name))) {
      const connector = await openConnector(descriptor, config, context).catch(cannotStart(descriptor));
      connectors.push(connector);
      this.connectors.push(connector);
    }
    for (const connector of connectors) {
      const bound = await start(connector).catch(cannotStart(connector));
      this.#running.push(connector);
      this.bound(bound);
      for (const { name } of bound) this.#doors.set(name, (socket) => connector.admit(name, socket));
    }
    if (context.placement.isPartitioned) this.startRoutes(false);
  }

  /** See `Connector.takeOver`. */
  async takeOver(): Promise<void> {
    for (const connector of this.connectors) await connector.takeOver().catch(cannotStart(connector));
  }

  /** See `RouteHost.start`. */
  startRoutes(leads: boolean): void {
    const { config, ids, log } = this.#parts;
    this.#routes.start({
      ...this.#serves(),
      memory: this.memory,
      leads,
      // Only the controller's leader knows the subscribers behind a bridged exchange.
      needsController: (kind) => {
        const [protocol = kind] = kind.split('-', 1);
        return runsOnController(protocol) || (this.#bridge.plan !== undefined && isShared(protocol));
      },
      openResources: () => openResources(this.#serves(), config, this.#running),
      events: this.events,
      clock: this.clock,
      ids,
      log: log.child({ component: 'routes' }),
    });
  }

  /** Records bound listeners, replacing any of the same name. */
  bound(addresses: readonly Address[]): void {
    for (const address of addresses) {
      const at = this.addresses.findIndex(({ name }) => name === address.name);
      this.addresses[at < 0 ? this.addresses.length : at] = address;
    }
  }

  /** Closes the connections of the `wanted` connectors, each after `graceMsOf` it at most, and stops the routes. */
  async drainConnectors(graceMsOf: GraceOf, wanted: (name: string) => boolean = () => true): Promise<void> {
    const due = this.connectors.filter((one) => wanted(one.name));
    const routes = within(this.clock, graceMsOf('routes'), this.#routes.stop());
    await Promise.all([routes, ...due.map((connector) => connector.drain(graceMsOf(connector.name)))]);
  }

  /** `graceMsMax` can give a connector's clients less time to leave than the stop has. */
  connectorsStage(
    start: () => Promise<void>,
    coreOf: () => StoppingCore | undefined,
    graceMsMax: GraceOf = () => Infinity,
  ): Stage {
    const { connectors } = this;
    const drainConnectors = (leftMs: number): Promise<void> =>
      this.drainConnectors((name) => Math.min(leftMs, graceMsMax(name)));
    return {
      name: 'connectors',
      start: () => this.memory.whileStarting(start),
      drain: (graceMs) => stopInPhases({ connectors, core: coreOf(), drainConnectors }, graceMs),
      stop: async () => {
        // A stop without a grace period has not done this yet.
        coreOf()?.beginStop();
        this.#running.length = 0;
        // A run ends at its next step, or when the broker closes.
        void this.declarations.stop();
        // A batch that has not finished while draining ends when the broker closes.
        void this.#routes.stop();
        await Promise.all(connectors.map((connector) => connector.stop()));
      },
    };
  }

  apiStage(sourcesOf: () => ApiSources): Stage {
    let close = async (): Promise<void> => undefined;
    return {
      name: 'api',
      start: async () => {
        await this.testApi?.started();
        this.#sources = sourcesOf();
        const { server, stop } = createApiPort({
          ...this.#parts,
          node: this,
          served: this.#serves(),
          sources: this.#sources,
          running: this.#running,
          routes: this.#routes,
          credentials: this.#credentials,
          bus: this.#bus,
        });
        close = stop;
        this.bound([await server.start()]);
        this.#doors.set('api', (socket) => server.admit(socket));
      },
      stop: () => close(),
    };
  }

  /** Serves a connection that was accepted elsewhere, on the listener of that name. */
  readonly admit = (listener: string, socket: Socket): void => {
    const door = this.#doors.get(listener);
    if (door === undefined) socket.destroy();
    else door(socket);
  };

  /** The resources of the connectors, and the routes between them. */
  async openResources(): Promise<ResourceManager> {
    const { broker } = this.#serves();
    const [manager, { routeResources }] = await Promise.all([
      openResources(this.#serves(), this.#parts.config, this.#running),
      import('../../ops/routes/resources.ts'),
    ]);
    return manager.with(routeResources({ broker, manager }, this.#routes));
  }

  #serves(): Served {
    if (this.#served === undefined) throw new Error('The broker has not been opened yet');
    return this.#served;
  }
}

function cannotStart({ name }: Pick<Connector, 'name'>): (error: unknown) => never {
  return (error) => {
    throw new Error(`${name} cannot start: ${describeError(error)}`, { cause: error });
  };
}
