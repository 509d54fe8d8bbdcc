import { once } from 'node:events';
import { connect } from 'node:net';
import { gzipSync } from 'node:zlib';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog, type Log } from '../../../src/base/log.ts';
import { HANDLERS } from '../../../src/connectors/kafka/requests/index.ts';
import { BATCH_HEADER_BYTES } from '../../../src/connectors/kafka/wire/batch/header.ts';
import { APIS, encodeRequest, type ApiName } from '../../../src/connectors/kafka/wire/codec.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { startServer, type ServerOptions } from '../../support/broker/server.ts';
import { randomFrom, type Random } from '../../support/harness/random.ts';
import { scaled, seedOr } from '../../support/harness/switches.ts';
import { withPayload } from '../../support/kafka/batches.ts';
import { autoCreate, batchOf, fetchFrom, produce, wireOf } from './kafka-server.ts';
import { ROWS } from './request-rows.ts';

async function start(options: ServerOptions = {}) {
  const errors: unknown[] = [];
  const log: Log = { ...silentLog, error: (...line) => void errors.push(line), child: () => log };
  const server = await startServer({ connectors: ['kafka'], log, alone: true, ...options });
  onTestFinished(() => server.stop());
  const wire = await wireOf(server);
  await autoCreate(wire, 'orders');
  return { server, wire, errors };
}

const frameOf = (name: ApiName, version: number, body: object): Buffer =>
  Buffer.concat(encodeRequest(APIS[name], version, 1, body, 'test'));

it('answers the requests before one that it cannot read', async () => {
  const { wire } = await start();
  wire.socket.cork();
  const sent = produce(wire, 'orders', batchOf(['a']));
  wire.socket.write(Buffer.from([255, 255, 255, 255]));
  wire.socket.uncork();
  expect((await sent).baseOffset).toBe(0);
  await wire.closed;
});

it('reads an idle partition only once for a fetch that times out', async () => {
  const clock = new ManualClock(Date.now());
  const { server, wire } = await start({ clock });
  await produce(wire, 'orders', batchOf(['a']));
  const read = vi.spyOn(server.broker.batches, 'read');
  const wait = vi.spyOn(server.broker.batches, 'wait');
  const waiting = fetchFrom(wire, 'orders', 1, { maxWaitMs: 500 });
  await expect.poll(() => wait.mock.calls).toHaveLength(1);
  clock.advance(500);
  expect(await waiting).toMatchObject({ errorCode: 0, highWatermark: 1, values: [] });
  expect(read).toHaveBeenCalledOnce();
});

it('answers a waiting fetch when it stops', async () => {
  const { server, wire } = await start();
  const waiting = fetchFrom(wire, 'orders', 0, { maxWaitMs: 300_000 });
  await produce(await wireOf(server), 'unrelated', batchOf(['a']));
  await server.stop();
  expect(await waiting).toMatchObject({ errorCode: 0, values: [] });
});

it('starts no further request of a client that does not read, and drops it when it is idle', async () => {
  const clock = new ManualClock(Date.now());
  const { server, wire } = await start({ clock });
  await produce(wire, 'orders', batchOf(['x'.repeat(1_000_000)]));
  const deaf = await wireOf(server);
  deaf.socket.pause();
  const fetches = Array.from({ length: 200 }, () => fetchFrom(deaf, 'orders', 0));
  const last = produce(deaf, 'orders', batchOf(['behind 200 MB']));
  const outcomes = Promise.allSettled([...fetches, last]);
  // Each of these takes at least one turn of the event loop, as each fetch would.
  for (let i = 0; i < 400; i++) await wire.call('ApiVersions', 3, {});
  expect((await fetchFrom(wire, 'orders', 1)).highWatermark).toBe(1);
  clock.advance(60 * 60_000);
  deaf.socket.resume();
  expect((await outcomes).at(-1)!.status).toBe('rejected');
});

it('serves another connection in the middle of a burst of requests', async () => {
  const { server, wire } = await start();
  const other = await wireOf(server);
  await other.call('Metadata', 12, {});
  // A fast machine would finish the burst within one slice, so time passes by the step here.
  let now = performance.now();
  const time = vi.spyOn(performance, 'now').mockImplementation(() => (now += 0.25));
  onTestFinished(() => time.mockRestore());
  wire.socket.cork();
  const burst = Array.from({ length: 300 }, () => wire.call('Metadata', 12, {}));
  const asked = wire.call('Metadata', 12, { topics: [{ name: 'late' }], allowAutoTopicCreation: false });
  wire.socket.uncork();
  const order: string[] = [];
  await Promise.all([
    ...burst,
    asked.then(() => order.push('burst')),
    other.call('Metadata', 12, {}).then(() => order.push('other')),
  ]);
  expect(order).toEqual(['other', 'burst']);
});

it('limits what one Produce request may decompress, and how many batches it may have', async () => {
  const { wire } = await start();
  const whole = batchOf([{ value: Buffer.alloc(45 * 2 ** 20) }]);
  const records = withPayload(whole, 'gzip', gzipSync(whole.subarray(BATCH_HEADER_BYTES), { level: 1 }));
  const request = (partitionData: object[]) =>
    wire.call('Produce', 11, { acks: -1, topicData: [{ name: 'orders', partitionData }] });
  const { responses } = await request([{ records }, { records }, { records }]);
  expect(responses[0]!.partitionResponses.map(({ errorCode }) => errorCode)).toEqual([
    0,
    0,
    ErrorCode.MESSAGE_TOO_LARGE,
  ]);
  await expect(request(Array.from({ length: 20_001 }, () => ({})))).rejects.toThrow('closed');
});

it('closes a connection whose request lists more items than the broker may have topics and partitions', async () => {
  const { wire } = await start();
  const coordinatorKeys = Array.from({ length: 60_001 }, () => '');
  await expect(wire.call('FindCoordinator', 4, { coordinatorKeys })).rejects.toThrow('closed');
});

it('copes with the longest names in every request, also if they are not UTF-8', async () => {
  const { server, errors } = await start();
  for (const name of Object.keys(HANDLERS) as ApiName[]) {
    const { version = HANDLERS[name]!.versions[1], ...row } = ROWS[name]!;
    const long = 'x'.repeat(name === 'CreateTopics' ? 32_764 : 32_767);
    const request = row.request(long, 'A'.repeat(22));
    await (await wireOf(server)).call(name, version, request);
    const broken = await wireOf(server);
    const frame = frameOf(name, version, request);
    const at = frame.indexOf(long);
    if (at < 0) continue;
    broken.socket.write(frame.fill(0xff, at, at + long.length));
    await broken.closed;
  }
  expect(errors).toEqual([]);
});

/** Changes a few bytes behind the request's header. */
function mutated(frame: Buffer, random: Random): Buffer {
  const HEADER_BYTES = 18;
  for (let left = 1 + random.below(3); left > 0 && frame.length > HEADER_BYTES; left--) {
    const at = HEADER_BYTES + random.below(frame.length - HEADER_BYTES);
    const byte = random.chance(0.5) ? random.below(256) : [0, 1, 0x7f, 0x80, 0xff][random.below(5)]!;
    frame.fill(byte, at, Math.min(frame.length, at + (random.chance(0.7) ? 1 : 4)));
  }
  return frame;
}

const seed = seedOr(35);
it(`survives mutated requests without an internal error (seed ${seed})`, async () => {
  const { server, wire, errors } = await start();
  const random = randomFrom(seed);
  const names = Object.keys(HANDLERS) as ApiName[];
  const attempt = async (frame: Buffer): Promise<void> => {
    const socket = connect(server.address('kafka').port, '127.0.0.1').on('error', () => undefined);
    // The broker reads the request before it sees the end, which also ends any wait.
    await once(socket.end(frame).resume(), 'close').catch(() => undefined);
  };
  await produce(wire, 'orders', batchOf(['before']));
  for (let round = 0; round < scaled(30); round++) {
    await wire.call('CreateTopics', 7, {
      topics: [{ name: 'fuzzed', numPartitions: 4, replicationFactor: 1 }],
    });
    const { topicId } = await autoCreate(wire, 'fuzzed');
    const frames = names.map((name) => {
      const [min, max] = HANDLERS[name]!.versions;
      return mutated(
        frameOf(name, min + random.below(max - min + 1), ROWS[name]!.request('fuzzed', topicId)),
        random,
      );
    });
    await Promise.all(frames.map(attempt));
  }
  await produce(wire, 'orders', batchOf(['after']));
  expect((await fetchFrom(wire, 'orders', 0)).values).toEqual(['0:before', '1:after']);
  await server.stop();
  expect(errors).toEqual([]);
});
