import { inSlices } from '../../../base/slices.ts';
import type { BrokerView } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { groupChannelOf } from '../../../core/group-names.ts';
import type { FanOutTarget } from '../../../core/log-types.ts';
import type { StoredMessage } from '../../../core/message.ts';
import type { Placement } from '../../../core/ports/placement.ts';
import type { RegistryEntry } from '../../../core/registry/types.ts';
import { sessionPlace } from '../../kit/session-groups.ts';
import { compileFilter, filterExplainer } from '../messages/filter.ts';
import { messageAttributes, messageOrderingKey } from '../messages/message-mapping.ts';
import {
  orderingKeySuffix,
  missingResource,
  subscriptionChannel,
  topicChannel,
} from '../names/resource-names.ts';
import { Projects } from '../names/projects.ts';
import { CreationTimes } from './creation-times.ts';
import {
  SUBSCRIPTION_KIND,
  subscriptionInfo,
  TOPIC_KIND,
  topicInfo,
  type SubscriptionInfo,
  type TopicInfo,
} from './records.ts';
import { retentionMs } from './topic-rules.ts';
import { TopicSubscriptions } from './topic-subscriptions.ts';
import { createGrants, ownBrokerOf } from '../../../core/access/own-authority.ts';
import type { Grants } from '../../../core/access/grants.ts';
import type { OwnBroker } from '../../../core/own-broker.ts';

/** Called when a resource is found under another project's name than the one that it was created with. It may throw. */
type ProjectCheck = (name: string, ownName: string) => void;

/**
 * Caches the registry's topics and subscriptions in decoded form, and maintains the fan-out between
 * them. It follows every committed change, including those of other nodes.
 */
export class Catalog {
  readonly broker: BrokerView;
  readonly grants: Grants;
  readonly projects: Projects;
  readonly creationTimes = new CreationTimes();
  readonly #topics = new Map<string, TopicInfo>();
  readonly #subscriptions = new Map<string, SubscriptionInfo>();
  /** By topic id. */
  readonly #byTopic = new Map<string, TopicSubscriptions>();
  readonly #changed = new Set<(id: string, info: SubscriptionInfo | undefined) => void>();
  readonly #unwatch: (() => void)[] = [];
  /** The number of topics or subscriptions by the part of their names before the id. */
  readonly #counts = new Map<string, number>();
  readonly #checkProject: ProjectCheck | undefined;

  constructor(broker: OwnBroker, projects = new Projects(broker.registry), checkProject?: ProjectCheck) {
    this.#checkProject = checkProject;
    this.projects = projects;
    this.broker = broker;
    this.grants = createGrants(broker);
  }

  /** Restores everything, fan-out included, and follows changes from here on. */
  open(): void {
    const { registry } = this.broker;
    this.#unwatch.push(
      registry.watch(TOPIC_KIND, (id, entry) => this.#topicSeen(id, entry)),
      registry.watch(SUBSCRIPTION_KIND, (id, entry) => this.#subscriptionSeen(id, entry)),
    );
    for (const entry of registry.list(SUBSCRIPTION_KIND)) this.#remember(subscriptionInfo(entry));
    for (const entry of registry.list(TOPIC_KIND)) this.#topicSeen(entry.key, entry);
  }

  close(): void {
    for (const unwatch of this.#unwatch.splice(0)) unwatch();
  }

  get topicCount(): number {
    return this.#topics.size;
  }

  get subscriptionCount(): number {
    return this.#subscriptions.size;
  }

  /** How many topics or subscriptions were created in the project and collection of this name. */
  countBeside(name: string): number {
    return this.#counts.get(collectionOf(name)) ?? 0;
  }

  #count(info: TopicInfo | SubscriptionInfo | undefined, change: 1 | -1): void {
    if (info === undefined) return;
    const { name } = info.resource;
    const count = this.countBeside(name) + change;
    if (count === 0) this.#counts.delete(collectionOf(name));
    else this.#counts.set(collectionOf(name), count);
  }

  /** The number of leased messages in the subscriptions that this node leads. */
  async leased(placement: Placement): Promise<number> {
    let count = 0;
    await inSlices(this.#subscriptions.keys(), (id) => {
      const queue = subscriptionChannel(id);
      if (placement.owns({ queue })) count += this.broker.queueStats(queue)?.inFlight ?? 0;
    });
    return count;
  }

  topic(id: string): TopicInfo | undefined {
    return this.#topics.get(id);
  }

  subscription(id: string): SubscriptionInfo | undefined {
    return this.#subscriptions.get(id);
  }

  /** The topic a full name stands for; throws `invalid-argument` or `not-found`. */
  requireTopic(name: string): TopicInfo {
    const id = this.projects.keyOf(name, 'topics');
    const info = this.#topics.get(id);
    if (info === undefined) throw missingResource(name, 'topics', id);
    if (name !== info.resource.name) this.#checkProject?.(name, info.resource.name);
    return info;
  }

  /** The subscription a full name stands for; throws `invalid-argument` or `not-found`. */
  requireSubscription(name: string): SubscriptionInfo {
    const id = this.projects.keyOf(name, 'subscriptions');
    const info = this.#subscriptions.get(id);
    if (info === undefined) throw missingResource(name, 'subscriptions', id);
    if (name !== info.resource.name) this.#checkProject?.(name, info.resource.name);
    return info;
  }

  topics(): Iterable<TopicInfo> {
    return this.#topics.values();
  }

  subscriptions(): Iterable<SubscriptionInfo> {
    return this.#subscriptions.values();
  }

  subscriptionCountOf(topicId: string): number {
    return this.#byTopic.get(topicId)?.ids.size ?? 0;
  }

  /** The subscriptions of a topic by id, starting at the id `from`. */
  *subscriptionsOf(topicId: string, from = ''): Generator<SubscriptionInfo> {
    for (const id of this.#byTopic.get(topicId)?.ids.from(from) ?? []) {
      const info = this.#subscriptions.get(id);
      if (info !== undefined) yield info;
    }
  }

  /** The longest message retention among the subscriptions of a topic; 0 when it has none. */
  longestRetentionMs(topicId: string): number {
    return this.#byTopic.get(topicId)?.longestRetentionMs ?? 0;
  }

  /** Calls `seen` after each change of a subscription. `info` is undefined if it was removed. */
  onSubscription(seen: (id: string, info: SubscriptionInfo | undefined) => void): () => void {
    this.#changed.add(seen);
    return () => void this.#changed.delete(seen);
  }

  #topicSeen(id: string, entry: RegistryEntry | undefined): void {
    this.#count(this.#topics.get(id), -1);
    if (entry === undefined) {
      this.#topics.delete(id);
      // The log may remain for other protocols' readers, but it no longer feeds any subscription.
      this.#fanOut(id, []);
      return;
    }
    this.#topics.set(id, topicInfo(entry));
    this.#count(this.#topics.get(id), 1);
    this.#setFanOut(id);
  }

  #subscriptionSeen(id: string, entry: RegistryEntry | undefined): void {
    const before = this.#subscriptions.get(id);
    if (before !== undefined) this.#forget(before);
    const after = entry === undefined ? undefined : subscriptionInfo(entry);
    if (after !== undefined) this.#remember(after);
    for (const topicId of new Set([before?.record.topicId, after?.record.topicId])) {
      if (topicId !== undefined) this.#setFanOut(topicId);
    }
    for (const seen of this.#changed) seen(id, after);
  }

  #remember(info: SubscriptionInfo): void {
    this.#subscriptions.set(info.id, info);
    this.#count(info, 1);
    const { topicId } = info.record;
    // Its topic was deleted.
    if (topicId === '') return;
    const ofTopic = this.#byTopic.get(topicId) ?? new TopicSubscriptions();
    ofTopic.add(info.id, retentionMs(info.resource), info.resource.detached ? undefined : this.#target(info));
    this.#byTopic.set(topicId, ofTopic);
  }

  #forget(info: SubscriptionInfo): void {
    this.#subscriptions.delete(info.id);
    this.#count(info, -1);
    const ofTopic = this.#byTopic.get(info.record.topicId);
    ofTopic?.remove(info.id, retentionMs(info.resource));
    if (ofTopic?.ids.isEmpty === true) this.#byTopic.delete(info.record.topicId);
  }

  #setFanOut(topicId: string): void {
    if (this.#topics.has(topicId)) this.#fanOut(topicId, this.#byTopic.get(topicId)?.targets ?? []);
  }

  #target(info: SubscriptionInfo): FanOutTarget {
    const queue = subscriptionChannel(info.id);
    const route = routeOf(this.broker, info);
    if (route === undefined) return { queue };
    const { filter } = info.resource;
    const explainer = filter.trim() === '' ? undefined : filterExplainer(filter);
    return { queue, route, explain: (message) => explainer?.(attributesOnce(message)) };
  }

  #fanOut(topicId: string, targets: readonly FanOutTarget[]): void {
    const channel = topicChannel(topicId);
    // Another protocol may have deleted the log; then there is nothing to fan out, and publishing says so.
    if (this.broker.logStats(channel) !== undefined) ownBrokerOf(this).setFanOut(channel, targets);
  }
}

function collectionOf(name: string): string {
  return name.slice(0, name.lastIndexOf('/'));
}

type Route = NonNullable<FanOutTarget['route']>;

/**
 * The fan-out route of a subscription. It returns the ordering key's channel if ordering is
 * enabled, and undefined for a message that the filter rejects. Without a route, every message goes
 * to the subscription's queue.
 */
export function routeOf(broker: BrokerView, { id, resource }: SubscriptionInfo): Route | undefined {
  const queue = subscriptionChannel(id);
  const { enableMessageOrdering, filter } = resource;
  if (filter === '' && !enableMessageOrdering) return undefined;
  const place = enableMessageOrdering ? orderedPlace(broker, queue) : () => queue;
  if (filter === '') return place;
  const matches = compileFilter(filter);
  return (message) => (matches(attributesOnce(message)) ? place(message) : undefined);
}

const decodedAttributes = new WeakMap<StoredMessage, ReadonlyMap<string, string>>();

/** The filters of all subscriptions read the same message. */
function attributesOnce(message: StoredMessage): ReadonlyMap<string, string> {
  let attributes = decodedAttributes.get(message);
  if (attributes === undefined) decodedAttributes.set(message, (attributes = messageAttributes(message)));
  return attributes;
}

function orderedPlace(broker: BrokerView, queue: ChannelName): (message: StoredMessage) => ChannelName {
  // All messages of a request have the same key, so the last channel is cached.
  let lastKey = '';
  let lastChannel = queue;
  return (message) => {
    const key = messageOrderingKey(message);
    if (key === '') return queue;
    // The queue behind an alias belongs to another protocol. Unless it has sessions, it has no groups for ordering keys.
    const real = broker.resolve(queue);
    if (real !== queue) return sessionPlace(broker, real, key) ?? queue;
    if (key !== lastKey || broker.baseOf(lastChannel) !== queue) {
      lastKey = key;
      lastChannel = groupChannelOf(broker, queue, queue + orderingKeySuffix(key));
    }
    return lastChannel;
  };
}
