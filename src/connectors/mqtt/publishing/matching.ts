import type { Delivery } from '../../../core/queue-types.js';
import { QueuedCopies, type CopySource } from './copies.js';
import {
  optionsFor,
  qosFor,
  subscriptionsFor,
  type Subscriber,
  type Subscription,
  type SubscriptionTree,
} from './subscriber.js';
import type { PublishTrace } from './trace.js';

interface Matches {
  readonly queued: QueuedCopies | undefined;
  readonly direct: readonly Subscription[];
  readonly isSubscribed: boolean;
  /** The publisher's own subscription with No Local matches. The message may reach nobody, but its PUBACK reports success, as in Mosquitto. */
  readonly isOwn: boolean;
}

export type MayRead = (user: string | undefined) => boolean;

const NO_LOCAL = 'the publisher subscribed with No Local';
const NOT_ALLOWED = 'the access rules do not let the subscriber read this topic';

/** Sorts the subscribers of a message into those that get a queued copy and those that get it directly. */
export function match(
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

export function refusalOf(
  { subscriber, noLocal }: Subscription,
  sender: Subscriber | undefined,
  may: MayRead | undefined,
): string | undefined {
  if (noLocal && subscriber === sender) return NO_LOCAL;
  return may === undefined || subscriber.mayRead(may) ? undefined : NOT_ALLOWED;
}
