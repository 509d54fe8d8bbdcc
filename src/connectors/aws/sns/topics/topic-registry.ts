import type { Broker } from '../../../../core/broker-api.ts';
import type { RegistryEntry, RegistryIndex } from '../../../../core/registry/types.ts';
import { FIFO_SUFFIX, queueNameOfArn, archiveChannel, ledgerChannel } from '../../shared/names.ts';
import { archivedMs } from '../archive/archive.ts';
import { readSubscription } from '../subscriptions/subscription.ts';
import type { Subscription, SubscriptionRecord } from '../subscriptions/subscription.ts';
import { messageBytesMax } from './topic-limits.ts';
import type { QueueContext } from '../../sqs/queues/queue-registry.ts';
import type { QueueSettings } from '../../../../core/queue-types.ts';

/** How long a FIFO topic remembers deduplication ids. */
const DEDUP_WINDOW_MS = 5 * 60 * 1000;

/**
 * Settings of a FIFO topic's ledger, the internal queue that provides its deduplication window and sequence
 * numbers. Each publish adds an empty message, and only the newest is kept.
 */
export const LEDGER_SETTINGS: Partial<QueueSettings> = {
  dedupWindowMs: DEDUP_WINDOW_MS,
  maxLength: 1,
  overflow: 'drop-head',
};

export const TOPIC_KIND = 'aws.topic';
export const SUBSCRIPTION_KIND = 'aws.subscription';

/** A topic's registry entry, keyed by its name. */
export interface TopicRecord {
  /** Unix seconds, with the offset of `storeTopic`. It serves only as the base of sequence numbers. */
  readonly createdAt: number;
  readonly attributes: Readonly<Record<string, string>>;
  readonly tags: Readonly<Record<string, string>>;
  /** JSON text that is stored but not enforced. */
  readonly dataProtectionPolicy?: string | undefined;
  /** When archiving began, in Unix ms. Absent if the topic has no archive. */
  readonly archivedSince?: number | undefined;
  /** Set while only a subscription has created the topic. The first CreateTopic then gives it its attributes and tags. */
  readonly isImplied?: true;
}

/** A topic with the attributes that publishing needs already parsed. */
export interface Topic {
  readonly name: string;
  readonly record: TopicRecord;
  readonly version: number;
  readonly fifo: boolean;
  readonly contentBasedDedup: boolean;
  readonly dedupPerGroup: boolean;
  /** Whether published messages are archived. */
  readonly archives: boolean;
  /** The limit for a message with its attributes, and for a batch. */
  readonly messageBytesMax: number;
}

const BY_ENDPOINT: RegistryIndex = {
  kind: SUBSCRIPTION_KIND,
  groupOf: ({ value }) => endpointKey(value as SubscriptionRecord),
};

const FILTERED_BY_TOPIC: RegistryIndex = {
  kind: SUBSCRIPTION_KIND,
  groupOf: ({ value }) => {
    const { topic, attributes } = value as SubscriptionRecord;
    return attributes['FilterPolicy'] === undefined ? undefined : topic;
  },
};

/** What makes a subscription unique. A queue counts by its key, however its ARN is spelled. */
type Endpoint = Pick<SubscriptionRecord, 'topic' | 'protocol' | 'endpoint' | 'queueKey'>;

function endpointKey({ topic, protocol, endpoint, queueKey }: Endpoint): string {
  return `${topic} ${protocol} ${queueKey ?? queueNameOfArn(endpoint) ?? endpoint}`;
}

/** The context of code that looks up topics, their subscriptions and the subscribed queues. */
export interface TopicContext extends QueueContext {
  readonly topics: TopicRegistry;
}

/** The topics and subscriptions in the registry, with subscriptions indexed by topic and filters compiled. */
export class TopicRegistry {
  readonly #broker: Broker;
  readonly #byTopic = new Map<string, Map<string, Subscription>>();
  /** Cache of parsed topics by name. An entry is valid while the registry holds the same record. */
  readonly #read = new Map<string, Topic>();
  /** By FIFO topic: a publish that has taken its numbers and is still waiting for its partition. It never rejects. */
  readonly heldPublishes = new Map<string, Promise<unknown>>();
  /** The number of subscriptions with a filter policy. */
  filterCount = 0;
  /** Topic names by topic type. */
  readonly #names = { standard: new Set<string>(), fifo: new Set<string>() };
  /** For each topic, the distinct prefixes (partition, region, account) of its subscribed queues' ARNs. */
  readonly #arnPrefixes = new Map<string, Set<string>>();
  #unwatch: (() => void) | undefined;
  readonly #watchers = new Set<(key: string) => void>();

  constructor(broker: Broker) {
    this.#broker = broker;
  }

  /** Creates a FIFO topic's ledger queue again after someone has deleted it. */
  async restoreLedger(topic: string): Promise<void> {
    const channel = ledgerChannel(topic);
    await this.#broker.change([
      {
        do: 'create-queue',
        channel,
        settings: LEDGER_SETTINGS,
        ifMissing: true,
        at: { log: archiveChannel(topic) },
      },
    ]);
  }

  /** Builds the index and follows the registry. */
  start(): void {
    if (this.#unwatch !== undefined) return;
    const { registry } = this.#broker;
    const unwatch = [
      registry.watch(SUBSCRIPTION_KIND, (key, entry) => this.#seen(key, entry)),
      registry.watch(TOPIC_KIND, (name, entry) => this.#count(name, entry !== undefined)),
    ];
    this.#unwatch = () => unwatch.forEach((stop) => stop());
    for (const entry of registry.list(SUBSCRIPTION_KIND)) this.#seen(entry.key, entry);
    for (const { key } of registry.list(TOPIC_KIND)) this.#count(key, true);
  }

  stop(): void {
    this.#unwatch?.();
    this.#unwatch = undefined;
    this.#byTopic.clear();
    this.#read.clear();
    this.#arnPrefixes.clear();
    this.#names.standard.clear();
    this.#names.fifo.clear();
    this.filterCount = 0;
  }

  /** Calls `changed` with the key of each subscription that is created, changed or deleted. Returns the function that stops watching. */
  watchSubscriptions(changed: (key: string) => void): () => void {
    this.#watchers.add(changed);
    return () => void this.#watchers.delete(changed);
  }

  find(name: string): Topic | undefined {
    const entry = this.#broker.registry.get<TopicRecord>(TOPIC_KIND, name);
    if (entry === undefined) {
      this.#read.delete(name);
      return undefined;
    }
    const known = this.#read.get(name);
    if (known !== undefined && known.record === entry.value) return known;
    const topic = readTopic(name, entry.value, entry.version);
    this.#read.set(name, topic);
    return topic;
  }

  topicCount(fifo: boolean): number {
    return this.#namesOf(fifo).size;
  }

  findSubscription(key: string): Subscription | undefined {
    return this.#byTopic.get(topicOfKey(key))?.get(key);
  }

  /** A topic's subscriptions, in insertion order. */
  subscriptionsOf(topic: string): Iterable<Subscription> {
    return this.#byTopic.get(topic)?.values() ?? [];
  }

  subscriptionCount(topic: string): number {
    return this.#byTopic.get(topic)?.size ?? 0;
  }

  /** The subscription of a topic with this protocol and endpoint. Among duplicates, the one with the same spelling is preferred. */
  findByEndpoint(wanted: Endpoint): Subscription | undefined {
    const entries = this.#broker.registry.scanGroup(BY_ENDPOINT, endpointKey(wanted));
    const found = [...this.#subscriptionsOf(entries)];
    return found.find(({ record }) => record.endpoint === wanted.endpoint) ?? found[0];
  }

  /** Whether a queue may be subscribed to the topic twice. Older releases allowed that under two spellings of its ARN. */
  mayHaveDuplicates(topic: string): boolean {
    return (this.#arnPrefixes.get(topic)?.size ?? 0) > 1;
  }

  /** Number of subscriptions of the topic that have a filter policy. */
  topicFilterCount(topic: string): number {
    const entries = this.#broker.registry.scanGroup(FILTERED_BY_TOPIC, topic);
    return [...this.#subscriptionsOf(entries)].filter(({ filter }) => filter !== undefined).length;
  }

  /** All subscriptions or one topic's, sorted by topic and id, starting at the key `from`. */
  subscriptions(from = '', topic?: string): Iterable<Subscription> {
    const prefix = topic === undefined ? '' : `${topic}:`;
    return this.#subscriptionsOf(this.#broker.registry.scan(SUBSCRIPTION_KIND, from, prefix));
  }

  *#subscriptionsOf(entries: Iterable<RegistryEntry>): Generator<Subscription> {
    for (const { key } of entries) {
      const subscription = this.findSubscription(key);
      if (subscription !== undefined) yield subscription;
    }
  }

  #namesOf(fifo: boolean): Set<string> {
    return fifo ? this.#names.fifo : this.#names.standard;
  }

  #count(name: string, isThere: boolean): void {
    const names = this.#namesOf(name.endsWith(FIFO_SUFFIX));
    if (isThere) names.add(name);
    else names.delete(name);
    this.#read.delete(name);
  }

  #seen(key: string, entry: RegistryEntry | undefined): void {
    const topic = topicOfKey(key);
    const known = this.#byTopic.get(topic);
    if (known?.get(key)?.filter !== undefined) this.filterCount--;
    if (entry === undefined) {
      known?.delete(key);
      if (known?.size === 0) {
        this.#byTopic.delete(topic);
        this.#arnPrefixes.delete(topic);
      }
      for (const changed of this.#watchers) changed(key);
      return;
    }
    const subscription = readSubscription(key, entry.value as SubscriptionRecord, entry.version);
    if (subscription.filter !== undefined) this.filterCount++;
    if (known === undefined) this.#byTopic.set(topic, new Map([[key, subscription]]));
    else known.set(key, subscription);
    if (subscription.queueName !== undefined) {
      const { endpoint } = subscription.record;
      const prefix = endpoint.slice(0, endpoint.lastIndexOf(':'));
      this.#arnPrefixes.getOrInsertComputed(topic, () => new Set<string>()).add(prefix);
    }
    for (const changed of this.#watchers) changed(key);
  }
}

function readTopic(name: string, record: TopicRecord, version: number): Topic {
  const { attributes } = record;
  return {
    name,
    record,
    version,
    fifo: attributes['FifoTopic'] === 'true',
    contentBasedDedup: attributes['ContentBasedDeduplication'] === 'true',
    dedupPerGroup: attributes['FifoThroughputScope'] === 'MessageGroup',
    archives: archivedMs(attributes) !== undefined,
    messageBytesMax: messageBytesMax(attributes),
  };
}

function topicOfKey(key: string): string {
  return key.slice(0, key.lastIndexOf(':'));
}
