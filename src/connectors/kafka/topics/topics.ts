import type { IdSource } from '../../../base/ids.js';
import type { Broker } from '../../../core/broker-api.js';
import type { ChannelName } from '../../../core/channel-name.js';
import { BrokerError } from '../../../core/errors.js';
import { BATCH_LOGS, featuresInUse, useStoreFeature } from '../../../core/ports/store-features.js';
import type { Change, RegistryIndex, RegistryView } from '../../../core/registry/types.js';
import type { KafkaConfig } from '../config.js';
import { FORMAT } from '../records/translator.js';
import { ErrorCode, KafkaError } from '../wire/errors.js';
import { channelOf, PARTITIONS_MAX, TOPIC_KIND, topicNameProblem } from './names.js';
import { topicRulesOf, type TopicConfigs } from './topic-config.js';

/** A topic's entry in the registry. */
export interface TopicRecord {
  /** Kafka's topic id, which differs for a topic that is created again. */
  readonly id: string;
  readonly partitions: number;
  readonly configs: TopicConfigs;
}

export interface Topic extends TopicRecord {
  readonly name: string;
}

export const NO_TOPIC_ID = 'AAAAAAAAAAAAAAAAAAAAAA';
const BY_ID: RegistryIndex = { kind: TOPIC_KIND, groupOf: ({ value }) => (value as TopicRecord).id };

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
  return new KafkaError(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, `Topic '${name}' does not exist.`);
}

export function requireTopicName(name: string): void {
  const problem = topicNameProblem(name);
  if (problem !== undefined)
    throw new KafkaError(ErrorCode.INVALID_TOPIC_EXCEPTION, `Topic name '${name}' is invalid: ${problem}.`);
}

export interface NewTopic {
  readonly name: string;
  readonly partitions?: number | undefined;
  readonly configs?: TopicConfigs | undefined;
}

/** Creates and deletes topics through the broker that it is given, which checks the caller's rights. */
export class Topics {
  readonly #config: KafkaConfig;
  readonly #ids: IdSource;
  readonly #ownBroker: Broker;
  #raisingFormat: Promise<unknown> | undefined;

  constructor(
    config: KafkaConfig,
    { ownBroker, ids }: { readonly ownBroker: Broker; readonly ids: IdSource },
  ) {
    this.#config = config;
    this.#ids = ids;
    this.#ownBroker = ownBroker;
  }

  /** The caller must have checked the right to write, because the first topic changes the store's format. Throws KafkaError. */
  async create(
    broker: Broker,
    { name, partitions = this.#config.numPartitions, configs = {} }: NewTopic,
  ): Promise<Topic> {
    requireTopicName(name);
    if (partitions < 1 || partitions > PARTITIONS_MAX)
      throw new KafkaError(
        ErrorCode.INVALID_PARTITIONS,
        `Topic '${name}' cannot have ${partitions} partitions. The number must be between 1 and ${PARTITIONS_MAX}.`,
      );
    const exists = new KafkaError(ErrorCode.TOPIC_ALREADY_EXISTS, `Topic '${name}' already exists.`);
    if (findTopic(broker.registry, name) !== undefined) throw exists;
    const value: TopicRecord = { id: this.#newId(), partitions, configs };
    const logs = this.#newLogs({ name, ...value }, 0);
    await this.#useBatchLogs();
    try {
      await broker.change([{ do: 'put', kind: TOPIC_KIND, key: name, value, expected: 0 }, ...logs]);
    } catch (caught) {
      const isTaken = caught instanceof BrokerError && caught.kind === 'already-exists';
      throw isTaken && findTopic(broker.registry, name) !== undefined ? exists : caught;
    }
    return { name, ...value };
  }

  async delete(broker: Broker, { name, partitions }: Topic): Promise<void> {
    const logs = Array.from({ length: partitions }, (_, i): Change => ({
      do: 'delete-log',
      channel: channelOf(name, i),
    }));
    await broker.change([{ do: 'remove', kind: TOPIC_KIND, key: name }, ...logs]);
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
        `Cannot create topic '${topic}': a native channel or an alias has the name '${channel}'.`,
      );
  }

  async #useBatchLogs(): Promise<void> {
    if (featuresInUse(this.#ownBroker.registry).includes(BATCH_LOGS)) return;
    await (this.#raisingFormat ??= this.#ownBroker
      .change([useStoreFeature(BATCH_LOGS)])
      .finally(() => (this.#raisingFormat = undefined)));
  }

  /** Kafka's tools would take an id that begins with a hyphen for an option. */
  #newId(): string {
    for (;;) {
      const id = Buffer.from(this.#ids.bytes(16)).toString('base64url');
      if (!id.startsWith('-')) return id;
    }
  }
}
