import { within } from '../../base/within.js';
import type { ClientConnection } from '../../transport/net/client-connection.js';
import type { ConnectorStatus, MetricFamily, SavedResources } from '../kit/connector.js';
import type { CoreHooks } from '../kit/core-hooks.js';
import type { ConnectorResources } from '../kit/resources/resources.js';
import { ConnectorAccess } from './access/connector-access.js';
import { rulesOf } from './rabbitmq-versions.js';
import { Limits } from './access/limits.js';
import type { Occupant } from './model/clients.js';
import { LocalAccess } from './access/local-access.js';
import { DirectReplies } from './topology/direct-replies.js';
import type { AmqpConfig } from './config.js';
import type { AmqpCounters, ConnectionContext } from './connection/context.js';
import { PublishScheduler } from './connection/publish-scheduler.js';
import type { Api } from './management/api.js';
import { QueueChannelMapping, PREFIX } from './mapping/queue-channel.js';
import { clientConnections } from './connection/client-connections.js';
import { RunningShovels, type AdminContext } from './shovels/running.js';
import { resourceKey } from './topology/records.js';
import { saveTopology } from './topology/saved-topology.js';
import { Topology } from './topology/topology.js';
import { DelayQueues } from './delays/delay-queues.js';
import type { ProtocolServer, ServerContext } from '../kit/hosting/protocol.js';
import type { ApiConnections } from '../../transport/api/listener.js';
import { createGrants } from '../../core/access/own-authority.js';
import type { Queue } from './model/types.js';
import { InternalSubscriptions } from './topology/internal-subscriptions.js';
import { ImportedUsers } from './access/imported-users.js';
import type { MigrationSteps } from '../kit/migration.js';
import { MIGRATION } from './migration/descriptor.js';
import { awaitedBindings } from './shovels/awaited-bindings.js';
import { RESET_POINTS } from '../kit/strict-points.js';
import { FIRST_IN_FIRST_OUT } from '../../core/ports/faults.js';
import { AMQP_VIEW } from './mapping/event-view.js';
import { ORIGIN_PROTOCOL } from './mapping/message-origin.js';
import { neutralView } from './mapping/neutral-view.js';
import { deadLetterRouter } from './topology/dead-letter-router.js';
import { DUE_SCHEME, dueRouter } from './topology/stream-delays.js';
import { FAULT_ERRORS } from './errors.js';
import type { ShovelContext } from './shovels/shovel.js';
import type { Sharing } from './topology/sharing.js';

/** What the sessions of all AMQP and STOMP listeners share. */
export interface AmqpShared {
  readonly amqp: ConnectionContext;
  loadManagement(): Promise<ApiConnections>;
}

/** AMQP 0-9-1 in RabbitMQ's dialect, over TCP, TLS and WebSocket, with the management API. */
export class AmqpServer implements ProtocolServer<AmqpShared> {
  readonly hooks: CoreHooks;
  readonly #context: ServerContext;
  readonly #shared: AdminContext;
  readonly #local: LocalAccess;
  readonly shared: AmqpShared;
  #stopSampling: (() => void) | undefined;
  #management: ApiConnections | undefined;
  #api: Api | undefined;
  readonly #counters: AmqpCounters = {
    published_messages_total: 0,
    returned_messages_total: 0,
    settled_deliveries_total: 0,
    refused_commands_total: 0,
  };
  readonly #working = new Set<Promise<void>>();
  readonly #delays: DelayQueues;
  #migration: Promise<MigrationSteps> | undefined;
  #connectionIds = 0;
  /** That of STOMP's `/topic/` destinations. */
  readonly #topicExchange: string;

  constructor(context: ServerContext, config: AmqpConfig, topicExchange: string) {
    this.#topicExchange = topicExchange;
    this.#context = context;
    const mapping = new QueueChannelMapping({
      defaultVhost: config.defaultVhost,
      strict: config.strictNames,
      onRelaxed: (problem) => context.relaxed.warn('CONNECTORS_AMQP_STRICT_NAMES', false, problem),
    });
    const { ownBroker: broker, clock, ids, version, tls, identity, clients } = context;
    const supervise = (work: Promise<void>): void => this.#supervise(work);
    this.#local = new LocalAccess(broker, config.users);
    const { guestLoopbackOnly } = config;
    const importedUsers = new ImportedUsers({
      local: this.#local,
      identity,
      clients,
      broker,
      guestLoopbackOnly,
    });
    const limits = new Limits(broker, () => this.#occupants());
    const topology = new Topology(broker, mapping, clock, supervise);
    const services: ShovelContext = {
      broker,
      grants: createGrants(broker),
      clients,
      events: context.events,
      faults: context.faults,
      strict: context.strict,
      placement: context.placement,
      clock,
      ids,
      version,
      tls,
      bodies: context.bodies,
      browserOrigins: context.browserOrigins,
      config,
      log: context.log.child({ connector: 'amqp' }),
      topology,
      access: new ConnectorAccess({
        local: this.#local,
        importedUsers,
        identity,
        clients,
        mapping,
        topology,
      }),
      importedUsers,
      limits,
      replies: new DirectReplies(topology),
      publishScheduler: new PublishScheduler(),
      counters: this.#counters,
      connections: new Map(),
      nextConnectionId: () => ++this.#connectionIds,
      supervise,
    };
    this.#shared = { ...services, shovels: new RunningShovels(services) };
    topology.delays = this.#delays = new DelayQueues(services);
    topology.internalSubscriptions = new InternalSubscriptions(broker, topology, ids);
    topology.awaitedBindings = (vhost, exchange) => awaitedBindings(services, vhost, exchange);
    this.hooks = amqpHooks(topology);
    this.shared = { amqp: this.#shared, loadManagement: () => this.#loadManagement() };
  }

  async #loadApi(): Promise<Api> {
    const loaded = await import('./management/api.js');
    return (this.#api ??= new loaded.Api(
      this.#shared,
      this.#local,
      () => this.#context.ports.addresses,
      this.#context,
    ));
  }

  async #loadManagement(): Promise<ApiConnections> {
    const { host, consolePort, relaxed } = this.#context;
    relaxed.warn('CONNECTORS_AMQP_MANAGEMENT_ENABLE', true, "A client uses RabbitMQ's management API.");

    const { managementConnections } = await import('./management/server.js');
    const api = await this.#loadApi();
    this.#stopSampling = api.startSampling();
    return (this.#management = managementConnections(api, host, consolePort));
  }

  get #sharing(): Sharing {
    return this.#shared.topology.sharing;
  }

  servesHere(): boolean {
    return this.#sharing.servesHere;
  }

  async declare(): Promise<void> {
    await this.#sharing.takeOver();
    const { exchanges, queues, bindings, definitionsFile, inlineDefinitions, initialVhost } =
      this.#shared.config;
    if (initialVhost !== '') await this.#shared.topology.vhosts.create(initialVhost);
    if (definitionsFile !== '' || inlineDefinitions.length > 0) {
      const { importAtStart } = await import('./management/definitions/definitions.js');
      await importAtStart(this.#shared, this.#local);
    }
    if (exchanges.length + queues.length + bindings.length === 0) return;
    const { declareTopology } = await import('./declared/topology.js');
    await declareTopology(this.#shared);
  }

  async restore(): Promise<void> {
    const { topology, limits, config, log } = this.#shared;
    await this.#joinBridge();
    await this.#joinCluster();
    this.#local.start(log);
    limits.start();
    topology.quorumOrdering = rulesOf(config).quorumOrdering;
    topology.start(config.quorumDeliveryLimit, log);
    await this.#sharing.restore();
  }

  async #joinCluster(): Promise<void> {
    const { placement, nodes } = this.#context;
    const peers = nodes?.peers;
    if (peers === undefined) return;
    const { ClusterSharing } = await import('./cluster/cluster-sharing.js');
    const parts = { context: this.#shared, placement, peers };
    this.#shared.topology.share(new ClusterSharing(parts, () => this.#loadApi()));
  }

  async #joinBridge(): Promise<void> {
    const { bridge } = this.#context;
    if (bridge?.plan === undefined) return;
    const { ExchangeEndpoint } = await import('./bridge/exchange.js');
    const hasStoredSubscribers = await bridge.plan.loadStoredSubscribers(this.#shared.broker.registry);
    bridge.hasSubscribers ??= hasStoredSubscribers;
    bridge.exchange = this.#shared.topology.bridgeQueue = new ExchangeEndpoint(
      this.#shared,
      bridge,
      bridge.plan,
    );
  }

  async start(): Promise<void> {
    await this.#sharing.start();
  }

  async lead(): Promise<void> {
    await this.#sharing.prepareToLead();
    await this.#delays.start();
    await this.#sharing.lead();
    this.#shared.shovels.start();
  }

  async drain(graceMs: number, closed: Promise<unknown>): Promise<void> {
    // The last publishes of a connection may still be on their way when it has closed.
    const stored = closed.then(async () => {
      while (this.#working.size > 0) await Promise.all(this.#working);
    });
    await Promise.all([this.#shared.shovels.stop(graceMs), within(this.#context.clock, graceMs, stored)]);
  }

  async stop(): Promise<void> {
    this.#sharing.stop();
    this.#management?.stop();
    this.#stopSampling?.();
    await Promise.all([this.#shared.shovels.stop(), this.#delays.stop()]);
    await Promise.all(this.#working);
    this.#shared.topology.stop();
    this.#local.stop();
    this.#shared.limits.stop();
  }

  async loadResources(): Promise<ConnectorResources> {
    const { runningResources } = await import('./declared/topology.js');
    const { readAddress } = await import('./declared/addresses.js');
    return {
      ...runningResources(this.#shared),
      migration: { product: MIGRATION.product, load: () => (this.#migration ??= this.#loadMigration()) },
      readAddress: (text) => readAddress(this.#shared.config, this.#topicExchange, text),
    };
  }

  async #loadMigration(): Promise<MigrationSteps> {
    const { migrationSteps } = await import('./migration/target/target.js');
    return migrationSteps(this.#shared, this.#local, () => this.#context.ports.addresses);
  }

  saveResources(): SavedResources {
    const isInUse = (name: string): boolean => [...this.#occupants()].some(({ vhost }) => vhost === name);
    const sparesClients = this.#shared.strict.enforces(RESET_POINTS['reset-under-client']);
    const subscribed = (): Set<Queue> => new Set(this.#subscribedQueues(sparesClients));
    const saved = saveTopology(this.#shared.topology, { isInUse, subscribed, sparesClients });
    return { ...saved, restore: () => this.#shared.shovels.beforeReset().then(() => saved.restore?.()) };
  }

  /** The queues that STOMP and AMQP 1.0 clients consume, and optionally the exclusive ones of AMQP 0-9-1's consumers. */
  *#subscribedQueues(withExclusive: boolean): Iterable<Queue> {
    for (const connection of this.#shared.connections.values()) {
      const info = connection.info();
      if (info === undefined) continue;
      const declaresQueues = info.protocol.includes('0-9-1');
      for (const { consumers } of info.session.channels.all())
        for (const { options } of consumers.values())
          if (!declaresQueues || (withExclusive && options.queue.exclusiveTo !== undefined))
            yield options.queue;
    }
  }

  async clear(): Promise<void> {
    for (const connection of this.#shared.connections.values())
      for (const channel of connection.info()?.session.channels.all() ?? [])
        channel.acknowledgements.releaseAll();
    await this.#shared.shovels.afterReset();
  }

  connections(): Iterable<ClientConnection> {
    return clientConnections(this.#shared);
  }

  *takePublishCounts(): Iterable<{ kind: string; id: string; count: number }> {
    yield* this.#shared.shovels.takePublishCounts();
    for (const vhost of this.#shared.topology.vhosts.all) {
      for (const exchange of vhost.exchanges.values()) {
        const { name, published: count } = exchange;
        exchange.published = 0;
        if (count > 0) yield { kind: 'amqp-exchange', id: resourceKey(vhost.name, name), count };
      }
    }
  }

  status(): Omit<ConnectorStatus, 'connections'> {
    return { counters: { ...this.#counters } };
  }

  async slowMetrics(): Promise<readonly MetricFamily[]> {
    const own = this.#shared.shovels.metrics();
    if (this.#shared.config.rabbitmqMetrics === 'off') return own;
    const { rabbitMqMetrics } = await import('./management/prometheus.js');
    return [...own, ...(await rabbitMqMetrics(this.#shared, this.#context))];
  }

  *#occupants(): Iterable<Occupant> {
    yield* this.#sharing.reports.occupants();
    for (const connection of this.#shared.connections.values()) {
      const session = connection.info()?.session;
      if (session === undefined) continue;
      yield { vhost: session.vhost.name, user: session.identity.user, channels: session.channels.count };
    }
  }

  /**
   * Tracks work that outlives its connection, such as requeueing messages and deleting exclusive
   * queues, so that `stop` can wait for it.
   */
  #supervise(work: Promise<void>): void {
    const owned = work
      .catch((error: unknown) =>
        this.#context.log.warn('Failed to finish the background work of an AMQP connection', { error }),
      )
      .then(() => void this.#working.delete(owned));
    this.#working.add(owned);
  }
}

function amqpHooks(topology: Topology): CoreHooks {
  return {
    channels: {
      [PREFIX]: { view: AMQP_VIEW, guaranteesOf: () => FIRST_IN_FIRST_OUT, hasPrivateQueues: true },
    },
    // `ConnectorAccess` checks a client's rights before the topology is changed.
    registryRules: {},
    translators: { [ORIGIN_PROTOCOL]: neutralView },
    faultErrors: { [PREFIX]: { names: Object.keys(FAULT_ERRORS) } },
    routers: { [DUE_SCHEME]: dueRouter, [ORIGIN_PROTOCOL]: deadLetterRouter(topology) },
  };
}
