import { CacheCopier } from '../../../base/memory/owned-bytes.ts';
import type { SettleHow } from '../channel/host.ts';
import { type ChannelDelivery, type TranslatedChannel, publishTarget } from '../translated/channel.ts';
import type { TranslatedConnection } from '../translated/connection.ts';
import type { Queue } from '../model/types.ts';
import { EMPTY_TABLE, type FieldTable } from '../wire/field-table.ts';
import type { MethodArgs } from '../wire/methods.ts';
import { STOMP_LIMITS } from './config.ts';
import { StompError } from './errors.ts';
import type { Output } from './output.ts';
import { ID_SEPARATOR, Subscription, type SubscriptionOptions } from './subscription.ts';
import { Transactions } from './transactions.ts';
import type { Frame, Version, Headers } from './wire/frame.ts';
import { announcedRules } from '../rabbitmq-versions.ts';
import { AMQP_POINTS } from '../strict-points.ts';
import type { PublishMethod } from '../wire/command-reader.ts';
import { encodeProperties } from '../wire/properties.ts';
import { destinationOf, type Destination } from './destination.ts';
import { FRAME_HEADERS, propertiesOf } from './properties.ts';

export interface SessionParts {
  readonly amqp: TranslatedConnection;
  readonly output: Output;
  readonly topicExchange: string;
  /** Answers with ERROR, outside the handling of a frame. */
  readonly onError: (caught: unknown, receipt?: string) => void;
  /** False once the connection has begun to close. */
  readonly isRunning: () => boolean;
  /** Closes the connection after the frames that have been queued. */
  readonly close: () => void;
}

export interface SendRoute {
  readonly destination: Destination;
  readonly target: PublishMethod;
}

/** Translates SEND frames. It returns the same objects while the headers stay the same, because the AMQP model caches by their identity. */
class SendCache {
  readonly #topicExchange: string;
  readonly #copier = new CacheCopier();
  #route: (SendRoute & { readonly text: string | undefined }) | undefined;
  #properties:
    | { readonly headers: Headers; readonly replyTo: string | undefined; readonly bytes: Buffer }
    | undefined;

  constructor(topicExchange: string) {
    this.#topicExchange = topicExchange;
  }

  routeOf(frame: Frame): SendRoute {
    const text = frame.headers.get('destination');
    if (this.#route !== undefined && this.#route.text === text) return this.#route;
    const destination = destinationOf(frame, this.#topicExchange);
    this.#route = {
      text,
      destination,
      target: publishTarget(destination.exchange, destination.key, this.#copier),
    };
    return this.#route;
  }

  /** `replyTo` is the queue that stands for a `/temp-queue/` in the `reply-to` header. */
  propertiesOf(headers: Headers, replyTo: string | undefined): Buffer {
    const last = this.#properties;
    if (last !== undefined && last.replyTo === replyTo && isSameMessage(last.headers, headers))
      return last.bytes;
    const bytes = this.#copier.copy(encodeProperties(propertiesOf(headers, replyTo)));
    this.#properties = { headers, replyTo, bytes };
    return bytes;
  }
}

/** The state of a connection after CONNECT. The operations in `operations/` work on it. */
export class StompSession {
  readonly id: string;
  readonly version: Version;
  readonly topicExchange: string;
  readonly parts: SessionParts;
  /** Declares, consumes and commits. A channel with confirms cannot commit, so `sends` is a second one. */
  readonly channel: TranslatedChannel;
  readonly sends: TranslatedChannel;
  readonly sendCache: SendCache;
  readonly transactions: Transactions;
  /** By consumer tag. */
  readonly subscriptions = new Map<string, Subscription>();
  /** As in RabbitMQ, only the first frame for a `/queue/` destination declares it, so later ones need not repeat its arguments. */
  readonly #declared = new Map<string, Queue>();

  constructor(parts: SessionParts) {
    const { amqp, output, topicExchange, onError } = parts;
    this.parts = parts;
    this.transactions = new Transactions(amqp.memory);
    this.id = `session-${Buffer.from(amqp.context.ids.bytes(16)).toString('base64url')}`;
    this.version = output.version;
    this.topicExchange = topicExchange;
    this.sendCache = new SendCache(topicExchange);
    this.channel = amqp.openChannel({
      deliver: (delivery) => this.#onDelivery(delivery),
      cancelled: (tag) => this.#onCancelled(tag),
      closed: onError,
    });
    this.sends = amqp.openChannel({ closed: onError });
    this.sends.model.enableConfirms();
  }

  isDeclared(queue: string): boolean {
    return this.#declared.get(queue)?.alive === true;
  }

  /** Returns the queue's name, which the broker chooses if none is given. */
  async declare(declaration: MethodArgs<'queue.declare'>): Promise<string> {
    const { host } = this.channel.model;
    // RabbitMQ 4.3 does not refuse STOMP's transient queues, but makes them exclusive.
    const mustBeExclusive =
      !declaration.durable &&
      announcedRules(host.config).deniesDeprecated &&
      host.strict?.enforces(AMQP_POINTS['rabbitmq-transient-queue']) === true;
    await this.channel.call('queue.declare', {
      ...declaration,
      exclusive: declaration.exclusive || mustBeExclusive,
    });
    const { lastQueue: name } = this.channel.model;
    const queue = host.vhost.queues.get(name);
    if (this.#declared.size >= STOMP_LIMITS.declaredQueues) this.#declared.clear();
    if (queue !== undefined) this.#declared.set(name, queue);
    return name;
  }

  async deleteQueue(queue: string): Promise<void> {
    await this.channel.call('queue.delete', {
      ticket: 0,
      queue,
      ifUnused: false,
      ifEmpty: false,
      nowait: false,
    });
  }

  async consume(options: SubscriptionOptions, prefetch = 0, table: FieldTable = EMPTY_TABLE): Promise<void> {
    const { name, queue, mode } = options;
    // Deliveries can arrive before the call resolves.
    this.subscriptions.set(name.tag, new Subscription(options, this));
    this.channel.model.prefetch = prefetch;
    await this.channel.call('basic.consume', {
      ...{ ticket: 0, queue, consumerTag: name.tag, noLocal: false, exclusive: false, nowait: false },
      noAck: mode === 'auto',
      arguments: table,
    });
  }

  /** Forgets a subscription whose consumer has ended. Its messages can no longer be acknowledged, so they are requeued. */
  forget(subscription: Subscription): void {
    subscription.isActive = false;
    this.subscriptions.delete(subscription.options.name.tag);
    for (const tag of subscription.takeAll()) this.channel.settle(tag, 'disconnected');
  }

  /** Settles the messages of an ACK or NACK frame, after the earlier sends or at the commit of its transaction. Its receipt waits for the result. */
  settle(frame: Frame, how: SettleHow): Promise<void> | undefined {
    const { command, headers } = frame;
    const header = this.version === '1.2' ? 'id' : 'message-id';
    const id = headers.get(header);
    if (id === undefined)
      throw new StompError('Missing header', `"${command}" must include the "${header}" header\n`);
    const tagAt = id.lastIndexOf(ID_SEPARATOR);
    const sessionAt = id.lastIndexOf(ID_SEPARATOR, tagAt - ID_SEPARATOR.length);
    const tag = Number(id.slice(tagAt + ID_SEPARATOR.length));
    if (sessionAt <= 0 || !Number.isSafeInteger(tag)) {
      throw new StompError('Invalid header', `"${command}" must include a valid "${header}" header\n`);
    }
    const subscription = this.subscriptions.get(id.slice(0, sessionAt));
    // Tags start again on each connection, so an id from before a reconnection would settle another message.
    const isOwn = id.startsWith(this.id, sessionAt + ID_SEPARATOR.length);
    if (subscription === undefined || !isOwn || tag < subscription.firstTag) {
      throw new StompError('Subscription not found', `Message with id "${id}" has no subscription`);
    }
    if (headers.has('transaction')) {
      const transaction = this.transactions.of(frame);
      this.transactions.holdAck(transaction, { subscription, tags: subscription.take(tag), how });
      return undefined;
    }
    for (const one of subscription.take(tag)) this.channel.settle(one, how);
    return headers.has('receipt') ? this.sends.model.publishesDone() : undefined;
  }

  #onDelivery(delivery: ChannelDelivery): void {
    const subscription = this.subscriptions.get(delivery.consumerTag);
    if (subscription !== undefined)
      this.parts.output.frame(subscription.onDelivery(delivery), delivery.content.body);
  }

  #onCancelled(tag: string): void {
    const subscription = this.subscriptions.get(tag);
    // The id may have been used again since the consumer ended.
    if (subscription === undefined || this.channel.model.consumers.has(tag)) return;
    const { id = tag.slice(2), description } = subscription.options.name;
    const detail = `The server has canceled a subscription.\nNo more messages will be delivered for "${description}".\n`;
    new StompError('Server cancelled subscription', detail).writeTo(this.parts.output, { subscription: id });
    try {
      this.forget(subscription);
    } catch (caught) {
      this.parts.onError(caught);
    }
  }
}

function isSameMessage(earlier: Headers, headers: Headers): boolean {
  if (earlier.size !== headers.size) return false;
  for (const [name, value] of headers) {
    const before = earlier.get(name);
    if (before !== value && (before === undefined || !FRAME_HEADERS.has(name))) return false;
  }
  return true;
}
