import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { SystemClock } from '../../../src/base/clock.ts';
import { silentLog } from '../../../src/base/log.ts';
import { joinCluster } from '../../../src/app/cluster/join.ts';
import { runProgram } from '../../../src/app/cli/program.ts';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { startPolymq, type RunningBroker } from '../../../src/app/start.ts';
import { configFrom } from '../../../src/app/read-config.ts';
import { leadershipNameOf } from '../../../src/cluster/partitions/leadership-name.ts';
import { catalogOf } from '../../../src/cluster/transfer/outbox-messages.ts';
import { openBroker } from '../../../src/core/broker.ts';
import type { Broker } from '../../../src/core/broker-api.ts';
import type { ChannelName } from '../../../src/core/channel-name.ts';
import { recoveredState } from '../../../src/core/recovery/stopped-state.ts';
import type { Journal } from '../../../src/core/ports/journal.ts';
import { CONTROLLER } from '../../../src/core/ports/peer-partitions.ts';
import type { Delivery } from '../../../src/core/queue-types.ts';
import { openJetStreamJournal } from '../../../src/journal/jetstream/index.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { natsMissing, startNats, type NatsServers } from '../../support/cluster/nats-server.ts';
import { spawnBroker } from '../../support/broker/process.ts';
import { cutOff } from '../../support/core/stopped-journals.ts';

const on = (name: string): ChannelName => name as ChannelName;
const PLAIN = on('orders');
const FIFO = on('tasks');
const LOG = on('events');
const LARGE_BYTES = 3 << 20;
const CONTENT = {
  config: { host: '127.0.0.1', api: { port: 0 }, grpc: { enable: false }, rest: { enable: false } },
};

type Store = NonNullable<ConfigOverrides['store']>;

function start(store: Store, nats?: ConfigOverrides['nats']): Promise<RunningBroker> {
  return startPolymq({ config: { ...CONTENT.config, store, ...(nats && { nats }) } });
}

const text = (one: { readonly message: { readonly body: Uint8Array } }): string => {
  const body = Buffer.from(one.message.body);
  return body.length > 100 ? `${body.length} bytes` : body.toString();
};

function receive(broker: Broker, channel: ChannelName, max: number): Promise<readonly Delivery[]> {
  return broker.receive({ channel, max, waitMs: 0, dispatchMode: { kind: 'lease', leaseMs: 3_600_000 } });
}

/** Fills a store with every kind of content. */
async function fill(broker: Broker): Promise<void> {
  await broker.change([
    { do: 'create-queue', channel: PLAIN, settings: { dedupWindowMs: 300_000 } },
    { do: 'create-queue', channel: FIFO, settings: { subChannelMarks: ['.g.'] } },
    { do: 'create-log', channel: LOG },
    { do: 'set-alias', alias: on('other.orders'), channel: PLAIN },
    { do: 'put', kind: 'test.things', key: 'one', value: { colour: 'red' } },
  ]);
  const send = (channel: string, body: string | Buffer, more = {}): Promise<unknown> =>
    broker.send([{ channel: on(channel), body: Buffer.from(body), ...more }], { form: 'send' });
  for (let i = 0; i < 20; i++) await send(PLAIN, `plain ${i}`);
  await send(PLAIN, 'once', { dedupId: 'id' });
  await send(PLAIN, Buffer.alloc(LARGE_BYTES, 'x'));
  await send(PLAIN, 'later', { policy: { delayMs: 3_600_000 } });
  for (let i = 0; i < 5; i++) await send(`${FIFO}.g.a`, `task ${i}`);
  const [first, second] = await receive(broker, PLAIN, 2);
  await broker.settle({ tokens: [first as Delivery], settlement: { kind: 'ack' }, durable: true });
  await broker.settle({ tokens: [second as Delivery], settlement: { kind: 'extend', leaseMs: 3_600_000 } });
  for (let i = 0; i < 10; i++) await broker.append([{ channel: LOG, body: Buffer.from(`event ${i}`) }]);
}

/** Everything that can be read from the store. */
async function contents(broker: Broker): Promise<unknown> {
  const stats = (channel: ChannelName): unknown => {
    const { ready, delayed, inFlight, bytes, lastSequence } = broker.queueStats(channel) ?? {};
    return { ready, delayed, inFlight, bytes, lastSequence };
  };
  const events = await broker.readLog({ channel: LOG, fromSequence: 1, max: 100 });
  return {
    queues: broker.queues(''),
    plain: [
      stats(PLAIN),
      (await broker.peek(PLAIN, 100)).map((one) => [text(one), one.sequence, one.enqueuedAt]),
    ],
    fifo: [stats(FIFO), (await broker.peek(FIFO, 100)).map((one) => [text(one), one.channel, one.sequence])],
    log: events.map((one) => [text(one), one.sequence, one.storedAt]),
    aliases: broker.aliases(),
    entry: broker.registry.get('test.things', 'one'),
    remembers: [broker.remembers(PLAIN, 'id'), broker.remembers(PLAIN, 'other')],
  };
}

async function polymq(...args: string[]): Promise<{ code: number; out: string; error: string }> {
  let out = '';
  let error = '';
  const code = await runProgram(args, {
    environment: {},
    out: (line) => (out += line),
    error: (line) => (error += line),
    input: () => Readable.from([]),
    clock: new SystemClock(),
  });
  return { code, out, error };
}

describe.skipIf(natsMissing !== undefined)('polymq store export and import', () => {
  const folder = temporaryFolder();
  const path = (name: string): string => join(folder.path, name);
  let nats: NatsServers;
  beforeAll(async () => {
    nats = await startNats();
  });
  afterAll(async () => {
    await nats.stop();
    folder.remove();
  });

  it('carry a store from a directory to NATS and back, with everything in it', async () => {
    const disk = { engine: 'disk', path: path('first') } as const;
    const cluster = { url: nats.url, replicas: 1, name: 'carried' };
    const natsFlags = [
      '--store-engine',
      'nats',
      '--nats-url',
      nats.url,
      '--nats-replicas',
      '1',
      '--nats-name',
      'carried',
    ];
    let broker = await start(disk);
    await fill(broker.broker);
    await broker.stop(0);
    broker = await start(disk);
    const before = await contents(broker.broker);
    expect((await polymq('store', 'export', path('a.polymq'), '--store-path', disk.path)).error).toMatch(
      /in use/,
    );
    await broker.stop(0);

    const exported = await polymq('store', 'export', path('a.polymq'), '--store-path', disk.path);
    expect(exported).toMatchObject({
      code: 0,
      out: expect.stringMatching(/^exported 27 messages and 10 events/) as unknown,
    });
    expect(await polymq('store', 'import', path('a.polymq'), ...natsFlags)).toMatchObject({
      code: 0,
      error: '',
    });
    broker = await start({ engine: 'nats' }, cluster);
    expect(await contents(broker.broker)).toEqual(before);
    expect((await polymq('store', 'export', path('b.polymq'), ...natsFlags)).error).toMatch(
      /A node of this cluster is still running/,
    );
    await broker.stop(0);

    expect(await polymq('store', 'export', path('b.polymq'), ...natsFlags)).toMatchObject({
      code: 0,
      error: '',
    });
    const second = path('second');
    expect(await polymq('store', 'import', path('b.polymq'), '--store-path', second)).toMatchObject({
      code: 0,
      error: '',
    });
    broker = await start({ engine: 'disk', path: second });
    expect(await contents(broker.broker)).toEqual(before);
    // The imported store works: leases can be settled, and a new message gets the next sequence.
    const [task] = await receive(broker.broker, FIFO, 1);
    expect(text(task as Delivery)).toBe('task 0');
    await broker.stop(0);
    broker = await start({ engine: 'disk', path: second });
    expect(broker.broker.queueStats(FIFO)).toMatchObject({ ready: 4, inFlight: 1 });
    await broker.stop(0);
  });

  const flagsOf = (name: string, partitions: number): string[] => [
    ...['--store-engine', 'nats', '--nats-url', nats.url, '--nats-replicas', '1'],
    ...['--nats-name', name, '--nats-partitions', String(partitions)],
  ];

  /** Moves the first message of PLAIN to FIFO as its leader would, and stops before the outbox message is delivered. */
  async function leaveOutboxMessage(name: string, partitions: number): Promise<void> {
    const parts = { clock: new SystemClock(), log: silentLog };
    const config = configFrom({
      store: { engine: 'nats' },
      nats: { url: nats.url, replicas: 1, name, partitions },
    });
    const cluster = await joinCluster({ ...parts, config, id: 'owner', about: () => ({}) });
    const open = async (partition: number): Promise<Journal> =>
      openJetStreamJournal({
        ...parts,
        ...(await cluster.guard.admit({ partition, leaderEpoch: 0 })),
        leaderEpoch: (await cluster.coordinator.acquire(leadershipNameOf(partition)))?.epoch ?? 0,
        monotonicMs: () => performance.now(),
      });
    const controller = await open(CONTROLLER);
    const catalog = catalogOf(await recoveredState({ ...parts, journal: controller }), silentLog);
    await controller.close();
    const partition = catalog.partitionOf({ queue: PLAIN });
    const peerPartitions = cutOff(catalog, partition);
    const broker = await openBroker({ ...parts, journal: await open(partition), peerPartitions });
    await broker.settle({
      tokens: await receive(broker, PLAIN, 1),
      settlement: { kind: 'move', channel: FIFO },
    });
    await vi.waitFor(() => expect(broker.stats().outboxMessages).toBe(1));
    await broker.close();
    await cluster.close();
  }

  it('carry a cluster to one with fewer partitions, including an undelivered outbox message', async () => {
    const ok = { code: 0, error: '' };
    let broker = await start({ engine: 'disk', path: path('posting') });
    await fill(broker.broker);
    await broker.stop(0);
    expect(await polymq('store', 'export', path('d'), '--store-path', path('posting'))).toMatchObject(ok);
    expect(await polymq('store', 'import', path('d'), ...flagsOf('five', 5))).toMatchObject(ok);
    expect((await polymq('store', 'import', path('d'), ...flagsOf('five', 8))).error).toMatch(/not empty/);
    await leaveOutboxMessage('five', 5);
    // The existing journals decide the number of partitions, not the setting.
    expect(await polymq('store', 'export', path('e'), ...flagsOf('five', 1))).toMatchObject(ok);
    expect(await polymq('store', 'import', path('e'), ...flagsOf('one', 1))).toMatchObject(ok);
    broker = await start({ engine: 'nats' }, { url: nats.url, replicas: 1, name: 'one', partitions: 1 });
    const [plain, fifo] = [await broker.broker.peek(PLAIN, 1), await broker.broker.peek(FIFO, 10)];
    await broker.stop(0);
    expect(plain.map(text)).toEqual(['plain 3']);
    expect(fifo.map(text).sort()).toEqual(['plain 2', 'task 0', 'task 1', 'task 2', 'task 3', 'task 4']);
  });

  it('export what a cluster holds whose nodes all crashed', { timeout: 120_000 }, async () => {
    const environment = {
      STORE_ENGINE: 'nats',
      NATS_URL: nats.url,
      NATS_NAME: 'crashed',
      NATS_REPLICAS: '1',
    };
    const node = await spawnBroker({ folder: path('crashed'), environment });
    await node.kill('SIGKILL');
    const cluster = ['--store-engine', 'nats', '--nats-url', nats.url, '--nats-replicas', '1'];
    const exported = await polymq('store', 'export', path('c.polymq'), ...cluster, '--nats-name', 'crashed');
    expect(exported).toMatchObject({ code: 0, error: '' });
  });

  it('refuse a store that is not empty, and files that are there, are damaged, cut off, or of another format', async () => {
    const disk = path('third');
    const broker = await start({ engine: 'disk', path: disk });
    await fill(broker.broker);
    await broker.stop(0);
    const file = path('whole.polymq');
    expect((await polymq('store', 'export', file, '--store-path', disk)).code).toBe(0);
    expect((await polymq('store', 'export', file, '--store-path', disk)).error).toMatch(/EEXIST/);
    expect((await polymq('store', 'import', file, '--store-path', disk)).error).toMatch(/not empty/);
    expect((await polymq('store', 'export', path('m'), '--store-engine', 'memory')).error).toMatch(
      /in-memory store/,
    );
    const whole = readFileSync(file);
    const cases: readonly (readonly [string, (bytes: Buffer) => Buffer, RegExp])[] = [
      ['cut', (bytes) => bytes.subarray(0, bytes.length - 20), /truncated at offset \d+/],
      ['flipped', (bytes) => ((bytes[5000] = (bytes[5000] as number) ^ 1), bytes), /damaged at offset \d+/],
      ['strange', () => Buffer.from('something else entirely'), /not a Polymq store export/],
      [
        'newer',
        (bytes) => ((bytes[7] = 0x39), bytes),
        /format 9, but this version of Polymq supports only format 1/,
      ],
    ];
    for (const [name, spoil, says] of cases) {
      writeFileSync(path(name), spoil(Buffer.from(whole)));
      const { code, error } = await polymq(
        'store',
        'import',
        path(name),
        '--store-path',
        path(`into-${name}`),
      );
      expect([name, code, error]).toEqual([name, 1, expect.stringMatching(says)]);
    }
    const unfinished = /import into this store did not finish/;
    expect(await polymq('store', 'verify', path('into-cut'))).toMatchObject({
      code: 1,
      error: expect.stringMatching(unfinished) as unknown,
    });
    await expect(start({ engine: 'disk', path: path('into-cut') })).rejects.toThrow(unfinished);
    expect((await polymq('store', 'import', file, '--store-path', path('into-cut'))).code).toBe(0);
    expect((await polymq('store', 'verify', path('into-cut'))).code).toBe(0);
    appendFileSync(path('cut'), whole.subarray(whole.length - 20));
    appendFileSync(path('cut'), 'x');
    expect((await polymq('store', 'import', path('cut'), '--store-path', path('long'))).error).toMatch(
      /unexpected data after its end/,
    );
  });
});
