import { isDeepStrictEqual } from 'node:util';
import type { IdSource } from '../../../base/ids.ts';
import type { Log } from '../../../base/log.ts';
import type { Broker } from '../../../core/broker-api.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { BrokerError } from '../../../core/errors.ts';
import { retryOnConflict } from '../../../core/registry/conflicts.ts';
import type { Change, RegistryIndex, RegistryView } from '../../../core/registry/types.ts';
import type { KafkaConfig } from '../config.ts';
import { FORMAT } from '../records/translator.ts';
import { ErrorCode, KafkaError, quoted } from '../wire/errors.ts';
import { channelOf, INTERNAL_TOPICS, PARTITIONS_MAX, TOPIC_KIND, topicNameProblem } from './names.ts';
import { topicRulesOf } from './topic-config.ts';
import { checkedConfigs, type TopicConfigs } from './topic-settings.ts';
import type { Client } from '../../../core/access/gatekeeper.ts';

/** A topic's entry in the registry. */
export interface TopicRecord {
  /** Kafka's topic id, which differs for a topic that is created again. */
  readonly id: string;
  readonly partitions: number;
  readonly configs: TopicConfigs;
  /** The number that a file has last declared. Clients may have added more. */
  readonly declaredPartitions?: number;
}

export interface Topic extends TopicRecord {
  readonly name: string;
}

export const NO_TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAA';

interface Sized {
  readonly partitions: number;
}

/** Keeps the numbers of topics and partitions within their limits. It also counts the changes that this node has not yet finished. */
class Capacity {
  readonly #config: KafkaConfig;
  readonly #stored = new Map<string, number>();
  readonly #pending = { topics: 0, partitions: 0 };
  #partitions = 0;
  readonly stop: () => void;

  constructor(config: KafkaConfig, registry: RegistryView) {
    this.#config = config;
    for (const { key, value } of registry.scan<Sized>(TOPIC_KIND, '')) this.#count(key, value);
    this.stop = registry.watch(TOPIC_KIND, (key, entry) =>
      this.#count(key, entry?.value as Sized | undefined),
    );
  }

  /** Makes room for a topic that is new or grows, until the returned function is called. Throws POLICY_VIOLATION. */
  reserve(name: string, topics: 0 | 1, partitions: number): () => void {
    const { maxTopics, maxPartitions } = this.#config;
    const pending = this.#pending;
    const refusal = (limit: string, variable: string): KafkaError =>
      new KafkaError(
        ErrorCode.POLICY_VIOLATION,
        `Cannot ${topics > 0 ? 'create' : 'add partitions to'} topic '${name}': the broker may have at most ${limit}. Delete topics, or raise ${variable}.`,
      );
    if (topics > 0 && this.#stored.size + pending.topics >= maxTopics)
      throw refusal(`${maxTopics} topics`, 'CONNECTORS_KAFKA_MAX_TOPICS');
    if (partitions > 0 && this.#partitions + pending.partitions + partitions > maxPartitions)
      throw refusal(`${maxPartitions} partitions`, 'CONNECTORS_KAFKA_MAX_PARTITIONS');
    pending.topics += topics;
    pending.partitions += partitions;
    return () => {
      pending.topics -= topics;
      pending.partitions -= partitions;
    };
  }

  #count(name: string, topic: Sized | undefined): void {
    this.#partitions += (topic?.partitions ?? 0) - (this.#stored.get(name) ?? 0);
    if (topic === undefined) this.#stored.delete(name);
    else this.#stored.set(name, topic.partitions);
  }
}

const BY_ID: RegistryIndex = { kind: TOPIC_KIND, groupOf: ({ value }) => (value as TopicRecord).id };
/** Kafka refuses two names that differ only in dots and underscores, because they would share their metrics. */
const metricNameOf = (name: string): string => name.replaceAll('.', '_');
const BY_METRIC_NAME: RegistryIndex = { kind: TOPIC_KIND, groupOf: ({ key }) => metricNameOf(key) };
/** Clients repeat a refused creation many times a second, so each reason is logged once. This many are remembered. */
const LOGGED_REFUSALS_MAX = 1_000;

export function findTopic(registry: RegistryView, name: string): Topic | undefined {
  const entry = registry.get<TopicRecord>(TOPIC_KIND, name);
  return entry && { name, ...entry.value };
}

export function findTopicById(registry: RegistryView, id: string): Topic | undefined {
  const [entry] = registry.scanGroup<TopicRecord>(BY_ID, id);
  return entry && { name: entry.key, ...entry.value };
}

export function allTopics(registry: RegistryView): Topic[] {
  return registry.list<TopicRecord>(TOPIC_KIND).map(({ key, value }) => ({ name: key, ...value }));
}

/** The log of a partition. Throws UNKNOWN_TOPIC_OR_PARTITION. */
export function partitionLog(topic: Topic, partition: number): ChannelName {
  if (partition >= 0 && partition < topic.partitions) return channelOf(topic.name, partition);
  throw new KafkaError(
    ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    `Topic '${topic.name}' has no partition ${partition}. It has ${topic.partitions}.`,
  );
}

export function unknownTopic(name: string): KafkaError {
  return new KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `Topic ${quoted(name)} does not exist.`);
}

export function requireTopicName(name: string): void {
  const problem = topicNameProblem(name);
  if (problem !== undefined)
    throw new KafkaError(
      ErrorCode.INVALID_TOPIC_EXCEPTION,
      `Topic name ${quoted(name)} is invalid: ${problem}.`,
    );
}

/** For a topic that does not exist. Clients do not retry this error, as they would UNKNOWN_TOPIC_OR_PARTITION. */
export function requireNotInternal(name: string): void {
  if (INTERNAL_TOPICS.has(name))
    throw new KafkaError(
      ErrorCode.INVALID_TOPIC_EXCEPTION,
      `'${name}' is the name of an internal topic of Kafka. Polymq keeps groups and transactions in its own store, so ask for them with an admin client.`,
    );
}

function requirePartitionCount(name: string, partitions: number): void {
  if (partitions < 1 || partitions > PARTITIONS_MAX)
    throw new KafkaError(
      ErrorCode.INVALID_PARTITIONS,
      `Topic '${name}' cannot have ${partitions} partitions. The number must be between 1 and ${PARTITIONS_MAX}.`,
    );
}

interface TopicChanges {
  readonly partitions?: number | undefined;
  /** All the settings that the topic overrides. */
  readonly configs?: TopicConfigs | undefined;
  /** Absent: it stays as it is. */
  readonly declaredPartitions?: number | undefined;
}

interface NewTopic extends TopicChanges {
  readonly name: string;
}

interface ChangeOptions {
  /** Makes every check, and changes nothing. */
  readonly validateOnly?: boolean;
}

/** Creates, changes and deletes topics through the broker that it is given, which checks the caller's rights. Methods throw KafkaError. */
export class Topics {
  /** The names of the topics that the test API's last reset has kept only for their consumers. Each may be created once more. */
  readonly leftovers = new Set<string>();
  readonly #config: KafkaConfig;
  readonly #ids: IdSource;
  readonly #log: Log;
  readonly #ownBroker: Broker;
  readonly #capacity: Capacity;
  readonly #loggedRefusals = new Set<string>();

  constructor(
    config: KafkaConfig,
    { ownBroker, ids, log }: { readonly ownBroker: Broker; readonly ids: IdSource; readonly log: Log },
  ) {
    this.#config = config;
    this.#ids = ids;
    this.#log = log;
    this.#ownBroker = ownBroker;
    this.#capacity = new Capacity(config, ownBroker.registry);
  }

  stop(): void {
    this.#capacity.stop();
  }

  /** A topic with the default settings needs only the right to write, like a channel that a send creates. */
  async createOnFirstUse(client: Client, name: string): Promise<Topic> {
    client.require('log', 'write', channelOf(name));
    const topic = await this.create(this.#ownBroker, { name });
    client.noteChange('create-log', channelOf(name));
    return topic;
  }

  /** The caller must have checked the right to manage, because the first topic changes the store's format. */
  async create(broker: Broker, wanted: NewTopic, { validateOnly }: ChangeOptions = {}): Promise<Topic> {
    const { name, partitions = this.#config.numPartitions } = wanted;
    requireTopicName(name);
    const leftover = this.leftovers.has(name) ? findTopic(this.#ownBroker.registry, name) : undefined;
    if (leftover === undefined) this.#requireNew(name);
    const configs = checkedConfigs(Object.entries(wanted.configs ?? {}));
    requirePartitionCount(name, partitions);
    if (leftover !== undefined) {
      const topic = { ...leftover, partitions, configs };
      return validateOnly === true ? topic : this.#replaceLeftover(broker, leftover, topic);
    }
    this.leftovers.delete(name);
    const { declaredPartitions } = wanted;
    const value: TopicRecord = {
      id: this.#newId(),
      partitions,
      configs,
      ...(declaredPartitions !== undefined && { declaredPartitions }),
    };
    let release: (() => void) | undefined;
    try {
      requireNotInternal(name);
      const [similar] = this.#ownBroker.registry.scanGroup(BY_METRIC_NAME, metricNameOf(name));
      if (similar !== undefined)
        throw new KafkaError(
          ErrorCode.INVALID_TOPIC_EXCEPTION,
          `Topic '${name}' collides with an existing topic whose name differs only in dots and underscores.`,
        );
      release = this.#capacity.reserve(name, 1, partitions);
      const logs = this.#newLogs({ name, ...value }, 0);
      if (validateOnly !== true) {
        await broker.change([{ do: 'put', kind: TOPIC_KIND, key: name, value, expected: 0 }, ...logs]);
      }
      return { name, ...value };
    } catch (caught) {
      this.#requireNew(name);
      this.#logRefusal(name, caught);
      throw caught;
    } finally {
      release?.();
    }
  }

  /** `changesOf` is called again if another request changes the topic first. Nothing is written if nothing differs. */
  update(
    broker: Broker,
    name: string,
    changesOf: (topic: Topic) => TopicChanges,
    { validateOnly }: ChangeOptions = {},
  ): Promise<void> {
    return retryOnConflict(this.#ownBroker, async () => {
      const entry = this.#ownBroker.registry.get<TopicRecord>(TOPIC_KIND, name);
      if (entry === undefined) throw unknownTopic(name);
      const { value: old, version: expected } = entry;
      const { partitions = old.partitions, configs, declaredPartitions } = changesOf({ name, ...old });
      if (partitions < old.partitions)
        throw new KafkaError(
          ErrorCode.INVALID_PARTITIONS,
          `Topic '${name}' has ${old.partitions} partitions, and the number cannot be lowered to ${partitions}.`,
        );
      requirePartitionCount(name, partitions);
      const value = {
        ...old,
        ...(declaredPartitions !== undefined && { declaredPartitions }),
        partitions,
        configs: configs ? checkedConfigs(Object.entries(configs)) : old.configs,
      };
      const logs = [
        ...this.#retentionChanges({ name, ...value, partitions: old.partitions }),
        ...this.#newLogs({ name, ...value }, old.partitions),
      ];
      const release = this.#capacity.reserve(name, 0, partitions - old.partitions);
      try {
        if (validateOnly === true || (logs.length === 0 && isDeepStrictEqual(value, old))) return;
        await broker.change([{ do: 'put', kind: TOPIC_KIND, key: name, value, expected }, ...logs]);
      } finally {
        release();
      }
    });
  }

  /** Deletes the topic with the partitions that it has by then, but not a later topic of the same name. */
  delete(broker: Broker, { name, id }: Topic, ifEmpty = false): Promise<void> {
    return retryOnConflict(this.#ownBroker, async () => {
      const entry = this.#ownBroker.registry.get<TopicRecord>(TOPIC_KIND, name);
      if (entry?.value.id !== id) throw unknownTopic(name);
      const logs = Array.from({ length: entry.value.partitions }, (_, i): Change => ({
        do: 'delete-log',
        channel: channelOf(name, i),
        ifEmpty,
      }));
      await broker.change([{ do: 'remove', kind: TOPIC_KIND, key: name, expected: entry.version }, ...logs]);
    });
  }

  /** Gives the topics without their own retention the broker's, which may have changed since the last start. Never rejects. */
  async applyDefaults(): Promise<void> {
    const own = this.#ownBroker;
    const outdated = allTopics(own.registry).filter((topic) => this.#retentionChanges(topic).length > 0);
    const results = await Promise.allSettled(outdated.map(({ name }) => this.update(own, name, () => ({}))));
    const failures = results.filter((result) => result.status === 'rejected');
    if (failures.length > 0)
      this.#log.warn('Some Kafka topics keep their previous retention until the next start', {
        topics: failures.length,
        error: failures[0]?.reason,
      });
  }

  async #replaceLeftover(broker: Broker, leftover: Topic, wanted: Topic): Promise<Topic> {
    this.leftovers.delete(leftover.name);
    if (wanted.partitions < leftover.partitions) {
      await this.delete(broker, leftover);
      return this.create(broker, wanted);
    }
    await this.update(broker, wanted.name, () => wanted);
    return wanted;
  }

  #requireNew(name: string): void {
    if (findTopic(this.#ownBroker.registry, name) !== undefined)
      throw new KafkaError(ErrorCode.TOPIC_ALREADY_EXISTS, `Topic '${name}' already exists.`);
  }

  /** A client that creates a topic by using it gets only an error code, so the reason must be in the log. */
  #logRefusal(topic: string, caught: unknown): void {
    if (!(caught instanceof KafkaError || caught instanceof BrokerError)) return;
    const reason = caught.message;
    const kind = reason.replaceAll(`'${topic}'`, '');
    if (this.#loggedRefusals.has(kind)) return;
    if (this.#loggedRefusals.size >= LOGGED_REFUSALS_MAX) this.#loggedRefusals.clear();
    this.#loggedRefusals.add(kind);
    this.#log.warn('Cannot create a Kafka topic', { topic, reason });
  }

  #retentionChanges({ name, partitions, configs }: Topic): Change[] {
    const { retention } = topicRulesOf(configs, this.#config);
    return Array.from({ length: partitions }, (_, i) => channelOf(name, i)).flatMap((channel): Change[] => {
      const { retentionMs, retentionBytes } = this.#ownBroker.logStats(channel)?.settings ?? retention;
      const isSame = retentionMs === retention.retentionMs && retentionBytes === retention.retentionBytes;
      return isSame ? [] : [{ do: 'update-log', channel, settings: retention }];
    });
  }

  /** The changes that create the logs of the partitions from `first` on. */
  #newLogs({ name, partitions, configs }: Topic, first: number): Change[] {
    const { retention } = topicRulesOf(configs, this.#config);
    return Array.from({ length: partitions - first }, (_, i) => {
      const channel = channelOf(name, first + i);
      this.#requireFree(name, channel);
      const part = first + i === 0 ? {} : { partOf: channelOf(name) };
      return { do: 'create-log', channel, settings: { ...retention, batchFormat: FORMAT, ...part } };
    });
  }

  /** A native channel or an alias that has a partition's name keeps it. */
  #requireFree(topic: string, channel: ChannelName): void {
    const own = this.#ownBroker;
    const log = own.logStats(channel);
    const isNativeLog = log !== undefined && log.settings.batchFormat === undefined;
    if (isNativeLog || own.resolve(channel) !== channel || own.queueStats(channel) !== undefined)
      throw new KafkaError(
        ErrorCode.INVALID_TOPIC_EXCEPTION,
        `Topic '${topic}' needs the channel name '${channel}', which a native channel or an alias has. Delete that, or choose another name.`,
      );
  }

  /** Kafka's tools would take an id that begins with a hyphen for an option. */
  #newId(): string {
    for (;;) {
      const id = Buffer.from(this.#ids.bytes(16)).toString('base64url');
      if (!id.startsWith('-')) return id;
    }
  }
}
