import { CompressionTypes } from 'kafkajs';
import { describe, expect, it } from 'vitest';
import { APIS, encodeRequest } from '../../../src/connectors/kafka/wire/codec.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { useServer } from '../../support/broker/server.ts';
import { autoCreate, batchOf, connected, fetchFrom, kafkaOf, produce, wireOf } from './kafka-server.ts';

const server = useServer({ connectors: ['kafka'] });

async function withTopic(name: string) {
  const wire = await wireOf(server());
  await autoCreate(wire, name);
  return wire;
}

describe('produce and fetch', () => {
  it("keeps kafkajs's keys, null values, repeated headers and timestamps", async () => {
    const producer = await connected(kafkaOf(server()).producer({ idempotent: true }));
    const messages = [
      { key: 'k', value: 'a', headers: { h: ['1', Buffer.from([255])] }, timestamp: '1000' },
      { value: null, timestamp: '500' },
    ];
    await producer.send({ topic: 'kept', messages, compression: CompressionTypes.GZIP });
    expect(await producer.send({ topic: 'kept', messages: [{ value: '' }] })).toMatchObject([
      { baseOffset: '2' },
    ]);
    const { records, values, highWatermark } = await fetchFrom(await wireOf(server()), 'kept', 0);
    expect([values, highWatermark]).toEqual([['0:a', '1:null', '2:'], 3]);
    expect(records.slice(0, 2)).toMatchObject([
      {
        key: Buffer.from('k'),
        timestamp: 1000,
        headers: [{ value: Buffer.from('1') }, { value: Buffer.from([255]) }],
      },
      { key: null, timestamp: 500 },
    ]);
  });

  it('answers pipelined requests in order, also behind a waiting fetch', async () => {
    const [wire, other] = [await withTopic('ordered'), await wireOf(server())];
    const sends = Array.from({ length: 200 }, (_, i) => produce(wire, 'ordered', batchOf([`m${i}`])));
    const waiting = fetchFrom(wire, 'ordered', 200, { maxWaitMs: 60_000 });
    const behind = produce(wire, 'ordered', batchOf(['behind']));
    expect((await Promise.all(sends)).map(({ baseOffset }) => baseOffset)).toEqual([...sends.keys()]);
    await produce(other, 'ordered', batchOf(['wakes']));
    expect((await waiting).values).toEqual(['200:wakes']);
    expect(await behind).toMatchObject({ baseOffset: 201 });
  });

  it("keeps a slow reader's response whole while other readers reuse the buffers of theirs", async () => {
    const [wire, slow] = [await withTopic('large'), await wireOf(server())];
    const values = 'abcdefghijkl'.split('').map((letter) => letter.repeat(900_000));
    for (const value of values) await produce(wire, 'large', batchOf([value]));
    const isWhole = (offset: number) => (got: { values: string[] }) =>
      got.values.join() === `${offset}:${values[offset]}`;
    slow.socket.pause();
    // More than the sockets' buffers hold, so the broker still has a response when it serves the other reader.
    const waiting = values.map((_, offset) => fetchFrom(slow, 'large', offset).then(isWhole(offset)));
    for (const offset of [...values.keys()].reverse())
      expect(await fetchFrom(wire, 'large', offset).then(isWhole(offset))).toBe(true);
    slow.socket.resume();
    expect(await Promise.all(waiting)).not.toContain(false);
  });

  it('waits until it has the least number of bytes', async () => {
    const [wire, other] = [await withTopic('least'), await wireOf(server())];
    const waiting = fetchFrom(wire, 'least', 0, { maxWaitMs: 60_000, minBytes: 500 });
    await produce(other, 'least', batchOf(['small']));
    await produce(other, 'least', batchOf(['x'.repeat(500)]));
    expect((await waiting).records).toHaveLength(2);
  });

  it('stores what a producer with acks=0 sent before it left', async () => {
    const wire = await withTopic('unacked');
    const request = {
      acks: 0,
      topicData: [{ name: 'unacked', partitionData: [{ index: 0, records: batchOf(['a']) }] }],
    };
    wire.socket.end(
      Buffer.concat(Array.from({ length: 300 }, (_, i) => encodeRequest(APIS.Produce, 9, i, request)).flat()),
    );
    const reader = await wireOf(server());
    await expect
      .poll(async () => (await fetchFrom(reader, 'unacked', 0)).highWatermark, { timeout: 20_000 })
      .toBe(300);
  });

  it('returns the first batch whatever its size, and refuses an offset outside the log', async () => {
    const wire = await withTopic('range');
    await produce(wire, 'range', batchOf(['a', 'b']));
    await produce(wire, 'range', batchOf(['c']));
    expect((await fetchFrom(wire, 'range', 1, { partitionMaxBytes: 1 })).values).toEqual(['0:a', '1:b']);
    expect(await fetchFrom(wire, 'range', 4)).toMatchObject({ errorCode: ErrorCode.OFFSET_OUT_OF_RANGE });
    expect(await fetchFrom(wire, 'range', 0, { partition: 1 })).toMatchObject({
      errorCode: ErrorCode.UNKNOWN_TOPIC_OR_PARTITION,
    });
  });

  it('stores nothing of a damaged, oversized, repeated or misordered batch', async () => {
    const wire = await withTopic('refused');
    const producer = { producerId: 7, producerEpoch: 0, baseSequence: 0 };
    const damaged = batchOf(['abc']);
    damaged[damaged.length - 2] = 0;
    expect(await produce(wire, 'refused', damaged)).toMatchObject({ errorCode: ErrorCode.CORRUPT_MESSAGE });
    expect(await produce(wire, 'refused', batchOf(['x'.repeat(2 ** 20)]))).toMatchObject({
      errorCode: ErrorCode.MESSAGE_TOO_LARGE,
    });
    for (let i = 0; i < 2; i++)
      expect(await produce(wire, 'refused', batchOf(['once'], producer))).toMatchObject({
        errorCode: 0,
        baseOffset: 0,
      });
    expect(await produce(wire, 'refused', batchOf(['gap'], { ...producer, baseSequence: 2 }))).toMatchObject({
      errorCode: ErrorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
    });
    expect((await fetchFrom(wire, 'refused', 0)).values).toEqual(['0:once']);
  });

  it('finds offsets by time', async () => {
    const wire = await withTopic('times');
    await produce(wire, 'times', batchOf([{ timestamp: 10 }, { timestamp: 30 }]));
    await produce(wire, 'times', batchOf([{ timestamp: 20 }, { timestamp: 50 }, { timestamp: 40 }]));
    const partitions = [-2, -1, -3, 15, 35, 51].map((timestamp) => ({ partitionIndex: 0, timestamp }));
    const { topics } = await wire.call('ListOffsets', 7, { topics: [{ name: 'times', partitions }] });
    expect(topics[0]?.partitions.map(({ offset }) => offset)).toEqual([0, 5, 3, 1, 3, -1]);
  });

  it('finds the highest timestamp among the records that are left', async () => {
    const name = 'highest';
    const wire = await withTopic(name);
    for (const times of [[9, 1], [5], [2]])
      await produce(wire, name, batchOf(times.map((timestamp) => ({ timestamp }))));
    await wire.call('DeleteRecords', 2, { topics: [{ name, partitions: [{ offset: 1 }] }] });
    const { topics } = await wire.call('ListOffsets', 8, {
      topics: [{ name, partitions: [{ timestamp: -3 }] }],
    });
    expect(topics[0]!.partitions[0]).toMatchObject({ offset: 2, timestamp: 5 });
  });

  it('shares its records with the other protocols', async () => {
    const wire = await withTopic('shared');
    const url = `http://127.0.0.1:${server().address('api').port}/api/v1/logs/kafka.shared/events`;
    const headers = [{ name: 'h', value: Buffer.from('1') }];
    await produce(wire, 'shared', batchOf([{ key: Buffer.from('k'), value: Buffer.from('a'), headers }]));
    const body = JSON.stringify({ messages: [{ body: 'b', tags: { kafka_key: 'other', h: '2' } }] });
    await fetch(url, { method: 'POST', body, headers: { 'content-type': 'application/json' } });
    expect(await (await fetch(url)).json()).toMatchObject({
      events: [
        { id: 'shared-0@0', sequence: 1, body: 'a', tags: { h: '1', kafka_key: 'k' } },
        { sequence: 2, body: 'b' },
      ],
    });
    expect((await fetchFrom(wire, 'shared', 1)).records).toMatchObject([
      { offset: 1, key: Buffer.from('other'), headers: [{ name: 'h', value: Buffer.from('2') }] },
    ]);
  });
});

describe('a connection', () => {
  it('is told which version of ApiVersions to use', async () => {
    const wire = await wireOf(server());
    wire.send('ApiVersions', 5, {});
    expect((await wire.nextFrame()).readInt16BE(4)).toBe(ErrorCode.UNSUPPORTED_VERSION);
  });

  it.each([
    ['announces too much', Buffer.from('7fffffff', 'hex')],
    ['has an unknown key', Buffer.from('0000000a7fff000000000001ffff', 'hex')],
    ['is cut off', Buffer.from('000000020003', 'hex')],
  ])('is closed when a request %s', async (_, bytes) => {
    const wire = await wireOf(server());
    wire.socket.write(bytes);
    await expect(wire.nextFrame()).rejects.toThrow(/closed/);
  });
});
