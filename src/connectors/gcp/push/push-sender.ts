import type { PauseState } from '../../kit/delivery/run-as-user.ts';
import { GrowthGate } from '../transforms/growth-gate.ts';
import { TRANSFORM_LIMITS } from '../transforms/limits.ts';
import type { Log } from '../../../base/log.ts';
import type { Delivery, SettleReport } from '../../../core/queue-types.ts';
import { ConsumerSource } from '../../kit/delivery/consumer-source.ts';
import { DeliveryLoop } from '../../kit/delivery/delivery-loop.ts';
import { abortedOutcome, type Outcome } from '../../kit/delivery/outcome.ts';
import type { OutgoingHttp, PostOutcome } from '../../../transport/outgoing/http-client.ts';
import {
  endpointName,
  endpointOrigin,
  postDetails,
  postError,
} from '../../../transport/outgoing/post-events.ts';
import type { DeliveryVerdict, HandedMessage } from '../extensions.ts';
import { reportHanded, TRANSFORM_REPORTS } from '../messages/message-events.ts';
import { growthOf, hasTransforms, prepareDelivery, refusalOf } from '../messages/prepare-delivery.ts';
import type { SubscriptionInfo } from '../registry/records.ts';
import { subscriptionChannel } from '../names/resource-names.ts';
import type { GcpServices } from '../services.ts';
import { PUSH_LIMITS } from './limits.ts';
import { pushRequest } from './push-request.ts';
import { PushWindow } from './push-window.ts';
import type { TokenSigner } from './token-signer.ts';
import { targetOfQueue } from '../../kit/delivery/target-failures.ts';

/** Plain counters of all push subscriptions, read at scrape time. */
export interface PushCounters {
  acknowledged: number;
  refused: number;
  failed: number;
}

export interface PushContext {
  readonly services: GcpServices;
  readonly http: OutgoingHttp;
  readonly signer: TokenSigner;
  readonly log: Log;
  readonly counters: PushCounters;
}

/** The statuses that acknowledge a message, as Google documents them. */
const ACKNOWLEDGES: ReadonlySet<number> = new Set([102, 200, 201, 202, 204]);
/** The query parameter in the endpoints of the subscriptions that Eventarc creates. */
const EVENTARC_PARAMETER = '__GCP_CloudEventsMode';

/**
 * Posts the messages of one push subscription to its endpoint, as many at once as its window allows. A message is acknowledged only
 * when the endpoint has accepted it. The subscription's queue applies the retry policy and the dead-letter policy.
 */
export class PushSender {
  readonly #context: PushContext;
  readonly #window = new PushWindow();
  readonly #growth = new GrowthGate(TRANSFORM_LIMITS.growthBytesMax);
  readonly #pause: PauseState;
  readonly #source: ConsumerSource;
  readonly #loop: DeliveryLoop<Delivery>;
  #info: SubscriptionInfo;

  constructor(context: PushContext, info: SubscriptionInfo, pause: PauseState) {
    const { log } = context;
    const { broker, clock } = context.services;
    const subscription = info.id;
    this.#context = context;
    this.#info = info;
    this.#pause = pause;
    this.#source = new ConsumerSource({
      pause,
      broker,
      clock,
      window: { room: () => this.#window.room(clock.now()), pausedUntil: () => this.#window.pausedUntil },
      bytesMax: PUSH_LIMITS.bytesMax,
      request: () => ({
        channel: subscriptionChannel(subscription),
        dispatchMode: { kind: 'lease', leaseMs: this.#timeoutMs() + PUSH_LIMITS.leaseMarginMs },
        perSubChannelMax: 1,
        consumer: endpointOf(this.#info),
      }),
      onConsumeError: ({ message }) =>
        log.warn('Failed to start a Pub/Sub push subscription; retrying', { subscription, message }),
      onAttemptError: ({ message }) =>
        log.error('A Pub/Sub push failed inside the broker; retrying', { subscription, message }),
    });
    this.#loop = new DeliveryLoop({
      broker,
      clock,
      source: this.#source,
      deliver: (delivery, { stopping }) => this.#deliver(delivery, stopping),
      failures: {
        events: context.services.events,
        targetOf: () => ({
          ...targetOfQueue(subscriptionChannel(subscription), endpointOrigin(endpointOf(this.#info))),
          isCurrent: () => pause.reason === undefined,
        }),
      },
      // A durable acknowledgement holds back the next message of its ordering key, so a crash cannot reorder the two.
      isAckDurable: () => this.#info.resource.enableMessageOrdering,
      holdsClockJumps: true,
      onInternalError: (error) =>
        log.debug('Failed to requeue a Pub/Sub push; it is retried when its lease expires', {
          subscription,
          error,
        }),
    });
    this.#loop.start();
  }

  /** The number of requests in flight. */
  get inFlight(): number {
    return this.#window.inFlight;
  }

  /** Updates the subscription's settings for the requests that start from now on. */
  update(info: SubscriptionInfo): void {
    this.#info = info;
    this.#source.applyWindow();
  }

  /** Starts no more requests, and waits for those in flight. Idempotent. */
  drain(): Promise<void> {
    return this.#loop.drain();
  }

  /** Aborts the requests in flight and requeues their messages. */
  stop(): Promise<void> {
    return this.#loop.stop();
  }

  async #deliver(delivery: Delivery, stopping: AbortSignal): Promise<Outcome> {
    const { services, counters } = this.#context;
    const info = this.#info;
    const pauseCount = this.#window.begin();
    let handed: HandedMessage;
    let outcome: PostOutcome;
    try {
      const prepared = await this.#prepare(info, delivery, stopping);
      if (prepared === 'late') {
        this.#window.abandoned();
        return { kind: 'interrupted', cause: 'unsent' };
      }
      if (prepared === 'drop' || prepared === 'refuse') {
        // A transform's verdict says nothing about the endpoint's health.
        this.#window.abandoned();
        return transformOutcome(prepared, info);
      }
      handed = prepared;
      outcome = await this.#post(info, delivery, handed, stopping).finally(() => {
        for (const gate of [this.#growth, services.growth]) gate.release(growthOf(delivery, prepared));
      });
    } catch (error) {
      this.#window.abandoned();
      throw error;
    }
    const report = this.#report(info, delivery, handed, outcome);
    if (outcome.kind === 'aborted') {
      this.#window.abandoned();
      return abortedOutcome(outcome);
    }
    if (outcome.kind === 'answered' && ACKNOWLEDGES.has(outcome.status)) {
      this.#recovered();
      this.#window.succeeded();
      counters.acknowledged++;
      services.counters.acknowledged++;
      return { kind: 'done' };
    }
    if (outcome.kind === 'answered') counters.refused++;
    else counters.failed++;
    this.#warn(outcome);
    this.#window.failed(pauseCount, services.clock.now());
    // The pause must begin before the message is requeued, or the message would be pushed again at once.
    this.#source.applyWindow();
    const error = postError(outcome);
    // The endpoint has not failed, so the message keeps its attempts. A dead-letter topic without a subscription would lose it.
    if (outcome.kind === 'failed' && !outcome.allowed)
      return { kind: 'interrupted', cause: 'unsent', ...(report && { report }), error };
    return { kind: 'failed', report, error };
  }

  /** `late`: the message has waited so long for its turn that its lease might end during the request. */
  #prepare(
    info: SubscriptionInfo,
    delivery: Delivery,
    stopping: AbortSignal,
  ): DeliveryVerdict | Promise<DeliveryVerdict | 'late'> {
    const { services } = this.#context;
    if (!hasTransforms(info)) return prepareDelivery(services, info, delivery);
    const lateAt = services.clock.now() + PUSH_LIMITS.leaseMarginMs;
    const transform = async (): Promise<DeliveryVerdict | 'late'> =>
      stopping.aborted || services.clock.now() > lateAt ? 'late' : prepareDelivery(services, info, delivery);
    const measure = (verdict: DeliveryVerdict | 'late'): number =>
      verdict === 'late' ? 0 : growthOf(delivery, verdict);
    return this.#growth.runWithRoom(() => services.growth.runWithRoom(transform, measure), measure);
  }

  /** Reports a push that was made. Returns the report for its nack. */
  #report(
    info: SubscriptionInfo,
    delivery: Delivery,
    handed: HandedMessage,
    outcome: PostOutcome,
  ): SettleReport | undefined {
    const { services } = this.#context;
    if (!services.events.isObserved || outcome.kind === 'aborted') return undefined;
    const details = postDetails(
      outcome,
      delivery.receiveCount,
      info.resource.deadLetterPolicy?.maxDeliveryAttempts,
    );
    reportHanded(services, delivery, handed, { consumer: endpointOf(info), ...details });
    return { reason: details.reason };
  }

  async #post(
    info: SubscriptionInfo,
    delivery: Delivery,
    message: { readonly data: Uint8Array; readonly fields: Uint8Array },
    signal: AbortSignal,
  ): Promise<PostOutcome> {
    const { http, signer, services } = this.#context;
    const { pushConfig, name, deadLetterPolicy } = info.resource;
    // The subscription has switched to pull meanwhile, so the message is left for a subscriber.
    if (pushConfig === undefined || pushConfig.pushEndpoint === '') return { kind: 'aborted' };
    const { authenticationMethod: method, wrapper, pushEndpoint } = pushConfig;
    let token = '';
    if (method.case === 'oidcToken') {
      const { serviceAccountEmail, audience } = method.value;
      token = await signer.token(serviceAccountEmail, audience === '' ? pushEndpoint : audience);
    }
    if (this.#pause.reason !== undefined) return { kind: 'aborted' };
    const url = new URL(pushEndpoint);
    const isEvent = services.config.pushFormat === 'cloudevents' || url.searchParams.has(EVENTARC_PARAMETER);
    const request = pushRequest({
      cloudEventTopic: isEvent ? info.resource.topic : undefined,
      subscription: name,
      message,
      deliveryAttempt: deadLetterPolicy === undefined ? 0 : delivery.receiveCount,
      unwrapped: wrapper.case === 'noWrapper' ? wrapper.value : undefined,
      token,
    });
    services.counters.delivered++;
    return http.post({
      url,
      ...request,
      timeoutMs: this.#timeoutMs(),
      signal,
      processingAnswers: true,
      reportsUnsent: true,
    });
  }

  /** An endpoint must respond within the ack deadline. */
  #timeoutMs(): number {
    return this.#info.resource.ackDeadlineSeconds * 1000;
  }

  /** Logs only the first failure of an outage, however many messages fail. `#recovered` logs its end. */
  #warn(outcome: PostOutcome): void {
    if (this.#window.failures > 0) return;
    this.#context.log.warn('A Pub/Sub push endpoint is failing; its messages are kept and retried', {
      subscription: this.#info.id,
      reason: outcome.kind === 'answered' ? `status ${outcome.status}` : reasonOf(outcome),
    });
  }

  #recovered(): void {
    if (this.#window.failures === 0) return;
    this.#context.log.info('A Pub/Sub push endpoint has recovered', { subscription: this.#info.id });
  }
}

function transformOutcome(verdict: 'drop' | 'refuse', info: SubscriptionInfo): Outcome {
  const report = TRANSFORM_REPORTS[verdict];
  if (verdict === 'drop') return { kind: 'done', report };
  return {
    kind: 'failed',
    report,
    policy: (delivery) => {
      const refusal = refusalOf(info, delivery);
      return { kind: 'retry', delayMs: refusal.kind === 'nack' ? refusal.delayMs : undefined };
    },
  };
}

function endpointOf({ resource }: SubscriptionInfo): string {
  return endpointName(resource.pushConfig?.pushEndpoint ?? '');
}

function reasonOf(outcome: PostOutcome): string {
  return outcome.kind === 'failed' ? outcome.reason : outcome.kind;
}
