import { describe, expect, it } from 'vitest';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { batchOf, connected, fetchFrom, produce } from './kafka-server.ts';
import { ORDERS, PATIENT, startKafkaKit } from './kit-rig.ts';

const DAY = 24 * 3_600_000;

describe('the clock', () => {
  it('moves retention, and evicts no member', async () => {
    const mq = await startKafkaKit();
    const [send, billing] = [await mq.producer(), await mq.consumer('billing')];
    await send('old');
    await mq.waitUntilIdle(PATIENT);
    await mq.advance({ advanceMs: 8 * DAY });
    expect(await fetchFrom(await mq.wire(), 'orders', 1)).toMatchObject({ logStartOffset: 1 });
    await send('new');
    await mq.waitUntilIdle(PATIENT);
    expect(billing).toMatchObject({ values: ['old', 'new'], joins: 1 });
  });
});

describe('waitUntilIdle', () => {
  it('counts a group that has lost its members, until it has caught up, is deleted or is reset', async () => {
    const mq = await startKafkaKit();
    const send = await mq.producer();
    const admin = await connected(mq.client.admin());
    for (const end of [
      () => mq.reset({}),
      () => admin.deleteGroups(['billing']),
      () => mq.consumer('billing'),
    ]) {
      await (await mq.consumer('billing')).consumer.disconnect();
      await send('unread');
      await expect(mq.waitUntilIdle({ timeoutMs: 1 })).rejects.toThrow('stopped or is restarting');
      await end();
      await send('later');
      await mq.waitUntilIdle(PATIENT);
    }
  });
});

describe('a reset of a topic that is not declared', () => {
  it('keeps it for a running group, lets the next test create it, and removes it once the group has gone', async () => {
    const mq = await startKafkaKit({ topics: [] });
    const send = await mq.producer({ idempotent: true });
    const admin = await connected(mq.client.admin());
    const create = () => admin.createTopics({ topics: [{ topic: 'orders' }], waitForLeaders: false });
    const billing = await mq.consumer('billing', { fromBeginning: false });
    for (const value of ['first', 'second', 'third']) {
      if (value === 'third') expect([await create(), await create()]).toEqual([true, false]);
      await send(value);
      await mq.waitUntilIdle(PATIENT);
      await mq.reset({});
    }
    expect(billing).toMatchObject({ values: ['first', 'second', 'third'], joins: 1 });
    await billing.consumer.disconnect();
    await mq.reset({});
    expect(await admin.listTopics()).toEqual([]);
  });

  it('keeps it for a consumer without a group', async () => {
    const mq = await startKafkaKit({ topics: [] });
    const send = await mq.producer();
    const wire = await mq.wire();
    await send('first');
    await fetchFrom(wire, 'orders', 0);
    await mq.reset({});
    await send('second');
    expect(await fetchFrom(wire, 'orders', 1)).toMatchObject({ values: ['1:second'] });
  });
});

describe.each([true, false])('a reset with keepResources: %s', (keepResources) => {
  it('lets running clients carry on without skipping a record, even across a rebalance', async () => {
    const mq = await startKafkaKit();
    const send = await mq.producer({ idempotent: true });
    const billing = await mq.consumer('billing', { fromBeginning: false });
    await send('read');
    await mq.waitUntilIdle(PATIENT);
    billing.consumer.pause([{ topic: 'orders' }]);
    await send('unread');
    await mq.reset({ keepResources });
    await mq.expectNoMessage({ timeoutMs: 1 });

    await send('next');
    const { joins } = billing;
    await mq.addFault({ channel: ORDERS, kind: 'rebalance', count: 1 });
    await expect.poll(() => billing.joins).toBeGreaterThan(joins);
    billing.consumer.resume([{ topic: 'orders' }]);
    const fresh = await mq.consumer('fresh');
    await mq.waitUntilIdle(PATIENT);
    expect([billing.values.filter((value) => value !== 'unread'), fresh.values]).toEqual([
      ['read', 'next'],
      ['next'],
    ]);
    expect(await fetchFrom(await mq.wire(), 'orders', 1)).toMatchObject({ errorCode: 0, values: ['2:next'] });
  });

  it('ends an open transaction, and lets a producer use a topic that it has created', async () => {
    const mq = await startKafkaKit({ topics: [] });
    const send = await mq.producer({ idempotent: true });
    await send('before');
    const producer = await connected(mq.client.producer({ transactionalId: 'tx', maxInFlightRequests: 1 }));
    await (await producer.transaction()).send({ topic: 'orders', messages: [{ value: 'open' }] });
    await mq.reset({ keepResources });
    await send('after');
    const billing = await mq.consumer('billing');
    await mq.waitForMessage({ event: 'acked', text: 'after', ...PATIENT });
    expect(billing.values).toEqual(['after']);
  });
});

describe('a fault on a topic', () => {
  it.each(['error', 'disconnect'])(
    '%s keeps the batches behind a refused one from overtaking it',
    async (kind) => {
      const mq = await startKafkaKit();
      const wire = await mq.wire();
      await fetchFrom(wire, 'orders', 0);
      await mq.addFault({ channel: ORDERS, kind, operation: 'send', count: 1 });
      wire.socket.cork();
      const sent = ['first', 'second'].map((value) => produce(wire, 'orders', batchOf([value]), 1));
      wire.socket.uncork();
      const refusal = { value: { errorCode: ErrorCode.KAFKA_STORAGE_ERROR } };
      expect(await Promise.allSettled(sent)).toMatchObject([
        kind === 'error' ? refusal : { status: 'rejected' },
        { status: 'rejected' },
      ]);
      expect(await fetchFrom(await mq.wire(), 'orders', 0, { partition: 1 })).toMatchObject({
        highWatermark: 0,
      });
    },
  );

  it.each([
    [true, ['0:once']],
    [false, ['0:once', '1:once']],
  ])('lose-response makes a producer with idempotence %s store %j', async (idempotent, values) => {
    const mq = await startKafkaKit();
    const [wire, again] = [await mq.wire(), await mq.wire()];
    const batch = () =>
      batchOf(['once'], idempotent ? { producerId: 7, producerEpoch: 0, baseSequence: 0 } : {});
    await mq.addFault({ channel: ORDERS, kind: 'lose-response', operation: 'send', count: 1 });
    await expect(produce(wire, 'orders', batch())).rejects.toThrow();
    await produce(again, 'orders', batch());
    expect((await mq.steps('orders-0@0')).slice(0, 3)).toEqual(['published', 'enqueued', 'fault']);
    expect(await fetchFrom(again, 'orders', 0)).toMatchObject({ values });
  });

  it.each(
    ['send', 'receive', 'ack'].flatMap((operation) =>
      ['error', 'disconnect', 'lose-response'].map((kind) => [kind, operation]),
    ),
  )('%s for %s applies, and kafkajs recovers', async (kind, operation) => {
    const mq = await startKafkaKit();
    await mq.addFault({ channel: ORDERS, kind, operation, count: 1 });
    const [send, billing] = [await mq.producer(), await mq.consumer('billing')];
    await send({ value: 'hello', partition: 1 });
    await mq.waitForMessage({ channel: ORDERS, event: 'fault', ...PATIENT });
    // kafkajs repeats a failed commit only with its next batch.
    await send({ value: 'next', partition: 1 });
    await mq.waitUntilIdle(PATIENT);
    expect(billing.values).toContain('hello');
    expect(mq.listFaults()).toMatchObject([{ applied: 1 }]);
  });

  it('disconnect ends a Fetch that is waiting, and a record says that an error keeps its group from fetching', async () => {
    const mq = await startKafkaKit();
    const wire = await mq.wire();
    await fetchFrom(wire, 'orders', 0);
    const waiting = expect(
      fetchFrom(wire, 'orders', 0, { maxWaitMs: 300_000, partition: 1 }),
    ).rejects.toThrow();
    await fetchFrom(await mq.wire(), 'orders', 0);
    await mq.addFault({ channel: 'kafka.*', kind: 'disconnect', count: 1 });
    await waiting;

    await mq.consumer('billing', { autoCommit: false });
    await (
      await mq.producer()
    )('held');
    await mq.addFault({ channel: ORDERS, kind: 'error', operation: 'receive' });
    await expect
      .poll(() => mq.reasons('orders-0@0'))
      .toEqual([expect.stringMatching(/^fault: group billing cannot fetch it/)]);
  });

  it('error refuses the records of a Fetch that was waiting when the fault was added', async () => {
    const mq = await startKafkaKit();
    const [wire, send] = [await mq.wire(), await mq.producer()];
    await fetchFrom(wire, 'orders', 0);
    const waiting = fetchFrom(wire, 'orders', 0, { maxWaitMs: 300_000 });
    await fetchFrom(await mq.wire(), 'orders', 0);
    await mq.addFault({ channel: ORDERS, kind: 'error', operation: 'receive', count: 1 });
    await send('held');
    expect(await waiting).toMatchObject({ errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER, values: [] });
    expect(await mq.steps('orders-0@0')).not.toContain('delivered');
    expect((await fetchFrom(wire, 'orders', 0)).values).toEqual(['0:held']);
  });

  it('duplicate stores a record again, with its key and headers, in the trace of the original', async () => {
    const mq = await startKafkaKit();
    await mq.addFault({ channel: ORDERS, kind: 'duplicate', count: 1 });
    const send = await mq.producer({ idempotent: true });
    await send({ key: 'k', value: 'twice', headers: { h: 'v' } }, 'once');
    await send('later');
    expect((await fetchFrom(await mq.wire(), 'orders', 0)).values).toEqual([
      '0:twice',
      '1:once',
      '2:twice',
      '3:later',
    ]);
    await mq.waitForMessage({ attributes: { key: 'k', h: 'v' }, count: 2 });
    expect((await mq.trace('orders-0@0')).events).toContainEqual(
      expect.objectContaining({ event: 'fault', messageId: 'orders-0@2' }),
    );
  });

  it('rebalance makes a running group join again at once, and otherwise after a delivery, so that uncommitted records come again', async () => {
    const mq = await startKafkaKit();
    const billing = await mq.consumer('billing', { autoCommit: false });
    expect(await mq.addFault({ channel: ORDERS, kind: 'rebalance', count: 2 })).toMatchObject({ applied: 1 });
    await expect.poll(() => billing.joins).toBe(2);
    await (
      await mq.producer()
    )('again');
    await expect.poll(() => billing).toMatchObject({ joins: 3, values: ['again', 'again'] });
  });

  it.each([
    [{ channel: ORDERS, kind: 'reorder' }, /takes only duplicate, rebalance, error/],
    [{ channel: 'kafka.not-yet', kind: 'delay', delayMs: 5 }, /takes only/],
    [{ channel: 'kafka.orders~1', kind: 'error' }, /covers all partitions, so give kafka.orders/],
    [{ channel: 'jobs', kind: 'rebalance' }, /no consumer groups/],
  ])('%j is refused', async (fault, reason) => {
    await expect((await startKafkaKit()).addFault(fault)).rejects.toThrow(reason);
  });

  it('can be added before any client has connected', async () => {
    const mq = await startKafkaKit();
    for (const channel of [ORDERS, '*'])
      expect(await mq.addFault({ channel, kind: 'rebalance' })).toMatchObject({ applied: 0 });
  });
});
