import type { RegistryView } from '../../../core/registry/types.js';
import type { KafkaConfig } from '../config.js';
import { ErrorCode, KafkaError } from '../wire/errors.js';
import { TOPIC_KIND } from './names.js';

interface Sized {
  readonly partitions: number;
}

/** Keeps the numbers of topics and partitions within their limits. It also counts the changes that this node has not yet finished. */
export class Capacity {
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
