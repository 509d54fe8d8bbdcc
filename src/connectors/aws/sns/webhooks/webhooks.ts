import { isIP } from 'node:net';
import { within } from '../../../../base/within.js';
import type { Log } from '../../../../base/log.js';
import type { ChannelName } from '../../../../core/channel-name.js';
import type { OutgoingMessage } from '../../../../core/message.js';
import type { Delivery } from '../../../../core/queue-types.js';
import { parseAllowList } from '../../../../transport/outgoing/allow-list.js';
import type { AllowList } from '../../../../transport/outgoing/allow-list.js';
import { OutgoingHttp } from '../../../../transport/outgoing/http-client.js';
import type { Mandate } from '../../../kit/delivery/mandate.js';
import { markInternal } from '../../shared/access/internal-queues.js';
import { SNS_PREFIX, deliveryChannel, topicArn } from '../../shared/names.js';
import { configFor } from '../../shared/namespaces.js';
import { subscriptionMandate } from '../subscriptions/owner.js';
import { HandshakeSender, mayHaveHandshakes, storeHandshake } from './handshakes.js';
import { deliveryPolicy } from '../subscriptions/delivery-policy.js';
import type { DeliveryPolicy } from '../subscriptions/delivery-policy.js';
import { deliveredBytes, queueCopy, signatureFor } from '../publishing/queue-copy.js';
import type { Subscription, SubscriptionRecord } from '../subscriptions/subscription.js';
import { LAMBDA } from '../../functions/function-arn.js';
import { md5Hex } from '../../wire/md5.js';
import { DELIVERY_QUEUE } from './delivery-queue.js';
import { attributeHeaders, postHeaders } from './headers.js';
import { WebhookSender } from './webhook-sender.js';
import type { SenderContext, WebhookQueue, PostTarget, Post, WebhookCounters } from './webhook-sender.js';
import { Slots } from '../../../kit/delivery/slots.js';
import { contentOf } from './webhook-copy.js';
import { endpointName } from '../../../../transport/outgoing/post-events.js';
import { SNS_POINTS } from '../strict-points.js';
import { placeOfWorkQueue, watchWork, worksHere } from '../../../kit/delivery/work-placement.js';
import type { PublishContext } from '../publishing/context.js';
import type { Functions } from '../../functions/functions.js';
import { lambdaTarget } from './lambda-target.js';

/** The limits on requests in flight: to all endpoints together, and to one host. */
const POSTS_MAX = 256;
const CONNECTIONS_PER_HOST_MAX = 64;

interface WebhookContext extends PublishContext {
  readonly functions: Functions | undefined;
}

/** Posts notifications to the endpoints of confirmed HTTP, HTTPS and Lambda subscriptions, with one sender for each. */
export class Webhooks {
  readonly #services: WebhookContext;
  readonly #log: Log;
  readonly #allow: AllowList;
  readonly #http: OutgoingHttp;
  readonly #context: SenderContext;
  readonly #senders = new Map<string, SubscriptionSender>();
  /** The subscriptions that need a sender on some node. */
  readonly #posted = new Map<string, Subscription>();
  /** The senders whose queue has moved to another node, and whose requests may still finish. */
  readonly #leaving = new Set<SubscriptionSender>();
  /** The senders of deleted subscriptions that are still stopping. */
  readonly #ending = new Set<Promise<void>>();
  #handshakes: HandshakeSender | undefined;
  #leads = false;
  #unwatch: (() => void) | undefined;
  readonly counters: WebhookCounters = { posts: 0, retries: 0, deadLettered: 0, dropped: 0 };

  constructor(services: WebhookContext) {
    const { broker, clock, ids, log, config } = services;
    this.#services = services;
    this.#log = log;
    const allow = parseAllowList(config.webhookAllow);
    if (allow === undefined) throw new TypeError('CONNECTORS_AWS_WEBHOOK_ALLOW is not a valid allow-list');
    this.#allow = allow;
    this.#http = new OutgoingHttp({
      clock,
      allow,
      allowSetting: 'CONNECTORS_AWS_WEBHOOK_ALLOW',
      connectionsPerHostMax: CONNECTIONS_PER_HOST_MAX,
    });
    this.#context = {
      broker,
      clients: services.clients,
      events: services.events,
      clock,
      ids,
      log,
      strict: services.strict,
      http: this.#http,
      slots: new Slots(POSTS_MAX),
      counters: this.counters,
    };
  }

  /** Resumes the pending deliveries, and watches the subscriptions for changes. */
  start(): void {
    const { topics } = this.#services;
    topics.follow((key, subscription) => this.#seen(key, subscription));
    this.#unwatch = watchWork(
      this.#services,
      (channel) => channel.startsWith(SNS_PREFIX),
      () => {
        for (const subscription of this.#posted.values()) this.#place(subscription);
      },
    );
  }

  /** Resumes the confirmations. They belong to changes of subscriptions, which the controller's leader makes. */
  lead(): void {
    this.#leads = true;
    if (mayHaveHandshakes(this.#services)) this.#openHandshakes();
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
    this.#openHandshakes();
  }

  /** Why an endpoint may never be called, or undefined if it may. Host names are checked later, at each request. */
  endpointProblem(url: URL): string | undefined {
    const host = url.hostname.replace(/^\[|\]$/g, '');
    return isIP(host) > 0 && !this.#allow.allowsAddress(host)
      ? "the address is not on the broker's allow-list (CONNECTORS_AWS_WEBHOOK_ALLOW)"
      : undefined;
  }

  #openHandshakes(): void {
    if (this.#leads) this.#handshakes ??= new HandshakeSender(this.#services, this.#context);
  }

  /** Starts no more requests, and waits up to `graceMs` for those in flight. */
  async drain(graceMs: number): Promise<void> {
    this.#unwatch?.();
    const drained = Promise.all([...this.#all().map((sender) => sender.drain()), ...this.#ending]);
    await within(this.#services.clock, graceMs, drained);
  }

  /**
   * After a reset, aborts the notifications in flight and starts new senders, because their queues may have been
   * deleted.
   */
  async restart(): Promise<void> {
    // A confirmation that is being posted may be for a subscription that the reset kept.
    const draining = Promise.resolve(this.#handshakes?.drain()).finally(() => this.#ending.delete(draining));
    this.#ending.add(draining);
    this.#handshakes = undefined;
    const ended = [...this.#senders.values()].map((sender) => sender.stop());
    this.#senders.clear();
    this.#services.topics.follow((key, subscription) => this.#seen(key, subscription));
    await Promise.all(ended);
  }

  /** Aborts the requests in flight. Their messages are delivered after the next start. */
  async stop(): Promise<void> {
    const ended = this.#all().map((sender) => sender.stop());
    this.#senders.clear();
    this.#handshakes = undefined;
    this.#leads = false;
    this.#unwatch?.();
    await Promise.all([...ended, ...this.#ending]);
    this.#http.close();
  }

  #all(): readonly { drain(): Promise<void>; stop(): Promise<void> }[] {
    const senders = [...this.#senders.values(), ...this.#leaving];
    return this.#handshakes === undefined ? senders : [...senders, this.#handshakes];
  }

  #open(subscription: Subscription): void {
    const { protocol, endpoint } = subscription.record;
    const handler = protocol === LAMBDA ? this.#services.functions?.findByArn(endpoint) : undefined;
    const target = handler && lambdaTarget(handler);
    if (protocol === LAMBDA && target === undefined) {
      this.#log.warn(
        'The function of an SNS subscription is not configured. Its messages wait until it is in the list `functions`',
        { subscription: subscription.key, function: endpoint },
      );
      this.#posted.delete(subscription.key);
      return;
    }
    this.#senders.set(
      subscription.key,
      new SubscriptionSender(this.#services, this.#context, subscription, target),
    );
  }

  #place(subscription: Subscription): void {
    const { key } = subscription;
    const sender = this.#senders.get(key);
    const isHere = worksHere(this.#services, { queue: deliveryChannel(key) });
    if (isHere && sender === undefined) this.#open(subscription);
    if (isHere || sender === undefined) return;
    this.#senders.delete(key);
    this.#leaving.add(sender);
    void sender.drain().then(() => this.#leaving.delete(sender));
  }

  #seen(key: string, subscription: Subscription | undefined): void {
    const sender = this.#senders.get(key);
    if (subscription?.confirmed === true && subscription.queueName === undefined && !subscription.captured) {
      this.#posted.set(key, subscription);
      sender?.update(subscription);
      this.#place(subscription);
      return;
    }
    this.#posted.delete(key);
    if (sender === undefined) return;
    this.#senders.delete(key);
    const ending = sender.stop().finally(() => this.#ending.delete(ending));
    this.#ending.add(ending);
  }
}

/** The sender of one subscription, which consumes the queue `sns.{topic}.s.{id}`. */
class SubscriptionSender implements WebhookQueue {
  readonly #services: WebhookContext;
  readonly #sender: WebhookSender;
  readonly channel: ChannelName;
  readonly name: string;
  readonly target: PostTarget | undefined;
  /** The current settings. A change applies from the next POST on. */
  subscription: Subscription;

  constructor(
    services: WebhookContext,
    context: SenderContext,
    subscription: Subscription,
    target: PostTarget | undefined,
  ) {
    this.target = target;
    this.#services = services;
    this.subscription = subscription;
    this.name = subscription.key;
    this.channel = deliveryChannel(subscription.key);
    this.#sender = new WebhookSender(context, this);
  }

  update(subscription: Subscription): void {
    this.subscription = subscription;
    this.#sender.mandate.check();
  }

  mandate(): Mandate {
    return subscriptionMandate(this.subscription.record);
  }

  get endpoint(): string {
    return endpointName(this.subscription.record.endpoint);
  }

  drain(): Promise<void> {
    return this.#sender.drain();
  }

  stop(): Promise<void> {
    return this.#sender.stop();
  }

  async prepare(): Promise<void> {
    const { broker, signing } = this.#services;
    await signing.ready();
    await markInternal(this.#services, this.channel);
    if (broker.queueStats(this.channel) === undefined) {
      await broker.change([
        {
          do: 'create-queue',
          channel: this.channel,
          settings: DELIVERY_QUEUE,
          ifMissing: true,
          ...placeOfWorkQueue(broker),
        },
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

  deadLetter(delivery: Delivery, reason: string): OutgoingMessage | undefined {
    const { deadLetterQueue } = this.subscription;
    const queue = deadLetterQueue === undefined ? undefined : this.#services.queues.find(deadLetterQueue);
    const content = contentOf(delivery.message);
    const body = this.#bodyOf(delivery);
    if (queue === undefined || content === undefined || body === undefined) return undefined;
    const failure = { reason, attempts: delivery.receiveCount };
    return queueCopy(
      this.#services,
      { queue, subscription: this.subscription, content, body, failure },
      md5Hex(body),
    );
  }

  #bodyOf(delivery: Delivery): Buffer | undefined {
    const content = contentOf(delivery.message);
    if (content === undefined) return undefined;
    const { subscription } = this;
    const signed = subscription.raw ? undefined : signatureFor(this.#services, subscription, content);
    return deliveredBytes(this.#services, subscription, content, signed);
  }
}
