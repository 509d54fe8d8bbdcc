import type { Log } from '../../base/log.ts';
import type { ServiceHandlers } from '../../transport/grpc/service-calls.ts';
import { keyPages } from './push/key-pages.ts';
import { checkPush, isPush } from './push/push-endpoint.ts';
import { TokenSigner } from './push/token-signer.ts';
import type { Page } from './rest/gateway.ts';
import { SCHEMA_OPERATIONS } from './schemas/operations/index.ts';
import { SchemaStore } from './schemas/schema-store.ts';
import { checkTopicSchema, validatePublished } from './schemas/topic-schemas.ts';
import type { GcpServices } from './services.ts';
import { warnOfExport } from './subscriber/exports.ts';
import { TRANSFORM_OPERATIONS } from './transforms/operations/index.ts';
import { Sandbox } from './transforms/sandbox.ts';
import { checkTransforms } from './transforms/transform-check.ts';
import { transformDelivered, transformPublished } from './transforms/transform-steps.ts';
import { unaryHandlers } from './requests/unary.ts';
import { checkSubscriptionStrictly, checkTopicStrictly } from './strict/resource-rules.ts';
import type { RelaxedSettings } from '../kit/relaxed-settings.ts';
import { type PushContext, PushSender } from './push/push-sender.ts';
import { OutgoingHttp } from '../../transport/outgoing/http-client.ts';
import type { SubscriptionInfo } from './registry/records.ts';
import { isHeldByTransforms } from './transforms/transforms-off.ts';
import { subscriptionTarget } from './requests/routing.ts';
import { PUSH_LIMITS } from './push/limits.ts';
import { Supervisor } from '../kit/delivery/supervisor.ts';
import { pushRunAsUser } from './push/push-owner.ts';
import { callRules } from '../../transport/outgoing/call-rules.ts';
import type { SchemaServices } from './schemas/revisions.ts';

/** Wires schemas, push delivery and message transforms into the connector. */
export class Features {
  readonly #schemas: SchemaStore;
  readonly #signer: TokenSigner;
  readonly #pushContext: PushContext;
  readonly #push: ReturnType<typeof pushWorkers>;
  readonly #sandbox: Sandbox;

  constructor(services: GcpServices, log: Log, relaxed: RelaxedSettings) {
    const { broker, catalog, clock, config, extensions } = services;
    this.#schemas = new SchemaStore(broker);
    this.#signer = new TokenSigner(broker, clock);
    const counters = { acknowledged: 0, refused: 0, failed: 0 };
    this.#pushContext = { services, http: pushClient(services), signer: this.#signer, log, counters };
    this.#push = pushWorkers(this.#pushContext);
    this.#sandbox = new Sandbox(clock, { enabled: config.transforms, dataBytesMax: config.maxMessageBytes });
    extensions.topicChecks.push(
      checkTopicSchema(this.#schemas, catalog.projects),
      checkTransforms(this.#sandbox),
      (topic, before) => checkTopicStrictly(services, topic, before),
    );
    extensions.subscriptionChecks.push(
      checkPush(config.pushAllowHttp, relaxed),
      checkTransforms(this.#sandbox),
      (subscription, before) => checkSubscriptionStrictly(services, subscription, before),
      warnOfExport(services, relaxed),
    );
    // Transforms run first, so that the schema validates what subscribers will get.
    extensions.publishSteps.push(
      transformPublished(this.#sandbox, config.maxMessageBytes),
      validatePublished(this.#schemas, catalog.projects, services.strict),
    );
    extensions.deliverySteps.push(transformDelivered(this.#sandbox));
  }

  withSchemas(services: GcpServices): SchemaServices {
    return { ...services, schemas: this.#schemas };
  }

  /** google.pubsub.v1.SchemaService. */
  schemaHandlers(services: GcpServices): ServiceHandlers {
    return unaryHandlers(this.withSchemas(services), 'schema', SCHEMA_OPERATIONS);
  }

  /** polymq.pubsub.v1.MessageTransformService. */
  transformHandlers(services: GcpServices): ServiceHandlers {
    return unaryHandlers({ ...services, sandbox: this.#sandbox }, 'transform', TRANSFORM_OPERATIONS);
  }

  /** The documents that are served beside the API, by path. `scheme` is the listener's. */
  pages(scheme: 'http' | 'https'): ReadonlyMap<string, Page> {
    return keyPages(this.#signer, scheme);
  }

  /** Starts the push workers. */
  start(): void {
    this.#push.start();
  }

  /** See `Connector.clear`. */
  clear(): void {
    void this.#push.restart();
  }

  /** Starts no new pushes, and waits at most `graceMs` for the running ones. */
  async drain(graceMs: number): Promise<void> {
    await this.#push.drain(graceMs);
  }

  /** Ends everything at once. Idempotent. */
  async stop(): Promise<void> {
    this.#schemas.close();
    // Both at once, because pushes wait for their transforms.
    await Promise.all([this.#push.stop(), this.#sandbox.stop()]);
    this.#pushContext.http.close();
  }

  /** Current stats for the connector's status. */
  counters(): Readonly<Record<string, number>> {
    const { acknowledged, refused, failed } = this.#pushContext.counters;
    return {
      schemas: this.#schemas.count,
      push_subscriptions: this.#push.size,
      push_requests_open: this.#push.all().reduce((sum, { inFlight }) => sum + inFlight, 0),
      push_acknowledged_total: acknowledged,
      push_refused_total: refused,
      push_failed_total: failed,
    };
  }
}

/** Runs a sender for each push subscription whose partition this node leads. */
function pushWorkers(context: PushContext): Supervisor<SubscriptionInfo, PushSender> {
  const { catalog, config, placement } = context.services;
  return new Supervisor<SubscriptionInfo, PushSender>(context.services, {
    kind: 'Pub/Sub subscription',
    keys: () => Array.from(catalog.subscriptions(), ({ id }) => id),
    find: (id) => catalog.subscription(id),
    watch: (changed) => [catalog.onSubscription((id) => changed(id))],
    // Requests in flight may finish if the subscription only switches to pull.
    placeOf: (info) =>
      isPush(info.resource) && !isHeldByTransforms(config, info) ? subscriptionTarget(info.id) : undefined,
    isSame: (before, now) => before.record.createdAt === now.record.createdAt,
    ownerOf: ({ id, record }) => pushRunAsUser(id, record),
    start: (info, pause) =>
      placement.isHere(subscriptionTarget(info.id)) ? new PushSender(context, info, pause) : undefined,
  });
}

function pushClient({ config, clock, ownPorts }: GcpServices): OutgoingHttp {
  return new OutgoingHttp({
    clock,
    ...callRules('CONNECTORS_PUB_SUB_PUSH_ALLOW', config.pushAllow, ownPorts),
    connectionsPerHostMax: PUSH_LIMITS.windowMax,
  });
}
