// A store with every kind of Kafka state, for tests that move it somewhere else.
import { expect } from 'vitest';
import { batchOf, fetchFrom, produce } from '../../clients/kafka/kafka-server.ts';
import type { KafkaWireClient } from '../protocol-helpers/kafka-wire.ts';

const PARTITIONS = [0, 1, 2];
const IDEMPOTENT = { producerId: 7, producerEpoch: 0 };

/** A transactional producer of the topic `orders`. */
export interface Writer {
  /** Adds one record to a partition, in the transaction that is open or in a new one. */
  write(wire: KafkaWireClient, partition: number, value: string): Promise<void>;
  commitOffset(wire: KafkaWireClient, groupId: string, committedOffset: number): Promise<void>;
  end(wire: KafkaWireClient, committed: boolean): Promise<void>;
  /** The same producer with its own sequence numbers, for a copy of the store. */
  copy(): Writer;
}

export async function newWriter(first: KafkaWireClient, transactionalId: string): Promise<Writer> {
  const { producerId, producerEpoch } = await first.call('InitProducerId', 4, {
    transactionalId,
    transactionTimeoutMs: 900_000,
  });
  return writerOf(
    { transactionalId, producerId, producerEpoch },
    PARTITIONS.map(() => 0),
  );
}

function writerOf(
  ids: { transactionalId: string; producerId: number; producerEpoch: number },
  sequences: number[],
): Writer {
  const { transactionalId, producerId, producerEpoch } = ids;
  return {
    copy: () => writerOf(ids, [...sequences]),
    async write(wire, index, value) {
      await wire.call('AddPartitionsToTxn', 3, {
        v3AndBelowTransactionalId: transactionalId,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: [{ name: 'orders', partitions: [index] }],
      });
      const records = batchOf([value], { ...ids, baseSequence: sequences[index]!++, isTransactional: true });
      const topicData = [{ name: 'orders', partitionData: [{ index, records }] }];
      const { responses } = await wire.call('Produce', 11, { acks: -1, transactionalId, topicData });
      expect(responses[0]!.partitionResponses).toMatchObject([{ errorCode: 0 }]);
    },
    async commitOffset(wire, groupId, committedOffset) {
      await wire.call('AddOffsetsToTxn', 3, { ...ids, groupId });
      const topics = [{ name: 'orders', partitions: [{ partitionIndex: 0, committedOffset }] }];
      await wire.call('TxnOffsetCommit', 3, { ...ids, groupId, topics });
    },
    async end(wire, committed) {
      expect(await wire.call('EndTxn', 3, { ...ids, committed })).toMatchObject({ errorCode: 0 });
    },
  };
}

/** Returns the producer whose transaction is still open. */
export async function fillStore(wire: KafkaWireClient): Promise<Writer> {
  const configs = Object.entries({ 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1' }).map(
    ([name, value]) => ({ name, value }),
  );
  await wire.call('CreateTopics', 7, {
    topics: [
      { name: 'orders', numPartitions: PARTITIONS.length, replicationFactor: -1 },
      { name: 'table', numPartitions: 1, replicationFactor: -1, configs },
    ],
  });
  for (const keys of [['a', 'b'], ['c'], ['a', 'c']])
    await produce(
      wire,
      'table',
      batchOf(keys.map((key) => ({ key: Buffer.from(key), value: Buffer.from(key), timestamp: 1 }))),
    );
  await produce(wire, 'orders', batchOf(['deleted', 'kept'], { ...IDEMPOTENT, baseSequence: 0 }));
  await wire.call('DeleteRecords', 2, {
    topics: [{ name: 'orders', partitions: [{ partitionIndex: 0, offset: 1 }] }],
  });
  const topics = [
    { name: 'orders', partitions: [{ partitionIndex: 0, committedOffset: 2, committedMetadata: 'note' }] },
  ];
  await wire.call('OffsetCommit', 8, { groupId: 'billing', topics });
  const writer = await newWriter(wire, 'writer');
  for (const value of ['committed', 'aborted', 'open']) {
    for (const partition of [1, 2]) await writer.write(wire, partition, value);
    if (value !== 'open') await writer.end(wire, value === 'committed');
  }
  await writer.commitOffset(wire, 'pipeline', 2);
  await expect
    .poll(async () => (await fetchFrom(wire, 'table', 0)).values, { timeout: 60_000 })
    .toEqual(['1:b', '3:a', '4:c']);
  return writer;
}

/** All that a client can see of that state, down to the bytes of the batches. */
export async function stateOf(wire: KafkaWireClient) {
  const partitions = PARTITIONS.map((partition) => ({
    partition,
    fetchOffset: partition === 0 ? 1 : 0,
    partitionMaxBytes: 1e6,
  }));
  const topics = [
    { topic: 'orders', partitions },
    { topic: 'table', partitions: [{ partition: 0, fetchOffset: 0, partitionMaxBytes: 1e6 }] },
  ];
  const metadata = await wire.call('Metadata', 12, { topics: null });
  return {
    topics: metadata.topics.map(({ name, topicId, partitions: { length } }) => ({ name, topicId, length })),
    uncommitted: await wire.call('Fetch', 12, { topics }),
    committed: await wire.call('Fetch', 12, { topics, isolationLevel: 1 }),
    producers: await wire.call('DescribeProducers', 0, {
      topics: [{ name: 'orders', partitionIndexes: PARTITIONS }],
    }),
    transactions: await wire.call('DescribeTransactions', 0, { transactionalIds: ['writer'] }),
    offsets: [await offsetOf(wire, 'billing'), await offsetOf(wire, 'pipeline')],
  };
}

async function offsetOf(wire: KafkaWireClient, groupId: string) {
  const topics = [{ name: 'orders', partitionIndexes: [0] }];
  return (await wire.call('OffsetFetch', 7, { groupId, topics, requireStable: true })).topics[0]!
    .partitions[0]!;
}

/** The producers of `fillStore` go on where they were. */
export async function expectToCarryOn(wire: KafkaWireClient, writer: Writer): Promise<void> {
  const resend = (values: string[], baseSequence: number) =>
    produce(wire, 'orders', batchOf(values, { ...IDEMPOTENT, baseSequence }));
  expect(await resend(['deleted', 'kept'], 0)).toMatchObject({
    errorCode: 0,
    baseOffset: 0,
    logStartOffset: 1,
  });
  expect(await resend(['next'], 2)).toMatchObject({ errorCode: 0, baseOffset: 2 });
  expect(await produce(wire, 'table', batchOf([{ key: Buffer.from('d') }]))).toMatchObject({ baseOffset: 5 });
  await writer.write(wire, 1, 'last');
  await writer.end(wire, true);
  expect(await offsetOf(wire, 'pipeline')).toMatchObject({ errorCode: 0, committedOffset: 2 });
  for (const [partition, end] of [
    [1, 7],
    [2, 6],
  ] as const)
    expect(await fetchFrom(wire, 'orders', 0, { partition, isolationLevel: 1 })).toMatchObject({
      lastStableOffset: end,
      abortedTransactions: [{ firstOffset: 2 }],
    });
}
