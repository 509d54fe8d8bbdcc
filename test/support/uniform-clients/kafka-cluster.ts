/* The connections of a Kafka client. kafkajs reads only in a group and cannot say that it is at the end, so this uses its parts. */
import { isUtf8 } from 'node:buffer';
import { createRequire } from 'node:module';
import type { Socket } from 'node:net';
import kafkajs, { type Broker, type Cluster, type Kafka, type KafkaMessage } from 'kafkajs';
import type { Delivery, Endpoint } from './client.ts';
import { addressOf, Lifetime, mapValues, openSocket } from './parts.ts';

export const LISTENERS = { listener: 'kafka', tlsListener: 'kafka-tls' };
export const NO_RETRY = { retries: 0, restartOnFailure: async () => false };

const READ_COMMITTED = 1;
const FETCH_BYTES_MAX = 2 ** 16;
const ABORT_MARKER = Buffer.alloc(4);

interface RequestQueue {
  readonly pending: readonly unknown[];
  scheduleCheckPendingRequests: (this: RequestQueue) => void;
}

// kafkajs polls each connection's empty queue every millisecond, and may go on after the connection has closed.
const queues: RequestQueue = createRequire(import.meta.url)('kafkajs/src/network/requestQueue').prototype;
const { scheduleCheckPendingRequests } = queues;
queues.scheduleCheckPendingRequests = function () {
  if (this.pending.length > 0) scheduleCheckPendingRequests.call(this);
};

export interface KafkaEndpoint extends Endpoint {
  /** Every connection goes to this node, whatever Metadata says, as a load balancer may make it. */
  readonly isPinned?: boolean;
}

/** The leader of a partition, or a coordinator. `coordinator` is the controller, which forwards the requests of any group. */
export type KafkaTarget =
  | number
  | 'coordinator'
  | { readonly group: string }
  | { readonly transaction: string };

export interface KafkaDelivery extends Delivery {
  readonly partition: number;
  readonly position: number;
  /** It has the timestamp, a binary key, and the null value of a tombstone. */
  readonly record: KafkaMessage;
}

interface Fetched {
  /** The committed records below the offset `next`. */
  readonly deliveries: KafkaDelivery[];
  readonly next: number;
  readonly highWatermark: number;
}

interface FetchedPartition {
  readonly highWatermark: string;
  readonly abortedTransactions: { producerId: string; firstOffset: string }[];
  readonly messages: (KafkaMessage & {
    isControlRecord: boolean;
    batchContext: {
      producerId: string;
      inTransaction: boolean;
      firstOffset: string;
      lastOffsetDelta: number;
    };
  })[];
}

export class KafkaCluster {
  /** Whatever is made from it loses its connections when the client ends. */
  readonly kafka: Kafka;
  readonly brokers: Cluster;
  readonly lifetime: Lifetime;
  readonly #endpoint: KafkaEndpoint;
  readonly #connections = new Set<Lifetime>();
  readonly #coordinators = new Map<string, Broker>();
  #hasEnded = false;

  constructor(endpoint: KafkaEndpoint, lifetime: Lifetime) {
    const { host, port } = addressOf(endpoint, LISTENERS);
    const { login, authority } = endpoint;
    this.#endpoint = endpoint;
    this.lifetime = lifetime;
    this.kafka = new kafkajs.Kafka({
      brokers: [`${host}:${port}`],
      logLevel: kafkajs.logLevel.NOTHING,
      retry: NO_RETRY,
      connectionTimeout: 60_000,
      authenticationTimeout: 60_000,
      enforceRequestTimeout: false,
      socketFactory: (request) =>
        this.openSocket(request).once(
          authority === undefined ? 'connect' : 'secureConnect',
          request.onConnect,
        ),
      ...(login && { sasl: { mechanism: 'plain', username: login.user, password: login.token } }),
    });
    const parts = this.kafka as unknown as Record<symbol, (options: object) => Cluster>;
    const factory = Object.getOwnPropertySymbols(parts).find(({ description }) =>
      description?.endsWith('createCluster'),
    )!;
    this.brokers = parts[factory]!({ allowAutoTopicCreation: false, metadataMaxAge: 300_000 });
    lifetime.onEnd(() => {
      for (const connection of this.#connections) connection.cut();
      this.#hasEnded = true;
    });
  }

  /** One of these may close while the client goes on, because Kafka closes a connection after some refusals. */
  openSocket({ host, port }: { host: string; port: number }): Socket {
    if (this.#hasEnded) throw new Error('The client closed the connection');
    const connection = new Lifetime();
    this.#connections.add(connection);
    connection.onEnd(() => this.#connections.delete(connection));
    const { isPinned, authority } = this.#endpoint;
    return openSocket(
      isPinned ? this.#endpoint : { host, port: () => port, authority },
      LISTENERS,
      connection,
    );
  }

  /** The first offset of each partition. */
  firstOffsets(topic: string): Promise<number[]> {
    return this.lifetime.run(async () => {
      await this.brokers.addTargetTopic(topic);
      const partitions = this.brokers
        .findTopicPartitionMetadata(topic)
        .map((_, partition) => ({ partition }));
      const [first] = await this.brokers.fetchTopicsOffset([{ topic, partitions, fromBeginning: true }]);
      return first!.partitions.sort((a, b) => a.partition - b.partition).map(({ offset }) => Number(offset));
    });
  }

  findNode(topic: string, target: KafkaTarget): Promise<Broker> {
    return this.lifetime.run(async () => {
      await this.brokers.addTargetTopic(topic);
      if (target === 'coordinator') return this.brokers.findControllerBroker();
      if (typeof target === 'object') return this.#findCoordinator(target);
      const [nodeId = ''] = Object.keys(this.brokers.findLeaderForPartitions(topic, [target]));
      return this.brokers.findBroker({ nodeId });
    });
  }

  async #findCoordinator(target: Extract<KafkaTarget, object>): Promise<Broker> {
    const request =
      'group' in target
        ? { groupId: target.group, coordinatorType: 0 }
        : { groupId: target.transaction, coordinatorType: 1 };
    const key = JSON.stringify(target);
    const found = this.#coordinators.get(key) ?? (await this.brokers.findGroupCoordinator(request));
    this.#coordinators.set(key, found);
    return found;
  }

  /** One `read_committed` Fetch. */
  fetch(topic: string, partition: number, from: number, waitMs = 0): Promise<Fetched> {
    return this.lifetime.run(async () => {
      const leader = await this.findNode(topic, partition);
      const { responses } = await leader.fetch({
        isolationLevel: READ_COMMITTED,
        maxWaitTime: waitMs,
        topics: [
          { topic, partitions: [{ partition, fetchOffset: String(from), maxBytes: FETCH_BYTES_MAX }] },
        ],
      });
      const fetched: FetchedPartition = responses[0].partitions[0];
      const deliveries = committedRecords(fetched).map((record) => toDelivery(partition, record));
      return {
        deliveries: deliveries.filter(({ position }) => position >= from),
        next: Math.max(from, endOfBatch(fetched.messages.at(-1))),
        highWatermark: Number(fetched.highWatermark),
      };
    });
  }
}

/** Compaction may have removed the records that followed this one in its batch. */
function endOfBatch(record: FetchedPartition['messages'][number] | undefined): number {
  if (record === undefined) return 0;
  return Number(record.batchContext.firstOffset) + record.batchContext.lastOffsetDelta + 1;
}

/** As in Kafka's own consumer. kafkajs lets records through if a fetch begins within two aborted transactions. */
function committedRecords({ messages, abortedTransactions: upcoming }: FetchedPartition): KafkaMessage[] {
  const aborting = new Set<string>();
  return messages.filter(({ offset, key, isControlRecord, batchContext: { producerId, inTransaction } }) => {
    while (Number(upcoming[0]?.firstOffset) <= Number(offset)) aborting.add(upcoming.shift()!.producerId);
    if (isControlRecord && key?.equals(ABORT_MARKER)) aborting.delete(producerId);
    return !isControlRecord && !(inTransaction && aborting.has(producerId));
  });
}

export function toDelivery(partition: number, record: KafkaMessage): KafkaDelivery {
  return {
    body: record.value ?? Buffer.alloc(0),
    key: record.key?.toString(),
    attributes: mapValues(record.headers, (value) =>
      Buffer.isBuffer(value) && isUtf8(value) ? String(value) : value,
    ),
    partition,
    position: Number(record.offset),
    record,
  };
}
