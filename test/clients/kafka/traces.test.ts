import { describe, expect, it } from 'vitest';
import { autoCreate, batchOf, connected, fetchFrom, produce } from './kafka-server.ts';
import { ORDERS, PATIENT, startKafkaKit } from './kit-rig.ts';

const FIRST = 'orders-0@0';

describe("a record's trace", () => {
  it('leads from its producer to each group that commits it, and waits match its key, headers and body', async () => {
    const mq = await startKafkaKit();
    const send = await mq.producer();
    // Both groups have one client id, and are told apart by when they began to fetch.
    await mq.consumer('billing');
    await mq.consumer('audit');
    await send('other', { key: 'A-101', value: '{"total":12}', headers: { source: 'web' }, partition: 1 });
    const conditions = {
      channel: ORDERS,
      body: { total: 12 },
      attributes: { key: 'A-101', source: 'web', partition: 1, offset: 0 },
    };
    expect(await mq.waitForMessage({ ...conditions, event: 'acked', count: 2, ...PATIENT })).toMatchObject({
      messageId: 'orders-1@0',
      attributes: { kafka_key: 'A-101', source: 'web' },
    });
    await mq.expectNoMessage({ ...conditions, count: 2, timeoutMs: 1 });
    await mq.expectNoMessage({ channel: ORDERS, attributes: { key: 'A-102' }, event: 'acked', timeoutMs: 1 });

    const { events, waiting } = await mq.trace('a-101');
    expect(events.slice(0, 2)).toMatchObject([
      { event: 'published', resource: ORDERS, client: 'shop' },
      { event: 'enqueued' },
    ]);
    for (const consumer of ['group billing', 'group audit'])
      expect(events.filter((event) => event.consumer === consumer)).toMatchObject([
        { event: 'delivered', connection: { id: expect.stringMatching(/^kafka-/), name: 'shop' } },
        { event: 'acked', reason: 'the group committed offset 1' },
      ]);
    expect(waiting).toBeUndefined();
  });

  it('begins before its delivery to a waiting Fetch, which leaves out the records before its offset', async () => {
    const mq = await startKafkaKit();
    const [reader, writer] = [await mq.wire('reader'), await mq.wire()];
    const waiting = fetchFrom(reader, 'orders', 0, { maxWaitMs: 60_000 });
    await autoCreate(writer, 'orders');
    await produce(writer, 'orders', batchOf(['a', 'b']));
    await waiting;
    await fetchFrom(reader, 'orders', 1);
    expect(await mq.steps(FIRST)).toEqual(['published', 'enqueued', 'delivered']);
    expect((await mq.trace('orders-0@1')).events.slice(2)).toMatchObject([
      { consumer: 'reader' },
      { consumer: 'reader' },
    ]);
  });

  it('keeps the id of a message that another protocol has appended', async () => {
    const mq = await startKafkaKit();
    const body = JSON.stringify({ messages: [{ body: 'foreign', tags: { kafka_key: 'k' } }] });
    const headers = { 'content-type': 'application/json' };
    await fetch(`${mq.env['POLYMQ_API']}/api/v1/logs/${ORDERS}/events`, { method: 'POST', headers, body });
    const { messageId } = await mq.waitForMessage({ channel: ORDERS, attributes: { key: 'k' } });
    expect(await mq.reasons(messageId)).toEqual([expect.stringMatching(/^no-consumer/)]);
    await mq.consumer('billing');
    await mq.waitForMessage({ messageId, event: 'acked', attributes: { key: 'k' }, ...PATIENT });
    expect(await mq.steps(messageId)).toEqual(['published', 'enqueued', 'delivered', 'acked']);
  });

  it('shows that a repeated batch was dropped, which does not count as a second arrival', async () => {
    const mq = await startKafkaKit();
    const wire = await mq.wire();
    for (let i = 0; i < 2; i++)
      await produce(wire, 'orders', batchOf(['once'], { producerId: 7, producerEpoch: 0, baseSequence: 0 }));
    await fetchFrom(wire, 'orders', 0);
    expect((await mq.steps(FIRST)).sort()).toEqual([
      'delivered',
      'dropped',
      'enqueued',
      'published',
      'published',
    ]);
    await mq.expectNoMessage({ channel: ORDERS, count: 2, timeoutMs: 1 });
  });

  it('is bounded for a large batch, and a check that depends on the rest cannot pass', async () => {
    const mq = await startKafkaKit();
    await produce(await mq.wire(), 'orders', batchOf([...Array<string>(10_000).fill('x'), 'last']));
    expect(await mq.steps('orders-0@9999')).toEqual(['published', 'enqueued']);
    await expect(mq.expectNoMessage({ channel: ORDERS, text: 'last', timeoutMs: 1 })).rejects.toThrow(
      'Cannot know',
    );
  });

  it('follows its transaction, and has no delivery to a read_committed consumer if that aborts', async () => {
    const mq = await startKafkaKit();
    const billing = await mq.consumer('billing');
    const producer = await connected(mq.client.producer({ transactionalId: 'tx', maxInFlightRequests: 1 }));
    const begin = async (value: string) => {
      const transaction = await producer.transaction();
      await transaction.send({ topic: 'orders', messages: [{ value, partition: 0 }] });
      return transaction;
    };
    const aborted = await begin('never');
    expect(await mq.reasons(FIRST)).toEqual([
      expect.stringMatching(/^open-transaction: .* 'tx' .* offset 0 /),
    ]);
    await aborted.abort();
    await (await begin('kept')).commit();
    await (await begin('never')).abort();
    await mq.waitUntilIdle(PATIENT);
    expect(billing.values).toEqual(['kept']);
    expect(await mq.trace(FIRST)).toEqual({
      events: [
        expect.objectContaining({ event: 'published' }),
        expect.objectContaining({ event: 'dropped', reason: 'its transaction was aborted' }),
      ],
    });
    expect(await mq.steps('orders-0@2')).toEqual(['published', 'enqueued', 'delivered', 'acked']);
    await mq.expectNoMessage({ channel: ORDERS, text: 'never', timeoutMs: 1 });
  });
});

describe('a refused record', () => {
  it('leaves an event with its content and the reason, and a missing topic one with the nearest name', async () => {
    const mq = await startKafkaKit({ maxMessageBytes: 1_000 });
    const wire = await mq.wire();
    await produce(wire, 'ordres', batchOf(['mistyped']));
    await produce(wire, 'orders', batchOf(['large'.padEnd(2_000, 'x')]));
    await produce(wire, 'orders', batchOf(['damaged']).fill(0, 70));
    const refused = (more: object) => mq.waitForMessage({ event: 'refused', ...more });
    expect(await refused({ text: 'mistyped' })).toMatchObject({
      resource: 'kafka.ordres',
      suggestion: ORDERS,
      client: 'wire-test',
    });
    expect(await refused({ text: 'large' })).toMatchObject({
      resource: ORDERS,
      reason: expect.stringMatching(/1000/),
    });
    expect(await refused({ channel: ORDERS, count: 2 })).toMatchObject({
      reason: expect.stringMatching(/CRC|checksum/i),
    });
  });

  it('is seen once for each connection that only asks for the metadata of a missing topic', async () => {
    const mq = await startKafkaKit({ autoCreateTopicsEnable: false });
    const wire = await mq.wire();
    for (let i = 0; i < 3; i++) await autoCreate(wire, 'ordres');
    expect(await mq.waitForMessage({ event: 'refused' })).toMatchObject({
      suggestion: ORDERS,
      reason: expect.stringMatching(/does not exist, so the client got no metadata/),
    });
    await mq.expectNoMessage({ event: 'refused', count: 2, timeoutMs: 1 });
  });
});

describe('a record that nobody has committed', () => {
  it('waits because no group subscribes, or because the group began after it, whose commits do not acknowledge it', async () => {
    const mq = await startKafkaKit();
    const send = await mq.producer();
    await send('early');
    expect(await mq.reasons(FIRST)).toEqual(['no-consumer: no consumer group subscribes to the topic']);
    expect((await mq.trace(FIRST)).waiting).toMatchObject([{ isStuck: false }]);
    await mq.advance({ advanceMs: 30_000 });
    expect((await mq.trace(FIRST)).waiting).toMatchObject([{ isStuck: true }]);
    await mq.consumer('late', { fromBeginning: false });
    await mq.waitUntilIdle(PATIENT);
    await send('seen');
    await mq.waitForMessage({ event: 'acked', text: 'seen', ...PATIENT });
    expect(await mq.steps(FIRST)).toEqual(['published', 'enqueued']);
    expect(await mq.reasons(FIRST)).toEqual([
      expect.stringMatching(/^skipped: group late started after it, at offset 1/),
    ]);
    expect((await mq.trace({ problems: true })).messages).toMatchObject([
      { messageId: FIRST, outcome: { state: 'stuck' } },
    ]);
  });

  it('is a problem if its group keeps fetching it, and none if a reader without a group has it', async () => {
    const mq = await startKafkaKit();
    const consumer = await connected(
      mq.client.consumer({
        groupId: 'billing',
        maxWaitTimeInMs: 10,
        retry: { retries: 10_000, initialRetryTime: 20, maxRetryTime: 50 },
      }),
    );
    await consumer.subscribe({ topic: 'orders', fromBeginning: true });
    await consumer.run({ eachMessage: () => Promise.reject(new Error('Cannot parse it')) });
    await (
      await mq.producer()
    )('poison');
    await (
      await mq.producer({}, 'audit')
    )('healthy');
    await fetchFrom(await mq.wire('reader'), 'audit', 0);
    await mq.waitForMessage({ channel: ORDERS, event: 'delivered', count: 5, ...PATIENT });
    await mq.advance({ advanceMs: 60_000 });
    expect((await mq.trace({ problems: true })).messages).toMatchObject([
      {
        messageId: FIRST,
        outcome: { reason: expect.stringMatching(/^group billing has fetched it \d+ times/) },
      },
    ]);
  });

  it('names the topic that a group reads, if its own topic has nearly that name', async () => {
    const mq = await startKafkaKit();
    await mq.consumer('billing');
    for (const topic of ['ordres', 'refunds']) {
      const send = await mq.producer({}, topic);
      await send('lost');
    }
    const reason = 'no-consumer: no consumer group subscribes to the topic';
    expect(await mq.reasons('ordres-0@0')).toEqual([
      `${reason}; kafka.orders has a similar name and a consumer`,
    ]);
    expect(await mq.reasons('refunds-0@0')).toEqual([reason]);
  });

  it('waits for a group that is behind, is rebalancing or has no members, and keeps the broker busy', async () => {
    const mq = await startKafkaKit();
    const { consumer } = await mq.consumer('billing', { autoCommit: false });
    await (
      await mq.producer()
    )('a', 'b', 'c', 'd');
    await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '1' }]);
    expect(await mq.reasons(FIRST)).toEqual([]);
    expect(await mq.reasons('orders-0@3')).toEqual([
      'in-line: group billing is 2 records behind it in partition 0',
    ]);
    await expect(mq.waitUntilIdle({ timeoutMs: 1 })).rejects.toThrow(
      'kafka.orders: group billing has a lag of 3 in partition 0',
    );
    await expect(mq.waitUntilIdle({ channel: 'kafka.other', ...PATIENT })).rejects.toThrow(
      'Nothing is named',
    );

    await consumer.disconnect();
    expect(await mq.reasons('orders-0@3')).toEqual(['no-consumer: group billing has no members']);
    await expect(mq.waitUntilIdle({ timeoutMs: 1 })).rejects.toThrow('stopped or is restarting');

    const metadata = Buffer.concat([
      Buffer.of(0, 0, 0, 0, 0, 1, 0, 6),
      Buffer.from('orders'),
      Buffer.of(0, 0, 0, 0),
    ]);
    const join = {
      groupId: 'billing',
      sessionTimeoutMs: 60_000,
      protocolType: 'consumer',
      protocols: [{ name: 'range', metadata }],
    };
    await (await mq.wire()).call('JoinGroup', 0, join);
    expect(await mq.reasons('orders-0@3')).toEqual(['rebalancing: group billing is rebalancing']);
  });
});
