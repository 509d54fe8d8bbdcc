import type { Drop } from '../../../core/drop-reasons.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import type { OutgoingMessage } from '../../../core/message.ts';
import type { InjectedFault } from '../../../core/ports/faults.ts';
import type { Delivery } from '../../../core/queue-types.ts';
import type { StorageQuota } from '../../../core/storage-quotas/tally.ts';
import type { Destination } from '../../kit/resources/resources.ts';
import type { BridgedCopies } from '../../kit/topic-bridge.ts';
import { exchangeCopiesOf, fullQueueError } from '../bridge/messages.ts';
import type { Parts } from '../parts.ts';
import type { Message } from '../messages/message.ts';
import type { Link } from '../sessions/link.ts';
import type { RetainedChange } from '../store/retained.ts';
import { topicChannel } from '../topics/names.ts';
import { DirectCopy, queuedCopy, type CopySource, QueuedCopies } from './copies.ts';
import {
  qosFor,
  subscriptionsFor,
  type Subscriber,
  type Subscription,
  optionsFor,
  type SubscriptionTree,
} from './subscriber.ts';
import { reachedLimitAmong } from './reached-limit.ts';
import type { ReachedLimit } from '../../../transport/publishes/room-wait.ts';
import { PublishTrace } from './trace.ts';
import type { Writer } from '../store/writer.ts';
import { ownBrokerOf } from '../../../core/access/own-authority.ts';
import type { PublishGrant } from '../../../core/access/grants.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';
import { NearFilters } from './near-filters.ts';
import type { Qos } from '../wire/packets.ts';
import { requireNeeds } from '../../kit/access/declarations.ts';
import { MQTT_RIGHTS } from '../topics/declarations.ts';
import { NO_HOST } from '../../../core/access/resource.ts';

export interface Publication {
  readonly message: Message;
  /** Who publishes, in traces and in the stored copies. */
  readonly clientId: string;
  /** See `OutgoingMessage.note`. */
  readonly note?: string | undefined;
  /** Its subscriptions with No Local do not get the message. */
  readonly sender?: Subscriber | undefined;
  /** Told the number of copies, if the message has to wait for the store. */
  readonly backlog?: { countCopies(copies: number): void };
  /** Absent: the message gets an id only if it is traced. */
  readonly id?: string | undefined;
  /** A change of the state map that is stored with the copies. */
  readonly state?: OutgoingMessage | undefined;
  /** Whether the bridged exchange gets it too. By default it does, and the publish fails if the exchange or one of its queues refuses it. */
  readonly toExchange?: 'never' | 'if-possible' | undefined;
  /** For a message of the bridged exchange: its delivery, which is acknowledged with the queued copies if there are any. */
  readonly fromInbox?: Delivery;
  /** An earlier message of the publisher is still being stored, and this one must not overtake it. */
  readonly mustFollow?: boolean;
  /** Called once, at once if nothing has to be stored. It must not throw. */
  readonly done: (error: BrokerError | undefined, isMatched: boolean) => void;
}

const NOT_CONNECTED: Drop = {
  dropReason: 'inactive-subscriber',
  reason: 'no client is connected, and QoS 0 messages are not queued',
};

interface Matches {
  readonly queued: QueuedCopies | undefined;
  readonly direct: readonly Subscription[];
  readonly isSubscribed: boolean;
  /** The publisher's own subscription with No Local matches. The message may reach nobody, but its PUBACK reports success, as in Mosquitto. */
  readonly isOwn: boolean;
}

type MayRead = (user: string | undefined) => boolean;

const NO_LOCAL = 'the publisher subscribed with No Local';
const NOT_ALLOWED = 'the access rules do not let the subscriber read this topic';

/** Passes messages to the subscriptions that match them. */
export class Publisher {
  #nearFilters: NearFilters | undefined;
  readonly #parts: Parts;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Throws AccessDenied. Without rules, the topic's channel name is not even built. */
  grantTo(client: Client, topic: string): PublishGrant {
    requireNeeds(client, MQTT_RIGHTS.publish.each.topic, topic);
    return ownBrokerOf(this.#parts);
  }

  /** Applies the test API's faults for a send to the topic, and then publishes. */
  publishForClient(_proof: PublishGrant, publication: Publication): void {
    const { faults } = this.#parts.context;
    if (faults?.isActive !== true) {
      this.publish(publication);
      return;
    }
    const id = publication.id ?? this.#parts.context.ids.uuid();
    const subjects = [{ resource: topicChannel(publication.message.topic), messageId: id }];
    const fault = faults.calls.choose({ operation: 'send', subjects });
    const reported = (chosen: InjectedFault): InjectedFault => faults.calls.report(chosen, subjects);
    const isUnanswered = publication.message.qos === 0;
    const held =
      fault === undefined ? faults.calls.slow({ operation: 'send', subjects, isUnanswered }) : undefined;
    if (held !== undefined)
      this.publish({
        ...publication,
        id,
        done: (...outcome) => void held.then(() => publication.done(...outcome)),
      });
    else if (fault === undefined) this.publish(publication);
    else if (fault.faultKind !== 'lose-response') publication.done(reported(fault), false);
    else
      this.publish({
        ...publication,
        id,
        done: (error) => publication.done(error ?? reported(fault), false),
      });
  }

  publish(publication: Publication, writer: Pick<Writer, 'write'> = this.#parts.writer): void {
    const { context, retained, recent, counters, tree } = this.#parts;
    const { message, clientId, note, state, fromInbox } = publication;
    const now = context.clock.now();
    const id = publication.id ?? (context.events.isObserved ? context.ids.uuid() : undefined);
    const trace = this.#traceOf(message, id, now);
    const source = { message, clientId, note, id, provenance: trace?.provenance, now };
    let bridged: BridgedCopies | undefined;
    let change: RetainedChange | undefined;
    // The retained message may itself fill a quota, and the publish that crosses the limit is accepted.
    const fullBefore = message.retain ? context.storageQuotas?.full() : undefined;
    try {
      bridged = this.#toExchange(publication, source);
      if (message.retain) change = retained.change(message, { clientId, id, at: now });
    } catch (caught) {
      publication.done(BrokerError.from(caught), false);
      return;
    }
    trace?.published(clientId, this.#currentFilters(), fromInbox?.message.id);
    recent.note(message.topic, now);
    const may = this.#readersOf(message.topic);
    const { queued, direct, isSubscribed, isOwn } = match({ tree, may }, publication, source, trace);
    if ((queued ?? bridged) === undefined) recent.unstored++;
    const isMatched = isSubscribed || bridged !== undefined;
    const done = (error: BrokerError | undefined, refused?: ReadonlySet<OutgoingMessage>): void => {
      if (error === undefined) {
        counters.published_messages_total++;
        if (direct.length > 0) this.#sendDirect(new DirectCopy(message, now), direct, trace);
        if (!isMatched) this.#reportUnmatched(trace, change !== undefined);
      } else change?.undo();
      publication.done(error ?? fullQueueError(publication, bridged, refused), isMatched || isOwn);
    };
    if ((queued ?? bridged ?? change ?? state) === undefined && publication.mustFollow !== true) {
      done(undefined);
      return;
    }
    const messages = queued?.list() ?? [];
    for (const copy of bridged?.messages ?? []) messages.push(copy);
    // A route's own send is checked by the core.
    const refusal =
      writer === this.#parts.writer
        ? this.#roomRefusal(publication, messages, bridged, fullBefore)
        : undefined;
    if (refusal !== undefined) {
      done(refusal);
      return;
    }
    if (change !== undefined) messages.push(change.record);
    if (state !== undefined) messages.push(state);
    publication.backlog?.countCopies(messages.length + direct.length);
    writer.write({ messages, appends: bridged?.appends, acks: queued && fromInbox && [fromInbox], done });
  }

  #roomRefusal(
    { message, fromInbox, toExchange }: Publication,
    copies: readonly OutgoingMessage[],
    bridged: BridgedCopies | undefined,
    fullBefore: readonly StorageQuota[] | undefined,
  ): BrokerError | undefined {
    const quotas = this.#parts.context.storageQuotas;
    // A will was accepted with its connection, so only twice a quota makes it wait.
    if (toExchange === 'if-possible')
      return quotas?.refusalOfCopies([...copies, ...(bridged?.appends ?? [])]);
    const lowMemory = ownBrokerOf(this.#parts).memoryRefusal(copies);
    if (lowMemory !== undefined) return new BrokerError('unavailable', lowMemory);
    // The exchange has asked the quotas before it confirmed a message of the inbox.
    if (quotas === undefined || fromInbox !== undefined || !quotas.hasFull()) return undefined;
    // A session also counts for its other filters, whose quotas must not refuse this topic.
    const names = [...copies, ...(bridged?.appends ?? [])].map(({ channel }) => channel);
    if (names.length > 0) names.push(topicChannel(message.topic));
    const full = fullBefore ?? quotas.full();
    return quotas.refusalAmong(names, (name) => quotas.covering(name).filter((one) => full.includes(one)));
  }

  /** Why `publish` would refuse this message now, if that is a lack of room. */
  reachedLimitOf(message: Message): ReachedLimit | undefined {
    const { topic, qos, retain, payload } = message;
    const sessions = this.queuingSubscribers(topic, qos).map(({ channel }) => channel);
    const channels = [...sessions, ...this.exchangeQueuesOf(message)];
    const isStored = channels.length > 0 || (retain && payload.length > 0);
    return isStored ? reachedLimitAmong(this.#parts, channels, topicChannel(topic)) : undefined;
  }

  #currentFilters(): NearFilters {
    const { tree } = this.#parts;
    if (this.#nearFilters?.version !== tree.version) this.#nearFilters = new NearFilters(tree);
    return this.#nearFilters;
  }

  #reportUnmatched(trace: PublishTrace | undefined, isStored: boolean): void {
    const { context, counters } = this.#parts;
    counters.unmatched_messages_total++;
    if (!isStored) context.events.drop('unrouted', () => trace?.unmatched());
    else if (trace !== undefined) context.events.traceRetained(trace.unmatched());
  }

  /** The copies for the queues of the bridged exchange, or undefined if there are none. Throws if the exchange refuses the message. */
  #toExchange({ toExchange }: Publication, source: CopySource): BridgedCopies | undefined {
    const exchange = this.#parts.context.bridge?.exchange;
    if (exchange === undefined || toExchange === 'never') return undefined;
    try {
      const copies = exchangeCopiesOf(exchange, source);
      // A refused publisher sends again, which would repeat the message for the receivers that had taken it.
      if (copies.isBlocked && source.message.qos > 0 && toExchange === undefined)
        throw new BrokerError('limit', 'A queue of the exchange is full, so the message was not published');
      exchange.countPublish();
      return copies.messages.length + copies.appends.length === 0 ? undefined : copies;
    } catch (error) {
      // A client of MQTT 3.1.1 sees only that its connection closes.
      this.#parts.warn('Failed to pass an MQTT message to the exchange', error);
      if (toExchange === 'if-possible') return undefined;
      throw error;
    }
  }

  /** The subscribers that would queue a message of this topic and QoS. */
  queuingSubscribers(topic: string, qos: Qos): Subscriber[] {
    const may = this.#readersOf(topic);
    const subscribers: Subscriber[] = [];
    for (const subscription of subscriptionsFor(this.#parts.tree, topic, undefined)) {
      const { subscriber } = subscription;
      const isQueued = subscriber.queues(Math.min(qos, subscription.qos) as Qos);
      if (isQueued && refusalOf(subscription, undefined, may) === undefined) subscribers.push(subscriber);
    }
    return subscribers;
  }

  /** The queues of the bridged exchange that a message would reach. */
  exchangeQueuesOf(message: Message): readonly ChannelName[] {
    const { bridge, clock } = this.#parts.context;
    if (bridge?.exchange === undefined) return [];
    const source = { message, clientId: '', id: undefined, provenance: undefined, now: clock.now() };
    const { messages, appends } = exchangeCopiesOf(bridge.exchange, source);
    return [...messages, ...appends].map(({ channel }) => channel);
  }

  /** Where a message would go. */
  preview(message: Message): readonly Destination[] {
    const may = this.#readersOf(message.topic);
    const { context, tree } = this.#parts;
    const subscribers = Array.from(subscriptionsFor(tree, message.topic, undefined), (subscription) => {
      const { subscriber, filter } = subscription;
      const isReached = subscriber.queues(qosFor(message, subscription)) || subscriber.link !== undefined;
      const reason =
        refusalOf(subscription, undefined, may) ?? (isReached ? undefined : NOT_CONNECTED.reason);
      return { channel: subscriber.channel, via: filter, reason };
    });
    const via = context.bridge?.plan?.exchange;
    return [...subscribers, ...this.exchangeQueuesOf(message).map((channel) => ({ channel, via }))];
  }

  /** Sends a subscription the retained message of a topic. */
  sendRetained(topic: string, subscription: Subscription, link: Link): void {
    const { context, retained, writer } = this.#parts;
    const { subscriber, subscriptionIds } = subscription;
    const { message, note } = retained.get(topic) ?? {};
    if (message === undefined || note === undefined || !link.mayRead(topic)) return;
    const now = context.clock.now();
    const trace = this.#traceOf(message, note.id, now);
    const qos = qosFor(message, subscription);
    // Over its quota, the session stores no copy. Closing its connection instead would keep it from emptying its queue.
    if (qos === 0 || context.storageQuotas?.refusalOfCopies([subscriber]) !== undefined) {
      const refusal = link.sendDirect(new DirectCopy(message, now), true, subscriptionIds);
      this.#noteDirect(subscriber, refusal, trace);
      return;
    }
    const source = {
      message,
      clientId: note.clientId,
      id: trace?.id ?? note.id,
      provenance: trace?.provenance,
      now,
    };
    const copy = queuedCopy(source, subscriber, { qos, retain: true, subscriptionIds });
    writer.write({ messages: [copy], done: (error) => error && link.fail(error) });
  }

  #traceOf(message: Message, id: string | undefined, at: number): PublishTrace | undefined {
    const { events, ids } = this.#parts.context;
    return events.isObserved ? new PublishTrace(events, message, { id: id ?? ids.uuid(), at }) : undefined;
  }

  /** Undefined without access rules. A filter's own name does not say which topics it matches, so each topic is checked too. A session has no host, so its connection is checked again at the delivery. */
  #readersOf(topic: string): MayRead | undefined {
    const { clients } = this.#parts.context;
    if (!clients.hasRules) return undefined;
    const channel: ChannelName = topicChannel(topic);
    return (user) =>
      user === undefined || clients.clientOf(user, NO_HOST).may({ kind: 'queue', access: 'read', channel });
  }

  #sendDirect(
    copy: DirectCopy,
    subscriptions: readonly Subscription[],
    trace: PublishTrace | undefined,
  ): void {
    const { retain } = copy.message;
    for (const { subscriber, retainAsPublished, subscriptionIds } of subscriptions) {
      const { link } = subscriber;
      const refusal =
        link === undefined
          ? NOT_CONNECTED
          : link.sendDirect(copy, retain && retainAsPublished, subscriptionIds);
      this.#noteDirect(subscriber, refusal, trace);
    }
  }

  #noteDirect(subscriber: Subscriber, refusal: Drop | undefined, trace: PublishTrace | undefined): void {
    if (refusal === undefined) return trace?.delivered(subscriber);
    this.#parts.counters.dropped_messages_total++;
    this.#parts.context.events.drop(refusal.dropReason, () =>
      trace?.droppedCopy(subscriber.channel, refusal.reason),
    );
  }
}

/** Sorts the subscribers of a message into those that get a queued copy and those that get it directly. */
function match(
  { tree, may }: { readonly tree: SubscriptionTree; readonly may: MayRead | undefined },
  { sender, fromInbox }: { readonly sender?: Subscriber | undefined; readonly fromInbox?: Delivery },
  source: CopySource,
  trace: PublishTrace | undefined,
): Matches {
  const { message } = source;
  let queued: QueuedCopies | undefined;
  const direct: Subscription[] = [];
  let isSubscribed = false;
  let isOwn = false;
  for (const subscription of subscriptionsFor(tree, message.topic, sender)) {
    const { subscriber } = subscription;
    const refusal = refusalOf(subscription, sender, may);
    // As in RabbitMQ, an exchange's transient message waits in the queue of a QoS 1 subscription too, and keeps its place there.
    const qos = fromInbox === undefined ? qosFor(message, subscription) : subscription.qos;
    if (refusal === NO_LOCAL) isOwn = true;
    else isSubscribed = true;
    if (refusal !== undefined) trace?.filtered(subscriber.channel, refusal);
    else if (!subscriber.queues(qos)) direct.push(subscription);
    else (queued ??= new QueuedCopies(source)).add(subscriber, optionsFor(message, subscription));
  }
  return { queued, direct, isSubscribed, isOwn };
}

function refusalOf(
  { subscriber, noLocal }: Subscription,
  sender: Subscriber | undefined,
  may: MayRead | undefined,
): string | undefined {
  if (noLocal && subscriber === sender) return NO_LOCAL;
  return may === undefined || subscriber.mayRead(may) ? undefined : NOT_ALLOWED;
}
