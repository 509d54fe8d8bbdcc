import { ON_CONTROLLER } from '../../../../core/ports/placement.ts';
import type { Worker } from '../../../kit/delivery/worker-kind.ts';
import { NEVER_PAUSED, type PauseState } from '../../../kit/delivery/run-as-user.ts';
import { Supervisor } from '../../../kit/delivery/supervisor.ts';
import type { ChannelName } from '../../../../core/channel-name.ts';
import type { OutgoingMessage } from '../../../../core/message.ts';
import type { Delivery } from '../../../../core/queue-types.ts';
import { OutgoingHttp } from '../../../../transport/outgoing/http-client.ts';
import { markInternal } from '../../shared/access/internal-queues.ts';
import { SNS_PREFIX, deliveryChannel, topicArn, HANDSHAKE_CHANNEL } from '../../shared/names.ts';
import { configFor } from '../../shared/namespaces.ts';
import { subscriptionRunAs } from '../subscriptions/owner.ts';
import { mayHaveHandshakes, storeHandshake, HandshakeQueue } from './handshakes.ts';
import { deliveryPolicy } from '../subscriptions/delivery-policy.ts';
import type { DeliveryPolicy } from '../subscriptions/delivery-policy.ts';
import { deliveredBytes, queueCopy, signatureFor } from '../publishing/queue-copy.ts';
import type { Subscription, SubscriptionRecord } from '../subscriptions/subscription.ts';
import { LAMBDA } from '../../functions/function-arn.ts';
import { DELIVERY_QUEUE } from './delivery-queue.ts';
import { attributeHeaders, postHeaders } from './headers.ts';
import { WebhookSender } from './webhook-sender.ts';
import type { SenderContext, WebhookQueue, PostTarget, Post, WebhookCounters } from './webhook-sender.ts';
import { Slots } from '../../../kit/delivery/slots.ts';
import { contentOf } from './webhook-copy.ts';
import { endpointName, endpointOrigin } from '../../../../transport/outgoing/post-events.ts';
import { SNS_POINTS } from '../strict-points.ts';
import type { PublishContext } from '../publishing/context.ts';
import type { Functions } from '../../functions/functions.ts';
import type { Queue } from '../../sqs/queues/queue-registry.ts';
import { lambdaTarget } from './lambda-target.ts';
import type { Target } from '../../../kit/delivery/target-failures.ts';
import { topicResource } from '../../shared/access/requirements.ts';

/** The limits on requests in flight: to all endpoints together, and to one host. */
const POSTS_MAX = 256;
const CONNECTIONS_PER_HOST_MAX = 64;

interface WebhookContext extends PublishContext {
  readonly functions: Functions | undefined;
}

/** Posts notifications to the endpoints of confirmed HTTP, HTTPS and Lambda subscriptions, with one sender for each. */
export class Webhooks {
  readonly notifications: Supervisor<Subscription>;
  /** Confirmations belong to changes of subscriptions, so one sender on the controller's leader posts them all. */
  readonly confirmations: Supervisor<HandshakeQueue>;
  readonly #services: WebhookContext;
  readonly #http: OutgoingHttp;
  readonly #context: SenderContext;
  /** False until a confirmation may be waiting. Its sender would create the queue, which most brokers never need. */
  #hasConfirmations = false;
  readonly counters: WebhookCounters = { posts: 0, retries: 0, deadLettered: 0, dropped: 0 };

  constructor(services: WebhookContext) {
    const { broker, clock, ids, log, callRules } = services;
    this.#services = services;
    this.#http = new OutgoingHttp({
      clock,
      ...callRules,
      connectionsPerHostMax: CONNECTIONS_PER_HOST_MAX,
    });
    this.#context = {
      broker,
      events: services.events,
      clock,
      ids,
      log,
      strict: services.strict,
      http: this.#http,
      slots: new Slots(POSTS_MAX),
      counters: this.counters,
    };
    const { topics } = services;
    this.notifications = new Supervisor<Subscription>(services, {
      kind: 'SNS subscription',
      keys: () => Array.from(topics.subscriptions(), ({ key }) => key),
      find(key) {
        const one = topics.findSubscription(key);
        return one?.confirmed === true && one.queueName === undefined && !one.captured ? one : undefined;
      },
      watch: (changed) => [topics.watchSubscriptions(changed)],
      placeOf: ({ key }) => ({ queue: deliveryChannel(key) }),
      ownerOf: ({ record }) => subscriptionRunAs(record),
      start: (subscription, pause) => this.#startSender(subscription, pause),
    });
    const handshakes = new HandshakeQueue(services);
    this.confirmations = new Supervisor<HandshakeQueue>(services, {
      kind: 'SNS confirmation queue',
      keys: () => [HANDSHAKE_CHANNEL],
      find: () => handshakes,
      watch: () => [],
      placeOf: () => (this.#hasConfirmations ? ON_CONTROLLER : undefined),
      start: (queue) => new WebhookSender(this.#context, queue, NEVER_PAUSED),
    });
  }

  /** Resumes the confirmations of an earlier run. Call it on the controller's leader. */
  lead(): void {
    this.#hasConfirmations ||= mayHaveHandshakes(this.#services);
    this.confirmations.start();
  }

  /**
   * Queues a SubscriptionConfirmation for the endpoint or, with `ended`, an UnsubscribeConfirmation. Resolves when it
   * is stored.
   */
  async askToConfirm(
    record: SubscriptionRecord,
    about: { readonly token: string; readonly ended?: string | undefined },
  ): Promise<void> {
    await storeHandshake(this.#services, record, about);
    this.#hasConfirmations = true;
    this.confirmations.review(HANDSHAKE_CHANNEL);
  }

  /** After a reset, aborts the notifications in flight and starts new senders, because their queues may have been deleted. */
  restart(): Promise<void> {
    // This drains the sender of confirmations. One that is being posted may be for a subscription that the reset kept.
    this.#hasConfirmations = false;
    this.confirmations.review(HANDSHAKE_CHANNEL);
    return this.notifications.restart();
  }

  /** Call it after the senders have stopped. */
  close(): void {
    this.#http.close();
  }

  #startSender(subscription: Subscription, pause: PauseState): Worker<Subscription> | undefined {
    const { functions, log } = this.#services;
    const { protocol, endpoint } = subscription.record;
    const handler = protocol === LAMBDA ? functions?.findByArn(endpoint) : undefined;
    if (protocol === LAMBDA && handler === undefined) {
      log.warn(
        'The function of an SNS subscription is not configured. Its messages wait until it is in the list `functions`',
        { subscription: subscription.key, function: endpoint },
      );
      return undefined;
    }
    const queue = new SubscriptionQueue(this.#services, subscription, handler && lambdaTarget(handler));
    const sender = new WebhookSender(this.#context, queue, pause);
    return {
      drain: () => sender.drain(),
      stop: () => sender.stop(),
      update(changed) {
        queue.subscription = changed;
        sender.update();
      },
    };
  }
}

/** The queue `sns.{topic}.s.{id}`, which holds the notifications of one subscription. */
class SubscriptionQueue implements WebhookQueue {
  readonly #services: PublishContext;
  readonly channel: ChannelName;
  readonly name: string;
  readonly target: PostTarget | undefined;
  /** The current settings. A change applies from the next POST on. */
  subscription: Subscription;

  constructor(services: PublishContext, subscription: Subscription, target: PostTarget | undefined) {
    this.target = target;
    this.#services = services;
    this.subscription = subscription;
    this.name = subscription.key;
    this.channel = deliveryChannel(subscription.key);
  }

  get endpoint(): string {
    return endpointName(this.subscription.record.endpoint);
  }

  describeTarget(): Target {
    const { key, record } = this.subscription;
    return {
      place: {
        kind: 'queue',
        channel: topicResource(record.topic),
        resource: { kind: 'sns-subscription', id: key },
      },
      name: record.protocol === LAMBDA ? record.endpoint : endpointOrigin(record.endpoint),
      queue: this.channel,
    };
  }

  async prepare(): Promise<void> {
    const { broker, signing } = this.#services;
    await signing.ready();
    await markInternal(this.#services, this.channel);
    if (broker.queueStats(this.channel) === undefined) {
      await broker.change([
        { do: 'create-queue', channel: this.channel, settings: DELIVERY_QUEUE, ifMissing: true },
      ]);
    }
  }

  policy(): DeliveryPolicy {
    const { topic, attributes } = this.subscription.record;
    const ofTopic = this.#services.topics.find(topic)?.record.attributes['DeliveryPolicy'];
    return deliveryPolicy(ofTopic, attributes['DeliveryPolicy']);
  }

  post(delivery: Delivery): Post | undefined {
    const content = contentOf(delivery.message);
    const { record, raw, key } = this.subscription;
    if (content === undefined || !URL.canParse(record.endpoint)) return undefined;
    const config = configFor(this.#services.config, record);
    return {
      url: new URL(record.endpoint),
      headers: {
        ...postHeaders({
          type: 'Notification',
          messageId: content.messageId,
          topicArn: topicArn(config, record.topic),
          subscriptionArn: topicArn(config, key),
          contentType: this.policy().contentType,
          raw,
        }),
        ...(raw &&
          content.attributes.length > 0 &&
          !this.#dropsAttributes() &&
          attributeHeaders(content.attributes)),
      },
      body: this.#bodyOf(delivery)?.toString('utf8') ?? '',
    };
  }

  #dropsAttributes(): boolean {
    const { topic } = this.subscription.record;
    const problem = `AWS would not send the attributes of the topic '${topic}' to the raw subscription ${this.endpoint}.`;
    return this.#services.strict.applies(SNS_POINTS['sns-raw-http-attributes'], SNS_PREFIX + topic, problem);
  }

  /** The operator has blocked the host, and has not asked to lose its messages. The queue's retention ends the wait. */
  waitsWhileBlocked(): boolean {
    return this.#deadLetterQueue() === undefined;
  }

  #deadLetterQueue(): Queue | undefined {
    const { deadLetterQueue } = this.subscription;
    return deadLetterQueue === undefined ? undefined : this.#services.queues.find(deadLetterQueue);
  }

  deadLetter(delivery: Delivery, reason: string): OutgoingMessage | undefined {
    const queue = this.#deadLetterQueue();
    const content = contentOf(delivery.message);
    const body = this.#bodyOf(delivery);
    if (queue === undefined || content === undefined || body === undefined) return undefined;
    const failure = { reason, attempts: delivery.receiveCount };
    return queueCopy(this.#services, {
      queue,
      subscription: this.subscription,
      content,
      pieces: [body],
      failure,
    });
  }

  #bodyOf(delivery: Delivery): Buffer | undefined {
    const content = contentOf(delivery.message);
    if (content === undefined) return undefined;
    const { subscription } = this;
    const signed = subscription.raw ? undefined : signatureFor(this.#services, subscription, content);
    return deliveredBytes(this.#services, subscription, content, signed);
  }
}
