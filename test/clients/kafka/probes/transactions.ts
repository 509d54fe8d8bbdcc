import type { Dialogue, Probe } from '../probe.ts';
import {
  askOffsets,
  batchAt,
  committing,
  fetching,
  joinAlone,
  listing,
  producing,
  type Fields,
} from './requests.ts';

interface Producer {
  readonly transactionalId: string;
  readonly producerId: number;
  readonly producerEpoch: number;
}

const transactionTimeoutMs = 300_000;
const MARKER_BYTES = 78;

async function init(
  d: Dialogue,
  label: string,
  fields: Fields<'InitProducerId'> = {},
  version = 4,
): Promise<Producer> {
  const request = { transactionalId: d.name, transactionTimeoutMs, ...fields };
  const { producerId, producerEpoch } = (await d.ask(label, 'InitProducerId', version, request))!;
  return { transactionalId: d.name, producerId, producerEpoch };
}

function addPartitions(
  d: Dialogue,
  label: string,
  producer: Producer,
  { partitions = [0], version = 3 } = {},
) {
  return d.ask(label, 'AddPartitionsToTxn', version, {
    v3AndBelowTransactionalId: producer.transactionalId,
    v3AndBelowProducerId: producer.producerId,
    v3AndBelowProducerEpoch: producer.producerEpoch,
    v3AndBelowTopics: [{ name: d.name, partitions }],
  });
}

function send(
  d: Dialogue,
  label: string,
  producer: Producer,
  { baseSequence = 0, isTransactional = true } = {},
) {
  const batch = batchAt([1000], { ...producer, baseSequence, isTransactional });
  return d.ask(label, 'Produce', 11, {
    ...producing(d.name, batch),
    transactionalId: isTransactional ? producer.transactionalId : null,
  });
}

const end = (d: Dialogue, label: string, producer: Producer, committed: boolean) =>
  d.ask(label, 'EndTxn', 3, { ...producer, committed });
const describe = (d: Dialogue, label: string) =>
  d.ask(label, 'DescribeTransactions', 0, { transactionalIds: [d.name] });
const addOffsets = (d: Dialogue, label: string, producer: Producer) =>
  d.ask(label, 'AddOffsetsToTxn', 3, { ...producer, groupId: d.name });
const commitOffsets = (d: Dialogue, label: string, fields: Fields<'TxnOffsetCommit'>) =>
  d.ask(label, 'TxnOffsetCommit', 3, { ...committing(d.name), ...fields });

async function read(d: Dialogue, label: string): Promise<void> {
  await d.ask(label, 'Fetch', 12, { ...fetching(d.name, 0), isolationLevel: 1 });
  await d.ask(label, 'ListOffsets', 8, { ...listing(d.name, -1), isolationLevel: 1 });
}

/** Every request of a producer that should be refused. */
async function askAs(d: Dialogue, label: string, producer: Producer): Promise<void> {
  await addPartitions(d, label, producer);
  await addPartitions(d, `${label}, version 1`, producer, { version: 1 });
  await addOffsets(d, label, producer);
  await commitOffsets(d, label, producer);
  await send(d, label, producer);
  await end(d, label, producer, true);
  await d.ask(`${label}, version 1`, 'EndTxn', 1, producer);
}

export const TRANSACTION_PROBES: Record<string, Probe> = {
  async 'producer-ids'(d) {
    await d.createTopic();
    await describe(d, 'unknown');
    await askAs(d, 'unknown transactional id', {
      transactionalId: d.name,
      producerId: 2 ** 40,
      producerEpoch: 0,
    });
    await askAs(d, 'empty transactional id', { transactionalId: '', producerId: 2 ** 40, producerEpoch: 0 });
    await init(d, 'empty id', { transactionalId: '' });
    await init(d, 'no time-out', { transactionTimeoutMs: 0 });
    await init(d, 'long time-out', { transactionTimeoutMs: 900_001 });
    await init(d, 'id without an epoch', { producerId: 5 });
    await init(d, 'unknown id with an epoch', {
      transactionalId: 'forgotten',
      producerId: 5,
      producerEpoch: 3,
    });
    const first = await init(d, 'first');
    await describe(d, 'new');
    const second = await init(d, 'second');
    await init(d, 'fenced', first);
    await init(d, 'fenced, version 3', first, 3);
    const third = await init(d, 'own epoch', second);
    await init(d, 'own epoch repeated', second);
    await init(d, 'other producer', { ...third, producerId: 2 ** 40 });
    await askAs(d, 'old epoch', first);
    await askAs(d, 'later epoch', { ...third, producerEpoch: 9 });
    await askAs(d, 'other producer', { ...third, producerId: 2 ** 40 });
  },

  async transaction(d) {
    await d.createTopic();
    const producer = await init(d, 'first');
    await end(d, 'commit nothing', producer, true);
    await end(d, 'abort nothing', producer, false);
    await send(d, 'partition not added', producer);
    await d.ask('partition not added, version 9', 'Produce', 9, {
      ...producing(d.name, batchAt([1000], { ...producer, baseSequence: 0, isTransactional: true })),
      transactionalId: d.name,
    });
    await addPartitions(d, 'one missing partition', producer, { partitions: [1, 0] });
    await addPartitions(d, 'valid', producer);
    await send(d, 'valid', producer);
    await send(d, 'repeated', producer);
    await send(d, 'outside the transaction', producer, { baseSequence: 1, isTransactional: false });
    await d.ask(
      'no transactional id',
      'Produce',
      11,
      producing(d.name, batchAt([1000], { ...producer, baseSequence: 1, isTransactional: true })),
    );
    await describe(d, 'open');
    await read(d, 'open');
    await d.ask('open', 'DescribeProducers', 0, { topics: [{ name: d.name, partitionIndexes: [0] }] });
    await d.ask('by time while open', 'ListOffsets', 8, { ...listing(d.name, 0), isolationLevel: 1 });
    await d.ask('filtered', 'ListTransactions', 1, {
      producerIdFilters: [producer.producerId],
      stateFilters: ['Ongoing', 'Odd'],
    });
    await end(d, 'commit', producer, true);
    await end(d, 'commit again', producer, true);
    await end(d, 'abort after the commit', producer, false);
    await describe(d, 'committed');
    await read(d, 'committed');
    await send(d, 'after the commit', producer, { baseSequence: 1 });
    await addPartitions(d, 'second transaction', producer);
    await send(d, 'second transaction', producer, { baseSequence: 1 });
    await end(d, 'abort', producer, false);
    await end(d, 'abort again', producer, false);
    await end(d, 'commit after the abort', producer, true);
    await read(d, 'aborted');
    await d.ask('aborted, uncommitted reader', 'Fetch', 12, fetching(d.name, 0));
  },

  async fencing(d) {
    await d.createTopic();
    const old = await init(d, 'first');
    await addPartitions(d, 'first', old);
    await send(d, 'first', old);
    const current = await init(d, 'during a transaction');
    await describe(d, 'fenced');
    await read(d, 'fenced');
    await askAs(d, 'fenced', old);
    await addPartitions(d, 'second', current);
    await send(d, 'old sequence', current, { baseSequence: 1 });
    await send(d, 'second', current);
    await init(d, 'own epoch during a transaction', current);
    await read(d, 'restarted');
    await describe(d, 'restarted');
  },

  async markers(d) {
    await d.createTopic();
    const producer = await init(d, 'first');
    for (let i = 0; i < 4; i++) {
      await addPartitions(d, `transaction ${i}`, producer);
      if (i === 0) await send(d, 'the only record', producer);
      await end(d, `transaction ${i}`, producer, true);
    }
    const { topics } = await d.call('ListOffsets', 8, listing(d.name, 1001));
    d.note('the first offset after the time of the record', topics[0]?.partitions[0]?.offset);
    await d.ask('room for one marker', 'Fetch', 12, fetching(d.name, 1, { partitionMaxBytes: MARKER_BYTES }));
    await d.ask('no room', 'Fetch', 12, fetching(d.name, 1, { partitionMaxBytes: MARKER_BYTES - 1 }));
  },

  async 'transactional-offsets'(d) {
    await d.createTopic();
    const producer = await init(d, 'first');
    await commitOffsets(d, 'group not added', producer);
    await addOffsets(d, 'valid', producer);
    await commitOffsets(d, 'generation of a missing group', {
      ...producer,
      memberId: 'm',
      generationIdOrMemberEpoch: 1,
    });
    await commitOffsets(d, 'missing topic', { ...producer, ...committing('missing'), groupId: d.name });
    await commitOffsets(d, 'long metadata', {
      ...producer,
      ...committing(d.name, 1, { committedMetadata: 'x'.repeat(4097) }),
    });
    await commitOffsets(d, 'valid', producer);
    await askOffsets(d, 'pending');
    await askOffsets(d, 'pending, stable', {}, true);
    await askOffsets(d, 'pending, stable, all topics', { topics: null }, true);
    await end(d, 'commit', producer, true);
    await end(d, 'commit again', producer, true);
    await askOffsets(d, 'committed', {}, true);

    const { memberId, generationId } = await joinAlone(d);
    const member = {
      ...producer,
      ...committing(d.name, 2),
      memberId,
      generationIdOrMemberEpoch: generationId,
    };
    await addOffsets(d, 'second transaction', producer);
    await commitOffsets(d, 'unknown member', { ...member, memberId: 'm' });
    await commitOffsets(d, 'other generation', { ...member, generationIdOrMemberEpoch: 9 });
    await commitOffsets(d, 'unknown instance', { ...member, groupInstanceId: 'instance' });
    await commitOffsets(d, 'no member', producer);
    await commitOffsets(d, 'member', member);
    await end(d, 'abort', producer, false);
    await end(d, 'abort again', producer, false);
    await askOffsets(d, 'aborted', {}, true);

    await addOffsets(d, 'third transaction', producer);
    await commitOffsets(d, 'before a plain commit', member);
    await d.call('OffsetCommit', 9, { ...member, ...committing(d.name, 3) });
    await end(d, 'commit after a plain commit', producer, true);
    await end(d, 'third commit again', producer, true);
    await askOffsets(d, 'the later commit wins', {}, true);
  },
};
