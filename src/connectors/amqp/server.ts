import type { ClientConnection } from '../../transport/net/client-connection.js';
import type { ConnectorStatus, MetricFamily, SavedResources } from '../kit/connector.js';
import type { CoreHooks } from '../kit/core-hooks.js';
import type { ConnectorResources } from '../kit/resources/resources.js';
import { ConnectorAccess } from './access/connector-access.js';
import { rulesOf } from './rabbitmq-versions.js';
import { Limits } from './access/limits.js';
import type { Occupant } from './access/limits.js';
import { LocalAccess } from './access/local-access.js';
import { DirectReplies } from './channel/direct-replies.js';
import type { AmqpConfig } from './config.js';
import type { AmqpCounters, ConnectionContext } from './connection/context.js';
import { PublishScheduler } from './connection/publish-scheduler.js';
import type { Api } from './management/api.js';
import { QueueChannelMapping } from './mapping/queue-channel.js';
import { clientConnections } from './connection/client-connections.js';
import { RunningShovels } from './shovels/running.js';
import { resourceKey } from './topology/records.js';
import { saveTopology } from './topology/saved-topology.js';
import { TRANSIENT } from './topology/sharing.js';
import { Topology } from './topology/topology.js';
import { DelayQueues } from './delays/delay-queues.js';
import { amqpHooks } from './hooks.js';
import type { ProtocolServer, ServerContext } from '../kit/hosting/protocol.js';
import type { ApiConnections } from '../../transport/api/listener.js';
import { createGrants } from '../../core/access/own-authority.js';
import type { Queue } from './topology/types.js';
import { ExchangeTaps } from './topology/exchange-taps.js';
import { ImportedUsers } from './access/imported-users.js';
import type { MigrationSteps } from '../kit/migration.js';
import { MIGRATION } from './migration/descriptor.js';
import { awaitedBindings } from './shovels/awaited-bindings.js';
import { RESET_POINTS } from '../kit/strict-points.js';

/** What the sessions of all AMQP and STOMP listeners share. */
export interface AmqpShared {
  readonly amqp: ConnectionContext;
  loadManagement(): Promise<ApiConnections>;
}

/** AMQP 0-9-1 in RabbitMQ's dialect, over TCP, TLS and WebSocket, with the management API. */
export class AmqpServer implements ProtocolServer<AmqpShared> {
  readonly hooks: CoreHooks;
  readonly #context: ServerContext;
  readonly #shared: ConnectionContext;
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
    this.#shared = {
      broker,
      grants: createGrants(broker),
      clients,
      events: context.events,
      faults: context.faults,
      strict: context.strict,
      placement: context.placement.isPartitioned ? context.placement : undefined,
      clock,
      ids,
      version,
      tls,
      bodies: context.bodies,
      browserOrigins: context.browserOrigins,
      config,
      log: context.log.child({ connector: 'amqp' }),
      topology: new Topology(broker, mapping, clock, supervise),
      access: new ConnectorAccess({
        local: this.#local,
        importedUsers,
        identity,
        clients,
        mapping,
        cluster: () => this.#shared.cluster,
      }),
      importedUsers,
      limits,
      replies: new DirectReplies(),
      shovels: new RunningShovels(() => this.#shared),
      publishScheduler: new PublishScheduler(),
      counters: this.#counters,
      connections: new Map(),
      nextConnectionId: () => ++this.#connectionIds,
      supervise,
    };
    this.#shared.topology.delays = this.#delays = new DelayQueues(this.#shared);
    this.#shared.topology.taps = new ExchangeTaps(broker, mapping, ids);
    this.#shared.topology.awaitedBindings = (vhost, exchange) =>
      awaitedBindings(this.#shared, vhost, exchange);
    this.hooks = amqpHooks(this.#shared.topology);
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

  servesHere(): boolean {
    return this.#shared.cluster?.servesHere ?? true;
  }

  async declare(): Promise<void> {
    const { broker, cluster } = this.#shared;
    if (cluster !== undefined) await cluster.takeOver();
    else if (broker.registry.hasKinds(TRANSIENT)) {
      // The store comes from a cluster's backup or export.
      const { dropTransient } = await import('./cluster/transient.js');
      await dropTransient(this.#shared);
    }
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
    // The dead-letter router is not installed yet, so messages that expired while the broker was down stay in their queues until then.
    if (this.#shared.cluster === undefined) await this.#completeStrategies();
  }

  async #joinCluster(): Promise<void> {
    const { placement, nodes } = this.#context;
    const peers = nodes?.peers;
    if (peers === undefined) return;
    const { AmqpCluster } = await import('./cluster/amqp-cluster.js');
    this.#shared.cluster = new AmqpCluster({ context: this.#shared, placement, peers }, () =>
      this.#loadApi(),
    );
  }

  async #completeStrategies(): Promise<void> {
    const { topology, log } = this.#shared;
    await topology
      .completeStrategies()
      .catch((error: unknown) =>
        log.warn(
          'Failed to update the dead-letter strategy or delivery limit of stored quorum queues; they keep the old ones until the next start',
          { error },
        ),
      );
  }

  async #joinBridge(): Promise<void> {
    const { bridge } = this.#context;
    if (bridge?.plan === undefined) return;
    const { ExchangeEnd } = await import('./bridge/exchange.js');
    bridge.exchange = this.#shared.topology.outlet = new ExchangeEnd(this.#shared, bridge, bridge.plan);
  }

  async start(): Promise<void> {
    if (this.#shared.cluster === undefined) await this.#completeStreams();
    else this.#shared.cluster.start();
  }

  async #completeStreams(): Promise<void> {
    const { topology, log } = this.#shared;
    // The connector must start even if the store is too full for this change.
    await topology
      .completeStreams()
      .catch((error: unknown) =>
        log.warn(
          'Failed to prepare AMQP streams for delayed messages; they refuse such messages until the next start',
          { error },
        ),
      );
  }

  async lead(): Promise<void> {
    const { cluster } = this.#shared;
    if (cluster !== undefined) await Promise.all([this.#completeStrategies(), this.#completeStreams()]);
    await this.#delays.start();
    await cluster?.lead();
    this.#shared.shovels.start();
  }

  drain(): Promise<void> {
    return this.#shared.shovels.stop();
  }

  async stop(): Promise<void> {
    this.#shared.cluster?.stop();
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
    const { readAddress } = await import('./mapping/addresses.js');
    return {
      ...runningResources(this.#shared),
      migration: { product: MIGRATION.product, load: () => (this.#migration ??= this.#loadMigration()) },
      readAddress: (text) => readAddress(this.#shared.config, this.#topicExchange, text),
    };
  }

  async #loadMigration(): Promise<MigrationSteps> {
    return (await import('./migration/target/target.js')).migrationSteps(this.#shared, this.#local);
  }

  saveResources(): SavedResources {
    const isInUse = (name: string): boolean => [...this.#occupants()].some(({ vhost }) => vhost === name);
    const sparesClients = this.#shared.strict.enforces(RESET_POINTS['reset-under-client']);
    const subscribed = (): Set<Queue> => new Set(this.#subscribedQueues(sparesClients));
    return saveTopology(this.#shared.topology, { isInUse, subscribed, sparesClients });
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
    await this.#shared.shovels.restartAll();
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
    return this.#shared.shovels.metrics();
  }

  *#occupants(): Iterable<Occupant> {
    yield* this.#shared.cluster?.reports.occupants() ?? [];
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
