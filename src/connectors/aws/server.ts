import { CaptureStore } from './sns/capture/capture-store.ts';
import { warnOfStoredPolicies } from './sns/topics/data-protection-policy.ts';
import type { Timer } from '../../base/clock.ts';
import { browserGuard, type GetKind } from '../../transport/browser-guard/guard.ts';
import type { ConnectorStatus, SavedResources } from '../kit/connector.ts';
import { publicHost } from '../../transport/net/certificate-hosts.ts';
import { inOrder } from '../../transport/http/head-step.ts';
import type { HttpExchange } from '../../transport/http1/exchange.ts';
import { DEFAULT_HTTP_LIMITS } from '../../transport/http1/limits.ts';
import { withOperations, type ConnectorResources } from '../kit/resources/resources.ts';
import { Authentication } from './shared/access/authentication.ts';
import type { AwsConfig } from './config/config.ts';
import { queueOperations, queueSending } from './declared/queues.ts';
import { subscriptionOperations, topicOperations } from './declared/topics.ts';
import { eventAbilities } from './events/declared/declarations.ts';
import { AwsEndpoint } from './endpoint.ts';
import { AWS_HOOKS } from './hooks.ts';
import { brokerErrorOf } from './shared/calls/in-process-call.ts';
import { LocalStack } from './localstack/localstack.ts';
import { FIFO_SUFFIX } from './shared/names.ts';
import { configFor, defaultRegion } from './shared/namespaces.ts';
import type { OtherServices } from './other-services/other-services.ts';
import { awsResources } from './resources.ts';
import { groupOperations, scheduleOperations } from './scheduler/declared/operations.ts';
import { saveResources } from './declared/saved-resources.ts';
import { previewPublish } from './sns/publishing/preview.ts';
import { AdminPublisher } from './sns/publishing/admin-publisher.ts';
import { superviseReplays } from './sns/archive/replays.ts';
import { TokenSweeper } from './sns/subscriptions/tokens.ts';
import { TopicRegistry } from './sns/topics/topic-registry.ts';
import { MoveTasks } from './sqs/redrive/move-tasks.ts';
import { QUEUE_KIND, QueueRegistry } from './sqs/queues/queue-registry.ts';
import { ReceiveAttempts } from './sqs/receiving/receive-attempts.ts';
import type { Triggers } from './triggers/triggers.ts';
import { originOf, type OwnPlace } from './shared/urls.ts';
import { Signing } from './sns/webhooks/signing.ts';
import { Webhooks } from './sns/webhooks/webhooks.ts';
import { withAwsRouteEndpoints } from './declared/route-endpoints.ts';
import type { ProtocolServer, ServerContext } from '../kit/hosting/protocol.ts';
import { Http1Server } from '../../transport/http1/server.ts';
import { createGrants } from '../../core/access/own-authority.ts';
import { LazyServices } from './requests/lazy-services.ts';
import { PublishGates } from './sns/publishing/publish-gates.ts';
import type { EndpointContext } from './requests/context.ts';
import type { Workers } from './shared/lazy-service.ts';
import { serveFifoPublishes } from './sns/publishing/fifo-forwarding.ts';
import type { PublishContext } from './sns/publishing/context.ts';
import { webhookRules } from './shared/webhook-rules.ts';
import type { DeclaredResources } from '../kit/declared/declared-kinds.ts';
import { sqsAndSnsKinds } from './declared/sqs-sns-kinds.ts';
import { wantedResources } from './declared/wanted.ts';
import { eventKinds } from './events/declared/declared-kinds.ts';
import { schedulerKinds } from './scheduler/declared/declared-kinds.ts';

/** SQS and SNS on one port. */
export class AwsServer implements ProtocolServer<Http1Server> {
  readonly hooks = AWS_HOOKS;
  readonly #services: EndpointContext;
  /** For work that has no request to take a region from. */
  readonly #ownServices: EndpointContext;
  readonly shared: Http1Server;
  readonly #ports: ServerContext['ports'];
  readonly #endpoint: AwsEndpoint;
  /** Undefined if the configuration has neither functions nor triggers. */
  readonly #triggers: Triggers | undefined;
  /** The workers that run where their queue is led. Those of EventBridge and Scheduler are in `lazy`. */
  readonly #workers: readonly Workers[];
  readonly #tokens: TokenSweeper;
  readonly #adminPublisher: AdminPublisher;
  /** Undefined without an endpoint for other services. */
  readonly #loadOtherServices: (() => Promise<OtherServices>) | undefined;
  #otherServices: OtherServices | undefined;
  #isWorking = false;
  #keyTimer: Timer | undefined;
  #unwatchQueues: (() => void) | undefined;
  #ending = false;

  constructor(context: ServerContext, config: AwsConfig, triggers?: Triggers) {
    const { ownBroker: broker, clock, log, tls } = context;
    const host = tls?.allowPlain === false ? publicHost(context) : 'localhost';
    const place = (): OwnPlace => ({
      config,
      host,
      port: context.ports.addresses[0]?.port ?? config.port,
      secure: tls !== undefined && !tls.allowPlain,
    });
    const lazy = new LazyServices(() => this.#ownServices);
    const functions = triggers?.functions;
    const services = { ...createContext(context, config, () => originOf(place())), functions };
    // Background work has no request to take a region from, and a declared subscription has no region of its own.
    const background = { ...services, config: configFor(config, { region: defaultRegion(config) }) };
    // Other nodes may publish as soon as the calls below are served, so the subscriptions are indexed first.
    services.topics.start();
    this.#services = {
      ...services,
      lazy,
      authentication: new Authentication(context.credentials, clock, context.identity),
      attempts: new ReceiveAttempts(),
      moveTasks: new MoveTasks(services),
      webhooks: new Webhooks(background),
      fifoPublishes: serveFifoPublishes(services),
      eventBridge: () => lazy.get('events'),
      scheduler: () => lazy.get('scheduler'),
    };
    this.#workers = [
      this.#services.moveTasks.workers,
      this.#services.webhooks.notifications,
      superviseReplays(background),
      ...(triggers === undefined ? [] : [triggers.supervise(this.#services)]),
    ];
    this.#triggers = triggers;
    this.#tokens = new TokenSweeper(broker, clock, log);
    this.#ownServices = { ...this.#services, config: background.config };
    this.#adminPublisher = new AdminPublisher(this.#ownServices);
    this.#endpoint = new AwsEndpoint(this.#services, place);
    if (config.otherServicesUrl !== '')
      this.#loadOtherServices = async () =>
        new (await import('./other-services/other-services.ts')).OtherServices(
          this.#ownServices,
          context.lifetime?.init,
        );
    this.#ports = context.ports;
    this.shared = this.#createHttpServer(context, config);
  }

  #createHttpServer(context: ServerContext, config: AwsConfig): Http1Server {
    const { clock, log } = context;
    const guard = inOrder<HttpExchange>(browserGuard(context, { kindOfGet: kindOfAwsGet }), (exchange) => {
      this.#otherServices?.head(exchange);
      return undefined;
    });
    const localStack = config.localstackEnable
      ? new LocalStack(context, config, () => this.#otherServices)
      : undefined;
    return new Http1Server({
      limits: { ...DEFAULT_HTTP_LIMITS, bodyBytesMax: config.bodyBytesMax },
      clock,
      log,
      bodies: context.bodies,
      head: inOrder<HttpExchange>(
        localStack ? inOrder(guard, (request) => localStack.head(request)) : guard,
        (exchange) => this.#endpoint.head(exchange),
      ),
      handle: (exchange) => this.#otherServices?.handle(exchange) ?? this.#endpoint.handle(exchange),
      refuseOversize: (exchange) => this.#endpoint.refuseOversize(exchange),
      refuseOverBudget: (exchange) => this.#endpoint.refuseOverBudget(exchange),
    });
  }

  async start(): Promise<void> {
    this.#unwatchQueues ??= this.#forgetDeletedQueues();
    await this.#services.lazy.start();
    this.#otherServices ??= await this.#loadOtherServices?.();
  }

  /** A queue may be deleted through any node or API. Returns the function that stops watching. */
  #forgetDeletedQueues(): () => void {
    const { broker, queues, attempts } = this.#services;
    return broker.registry.watch(QUEUE_KIND, (name, entry) => {
      if (entry !== undefined) return;
      queues.forget(name);
      if (name.endsWith(FIFO_SUFFIX)) attempts.keepOnly((other) => other !== name);
    });
  }

  async join(): Promise<void> {
    const { AwsRouting } = await import('./cluster/routing.ts');
    this.#endpoint.routing = new AwsRouting(this.#services, (exchange) => this.#endpoint.handle(exchange));
    this.#startWorkers();
  }

  #startWorkers(): void {
    if (this.#ending || this.#isWorking) return;
    this.#isWorking = true;
    for (const workers of this.#workers) workers.start();
    warnOfStoredPolicies(this.#services);
    if (this.#services.config.webhookWarning) this.#services.functions?.checkHosts();
    this.#services.lazy.startWorkers();
  }

  async takeOver(): Promise<void> {
    await this.#endpoint.routing?.takeOver();
  }

  async declared(): Promise<DeclaredResources> {
    const services = this.#services;
    const resources = await this.loadResources();
    return {
      kinds: [
        ...sqsAndSnsKinds(resources, services),
        ...eventKinds(resources, this.#ownServices),
        ...schedulerKinds(resources, services),
      ],
      wanted: (lists) => wantedResources(services.config, lists),
      brokerErrorOf,
    };
  }

  /**
   * Starts the background work. It runs after the listener has started, because endpoints confirm subscriptions through
   * the listener.
   */
  async lead(): Promise<void> {
    if (this.#ending) return;
    const { webhooks, signing, config } = this.#services;
    webhooks.lead();
    this.#startWorkers();
    this.#tokens.start();
    if (config.signQueueDeliveries) this.#keyTimer = signing.prepare();
  }

  async drain(graceMs: number): Promise<void> {
    this.#ending = true;
    this.#endpoint.endPolls();
    await Promise.all([
      this.#otherServices?.drain(graceMs),
      this.#endpoint.routing?.drain(graceMs),
      ...this.#workers.map((workers) => workers.drain(graceMs)),
      this.#services.webhooks.confirmations.drain(graceMs),
      this.#services.lazy.drain(graceMs),
      this.#tokens.stop(),
    ]);
  }

  async stop(): Promise<void> {
    this.#ending = true;
    this.#endpoint.endPolls();
    this.#endpoint.routing?.stop();
    this.#adminPublisher.stop();
    this.#services.fifoPublishes.stop();
    this.#keyTimer?.cancel();
    this.#unwatchQueues?.();
    await this.#otherServices?.stop();
    const { functions, lazy, topics, webhooks } = this.#services;
    await Promise.all(
      [...this.#workers, webhooks.confirmations, this.#tokens, lazy].map((part) => part.stop()),
    );
    webhooks.close();
    functions?.close();
    topics.stop();
  }

  async loadResources(): Promise<ConnectorResources> {
    const services = this.#services;
    const stored = awsResources(services.broker.registry, services.config, {
      origin: services.origin(),
      triggersOf: this.#triggers?.endpointsByQueue(services.config),
    });
    const running = withOperations(stored, brokerErrorOf, {
      ...eventAbilities(this.#ownServices),
      'sqs-queue': { operations: queueOperations(services), ...queueSending(services) },
      'sns-topic': {
        operations: topicOperations(services),
        publish: (request) => this.#adminPublisher.publish(request),
        preview: previewPublish(services),
      },
      'sns-subscription': { operations: subscriptionOperations(services) },
      'scheduler-group': { operations: groupOperations(services) },
      'scheduler-schedule': { operations: scheduleOperations(services) },
    });
    return withAwsRouteEndpoints(running, services);
  }

  captures(): CaptureStore | undefined {
    const { captures, config } = this.#services;
    return config.captureDeliveries ? captures : undefined;
  }

  saveResources(): SavedResources {
    return saveResources(this.#services);
  }

  async clear(): Promise<void> {
    const { attempts, captures, moveTasks, queues, webhooks } = this.#services;
    captures.clear();
    attempts.keepOnly(() => false);
    queues.forgetWaits();
    // A reset that restores the resources has stopped them.
    if (this.#isWorking && !this.#ending) moveTasks.workers.start();
    await Promise.all([webhooks.restart(), this.#triggers?.restart(), this.#services.lazy.clear()]);
  }

  takePublishCounts(): Iterable<{ kind: string; id: string; count: number }> {
    const { published } = this.#services.counters;
    const counts = [...published].map(([id, count]) => ({ kind: 'sns-topic', id, count }));
    published.clear();
    return [...counts, ...this.#services.lazy.takePublishCounts()];
  }

  status(): Omit<ConnectorStatus, 'connections'> {
    const { faults, fanOutDropped, fanOutDeadLettered, fanOutFiltered } = this.#services.counters;
    const { posts, retries, deadLettered, dropped } = this.#services.webhooks.counters;
    return {
      counters: {
        requests: this.shared.requests,
        bad_requests: this.shared.badRequests,
        refused_connections: this.#ports.refusedConnections,
        faults,
        waiting_receives: this.#endpoint.polls,
        fan_out_dropped: fanOutDropped,
        fan_out_dead_lettered: fanOutDeadLettered,
        fan_out_filtered: fanOutFiltered,
        webhook_posts: posts,
        webhook_retries: retries,
        webhook_dead_lettered: deadLettered,
        webhook_dropped: dropped,
        ...this.#triggers?.counters(),
        ...this.#services.lazy.counters(),
        ...this.#otherServices?.counters,
      },
      gauges: ['waiting_receives'],
      families: [this.#endpoint.durations.family()],
    };
  }
}

/** The links that SNS sends to subscribers. Their token or subscription id cannot be guessed. */
const SNS_LINK =
  /^\/\?Action=(ConfirmSubscription|Unsubscribe)(&(TopicArn|Token|SubscriptionArn|Version)=[^&]*)+$/;

/** What a GET on the AWS port does. The Query protocol can run any operation with a GET. */
function kindOfAwsGet(url: string): GetKind {
  if (SNS_LINK.test(url)) return 'link';
  return url.includes('?') ? 'action' : 'page';
}

/** The parts of the context that depend on no worker. */
function createContext(
  context: ServerContext,
  config: AwsConfig,
  origin: () => string,
): Omit<PublishContext, 'functions'> & Pick<EndpointContext, 'counters'> {
  const { ownBroker: broker, faults, strict, relaxed, placement, events, clients, clock, ids, log } = context;
  return {
    broker,
    grants: createGrants(broker),
    faults,
    strict,
    relaxed,
    placement,
    events,
    clients,
    memory: context.memory,
    callRules: webhookRules(config.webhookAllow, context.ownPorts),
    clock,
    ids,
    log,
    config,
    origin,
    queues: new QueueRegistry(broker),
    topics: new TopicRegistry(broker),
    captures: new CaptureStore(),
    publishGates: new PublishGates(),
    signing: new Signing(broker, clock, ids),
    counters: { faults: 0, fanOutDropped: 0, fanOutDeadLettered: 0, fanOutFiltered: 0, published: new Map() },
  };
}
