import { buildBatch } from '../../../../src/connectors/kafka/wire/batch/build.ts';
import { AT, updateCrc } from '../../../../src/connectors/kafka/wire/batch/header.ts';
import { MISSING_TOPIC_ID, type Probe } from '../probe.ts';
import { batchAt, fetching, listing, producing } from './requests.ts';

function damaged(change: (batch: Buffer) => unknown): Buffer {
  const batch = batchAt([1000, 2000]);
  change(batch);
  updateCrc(batch);
  return batch;
}

export const RECORD_PROBES: Record<string, Probe> = {
  async produce(d) {
    await d.createTopic(1, { 'max.message.bytes': '500' });
    const good = batchAt([1000]);
    const batches = {
      valid: good,
      null: null,
      'no bytes': Buffer.alloc(0),
      'cut short': good.subarray(0, -1),
      'wrong checksum': Buffer.concat([good.subarray(0, -1), Buffer.from([1])]),
      'two batches': Buffer.concat([good, good]),
      'no records': batchAt([]),
      'too large': buildBatch([{ value: Buffer.alloc(500) }]),
      'control batch': damaged((batch) => batch.writeInt16BE(0x20, AT.attributes)),
      'not gzip': damaged((batch) => batch.writeInt16BE(1, AT.attributes)),
      'wrong record count': damaged((batch) => batch.writeInt32BE(3, AT.recordCount)),
      'base offset 5': damaged((batch) => batch.writeInt32BE(5, 4)),
      'far future': batchAt([2 ** 45]),
      'producer without a sequence': batchAt([1000], { producerId: 7, producerEpoch: 0, baseSequence: -1 }),
    };
    for (const [label, batch] of Object.entries(batches))
      await d.ask(label, 'Produce', 11, producing(d.name, batch));
    await d.ask('acks 2', 'Produce', 11, { ...producing(d.name, good), acks: 2 });
    await d.ask('missing topic', 'Produce', 11, producing('missing', good));
    await d.ask('invalid topic', 'Produce', 11, producing('a b', good));
    await d.ask('missing partition', 'Produce', 11, producing(d.name, good, 1));
    await d.ask('negative partition', 'Produce', 11, producing(d.name, good, -1));
    await d.createTopic(1, { 'cleanup.policy': 'compact' }, 'compacted');
    await d.ask('no key on a compacted topic', 'Produce', 11, producing('compacted', good));
  },

  async idempotence(d) {
    await d.createTopic(2);
    const { producerId } = await d.call('InitProducerId', 4, { transactionalId: null });
    const send = (label: string, producerEpoch: number, baseSequence: number, partition = 0) =>
      d.ask(
        label,
        'Produce',
        11,
        producing(d.name, batchAt([1000], { producerId, producerEpoch, baseSequence }), partition),
      );
    await send('first', 0, 0);
    await send('repeated', 0, 0);
    await send('gap', 0, 2);
    for (let sequence = 1; sequence <= 6; sequence++) await send(`sequence ${sequence}`, 0, sequence);
    await send('fifth last repeated', 0, 2);
    await send('sixth last repeated', 0, 1);
    await send('new epoch with an old sequence', 1, 7);
    await send('new epoch', 1, 0);
    await send('old epoch', 0, 7);
    await send('unknown producer in mid-sequence', 1, 9, 1);
    await d.ask('one producer', 'DescribeProducers', 0, {
      topics: [{ name: d.name, partitionIndexes: [0, 2] }],
    });
    await d.ask('missing topic', 'DescribeProducers', 0, {
      topics: [{ name: 'missing', partitionIndexes: [0] }],
    });
    await d.ask('again', 'InitProducerId', 4, { transactionalId: null, producerId, producerEpoch: 1 });
  },

  async fetch(d) {
    const topicId = await d.createTopic();
    await d.ask('empty', 'Fetch', 12, fetching(d.name, 0));
    for (const times of [[1000, 2000], [3000]])
      await d.call('Produce', 11, producing(d.name, batchAt(times)));
    for (const offset of [-1, 0, 1, 2, 3, 4])
      await d.ask(`offset ${offset}`, 'Fetch', 12, fetching(d.name, offset));
    await d.ask('version 4', 'Fetch', 4, fetching(d.name, 0));
    await d.ask('one byte', 'Fetch', 12, fetching(d.name, 0, { partitionMaxBytes: 1 }));
    await d.ask('missing topic', 'Fetch', 12, fetching('missing', 0));
    await d.ask('missing partition', 'Fetch', 12, fetching(d.name, 0, { partition: 1 }));
    await d.ask('later leader epoch', 'Fetch', 12, fetching(d.name, 0, { currentLeaderEpoch: 1 }));
    await d.ask('no topics', 'Fetch', 12, {});
    await d.ask('unknown session', 'Fetch', 12, { ...fetching(d.name, 0), sessionId: 5, sessionEpoch: 1 });
    const partitions = [{ partitionMaxBytes: 10_000 }];
    await d.ask('by id', 'Fetch', 16, { topics: [{ topicId, partitions }] });
    await d.ask('missing id', 'Fetch', 16, { topics: [{ topicId: MISSING_TOPIC_ID, partitions }] });
  },

  async offsets(d) {
    await d.createTopic();
    for (const time of [-3, -2, -1, 0])
      await d.ask(`empty at ${time}`, 'ListOffsets', 8, listing(d.name, time));
    for (const times of [[1000, 5000, 2000], [3000]])
      await d.call('Produce', 11, producing(d.name, batchAt(times)));
    for (const time of [-9, -4, -3, -2, -1, 0, 2000, 5001])
      await d.ask(`at ${time}`, 'ListOffsets', 8, listing(d.name, time));
    await d.ask('highest timestamp in version 6', 'ListOffsets', 6, listing(d.name, -3));
    await d.ask('missing topic', 'ListOffsets', 8, listing('missing', -1));
    await d.ask('later leader epoch', 'ListOffsets', 8, listing(d.name, -1, { currentLeaderEpoch: 1 }));
    await d.ask('partition twice', 'ListOffsets', 8, {
      replicaId: -1,
      topics: [{ name: d.name, partitions: [{}, {}] }],
    });
    for (const [partition, leaderEpoch] of [
      [0, -1],
      [0, 0],
      [0, 1],
      [1, 0],
    ]) {
      const topics = [{ topic: d.name, partitions: [{ partition, leaderEpoch }] }];
      await d.ask(`partition ${partition}, epoch ${leaderEpoch}`, 'OffsetForLeaderEpoch', 4, { topics });
    }
    const deleting = (name: string, offset: number) => ({
      timeoutMs: 30_000,
      topics: [{ name, partitions: [{ offset }] }],
    });
    for (const offset of [-2, 5, 2, 1])
      await d.ask(`before ${offset}`, 'DeleteRecords', 2, deleting(d.name, offset));
    await d.ask('deleted offset', 'Fetch', 12, fetching(d.name, 1));
    await d.ask('partly deleted batch', 'Fetch', 12, fetching(d.name, 2));
    for (const time of [-2, 0])
      await d.ask(`at ${time} after a deletion`, 'ListOffsets', 8, listing(d.name, time));
    await d.ask('all', 'DeleteRecords', 2, deleting(d.name, -1));
    await d.ask('missing topic', 'DeleteRecords', 2, deleting('missing', 0));
    await d.createTopic(1, { 'cleanup.policy': 'compact' }, 'undeletable');
    await d.ask('compacted topic', 'DeleteRecords', 2, deleting('undeletable', 0));
  },
};
