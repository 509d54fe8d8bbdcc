import { isIdentified, WITHOUT_RULES, type Authority } from '../../core/access/authority.ts';
import type { DescFile, DescService } from '@bufbuild/protobuf';
import type { ConnectorStatus, MetricFamily, SavedResources } from '../kit/connector.ts';
import { GrpcConnections } from '../../transport/grpc/connections.ts';
import { reflectedFiles, reflectionHandlers, reflectionService } from '../../transport/grpc/reflection.ts';
import type { ServiceHandlers } from '../../transport/grpc/service-calls.ts';
import { clientHandlers } from '../kit/hosting/client-handlers.ts';
import { defineService, type ServiceDefinition } from '../../transport/grpc/service-definition.ts';
import type { ProtocolClient } from '../kit/access/clients.ts';
import type { CoreHooks } from '../kit/core-hooks.ts';
import { credentialCheck } from '../kit/access/identity.ts';
import type { ConnectorResources } from '../kit/resources/resources.ts';
import { RoutedCalls } from '../kit/forwarding/grpc/index.ts';
import { peerNameOf } from '../../transport/net/tls-gate.ts';
import { requireAccess } from './requests/access.ts';
import { GCP_LIMITS, type GcpConfig } from './config.ts';
import { runningResources } from './declared/resources.ts';
import { emulatorControls } from './emulator/controls.ts';
import { statusOf, STREAM_CLOSED } from './errors.ts';
import { noExtensions } from './extensions.ts';
import { Features } from './features.ts';
import { MessageIdBlocks } from './messages/message-id-blocks.ts';
import { MessageIds } from './messages/message-ids.ts';
import { IAM_OPERATIONS } from './iam/operations/index.ts';
import {
  cutPublish,
  PUBLISH_PATH,
  publisherOperations,
  refusedPublish,
  reportRefusedPublish,
} from './publisher/refused-publishes.ts';
import { reportUnread } from '../kit/refusals/unread-sends.ts';
import type { PublishRequestView } from './wire/publish.ts';
import { KEY_KIND } from './push/token-signer.ts';
import { AllOperationStats } from './requests/operation-stats.ts';
import { Catalog } from './registry/catalog.ts';
import type { RestService } from './rest/gateway.ts';
import { RestServer } from './rest/rest-server.ts';
import { Snapshots } from './registry/snapshots.ts';
import type { GcpServices } from './services.ts';
import { gcpRouting } from './requests/routing.ts';
import { SUBSCRIBER_OPERATIONS, SUBSCRIBER_STREAMS } from './subscriber/operations/index.ts';
import { GrowthGate } from './transforms/growth-gate.ts';
import { TRANSFORM_LIMITS } from './transforms/limits.ts';
import { Subscriptions } from './subscriber/subscriptions.ts';
import { streamHandlers, unaryHandlers } from './requests/unary.ts';
import { Cleanup } from './cleanup.ts';
import { IAMPolicy } from './wire/gen/google/iam/v1/iam_policy_pb.ts';
import { Publisher, Subscriber } from './wire/gen/google/pubsub/v1/pubsub_pb.ts';
import { SchemaService } from './wire/gen/google/pubsub/v1/schema_pb.ts';
import { MessageTransformService } from './wire/gen/polymq/pubsub/v1/message_transforms_pb.ts';
import { HOT_CODECS } from './wire/hot-codecs.ts';
import { gcpHooks } from './hooks.ts';
import { declaresNameTwice } from './names/shared-names.ts';
import { Projects } from './names/projects.ts';
import type { HostedProtocol, ProtocolServer, ServerContext } from '../kit/hosting/protocol.ts';
import { peerSession } from '../kit/hosting/sessions.ts';
import { ACTIVITY_KIND } from './registry/records.ts';
import { refusingUndecodable } from './requests/undecodable.ts';
import { checkRestPublishStrictly } from './strict/request-rules.ts';
import { checkProjectStrictly } from './strict/resource-rules.ts';
import type { DeclaredResources } from '../kit/declared/declared-kinds.ts';
import { declaredResources } from './declared/declared-kinds.ts';

export function loadProtocol(
  config: GcpConfig,
  withReflection: boolean,
  hasNamespaces: boolean,
): HostedProtocol<GrpcConnections> {
  return {
    createServer: (context) => createServer(context, config, withReflection, hasNamespaces),
    sessionsOf: (_listener, grpc) => (context) => peerSession(context, grpc.serve(context.socket)),
  };
}

/** The fan-out of all topics is set here instead of in `start`, so that what other connectors append in between reaches the subscriptions. */
function createServer(
  context: ServerContext,
  config: GcpConfig,
  withReflection: boolean,
  hasNamespaces: boolean,
): GcpServer {
  const needsNamespaces = !hasNamespaces && declaresNameTwice(config);
  if (needsNamespaces)
    context.log.info(
      'Two Pub/Sub projects declare the same name, so all projects are kept apart, with channel names such as gcp.@project/topic',
    );
  return new GcpServer(context, config, withReflection, hasNamespaces || needsNamespaces);
}

function createServices(context: ServerContext, config: GcpConfig, hasNamespaces: boolean): GcpServices {
  const { ownBroker: broker, clock, ids, log, placement, strict } = context;
  const projects = new Projects(broker.registry, hasNamespaces ? config.defaultProject : undefined);
  const catalog = new Catalog(broker, projects, (name, ownName) =>
    checkProjectStrictly(strict, config.defaultProject, name, ownName),
  );
  const subscriptions = new Subscriptions({ broker, clock, catalog, config });
  return {
    broker,
    brokerWithFaults: broker,
    events: context.events,
    faults: context.faults,
    placement,
    client: WITHOUT_RULES,
    clients: context.clients,
    ownPorts: context.ownPorts,
    memory: context.memory,
    clock,
    ids,
    log,
    strict,
    config,
    catalog,
    snapshots: new Snapshots(broker, clock, projects),
    extensions: noExtensions(),
    subscriptions,
    growth: new GrowthGate(TRANSFORM_LIMITS.totalGrowthBytesMax, (bytes) => context.bodies.charge(bytes)),
    messageIds: placement.isPartitioned ? new MessageIdBlocks(broker, clock) : new MessageIds(clock, ids),
    counters: { calls: 0, errors: 0, published: 0, delivered: 0, acknowledged: 0 },
    stats: new AllOperationStats(),
  };
}

class GcpServer implements ProtocolServer<GrpcConnections> {
  readonly hooks: CoreHooks;
  readonly #context: ServerContext;
  readonly #services: GcpServices;
  readonly #features: Features;
  readonly shared: GrpcConnections;
  readonly #served: (RestService & { readonly definition: ServiceDefinition })[] = [];
  readonly #rest: RestServer;
  readonly #routed: RoutedCalls;
  #isWorking = false;
  readonly #cleanup: Cleanup;
  /** A function for each open reflection stream that ends it. */
  readonly #reflections = new Set<() => void>();
  #unwatch: (() => void) | undefined;

  constructor(context: ServerContext, config: GcpConfig, withReflection: boolean, hasNamespaces: boolean) {
    this.#context = context;
    const { clock, log, tls, bodies } = context;
    const check = credentialCheck(context.identity, statusOf);
    this.#services = createServices(context, config, hasNamespaces);
    this.#features = new Features(this.#services, log, context.relaxed);
    this.#cleanup = new Cleanup(this.#services);
    this.#routed = new RoutedCalls({
      context,
      name: 'gcp',
      refusal: statusOf,
      reopen: STREAM_CLOSED.status,
    });
    this.hooks = gcpHooks(this.#services);
    const { catalog } = this.#services;
    catalog.open();
    this.#serve(Publisher, (services, client) =>
      unaryHandlers(services, 'publisher', publisherOperations(client)),
    );
    this.#serve(Subscriber, (services) => ({
      ...unaryHandlers(services, 'subscriber', SUBSCRIBER_OPERATIONS),
      ...streamHandlers(services, SUBSCRIBER_STREAMS),
    }));
    this.#serve(IAMPolicy, (services) => unaryHandlers(services, 'iam', IAM_OPERATIONS));
    this.#serve(SchemaService, (services) => this.#features.schemaHandlers(services));
    this.#serve(MessageTransformService, (services) => this.#features.transformHandlers(services));
    this.#rest = new RestServer({
      services: this.#served,
      pages: this.#features.pages(tls === undefined ? 'http' : 'https'),
      controls: config.emulatorControls
        ? emulatorControls(context, this.#services, () => runningResources(() => this.#services))
        : undefined,
      maxMessageBytes: config.maxMessageBytes,
      browsers: context,
      checkPublishBody: (topic, bytes) => checkRestPublishStrictly(this.#services.strict, topic, bytes),
      onUnreadPublish: (topic, shown, error) =>
        reportUnread(context, shown, error, () => refusedPublish(catalog, topic, [])),
      bodies,
      check,
      clock,
      log,
    });
    this.shared = new GrpcConnections({
      maxReceiveBytes: config.maxMessageBytes + GCP_LIMITS.receiveMarginBytes,
      sizeSetting: 'CONNECTORS_PUB_SUB_MAX_MESSAGE_BYTES',
      onOversize: ({ path, shown, error, beginning }) =>
        reportUnread(context, shown, error, () =>
          path === PUBLISH_PATH ? cutPublish(catalog, beginning) : undefined,
        ),
      bodies,
      check,
      clock,
      log,
      tls,
      plain: this.#rest.plain,
      http1: (socket) => this.#rest.serve(socket, peerNameOf(socket, tls)),
    });
    for (const { definition, handlers } of this.#served) this.shared.server.addService(definition, handlers);
    if (withReflection) this.#reflect();
  }

  /** Adds a service whose handlers are made for each client, to gRPC and to REST. */
  #serve(
    service: DescService,
    handlersOf: (services: GcpServices, client: ProtocolClient) => ServiceHandlers,
  ): void {
    const { clients, identity, tls } = this.#context;
    const { catalog } = this.#services;
    const { projects } = catalog;
    const definition = refusingUndecodable(defineService(service, HOT_CODECS));
    const own = clientHandlers({
      service: definition,
      clients,
      identity,
      certificates: tls?.credentials.authority !== undefined && tls.certificateIdentity,
      handlersOf: (client) => handlersOf(this.#servicesOfCaller(client), client),
      refusal: statusOf,
      sentBy: (method, request) => {
        if (method !== 'publish') return undefined;
        const { count, bytes } = request as PublishRequestView;
        return { messages: count, bytes };
      },
      check: (client, method, request) => {
        try {
          requireAccess({ client, projects }, method, request);
        } catch (caught) {
          if (method === 'publish')
            reportRefusedPublish(client, catalog, request as PublishRequestView, caught);
          throw caught;
        }
      },
    });
    const handlers = this.#routed.wrap({ definition, handlers: own, ...gcpRouting(catalog) });
    this.#served.push({ service, definition, handlers });
  }

  /** Serves gRPC reflection for all services. As on the native port, it needs no authentication. */
  #reflect(): void {
    const files = (): readonly DescFile[] => reflectedFiles(this.#served.map(({ service }) => service.file));
    const handlers = reflectionHandlers(files, (end) => {
      this.#reflections.add(end);
      return () => this.#reflections.delete(end);
    });
    this.shared.server.addService(reflectionService, handlers, 'all');
  }

  #servicesOfCaller(client: ProtocolClient): GcpServices {
    const services = this.#servicesOf(client);
    return { ...services, broker: client.brokerWithoutFaults, brokerWithFaults: client.broker };
  }

  /** The services as one client may use them. */
  #servicesOf(client: Authority): GcpServices {
    if (!isIdentified(client) || !this.#context.clients.hasRules) return this.#services;
    return { ...this.#services, broker: client.broker, brokerWithFaults: client.broker, client };
  }

  async declared(): Promise<DeclaredResources> {
    return declaredResources(await this.loadResources(), (client) =>
      this.#features.withSchemas(this.#servicesOf(client)),
    );
  }

  async lead(): Promise<void> {
    this.#cleanup.lead();
    this.#beginWork();
  }

  async drain(graceMs: number, closed: Promise<unknown>): Promise<void> {
    const pushed = this.#features.drain(graceMs);
    this.#rest.drain();
    for (const end of this.#reflections) end();
    // The streams of other nodes' clients come first, so that they continue at the next leader.
    this.#routed.drain();
    // Open streams would otherwise last for the whole grace period. Ending them makes their clients
    // reconnect at once.
    this.#services.subscriptions.endWaits();
    await Promise.all([closed.then(() => this.shared.stop()), pushed]);
  }

  async stop(): Promise<void> {
    this.#unwatch?.();
    await this.#cleanup.stop();
    this.#services.subscriptions.endWaits();
    this.#routed.stop();
    this.#services.subscriptions.stop();
    await this.#features.stop();
    this.#services.catalog.close();
    this.shared.stop();
  }

  async loadResources(): Promise<ConnectorResources> {
    return runningResources((client) => this.#servicesOf(client));
  }

  saveResources(): SavedResources {
    // Push endpoints may have cached the public key.
    return {
      revise: (kind, _key, values) => (kind === KEY_KIND ? values.current : values.saved),
      timeFieldsOf: (kind) => (kind === ACTIVITY_KIND ? ['usedAt'] : undefined),
    };
  }

  clear(): void {
    this.#services.subscriptions.releaseAll();
    this.#features.clear();
    this.#cleanup.renew();
  }

  status(): Omit<ConnectorStatus, 'connections'> {
    const { counters, catalog, subscriptions } = this.#services;
    return {
      counters: {
        calls_total: counters.calls,
        rest_requests_total: this.#rest.requests,
        errors_total: counters.errors,
        messages_published_total: counters.published,
        messages_delivered_total: counters.delivered,
        messages_acknowledged_total: counters.acknowledged,
        topics: catalog.topicCount,
        subscriptions: catalog.subscriptionCount,
        streaming_pull_streams: subscriptions.streamCount,
        stream_held_messages: subscriptions.heldCount,
        ...this.#features.counters(),
      },
      gauges: [
        'topics',
        'subscriptions',
        'schemas',
        'streaming_pull_streams',
        'stream_held_messages',
        'push_subscriptions',
        'push_requests_open',
      ],
      families: this.#families(),
    };
  }

  async slowMetrics(): Promise<readonly MetricFamily[]> {
    const { catalog, placement } = this.#services;
    const help = 'Number of Pub/Sub messages delivered and not yet acknowledged.';
    return [gauge('inflight_messages', help, await catalog.leased(placement))];
  }

  /** Metrics under the names that KubeMQ gives them. */
  #families(): readonly MetricFamily[] {
    const { catalog, stats, snapshots, subscriptions } = this.#services;
    const features = this.#features.counters();
    const results = { ack: 'acknowledged', nack: 'refused', error: 'failed' } as const;
    return [
      ...stats.families(),
      {
        name: 'kubemq_pubsub_push_deliveries_total',
        help: 'Number of requests to push endpoints, by result.',
        type: 'counter',
        samples: Object.entries(results).map(([result, name]) => ({
          labels: { result },
          value: features[`push_${name}_total`] ?? 0,
        })),
      },
      gauge('topics', 'Number of Pub/Sub topics.', catalog.topicCount),
      gauge('subscriptions', 'Number of Pub/Sub subscriptions.', catalog.subscriptionCount),
      gauge('snapshots', 'Number of Pub/Sub snapshots.', snapshots.count),
      gauge('schemas', 'Number of Pub/Sub schemas.', features['schemas'] ?? 0),
      gauge('streaming_pull_streams', 'Number of open StreamingPull streams.', subscriptions.streamCount),
    ];
  }

  async start(): Promise<void> {
    const { placement, messageIds, subscriptions } = this.#services;
    this.#unwatch = placement.watch(() => {
      subscriptions.placed(placement);
      this.#cleanup.placed();
      messageIds.prepare?.();
    });
    // Reserve ids now, because the dead-letter router is synchronous and cannot wait for them.
    messageIds.prepare?.();
  }

  async join(): Promise<void> {
    this.#cleanup.join();
    await this.#routed.start();
    this.#beginWork();
  }

  /** On a single node this waits for the declarations, which may change where messages are pushed. */
  #beginWork(): void {
    if (this.#isWorking) return;
    this.#isWorking = true;
    this.#cleanup.start();
    this.#features.start();
  }
}

function gauge(name: string, help: string, value: number): MetricFamily {
  return { name: `kubemq_pubsub_${name}`, help, type: 'gauge', samples: [{ value }] };
}
