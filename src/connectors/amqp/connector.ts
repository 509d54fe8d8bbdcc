import type { Socket } from 'node:net';
import type { ClientConnection } from '../../transport/net/client-connection.js';
import type {
  Address,
  ConnectorContext,
  ConnectorStatus,
  ListeningConnector,
  MetricFamily,
  SavedResources,
} from '../kit/connector.js';
import type { CoreHooks } from '../kit/core-hooks.js';
import type { ConnectorResources } from '../kit/resources/resources.js';
import type { PeerConnection } from '../../transport/net/tcp-listener.js';
import { TcpListener } from '../../transport/net/tcp-listener.js';
import { withoutPlain } from '../../transport/net/tls-gate.js';
import { ConnectorAccess } from './access/connector-access.js';
import { Limits } from './access/limits.js';
import type { Occupant } from './access/limits.js';
import { LocalAccess } from './access/local-access.js';
import { Amqp10Connection } from './amqp10/connection.js';
import { AMQP10_LISTENER } from './amqp10/descriptor.js';
import { DirectReplies } from './channel/direct-replies.js';
import type { AmqpConfig } from './config.js';
import type { AmqpCounters, ConnectionContext } from './connection/context.js';
import { AmqpConnection } from './connection/connection.js';
import { PublishScheduler } from './connection/publish-scheduler.js';
import { QueueChannelMapping } from './mapping/queue-channel.js';
import type { WebSocketListener } from './web-socket/listener.js';
import type { PeerSocket } from './connection/peer-socket.js';
import { clientConnections } from './connection/client-connections.js';
import { RunningShovels } from './shovels/running.js';
import { resourceKey } from './topology/records.js';
import { saveTopology } from './topology/saved-topology.js';
import { Topology } from './topology/topology.js';
import type { StompConfig } from './stomp/config.js';
import { StompPorts } from './stomp/ports.js';
import { DelayQueues } from './delays/delay-queues.js';
import { amqpHooks } from './hooks.js';

/** A port that clients connect to. */
interface Listener {
  readonly name: string;
  readonly listener: TcpListener;
}

/** AMQP 0-9-1 in RabbitMQ's dialect, over TCP, TLS and WebSocket, with the management API. */
export class AmqpConnector implements ListeningConnector {
  readonly name = 'amqp';
  readonly hooks: CoreHooks;
  readonly #context: ConnectorContext;
  readonly #shared: ConnectionContext;
  readonly #local: LocalAccess;
  readonly #listeners: readonly Listener[];
  /** Never bound. It takes the AMQP 1.0 connections of both ports. */
  readonly #amqp10: TcpListener;
  #management: TcpListener | undefined;
  #webSockets: WebSocketListener | undefined;
  readonly #stomp: StompPorts | undefined;
  #addresses: readonly Address[] = [];
  readonly #counters: AmqpCounters = {
    published_messages_total: 0,
    returned_messages_total: 0,
    settled_deliveries_total: 0,
    refused_commands_total: 0,
  };
  readonly #working = new Set<Promise<void>>();
  readonly #delays: DelayQueues;
  #connectionIds = 0;
  #started = false;

  constructor(context: ConnectorContext, config: AmqpConfig, stomp?: StompConfig) {
    this.#context = context;
    const mapping = new QueueChannelMapping({
      defaultVhost: config.defaultVhost,
      strict: config.strictNames,
    });
    const { ownBroker: broker, clock, ids, version, tls, identity, clients } = context;
    const supervise = (work: Promise<void>): void => this.#supervise(work);
    this.#local = new LocalAccess(broker, config.users);
    const limits = new Limits(broker, () => this.#occupants());
    this.#shared = {
      broker,
      clients,
      events: context.events,
      faults: context.faults,
      placement: context.placement,
      clock,
      ids,
      version,
      tls,
      bodies: context.bodies,
      browserOrigins: context.browserOrigins,
      config,
      log: context.log.child({ connector: this.name }),
      topology: new Topology(broker, mapping, clock, supervise),
      access: new ConnectorAccess({ local: this.#local, identity, clients, mapping }),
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
    this.hooks = amqpHooks(this.#shared.topology);
    this.#listeners = this.#listenersOf(config);
    this.#stomp = stomp && new StompPorts(context, { amqp: this.#shared, config: stomp });
    this.#amqp10 = new TcpListener({
      host: context.host,
      port: 0,
      clock,
      log: this.#shared.log,
      connectionsMax: config.maxConnections,
      connectionsSetting: 'CONNECTORS_AMQP_MAX_CONNECTIONS',
      accept: (socket) => new Amqp10Connection(this.#shared, socket),
    });
  }

  /**
   * Imports the WebSocket and management modules only if they are enabled, which they usually are
   * not.
   */
  async #loadOptional(): Promise<void> {
    const { config } = this.#shared;
    const { host } = this.#context;
    if (config.webSocketEnable) {
      const { WebSocketListener } = await import('./web-socket/listener.js');
      this.#webSockets = new WebSocketListener({
        host,
        port: config.webSocketPort,
        context: this.#shared,
        accept: (stream, transport) => this.#accept(stream, transport),
      });
    }
    if (config.managementEnable) {
      const { Api } = await import('./management/api.js');
      const { managementListener } = await import('./management/server.js');
      const api = new Api(this.#shared, this.#local, () => this.#addresses);
      this.#management = managementListener(api, host, config.managementPort, this.#context.consolePort);
    }
  }

  async declare(): Promise<void> {
    const { exchanges, queues, bindings, definitionsFile, inlineDefinitions, initialVhost } =
      this.#shared.config;
    if (initialVhost !== '') await this.#shared.topology.createVhost(initialVhost);
    if (definitionsFile !== '' || inlineDefinitions.length > 0) {
      const { importAtStart } = await import('./management/definitions/definitions.js');
      await importAtStart(this.#shared, this.#local);
    }
    if (exchanges.length + queues.length + bindings.length === 0) return;
    const { declareTopology } = await import('./declared/topology.js');
    await declareTopology(this.#shared);
  }

  /** With a certificate, the plain port is open only when it is asked for. */
  #listenersOf({ port, tlsPort, maxConnections }: AmqpConfig): readonly Listener[] {
    const { host, clock, tls, guestsOf } = this.#context;
    const accept = (socket: Socket): PeerConnection => this.#accept(socket, socket);
    const common = {
      host,
      clock,
      log: this.#shared.log,
      connectionsMax: maxConnections,
      connectionsSetting: 'CONNECTORS_AMQP_MAX_CONNECTIONS',
      accept,
    };
    const plain = {
      name: this.name,
      listener: new TcpListener({ ...common, port, guests: guestsOf?.(this.name) }),
    };
    if (tls === undefined) return [plain];
    const source = withoutPlain(tls);
    const secure = {
      name: 'amqps',
      listener: new TcpListener({
        ...common,
        port: tlsPort,
        tls: { source, protocols: [] },
        guests: guestsOf?.('amqps'),
      }),
    };
    return tls.allowPlain ? [plain, secure] : [secure];
  }

  #accept(socket: PeerSocket, transport: Socket): AmqpConnection {
    return new AmqpConnection(this.#shared, socket, ++this.#connectionIds, transport);
  }

  async restore(): Promise<void> {
    const { topology, limits, config, log } = this.#shared;
    await this.#joinBridge();
    this.#local.start(log);
    limits.start();
    topology.start(config.quorumDeliveryLimit, log);
    // The dead-letter router is not installed yet, so messages that expired while the broker was down stay in their queues until then.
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
    if (bridge === undefined) return;
    bridge.loadReader = async () => {
      const { readMessage } = await import('./bridge/messages.js');
      return (stored) => readMessage(stored, bridge.plan?.exchange);
    };
    if (bridge.plan === undefined) return;
    const { ExchangeEnd } = await import('./bridge/exchange.js');
    bridge.exchange = this.#shared.topology.outlet = new ExchangeEnd(this.#shared, bridge, bridge.plan);
  }

  async start(): Promise<readonly Address[]> {
    const { topology } = this.#shared;
    if (!this.#started) {
      this.#started = true;
      // The connector must start even if the store is too full for this change.
      await topology
        .completeStreams()
        .catch((error: unknown) =>
          this.#shared.log.warn(
            'Failed to prepare AMQP streams for delayed messages; they refuse such messages until the next start',
            { error },
          ),
        );
      await this.declare();
      await this.#loadOptional();
    }
    await this.#delays.start();
    const { host } = this.#context;
    const addresses: Address[] = [];
    for (const { name, listener } of this.#listeners) {
      addresses.push({ name, host, port: await listener.start() });
    }
    if (this.#webSockets !== undefined) {
      const { port } = await this.#webSockets.start();
      addresses.push({ name: 'amqp-websocket', host, port });
    }
    if (this.#management !== undefined) {
      const port = await this.#management.start();
      addresses.push({ name: 'amqp-management', host, port });
    }
    addresses.push(...((await this.#stomp?.start()) ?? []));
    this.#addresses = addresses;
    this.#shared.shovels.start();
    return addresses;
  }

  admit(listener: string, socket: Socket): void {
    const own = this.#listeners.find(({ name }) => name === listener)?.listener;
    const other = listener === 'amqp-websocket' ? this.#webSockets : this.#management;
    const found =
      listener === AMQP10_LISTENER ? this.#amqp10 : (own ?? this.#stomp?.listenerOf(listener) ?? other);
    if (found === undefined) socket.destroy();
    else found.admit(socket);
  }

  async drain(graceMs: number): Promise<void> {
    await Promise.all([
      ...this.#listeners.map(({ listener }) => listener.drain(graceMs)),
      this.#amqp10.drain(graceMs),
      this.#webSockets?.drain(graceMs),
      this.#management?.drain(graceMs),
      this.#shared.shovels.stop(),
      this.#stomp?.drain(graceMs),
    ]);
  }

  async stop(): Promise<void> {
    await Promise.all([
      ...this.#listeners.map(({ listener }) => listener.stop()),
      this.#amqp10.stop(),
      this.#webSockets?.stop(),
      this.#management?.stop(),
      this.#shared.shovels.stop(),
      this.#stomp?.stop(),
      this.#delays.stop(),
    ]);
    await Promise.all(this.#working);
    this.#shared.topology.stop();
    this.#local.stop();
    this.#shared.limits.stop();
  }

  async loadResources(): Promise<ConnectorResources> {
    return (await import('./declared/topology.js')).runningResources(this.#shared);
  }

  saveResources(): SavedResources {
    const isInUse = (name: string): boolean => [...this.#occupants()].some(({ vhost }) => vhost === name);
    return { restore: saveTopology(this.#shared.topology, isInUse) };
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
    for (const vhost of this.#shared.topology.vhosts) {
      for (const exchange of vhost.exchanges.values()) {
        const { name, published: count } = exchange;
        exchange.published = 0;
        if (count > 0) yield { kind: 'amqp-exchange', id: resourceKey(vhost.name, name), count };
      }
    }
  }

  status(): ConnectorStatus {
    const connections = this.#listeners.reduce((sum, { listener }) => sum + listener.connections, 0);
    return {
      connections:
        connections +
        this.#amqp10.connections +
        (this.#webSockets?.connections ?? 0) +
        (this.#stomp?.connections ?? 0),
      counters: { ...this.#counters },
    };
  }

  async slowMetrics(): Promise<readonly MetricFamily[]> {
    return this.#shared.shovels.metrics();
  }

  *#occupants(): Iterable<Occupant> {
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
