import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { BatchService } from '../../../src/core/log/batches/batch-service.ts';
import { useServer } from '../../support/broker/server.ts';
import { autoCreate, batchOf, connected, fetchFrom, kafkaOf, wireOf } from './kafka-server.ts';

const server = useServer({
  connectors: ['kafka'],
  config: { connectors: { kafka: { groupInitialRebalanceDelayMs: 0 } } },
});

/** A raw producer whose transactional id is also the name of its topic. */
async function rawProducer(name: string, running = server()) {
  const wire = await wireOf(running);
  await autoCreate(wire, name);
  const init = (version = 4, more = {}) =>
    wire.call('InitProducerId', version, { transactionalId: name, transactionTimeoutMs: 60_000, ...more });
  const { producerId, producerEpoch } = await init();
  const producer = { transactionalId: name, producerId, producerEpoch };
  let baseSequence = 0;
  return {
    wire,
    init,
    producer,
    add: async (partitions = [0], version = 3) => {
      const response = await wire.call('AddPartitionsToTxn', version, {
        v3AndBelowTransactionalId: name,
        v3AndBelowProducerId: producerId,
        v3AndBelowProducerEpoch: producerEpoch,
        v3AndBelowTopics: [{ name, partitions }],
      });
      return response.resultsByTopicV3AndBelow[0]!.resultsByPartition.map((one) => one.partitionErrorCode);
    },
    send: async (transactionalId: string | null = name) => {
      const records = batchOf(['x'], { producerId, producerEpoch, baseSequence, isTransactional: true });
      const topicData = [{ name, partitionData: [{ index: 0, records }] }];
      const { responses } = await wire.call('Produce', 11, { transactionalId, acks: -1, topicData });
      const { errorCode } = responses[0]!.partitionResponses[0]!;
      if (errorCode === 0) baseSequence++;
      return errorCode;
    },
    commitOffset: async () => {
      const topics = [{ name, partitions: [{ partitionIndex: 0, committedOffset: 5 }] }];
      const response = await wire.call('TxnOffsetCommit', 3, { ...producer, groupId: name, topics });
      return response.topics[0]!.partitions[0]!.errorCode;
    },
    end: async (committed: boolean, version = 3, through = wire) =>
      (await through.call('EndTxn', version, { ...producer, committed })).errorCode,
  };
}

describe('with kafkajs', () => {
  it('consumes, transforms and produces each record once, although transactions abort', async () => {
    const kafka = kafkaOf(server());
    const admin = await connected(kafka.admin());
    await admin.createTopics({ topics: ['in', 'out'].map((topic) => ({ topic, numPartitions: 2 })) });
    const values = ['a', 'b', 'c', 'd'];
    await (
      await connected(kafka.producer())
    ).send({ topic: 'in', messages: values.map((value) => ({ value, partition: 0 })) });
    const producer = await connected(
      kafka.producer({ transactionalId: 'upper', maxInFlightRequests: 1, idempotent: true }),
    );
    const transformer = await connected(kafka.consumer({ groupId: 'upper', maxWaitTimeInMs: 50 }));
    await transformer.subscribe({ topic: 'in', fromBeginning: true });
    await transformer.run({
      autoCommit: false,
      async eachMessage({ topic, partition, message }) {
        for (const commits of [false, true]) {
          const transaction = await producer.transaction();
          const value = commits ? String(message.value).toUpperCase() : 'aborted';
          await transaction.send({
            topic: 'out',
            messages: [0, 1].map((to) => ({ value: value + String(to), partition: to })),
          });
          const offset = String(Number(message.offset) + (commits ? 1 : 100));
          await transaction.sendOffsets({
            consumerGroupId: 'upper',
            topics: [{ topic, partitions: [{ partition, offset }] }],
          });
          await (commits ? transaction.commit() : transaction.abort());
        }
      },
    });
    const seen: string[] = [];
    const reader = await connected(kafka.consumer({ groupId: 'reader', maxWaitTimeInMs: 50 }));
    await reader.subscribe({ topic: 'out', fromBeginning: true });
    await reader.run({ eachMessage: async ({ message }) => void seen.push(String(message.value)) });
    await vi.waitFor(async () => {
      expect(seen.toSorted()).toEqual(['A0', 'A1', 'B0', 'B1', 'C0', 'C1', 'D0', 'D1']);
      const [committed] = await admin.fetchOffsets({ groupId: 'upper', topics: ['in'] });
      expect(committed?.partitions).toContainEqual(expect.objectContaining({ partition: 0, offset: '4' }));
    }, 20_000);
  });
});

describe('the requests', () => {
  it('refuses a batch outside its transaction', async () => {
    const { wire, add, send, end } = await rawProducer('outside');
    expect(await send()).toBe(ErrorCode.TRANSACTION_ABORTABLE);
    expect(await add([0, 9])).toEqual([
      ErrorCode.OPERATION_NOT_ATTEMPTED,
      ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    ]);
    expect([await end(true), await add()]).toEqual([ErrorCode.INVALID_TXN_STATE, [0]]);
    expect(await send(null)).toBe(ErrorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED);
    expect(await send('other')).toBe(ErrorCode.INVALID_PRODUCER_ID_MAPPING);
    expect([await send(), await end(true), await send()]).toEqual([0, 0, ErrorCode.TRANSACTION_ABORTABLE]);
    expect(await fetchFrom(wire, 'outside', 0)).toMatchObject({ highWatermark: 2, lastStableOffset: 2 });
  });

  it('tells a fenced producer in the words of its version', async () => {
    const { wire, producer, init, add, send, end, commitOffset } = await rawProducer('fenced');
    await add();
    await send();
    expect(await init()).toMatchObject({ errorCode: 0, producerId: producer.producerId, producerEpoch: 2 });
    const addOffsets = async (version: number) =>
      (await wire.call('AddOffsetsToTxn', version, { ...producer, groupId: 'g' })).errorCode;
    const newer = [
      ...(await add([0], 2)),
      await addOffsets(2),
      await end(true, 2),
      (await init(4, producer)).errorCode,
    ];
    const older = [
      ...(await add([0], 1)),
      await addOffsets(1),
      await end(true, 1),
      (await init(3, producer)).errorCode,
    ];
    expect(new Set(newer)).toEqual(new Set([ErrorCode.PRODUCER_FENCED]));
    expect(new Set([...older, await send(), await commitOffset()])).toEqual(
      new Set([ErrorCode.INVALID_PRODUCER_EPOCH]),
    );
    expect((await fetchFrom(wire, 'fenced', 0, { isolationLevel: 1 })).abortedTransactions).toEqual([
      { producerId: producer.producerId, firstOffset: 0 },
    ]);
  });

  it('refuses invalid ids and time-outs', async () => {
    const { init } = await rawProducer('invalid');
    for (const more of [{ transactionalId: '' }, { transactionalId: 'x'.repeat(1_001) }, { producerId: 4 }])
      expect(await init(4, more)).toMatchObject({ errorCode: ErrorCode.INVALID_REQUEST, producerId: -1 });
    for (const transactionTimeoutMs of [0, 900_001])
      expect(await init(4, { transactionTimeoutMs })).toMatchObject({
        errorCode: ErrorCode.INVALID_TRANSACTION_TIMEOUT,
      });
  });

  it('calls an offset unstable until its transaction has ended', async () => {
    const { wire, producer, commitOffset, end } = await rawProducer('stable');
    const request = {
      groupId: 'stable',
      requireStable: true,
      topics: [{ name: 'stable', partitionIndexes: [0] }],
    };
    const fetchOffset = async () => (await wire.call('OffsetFetch', 7, request)).topics[0]!.partitions[0];
    await wire.call('AddOffsetsToTxn', 3, { ...producer, groupId: 'stable' });
    expect(await commitOffset()).toBe(0);
    expect(await fetchOffset()).toMatchObject({ errorCode: ErrorCode.UNSTABLE_OFFSET_COMMIT });
    await end(true);
    expect(await fetchOffset()).toMatchObject({ errorCode: 0, committedOffset: 5 });
  });

  it('lists and describes transactions and producers', async () => {
    const { wire, producer, add, send } = await rawProducer('shown');
    const { producerId } = producer;
    await add();
    await send();
    const list = (more: object) =>
      wire.call('ListTransactions', 1, { producerIdFilters: [producerId], ...more });
    expect(await list({ stateFilters: ['Ongoing', 'Odd'] })).toMatchObject({
      unknownStateFilters: ['Odd'],
      transactionStates: [{ transactionalId: 'shown', producerId, transactionState: 'Ongoing' }],
    });
    for (const more of [{ stateFilters: ['Empty'] }, { durationFilter: 3_600_000 }])
      expect((await list(more)).transactionStates).toEqual([]);
    expect(
      (await wire.call('DescribeTransactions', 0, { transactionalIds: ['shown', 'none'] })).transactionStates,
    ).toMatchObject([
      { ...producer, transactionTimeoutMs: 60_000, topics: [{ topic: 'shown', partitions: [0] }] },
      { errorCode: ErrorCode.TRANSACTIONAL_ID_NOT_FOUND },
    ]);
    const { topics } = await wire.call('DescribeProducers', 0, {
      topics: [{ name: 'shown', partitionIndexes: [0, 1] }],
    });
    expect(topics[0]!.partitions).toMatchObject([
      { activeProducers: [{ producerId, lastSequence: 0, currentTxnStartOffset: 0 }] },
      { errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION },
    ]);
  });
});

describe('with the test API', () => {
  const topics = [{ name: 'open' }, { name: 'idle' }];
  const tested = useServer({
    connectors: ['kafka'],
    alone: true,
    config: { testApi: { enable: true }, connectors: { kafka: { topics } } },
  });

  it('fences nobody when the clock jumps, and only open transactions at a reset', async () => {
    const [open, idle] = [await rawProducer('open', tested()), await rawProducer('idle', tested())];
    await open.add();
    await tested().testApi!.advance({ advanceMs: 30 * 24 * 3_600_000 });
    expect(await open.send()).toBe(0);
    await tested().testApi!.reset({});
    expect(await open.end(true)).toBe(ErrorCode.PRODUCER_FENCED);
    expect(await fetchFrom(open.wire, 'open', 1)).toMatchObject({ lastStableOffset: 2, highWatermark: 2 });
    expect([await idle.add(), await idle.send(), await idle.end(true)]).toEqual([[0], 0, 0]);
  });

  it('aborts a batch that is stored after its transaction has committed', async () => {
    const { wire, add, send, end } = await rawProducer('late', tested());
    await add();
    const [arrived, released] = [Promise.withResolvers<undefined>(), Promise.withResolvers<undefined>()];
    const spy = vi.spyOn(BatchService.prototype, 'append').mockImplementationOnce(async function (
      this: BatchService,
      batch,
    ) {
      arrived.resolve(undefined);
      await released.promise;
      return this.append(batch);
    });
    onTestFinished(() => spy.mockRestore());
    const sending = send();
    await arrived.promise;
    expect(await end(true, 3, await wireOf(tested()))).toBe(0);
    released.resolve(undefined);
    expect(await sending).toBe(ErrorCode.INVALID_TXN_STATE);
    expect(await fetchFrom(wire, 'late', 0, { isolationLevel: 1 })).toMatchObject({
      lastStableOffset: 3,
      abortedTransactions: [{ firstOffset: 1 }],
    });
  });
});
