import type { Log } from '../../base/log.js';
import type { ServiceHandlers } from '../../transport/grpc/service-calls.js';
import { schemaSteps } from './declared/declared-schemas.js';
import { keyPages } from './push/key-pages.js';
import { checkPush, isPush } from './push/push-endpoint.js';
import { TokenSigner } from './push/token-signer.js';
import type { Page } from './rest/gateway.js';
import { SCHEMA_OPERATIONS } from './schemas/operations/index.js';
import { SchemaStore } from './schemas/schema-store.js';
import { checkTopicSchema, validatePublished } from './schemas/topic-schemas.js';
import type { GcpServices } from './services.js';
import { warnOfExport } from './subscriber/exports.js';
import { TRANSFORM_OPERATIONS } from './transforms/operations/index.js';
import { Sandbox } from './transforms/sandbox.js';
import { checkTransforms } from './transforms/transform-check.js';
import { transformDelivered, transformPublished } from './transforms/transform-steps.js';
import { unaryHandlers } from './requests/unary.js';
import { checkSubscriptionStrictly, checkTopicStrictly } from './strict/resource-rules.js';
import type { DeclarationStep } from '../kit/declaration-steps.js';
import type { RelaxedSettings } from '../kit/relaxed-settings.js';
import { type PushContext, PushSender } from './push/push-sender.js';
import { OutgoingHttp } from '../../transport/outgoing/http-client.js';
import type { SubscriptionInfo } from './registry/records.js';
import { isHeldByTransforms } from './transforms/transforms-off.js';
import { subscriptionTarget } from './requests/routing.js';
import { PUSH_LIMITS } from './push/limits.js';
import { Supervisor } from '../kit/delivery/supervisor.js';
import { pushRunAsUser } from './push/push-owner.js';
import { callRules } from '../../transport/outgoing/call-rules.js';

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

  schemaSteps(services: GcpServices): readonly DeclarationStep[] {
    return schemaSteps({ ...services, schemas: this.#schemas });
  }

  /** google.pubsub.v1.SchemaService. */
  schemaHandlers(services: GcpServices): ServiceHandlers {
    return unaryHandlers({ ...services, schemas: this.#schemas }, 'schema', SCHEMA_OPERATIONS);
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
