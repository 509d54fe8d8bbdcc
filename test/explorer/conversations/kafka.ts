import kafkajs from 'kafkajs';
import { kafka } from '../../rig/clients/kafka.js';
import { bodies, check, messages, words, type Conversation, type Talk } from './talk.js';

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

async function repeatedBatches(t: Talk): Promise<void> {
  const client = await t.world.connect(kafka);
  const topic = await t.create(client);
  await client.cluster.firstOffsets(topic);
  // kafkajs has no types for these requests.
  const broker = (await client.cluster.brokers.findControllerBroker()) as unknown as Record<
    'initProducerId' | 'produce',
    (request: object) => Promise<object>
  >;
  const producer = await broker.initProducerId({ transactionTimeout: 60_000 });
  const produce = (firstSequence: number) => {
    const records = [0, 1].map((i) => ({ value: String(firstSequence + i) }));
    return broker.produce({
      ...producer,
      acks: -1,
      topicData: [{ topic, partitions: [{ partition: 0, firstSequence, messages: records }] }],
    });
  };
  for (const sequence of [0, 0, 2, 4, 6, 8, 0, 8]) await produce(sequence);
  check(
    'A gap is refused',
    await produce(11).then(
      () => false,
      () => true,
    ),
    true,
  );
  check(
    'Repeated batches',
    bodies((await client.cluster.fetch(topic, 0, 0)).deliveries),
    words('0 1 2 3 4 5 6 7 8 9'),
  );
}

export const KAFKA: readonly Conversation[] = [interleavedTransactions, positions, repeatedBatches];
