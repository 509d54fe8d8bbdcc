import { createRequire } from 'node:module';
import kafkajs, {
  type Batch,
  type Cluster,
  type Kafka,
  type ProducerRecord,
  type Transaction,
} from 'kafkajs';
import { Violation, type Received } from '../compare.js';
import { fromBytes, toBytes, type Message, type Resource, type Step } from '../script.js';
import type { World } from '../world/world.js';
import { defined, fromTable, oneByOne, together, toLists, toValue, type Client } from './client.js';

const READ_COMMITTED = 1;
const FETCH_BYTES_MAX = 2 ** 26;
const PRODUCER = {
  allowAutoTopicCreation: false,
  createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
};

/** kafkajs's consumer reads only in a group, and cannot say that it has reached the end. So this file uses its parts. */
const FetchedBatch: new (topic: string, offset: string, partition: unknown) => Batch = createRequire(
  import.meta.url,
)('kafkajs/src/consumer/batch');

function create(world: World): Kafka {
  const brokers = [`127.0.0.1:${world.broker.port('kafka')}`];
  return new kafkajs.Kafka({
    brokers,
    logLevel: kafkajs.logLevel.NOTHING,
    connectionTimeout: 60_000,
    enforceRequestTimeout: false,
  });
}

async function connected<T extends Pick<Cluster, 'connect' | 'disconnect'>>(
  world: World,
  client: T,
): Promise<T> {
  world.onClose(() => client.disconnect());
  await client.connect();
  return client;
}

function openCluster(world: World): Promise<Cluster> {
  const kafka = create(world) as unknown as Record<symbol, (options: object) => Cluster>;
  const factory = Object.getOwnPropertySymbols(kafka).find(({ description }) =>
    description?.endsWith('createCluster'),
  )!;
  return connected(world, kafka[factory]!({ allowAutoTopicCreation: false, metadataMaxAge: 300_000 }));
}

/** It also aborts what the last producer for this topic has left open. */
async function begin(world: World, topic: string): Promise<Transaction> {
  const options = {
    ...PRODUCER,
    transactionalId: topic,
    transactionTimeout: 600_000,
    idempotent: true,
    maxInFlightRequests: 1,
  };
  return (await connected(world, create(world).producer(options))).transaction();
}

function encode({ name, partitions = 1 }: Resource, message: Message): ProducerRecord {
  const record = defined({
    key: message.key === undefined ? null : toBytes(message.key),
    value: message.body === null ? null : toBytes(message.body),
    partition: message.key === undefined ? partitions - 1 : undefined,
    timestamp: message.time,
    headers: toLists(message, toValue) as Record<string, (string | Buffer)[]>,
  });
  return { topic: name, messages: [record] };
}

async function readPartition(cluster: Cluster, topic: string, partition: number): Promise<Received[]> {
  const { leader } = cluster
    .findTopicPartitionMetadata(topic)
    .find(({ partitionId }) => partitionId === partition)!;
  const node = await cluster.findBroker({ nodeId: String(leader) });
  const [earliest] = await cluster.fetchTopicsOffset([
    { topic, partitions: [{ partition }], fromBeginning: true },
  ]);
  const received: Received[] = [];
  for (let offset = Number(earliest!.partitions[0]!.offset); ;) {
    const partitions = [{ partition, fetchOffset: String(offset), maxBytes: FETCH_BYTES_MAX }];
    const { responses } = await node.fetch({
      isolationLevel: READ_COMMITTED,
      maxWaitTime: 0,
      minBytes: 0,
      maxBytes: FETCH_BYTES_MAX,
      topics: [{ topic, partitions }],
    });
    const [fetched] = responses[0].partitions;
    for (const { key, value, headers, timestamp } of new FetchedBatch(topic, String(offset), fetched)
      .messages)
      received.push({
        body: value && fromBytes(value),
        key: key ? fromBytes(key) : undefined,
        attributes: fromTable(headers),
        time: timestamp,
      });
    const next = Math.max(offset, Number(fetched.messages.at(-1)?.offset ?? -1) + 1);
    if (next >= Number(fetched.highWatermark)) return received;
    if (next === offset)
      throw new Violation(
        'stuck',
        `A reader of ${topic} cannot get from offset ${offset} to the end, ${fetched.highWatermark}`,
      );
    offset = next;
  }
}

export const kafkaClient: Client = {
  async send(world, send) {
    const topic = world.model.get(send.to);
    if (send.ending === undefined) {
      const producer = await connected(world, create(world).producer({ ...PRODUCER, retry: { retries: 0 } }));
      return oneByOne(send.messages, (message) => producer.send(encode(topic, message)));
    }
    const transaction = await begin(world, topic.name);
    return together(send, async () => {
      // Kafka leaves it to the client to abort after a refusal.
      const refusal = (
        await oneByOne(send.messages, (message) => transaction.send(encode(topic, message)))
      ).find((one) => one !== true);
      if (send.ending === 'abandon') await begin(world, topic.name);
      else
        await (send.ending === 'commit' && refusal === undefined
          ? transaction.commit()
          : transaction.abort());
      if (refusal !== undefined) throw new Error(refusal);
    });
  },

  async read(world, { name, partitions = 1 }) {
    const cluster = await openCluster(world);
    try {
      await cluster.addTargetTopic(name);
      const received: Received[] = [];
      for (let partition = 0; partition < partitions; partition++)
        received.push(...(await readPartition(cluster, name, partition)));
      return received;
    } finally {
      await cluster.disconnect();
    }
  },
};

/** Returns the offset that a new group has after these commits. */
export async function commitOffsets(
  world: World,
  { of: topic, commits, ending }: Step<'offsets'>,
): Promise<number> {
  const groupId = `${topic}-${world.model.step}`;
  const coordinator = await (await openCluster(world)).findGroupCoordinator({ groupId });
  const transaction = await begin(world, topic);
  for (const [i, place] of commits.entries()) {
    const topics = [{ topic, partitions: [{ partition: 0, offset: String(i + 1) }] }];
    if (place === 'inside') await transaction.sendOffsets({ consumerGroupId: groupId, topics });
    else await coordinator.offsetCommit({ groupId, groupGenerationId: -1, memberId: '', topics });
  }
  await (ending === 'commit' ? transaction.commit() : transaction.abort());
  const { responses } = await coordinator.offsetFetch({
    groupId,
    topics: [{ topic, partitions: [{ partition: 0, offset: '' }] }],
  });
  return Number(responses[0]!.partitions[0]!.offset);
}
