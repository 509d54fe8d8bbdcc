import kafkajs from 'kafkajs';
import { requestsTo } from '../../support/uniform-clients/kafka-requests.ts';
import { kafka, type KafkaClient } from '../../support/uniform-clients/kafka.ts';
import {
  bodies,
  check,
  messages,
  words,
  fields,
  refuses,
  setting,
  type Conversation,
  type Talk,
} from './talk.ts';

async function interleavedTransactions(t: Talk): Promise<void> {
  const client = await t.world.connect(kafka);
  const topic = await t.create(client);
  const other = await t.create(client, '-other');
  const consumer = await client.consume(topic, { from: 0 });
  const first = await client.begin();
  const second = await client.begin();
  const third = await client.begin();
  await client.send(topic, messages('a'));
  for (const [i, transaction] of [first, second, third, first, second].entries())
    for (const name of [topic, other]) await transaction.send(name, messages(String(i)));
  await client.send(topic, messages('b'));
  await third.commit();
  await t.gets('Before two open transactions', consumer, 'a');
  const send = await requestsTo(client, topic, 0);
  for (const [isolationLevel, end] of [8, 1].entries()) {
    const { topics } = await send('ListOffsets', 2, {
      replicaId: -1,
      isolationLevel,
      topics: [{ name: topic, partitions: [{ partitionIndex: 0, timestamp: -1 }] }],
    });
    check(`The end at isolation level ${isolationLevel}`, topics[0]!.partitions[0]!.offset, end);
  }
  await first.commit();
  await t.gets('Before one open transaction', consumer, '0');
  await second.rollback();
  await t.gets('After all transactions', consumer, '2 3 b');
  await t.gets('From within an aborted transaction', await client.consume(other, { from: 2 }), '2 3');
}

async function positions(t: Talk): Promise<void> {
  const client = await t.world.connect(kafka);
  const topic = await t.create(client);
  const admin = client.cluster.kafka.admin();
  const producer = client.cluster.kafka.producer({
    createPartitioner: kafkajs.Partitioners.DefaultPartitioner,
  });
  await Promise.all([admin.connect(), producer.connect()]);
  const start = Math.floor(t.world.broker.now());
  for (const times of [
    [0, 10, 20],
    [30, 50, 40],
  ])
    await producer.send({
      topic,
      compression: kafkajs.CompressionTypes.GZIP,
      messages: times.map((ms) => ({ value: String(ms), timestamp: String(start + ms) })),
    });
  for (const [ms, offset] of [
    [0, '0'],
    [10, '1'],
    [11, '2'],
    [20, '2'],
    [21, '3'],
    [45, '4'],
  ] as const)
    check(
      `The offset at ${ms} ms`,
      (await admin.fetchTopicOffsetsByTimestamp(topic, start + ms))[0]!.offset,
      offset,
    );
  await admin.deleteTopicRecords({ topic, partitions: [{ partition: 0, offset: '2' }] });
  check('The first offset', await client.cluster.firstOffsets(topic), [2]);
  await t.gets('After a deletion', await client.consume(topic, { from: 2 }), '20 30 50 40');
}

/** Returns a function that sends two records, whose bodies are their sequence numbers. */
export async function idempotentProducer(first: KafkaClient, topic: string) {
  // kafkajs has no types for these requests.
  const leader = async ({ cluster }: KafkaClient) =>
    (await cluster.findNode(topic, 0)) as unknown as Record<
      'initProducerId' | 'produce',
      (request: object) => Promise<object>
    >;
  const producer = await (await leader(first)).initProducerId({ transactionTimeout: 60_000 });
  return async (client: KafkaClient, firstSequence: number) => {
    const records = [0, 1].map((i) => ({ value: String(firstSequence + i) }));
    return (await leader(client)).produce({
      ...producer,
      acks: -1,
      topicData: [{ topic, partitions: [{ partition: 0, firstSequence, messages: records }] }],
    });
  };
}

async function repeatedBatches(t: Talk): Promise<void> {
  const client = await t.world.connect(kafka);
  const topic = await t.create(client);
  const produce = await idempotentProducer(client, topic);
  for (const sequence of [0, 0, 2, 4, 6, 8, 0, 8]) await produce(client, sequence);
  await refuses('A gap', produce(client, 11), /sequence/);
  check(
    'Repeated batches',
    bodies((await client.cluster.fetch(topic, 0, 0)).deliveries),
    words('0 1 2 3 4 5 6 7 8 9'),
  );
}

/** Without these settings, no record is compacted before it is five minutes old. */
async function segments(t: Talk): Promise<void> {
  const client = await t.world.connect(kafka);
  for (const [i, limit] of [{ 'segment.ms': 1000 }, { 'segment.bytes': 2 ** 20 }].entries()) {
    const topic = await t.define('kafka-topic', {
      name: `${t.name}-${i}`,
      configs: { 'cleanup.policy': 'compact', ...limit },
    });
    await client.send(topic, messages('old new', { key: 'k' }));
    for (const key of words('a b')) await client.send(topic, [{ key, body: Buffer.alloc(i * 600_000) }]);
    await t.advance(1);
    await t.world.until(
      `compaction with ${JSON.stringify(limit)}`,
      async () => bodies((await client.cluster.fetch(topic, 0, 0)).deliveries)[0] === 'new',
    );
  }
}

/** In the protocol `consumer`, each partition has exactly one member, and moves only once its former one has given it up. */
async function assignments(t: Talk): Promise<void> {
  const client = await t.world.connect(kafka);
  const topic = await t.create(client, '', { partitions: 5 });
  const send = await requestsTo(client, topic, 'coordinator');
  for (const serverAssignor of words('uniform range')) {
    const groupId = topic + serverAssignor;
    const members = words('a b').map((memberId) => ({
      memberId,
      memberEpoch: 0,
      topicPartitions: [] as readonly { topicId: string; partitions: readonly number[] }[],
    }));
    const shares = () => members.map((one) => one.topicPartitions.flatMap(({ partitions }) => partitions));
    while (members.length > 0) {
      await t.world.until('an even assignment', async () => {
        for (const member of members) {
          const { memberEpoch, assignment } = await send('ConsumerGroupHeartbeat', 1, {
            groupId,
            serverAssignor,
            rebalanceTimeoutMs: 300_000,
            subscribedTopicNames: [topic],
            ...member,
          });
          Object.assign(member, { memberEpoch }, assignment);
          check('Assigned partitions', shares().flat(), [...new Set(shares().flat())]);
        }
        return shares().flat().sort().join('') === '01234' && shares().every(({ length }) => length >= 2);
      });
      await send('ConsumerGroupHeartbeat', 1, {
        groupId,
        memberId: members.shift()!.memberId,
        memberEpoch: -1,
      });
    }
  }
}

export const KAFKA: readonly Conversation[] = [
  interleavedTransactions,
  positions,
  repeatedBatches,
  setting(segments, fields('kafka-topic configs.segment.', 'ms bytes')),
  assignments,
];
