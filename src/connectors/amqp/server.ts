import { within } from '../../base/within.ts';
import { rejoining } from '../../core/errors.ts';
import type { ClientConnection } from '../../transport/net/client-connection.ts';
import type { ConnectorStatus, MetricFamily, SavedResources } from '../kit/connector.ts';
import type { CoreHooks } from '../kit/core-hooks.ts';
import type { DeclaredResources } from '../kit/declared/declared-kinds.ts';
import type { ConnectorResources } from '../kit/resources/resources.ts';
import { ConnectorAccess } from './access/connector-access.ts';
import { rulesOf } from './rabbitmq-versions.ts';
import { Limits } from './access/limits.ts';
import type { Occupant } from './model/clients.ts';
import { LocalAccess } from './access/local-access.ts';
import { deadLetterReplies } from './topology/dead-letter-replies.ts';
import { DirectReplies } from './topology/direct-replies.ts';
import type { AmqpConfig } from './config.ts';
import type { AmqpCounters, ConnectionContext, OpenConnection } from './connection/context.ts';
import { FlushQueue } from './connection/flush-queue.ts';
import { PublishScheduler } from './connection/publish-scheduler.ts';
import type { Api } from './management/api.ts';
import { QueueChannelMapping, PREFIX } from './mapping/queue-channel.ts';
import { clientConnections } from './connection/client-connections.ts';
import { RunningShovels, type AdminContext } from './shovels/running.ts';
import { resourceKey } from './topology/records.ts';
import { saveTopology } from './topology/saved-topology.ts';
import { Topology } from './topology/topology.ts';
import { DelayQueues } from './delays/delay-queues.ts';
import type { ProtocolServer, ServerContext } from '../kit/hosting/protocol.ts';
import type { ApiConnections } from '../../transport/api/listener.ts';
import { createGrants } from '../../core/access/own-authority.ts';
import type { Queue } from './model/types.ts';
import { ImportedUsers } from './access/imported-users.ts';
import type { MigrationSteps } from '../kit/migration.ts';
import { MIGRATION } from './migration/descriptor.ts';
import { awaitedBindings } from './shovels/awaited-bindings.ts';
import { RESET_POINTS } from '../kit/strict-points.ts';
import { FIRST_IN_FIRST_OUT } from '../../core/ports/faults.ts';
import { AMQP_VIEW } from './mapping/event-view.ts';
import { ORIGIN_PROTOCOL } from './mapping/message-origin.ts';
import { AMQP_TRANSLATOR } from './mapping/message-groups.ts';
import { deadLetterRouter } from './topology/dead-letter-router.ts';
import { DUE_SCHEME, dueRouter } from './topology/stream-delays.ts';
import { FAULT_ERRORS } from './errors.ts';
import type { ShovelContext } from './shovels/shovel.ts';
import { TRANSIENT } from './topology/sharing.ts';
import { upgradeQueues, upgradeStreams } from './topology/queue-upgrades.ts';
import { dropTransient } from './topology/transient.ts';
import type { IdleQueues } from './topology/idle-queues.ts';
import { expireIdleQueues, localLifetimes } from './topology/queue-lifetimes.ts';
import type { AmqpCluster, ClusterParts } from './cluster/amqp-cluster.ts';
import type { SubscriberQueue } from './bridge/exchange.ts';

/** What the sessions of all AMQP and STOMP listeners share. */
export interface AmqpShared {
  readonly amqp: ConnectionContext;
  loadManagement(): Promise<ApiConnections>;
}

/** The parts whose code is loaded only where it is needed. */
interface OptionalParts {
  readonly bridgeQueue: SubscriberQueue | undefined;
  readonly joinCluster: ((parts: ClusterParts) => AmqpCluster) | undefined;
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
  /** Only with several partitions. */
  readonly #cluster: AmqpCluster | undefined;
  readonly #bridgeQueue: SubscriberQueue | undefined;
  #idleQueues: IdleQueues | undefined;
  #migration: Promise<MigrationSteps> | undefined;
  #connectionIds = 0;
  /** That of STOMP's `/topic/` destinations. */
  readonly #topicExchange: string;

  static async create(
    context: ServerContext,
    config: AmqpConfig,
    topicExchange: string,
  ): Promise<AmqpServer> {
    const { bridge, nodes } = context;
    const peers = nodes?.peers;
    const code = peers && (await import('./cluster/amqp-cluster.ts'));
    return new AmqpServer(context, config, topicExchange, {
      bridgeQueue:
        bridge?.plan && new (await import('./bridge/exchange.ts')).SubscriberQueue(bridge, bridge.plan),
      joinCluster: peers && code && ((parts) => new code.AmqpCluster(parts, peers)),
    });
  }

  constructor(context: ServerContext, config: AmqpConfig, topicExchange: string, optional: OptionalParts) {
    const { ownBroker: broker, identity, clients } = context;
    this.#topicExchange = topicExchange;
    this.#context = context;
    this.#bridgeQueue = optional.bridgeQueue;
    const mapping = new QueueChannelMapping({
      defaultVhost: config.defaultVhost,
      strict: config.strictNames,
      onRelaxed: (problem) => context.relaxed.warn('CONNECTORS_AMQP_STRICT_NAMES', false, problem),
    });
    const basics = this.#basicServices(config);
    const parts: ClusterParts = {
      ...basics,
      mapping,
      bridgeQueue: optional.bridgeQueue,
      quorumDeliveryLimit: config.quorumDeliveryLimit,
      rules: rulesOf(config),
      strict: context.strict,
      awaitedBindings: (vhost, exchange) => awaitedBindings(this.#shared, vhost, exchange),
      shovelStatuses: () => this.#shared.shovels.statuses(),
    };
    const cluster = optional.joinCluster?.(parts);
    const topology = cluster?.topology ?? new Topology(parts);
    const local = new LocalAccess(broker, context.credentials);
    const { guestLoopbackOnly } = config;
    const importedUsers = new ImportedUsers({
      local,
      identity,
      clients,
      broker,
      guestLoopbackOnly,
      clock: context.clock,
      log: context.log,
    });
    this.#cluster = cluster;
    this.#local = local;
    this.#delays = new DelayQueues(
      { ...basics, topology },
      cluster && (({ name }, isDeleted) => cluster.tellController(['delays', [name, isDeleted]])),
    );
    const services: ShovelContext = {
      ...basics,
      topology,
      access: new ConnectorAccess({ local, importedUsers, identity, clients, mapping, cluster }),
      importedUsers,
      delays: this.#delays,
      lifetimes: cluster?.deletions ?? localLifetimes(broker, topology),
      replies: cluster?.replies ?? new DirectReplies(),
      remoteUses: cluster?.uses,
      reports: cluster?.reports,
      openSender: cluster?.openSender,
    };
    const shovels = new RunningShovels(services, cluster?.shovels);
    this.#shared = {
      ...services,
      shovels,
      remoteStats: cluster?.stats,
      requireListed: cluster?.requireListed,
    };
    this.hooks = amqpHooks(services);
    this.shared = { amqp: this.#shared, loadManagement: () => this.#loadManagement() };
  }

  /** The services that do not depend on the topology. */
  #basicServices(config: AmqpConfig) {
    const context = this.#context;
    const { ownBroker: broker, clock, ids, version, tls, clients } = context;
    return {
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
      fanOuts: context,
      browserOrigins: context.browserOrigins,
      ownPorts: context.ownPorts,
      config,
      log: context.log.child({ connector: 'amqp' }),
      limits: new Limits(broker, () => this.#occupants()),
      publishScheduler: new PublishScheduler(),
      flushes: new FlushQueue(),
      counters: this.#counters,
      connections: new Map<number, OpenConnection>(),
      stopReason: () =>
        context.nodes?.isRejoining === true ? rejoining().message : 'broker is shutting down',
      nextConnectionId: () => ++this.#connectionIds,
      supervise: (work: Promise<void>) => this.#supervise(work),
    } satisfies Partial<ConnectionContext>;
  }

  async #loadApi(): Promise<Api> {
    const loaded = await import('./management/api.ts');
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

    const { managementConnections } = await import('./management/server.ts');
    const api = await this.#loadApi();
    this.#stopSampling = api.startSampling();
    return (this.#management = managementConnections(api, host, consolePort));
  }

  servesHere(): boolean {
    return this.#cluster?.servesHere ?? true;
  }

  async takeOver(): Promise<void> {
    const { ownBroker: broker } = this.#context;
    if (this.#cluster !== undefined) await this.#cluster.takeOver(this.#shared);
    // Only a store from a cluster's backup or export has them.
    else if (broker.registry.hasKinds(TRANSIENT)) await dropTransient(broker);
    const { config, topology } = this.#shared;
    if (config.initialVhost === '') return;
    await topology.vhosts.create(config.initialVhost).catch((cause: unknown) => {
      throw new Error(`CONNECTORS_AMQP_INITIAL_VHOST: ${(cause as Error).message}`, { cause });
    });
  }

  async declared(): Promise<DeclaredResources> {
    return (await import('./declared/declared-kinds.ts')).declaredResources(this.#shared, this.#local);
  }

  async restore(): Promise<void> {
    const { topology, limits, log } = this.#shared;
    await this.#joinBridge();
    this.#local.start(log);
    limits.start();
    topology.start();
    // The dead-letter router is not installed yet, so messages that expired while the broker was down stay in their queues until then.
    if (this.#cluster === undefined) await upgradeQueues(this.#context.ownBroker, this.#shared);
  }

  async #joinBridge(): Promise<void> {
    const { bridge } = this.#context;
    if (bridge?.plan === undefined || this.#bridgeQueue === undefined) return;
    const { ExchangeEndpoint } = await import('./bridge/exchange.ts');
    const hasStoredSubscribers = await bridge.plan.loadStoredSubscribers(this.#shared.broker.registry);
    bridge.hasSubscribers ??= hasStoredSubscribers;
    bridge.exchange = new ExchangeEndpoint(this.#shared, this.#bridgeQueue);
  }

  async start(): Promise<void> {
    if (this.#cluster === undefined) await upgradeStreams(this.#context.ownBroker, this.#shared);
    else this.#cluster.start(this.#shared, this.#delays, () => this.#loadApi());
  }

  async lead(): Promise<void> {
    const { shovels } = this.#shared;
    if (this.#cluster !== undefined)
      await Promise.all([
        upgradeQueues(this.#context.ownBroker, this.#shared),
        upgradeStreams(this.#context.ownBroker, this.#shared),
      ]);
    await this.#delays.start();
    this.#idleQueues ??= expireIdleQueues(this.#shared);
    await this.#cluster?.lead();
    this.#supervise(this.#shared.topology.finishDeletions());
    shovels.start();
    shovels.reviewAll();
  }

  async drain(graceMs: number, closed: Promise<unknown>): Promise<void> {
    // The last publishes of a connection may still be on their way when it has closed.
    const stored = closed.then(async () => {
      while (this.#working.size > 0) await Promise.all(this.#working);
    });
    await Promise.all([this.#shared.shovels.stop(graceMs), within(this.#context.clock, graceMs, stored)]);
  }

  async stop(): Promise<void> {
    this.#cluster?.stop();
    this.#management?.stop();
    this.#stopSampling?.();
    await Promise.all([this.#shared.shovels.stop(), this.#delays.stop()]);
    await Promise.all(this.#working);
    this.#idleQueues?.stop();
    this.#shared.topology.stop();
    this.#local.stop();
    this.#shared.limits.stop();
  }

  async loadResources(): Promise<ConnectorResources> {
    const { runningResources } = await import('./declared/topology.ts');
    const { readAddress } = await import('./declared/addresses.ts');
    return {
      ...runningResources(this.#shared, () => this.servesHere()),
      migration: { product: MIGRATION.product, load: () => (this.#migration ??= this.#loadMigration()) },
      readAddress: (text) => readAddress(this.#shared.config, this.#topicExchange, text),
    };
  }

  async #loadMigration(): Promise<MigrationSteps> {
    const { migrationSteps } = await import('./migration/target/target.ts');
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
    const { rabbitMqMetrics } = await import('./management/prometheus.ts');
    return [...own, ...(await rabbitMqMetrics(this.#shared, this.#context))];
  }

  *#occupants(): Iterable<Occupant> {
    yield* this.#cluster?.reports.occupants() ?? [];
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

function amqpHooks(services: ShovelContext): CoreHooks {
  return {
    channels: {
      [PREFIX]: { view: AMQP_VIEW, guaranteesOf: () => FIRST_IN_FIRST_OUT, hasPrivateQueues: true },
    },
    // `ConnectorAccess` checks a client's rights before the topology is changed.
    registryRules: {},
    translators: { [ORIGIN_PROTOCOL]: AMQP_TRANSLATOR },
    faultErrors: { [PREFIX]: { names: Object.keys(FAULT_ERRORS) } },
    routers: {
      [DUE_SCHEME]: dueRouter,
      [ORIGIN_PROTOCOL]: deadLetterRouter(services.topology, deadLetterReplies(services)),
    },
  };
}
