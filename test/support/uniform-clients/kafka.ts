/* Kafka, with kafkajs. */
import { randomUUID } from 'node:crypto';
import kafkajs, {
  type Admin,
  type IHeaders,
  type Message as KafkaRecord,
  type Producer,
  type ProducerRecord,
  type Transaction as KafkaJsTransaction,
} from 'kafkajs';
import type {
  ConsumeOptions,
  Consumer,
  Message,
  Protocol,
  QueueOptions,
  Transaction,
  TransactionalClient,
} from './client.ts';
import {
  KafkaCluster,
  LISTENERS,
  NO_RETRY,
  toDelivery,
  type KafkaDelivery,
  type KafkaEndpoint,
} from './kafka-cluster.ts';
import { Inbox, Lifetime } from './parts.ts';

const PRODUCER = {
  allowAutoTopicCreation: false,
  createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
};

/** The errors after which a client repeats its request, when the topic exists. */
const RETRYABLE_CODES = Object.values({
  LEADER_NOT_AVAILABLE: 5,
  NOT_LEADER_OR_FOLLOWER: 6,
  REQUEST_TIMED_OUT: 7,
  COORDINATOR_LOAD_IN_PROGRESS: 14,
  COORDINATOR_NOT_AVAILABLE: 15,
  NOT_COORDINATOR: 16,
  NOT_CONTROLLER: 41,
  CONCURRENT_TRANSACTIONS: 51,
  KAFKA_STORAGE_ERROR: 56,
  UNSTABLE_OFFSET_COMMIT: 88,
});

interface KafkaMessage extends Message {
  /** Replaces fields of the record: its partition or timestamp, a binary key, or the null value of a tombstone. */
  readonly record?: Partial<KafkaRecord>;
}

interface KafkaTransaction extends Transaction, Pick<KafkaJsTransaction, 'sendOffsets'> {
  send(topic: string, messages: readonly KafkaMessage[]): Promise<void>;
}

interface TopicOptions extends QueueOptions {
  /** Default: 1. */
  readonly partitions?: number;
  readonly configs?: Readonly<Record<string, string>>;
}

interface ReadOptions extends ConsumeOptions {
  /** Joins this group, and commits its offsets with `ack`. Without it, the consumer reads all partitions and commits nothing. */
  readonly group?: string;
}

export class KafkaClient implements TransactionalClient {
  readonly cluster: KafkaCluster;
  readonly #lifetime: Lifetime;
  readonly #admin: Admin;
  readonly #producer: Producer;
  readonly #members: { disconnect(): Promise<void> }[] = [];

  constructor(endpoint: KafkaEndpoint, lifetime: Lifetime) {
    this.#lifetime = lifetime;
    this.cluster = new KafkaCluster(endpoint, lifetime);
    this.#admin = this.cluster.kafka.admin();
    this.#producer = this.cluster.kafka.producer(PRODUCER);
  }

  create(topic: string, { partitions = 1, configs = {} }: TopicOptions = {}): Promise<void> {
    const configEntries = Object.entries(configs).map(([name, value]) => ({ name, value }));
    const topics = [{ topic, numPartitions: partitions, configEntries }];
    return this.#lifetime.run(async () => {
      await this.#admin.connect();
      await this.#admin.createTopics({ topics, waitForLeaders: false }).catch((error: unknown) => {
        throw (error as { errors?: Error[] }).errors?.[0] ?? (error as Error);
      });
    });
  }

  remove(topic: string): Promise<void> {
    return this.#lifetime.run(async () => {
      await this.#admin.connect();
      await this.#admin.deleteTopics({ topics: [topic] });
    });
  }

  send(topic: string, messages: readonly KafkaMessage[]): Promise<void> {
    return this.#lifetime.run(async () => {
      await this.#producer.connect();
      await this.#producer.send(encode(topic, messages));
    });
  }

  /** It also aborts what an earlier producer with this id has left open. */
  async begin(transactionalId: string = randomUUID()): Promise<KafkaTransaction> {
    const lifetime = this.#lifetime;
    const producer = this.cluster.kafka.producer({
      ...PRODUCER,
      transactionalId,
      transactionTimeout: 600_000,
      idempotent: true,
      maxInFlightRequests: 1,
      // kafkajs refuses an idempotent producer without retries.
      retry: { retries: 5 },
    });
    const transaction = await lifetime.run(() => producer.connect().then(() => producer.transaction()));
    return {
      async send(topic, messages) {
        await lifetime.run(() => transaction.send(encode(topic, messages)));
      },
      sendOffsets: (offsets) => lifetime.run(() => transaction.sendOffsets(offsets)),
      commit: () => lifetime.run(() => transaction.commit().then(() => producer.disconnect())),
      rollback: () => lifetime.run(() => transaction.abort().then(() => producer.disconnect())),
    };
  }

  consume(topic: string, { group, from }: ReadOptions = {}): Promise<Consumer<KafkaDelivery>> {
    return this.#lifetime.run(() =>
      group === undefined ? this.#read(topic, from) : this.#join(topic, group),
    );
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#members.map((member) => this.#lifetime.run(() => member.disconnect())));
    this.cut();
  }

  cut(): void {
    this.#lifetime.cut();
  }

  async #read(topic: string, from: number | undefined): Promise<Consumer<KafkaDelivery>> {
    const positions = (await this.cluster.firstOffsets(topic)).map((first) => from ?? first);
    let turn = 0;
    return {
      take: async (max, waitMs) => {
        const shareMs = Math.ceil(waitMs / positions.length);
        for (let idle = 0; idle < positions.length;) {
          const partition = turn++ % positions.length;
          const { deliveries, next } = await this.cluster.fetch(
            topic,
            partition,
            positions[partition]!,
            shareMs,
          );
          idle = next === positions[partition] ? idle + 1 : 0;
          positions[partition] = deliveries[max]?.position ?? next;
          if (deliveries.length > 0) return deliveries.slice(0, max);
        }
        return [];
      },
      ack: () => Promise.resolve(),
      async release(deliveries) {
        for (const { partition, position } of deliveries)
          positions[partition] = Math.min(positions[partition]!, position);
      },
    };
  }

  async #join(topic: string, groupId: string): Promise<Consumer<KafkaDelivery>> {
    const member = this.cluster.kafka.consumer({ groupId, allowAutoTopicCreation: false, retry: NO_RETRY });
    const inbox = new Inbox<KafkaDelivery>(this.#lifetime);
    this.#members.push(member);
    this.#lifetime.onEnd(() => void member.disconnect().catch(() => undefined));
    member.on(member.events.CRASH, ({ payload }) => inbox.fail(payload.error));
    await member.subscribe({ topic, fromBeginning: true });
    await member.run({
      autoCommit: false,
      async eachBatch({ batch }) {
        for (const record of batch.messages) inbox.add(toDelivery(batch.partition, record));
      },
    });
    return {
      take: inbox.take,
      ack: (deliveries) => {
        const ends = new Map(deliveries.map(({ partition, position }) => [partition, String(position + 1)]));
        const offsets = Array.from(ends, ([partition, offset]) => ({ topic, partition, offset }));
        return this.#lifetime.run(() => member.commitOffsets(offsets));
      },
      async release(deliveries) {
        for (const { partition, record } of [...deliveries, ...inbox.untaken()].reverse())
          member.seek({ topic, partition, offset: record.offset });
      },
    };
  }
}

function encode(topic: string, messages: readonly KafkaMessage[]): ProducerRecord {
  return {
    topic,
    messages: messages.map(({ body, key = null, attributes = {}, record }) => ({
      key,
      value: body,
      headers: attributes as IHeaders,
      ...record,
    })),
  };
}

function isRetryable(error: unknown): boolean {
  const { code, cause } = error as { code?: unknown; cause?: unknown };
  if (typeof code === 'number') return RETRYABLE_CODES.includes(code);
  return cause === undefined
    ? !(error instanceof TypeError || error instanceof RangeError)
    : isRetryable(cause);
}

export const kafka = {
  name: 'Kafka',
  ...LISTENERS,
  guarantees: { order: 'strict', deduplicatesMs: 0, ack: 'durable', hasLease: false, isLog: true },
  channelOf: (name) => `kafka.${name}`,
  isRetryable,
  async connect(endpoint: KafkaEndpoint, signal?: AbortSignal) {
    const lifetime = new Lifetime(signal);
    const client = new KafkaClient(endpoint, lifetime);
    await lifetime
      .run(() => client.cluster.brokers.connect())
      .catch((error: unknown) => {
        client.cut();
        throw error;
      });
    return client;
  },
} satisfies Protocol<KafkaClient>;
