import type { ChannelName } from '../../../core/channel-name.ts';
import type { CopyOptions, Message } from '../messages/message.ts';
import type { Link } from '../sessions/link.ts';
import type { FilterTree } from '../topics/filter-tree.ts';
import type { Qos } from '../wire/packets.ts';

/** What gets copies of messages: a session, a shared subscription, or a route's internal subscription. */
export interface Subscriber {
  /** Its name in traces, and that of its queue. */
  readonly channel: ChannelName;
  /** The connection that gets the copies that are not queued. */
  readonly link?: Link | undefined;
  /** Whether a copy with this QoS goes into its queue. */
  queues(qos: Qos): boolean;
  /** Whether the queue removes such a copy when it expires. */
  expiresInQueue(qos: Qos): boolean;
  /** Called only when there are access rules. `may` says whether a user may read the message's topic. */
  mayRead(may: (user: string | undefined) => boolean): boolean;
}

export interface Subscription {
  readonly subscriber: Subscriber;
  /** As the client wrote it, with its `$share/{group}/`. */
  readonly filter: string;
  /** The user's own group, which it has joined in place of the one in `filter`. `Subscriptions.add` sets it. */
  ownGroup?: string | undefined;
  readonly qos: Qos;
  readonly noLocal: boolean;
  readonly retainAsPublished: boolean;
  /** None or one, until the subscriptions that match a message are merged. */
  readonly subscriptionIds: readonly number[];
}

export type SubscriptionTree = FilterTree<Subscriber, Subscription>;

/** The subscription that fills a queue with every message as it was published. */
export function copyingAll(subscriber: Subscriber, filter: string): Subscription {
  return { subscriber, filter, qos: 2, noLocal: false, retainAsPublished: true, subscriptionIds: [] };
}

/** One subscription for each subscriber that a topic reaches. Overlapping ones give one copy, with their highest QoS and all their identifiers. */
export function subscriptionsFor(
  tree: SubscriptionTree,
  topic: string,
  sender: Subscriber | undefined,
): Iterable<Subscription> {
  const matches = tree.match(topic);
  const [first] = matches;
  if (first === undefined) return matches as [];
  if (matches.length === 1) return first.values.values();
  const merged = new Map<Subscriber, Subscription>();
  const isIgnored = ({ noLocal, subscriber }: Subscription): boolean => noLocal && subscriber === sender;
  for (const { values } of matches)
    for (const one of values.values()) {
      const other = merged.get(one.subscriber);
      if (other === undefined || isIgnored(other)) merged.set(one.subscriber, one);
      else if (!isIgnored(one))
        merged.set(one.subscriber, {
          ...one,
          qos: Math.max(one.qos, other.qos) as Qos,
          retainAsPublished: one.retainAsPublished || other.retainAsPublished,
          subscriptionIds: [...new Set([...other.subscriptionIds, ...one.subscriptionIds])],
        });
    }
  return merged.values();
}

export function qosFor(message: Message, subscription: Subscription): Qos {
  return message.qos < subscription.qos ? message.qos : subscription.qos;
}

/** A live copy has the retain flag only if the subscription asks for it [MQTT-3.3.1-12]. */
export function optionsFor(message: Message, subscription: Subscription): CopyOptions {
  const { retainAsPublished, subscriptionIds } = subscription;
  return { qos: qosFor(message, subscription), retain: message.retain && retainAsPublished, subscriptionIds };
}
