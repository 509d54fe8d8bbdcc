import { cpSync, existsSync, mkdirSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { jetstreamManager, type JetStreamManager } from '@nats-io/jetstream';
import { connect } from '@nats-io/transport-node';
import { Kafka, logLevel } from 'kafkajs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { channelName } from '../../../src/core/channel-name.ts';
import { runWithSettings } from '../../support/broker/store-command.ts';
import { startNatsNode, warningLog } from '../../support/cluster/nats-node.ts';
import { natsMissing, startNats } from '../../support/cluster/nats-server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';

const WAIT = { timeout: 40_000, interval: 100 };
const BUCKET = 'KV_polymq-cluster';
const streamsOf = (partition: number) => [`polymq-journal-${partition}`, `polymq-checkpoint-${partition}`];

/** A cluster of three partitions on one NATS server, whose streams can be copied and replaced on disk. */
async function setUp() {
  const folder = temporaryFolder();
  const nats = await startNats({ jetstream: `store_dir: "${folder.path}"` });
  onTestFinished(() => nats.stop().then(() => folder.remove()));
  const live = join(folder.path, 'jetstream', '$G', 'streams');
  const manage = async (act: (manager: JetStreamManager) => Promise<unknown>) => {
    const nc = await connect({ servers: nats.url });
    await jetstreamManager(nc)
      .then(act)
      .finally(() => nc.close());
  };
  const whileDown = async (act: () => void) => {
    await nats.kill(0);
    act();
    await nats.restart(0);
    await vi.waitFor(() => manage((manager) => manager.getAccountInfo()), WAIT);
  };
  const start = async (connectors: ConfigOverrides['connectors'] = {}, requireExisting = false) => {
    const log = warningLog();
    const node = await startNatsNode(
      { url: nats.url, partitions: 3, requireExisting },
      { log, config: { connectors, store: { engine: 'nats', path: folder.path } } },
    );
    const partitionOf = async (name: string) => {
      const response = await fetch(
        `http://127.0.0.1:${node.address('api').port}/api/v1/cluster?channel=${name}`,
      );
      return ((await response.json()) as { channel: { partition: number } }).channel.partition;
    };
    return {
      broker: node.broker,
      port: (listener: string) => node.address(listener).port,
      partitionOf,
      stop: () => node.stop(0),
      logged: (pattern: RegExp) => vi.waitFor(() => expect(log.lines.join('\n')).toMatch(pattern), WAIT),
      create: async (name: string) => {
        await node.broker.change([{ do: 'create-queue', channel: channelName(name) }]);
        return partitionOf(name);
      },
      /** The first queue's partition forwards the other copies. */
      send: async (body: string, ...names: string[]) => {
        const messages = names.map((name) => ({ channel: channelName(name), body: Buffer.from(body) }));
        expect(await node.broker.send(messages, { form: 'send', together: true })).toMatchObject(
          names.map(() => ({ ok: true })),
        );
      },
      holds: (name: string, bodies: string[]) =>
        vi.waitFor(async () => {
          const found = await node.broker.peek(channelName(name), 10);
          expect(found.map(({ message }) => Buffer.from(message.body).toString())).toEqual(bodies);
        }, WAIT),
    };
  };
  /** Returns the names of a queue in partition 1 and of one in partition 2, which each hold the message `first`. */
  const fill = async () => {
    const node = await start();
    const names = (await node.create('a')) === 1 ? (['a', 'b'] as const) : (['b', 'a'] as const);
    await node.create('b');
    await node.send('first', names[1], names[0]);
    await node.stop();
    return names;
  };
  return {
    start,
    fill,
    manage,
    path: folder.path,
    streams: () => readdirSync(live).filter((name) => !name.startsWith('.')),
    cli: (...args: string[]) =>
      runWithSettings(
        { STORE_ENGINE: 'nats', NATS_URL: nats.url, NATS_REPLICAS: '1', NATS_PARTITIONS: '3' },
        ...args,
      ),
    save: (copy: string) => whileDown(() => cpSync(live, join(folder.path, copy), { recursive: true })),
    /** Streams that the copy lacks are removed. */
    restore: (copy: string, streams: string[]) =>
      whileDown(() => {
        mkdirSync(live, { recursive: true });
        for (const name of streams) {
          rmSync(join(live, name), { recursive: true, force: true });
          const saved = join(folder.path, copy, name);
          if (existsSync(saved)) cpSync(saved, join(live, name), { recursive: true });
        }
      }),
  };
}

describe.skipIf(natsMissing !== undefined)('a cluster whose NATS has lost data', { timeout: 120_000 }, () => {
  it.each([
    ['both streams', streamsOf(2)],
    ['the checkpoints', ['polymq-checkpoint-2']],
    ['both streams and the bucket', [...streamsOf(2), BUCKET]],
  ])('serves the other partitions without %s, and resumes when they are back', async (_, lost) => {
    const cluster = await setUp();
    const [healthy, damaged] = await cluster.fill();
    await cluster.save('whole');
    await cluster.restore('nothing', lost);
    const exported = await cluster.cli('store', 'export', join(cluster.path, 'export'));
    expect([exported.code, exported.error]).toEqual([
      1,
      expect.stringContaining('Partition 2 is not served'),
    ]);
    const node = await cluster.start();
    await node.logged(/Partition 2 is not served: NATS has no stream .*accept-loss 2/);
    await node.holds(healthy, ['first']);
    expect([await node.create('c'), await node.create('d')]).toEqual([1, 1]);
    expect(cluster.streams()).not.toContain(lost[0]);
    await node.stop();
    await cluster.restore('whole', streamsOf(2));
    await (await cluster.start()).holds(damaged, ['first']);
  });

  it.each([
    ['missing', /NATS has no stream/, []],
    ['purged', /polymq-journal-2 is empty/, []],
    ['stale', /ends at sequence \d+, but had reached/, ['first']],
    ['foreign', /polymq-journal-2 belongs to cluster/, []],
  ])('refuses a %s journal until its loss is accepted', async (kind, finding, left) => {
    const cluster = await setUp();
    if (kind === 'foreign') {
      await cluster.fill();
      await cluster.save('foreign');
      await cluster.restore('nothing', cluster.streams());
    }
    const [healthy, damaged] = await cluster.fill();
    await cluster.save('stale');
    const before = await cluster.start();
    await before.send('second', damaged, healthy);
    await before.stop();
    if (kind === 'purged') await cluster.manage(({ streams }) => streams.purge('polymq-journal-2'));
    else await cluster.restore(kind, ['polymq-journal-2']);
    const node = await cluster.start();
    await node.logged(finding);
    expect((await cluster.cli('cluster', 'accept-loss', '1', '2')).error).toContain(
      'No loss was found in partition 1',
    );
    expect((await cluster.cli('cluster', 'accept-loss')).out).toMatch(finding);
    expect(await cluster.cli('cluster', 'accept-loss', '2')).toMatchObject({ code: 0, error: '' });
    await node.holds(damaged, left);
    // The healthy partition remembers the numbers of the outbox messages that the damaged one has forgotten.
    await node.send('third', damaged, healthy);
    await node.holds(healthy, ['first', 'second', 'third']);
    await node.stop();
    await (await cluster.start()).holds(damaged, [...left, 'third']);
  });

  it('does not start without the controller, and keeps the other messages when its loss is accepted', async () => {
    const cluster = await setUp();
    await cluster.fill();
    await cluster.restore('nothing', streamsOf(0));
    await expect(cluster.start()).rejects.toThrow(/Partition 0 is not served: NATS has no stream/);
    expect((await cluster.cli('cluster', 'accept-loss', '0')).out).toContain('It continues empty');
    const node = await cluster.start();
    for (const name of ['a', 'b']) await node.holds(name, ['first']);
    await node.create('b');
    await node.holds('b', ['first']);
    await expect(node.create('b')).rejects.toMatchObject({ kind: 'already-exists' });
    await node.broker.change([{ do: 'delete-queue', channel: channelName('a') }]);
    await node.create('a');
    await node.holds('a', []);
  });

  it('keeps the messages of queues that the configuration declares again after a loss of the controller', async () => {
    const cluster = await setUp();
    const names = ['a', 'b', 'c', 'd', 'e', 'f'];
    const before = await cluster.start();
    for (const name of names) await before.create(`sqs.${name}`);
    for (const name of names) await before.send('kept', `sqs.${name}`);
    await before.stop();
    await cluster.restore('nothing', streamsOf(0));
    await cluster.cli('cluster', 'accept-loss', '0');
    const queues = ['new', ...names.toReversed()].map((name) => ({ name }));
    const node = await cluster.start({ aws: { enable: true, port: 0, queues } });
    for (const name of names) await node.holds(`sqs.${name}`, ['kept']);
  });

  it.each(['missing', 'stale'])(
    'gives a Kafka group every record that follows a %s journal',
    async (kind) => {
      const cluster = await setUp();
      const start = async () => {
        const node = await cluster.start({
          kafka: { enable: true, port: 0, groupInitialRebalanceDelayMs: 0 },
        });
        const kafka = new Kafka({ brokers: [`127.0.0.1:${node.port('kafka')}`], logLevel: logLevel.NOTHING });
        /** Returns the offset of the first record. */
        const pass = async (topic: string, values: string[]) => {
          const producer = kafka.producer({ createPartitioner: () => () => 0 });
          const consumer = kafka.consumer({ groupId: 'group', maxWaitTimeInMs: 100 });
          const got: string[] = [];
          try {
            await producer.connect();
            const [sent] = await producer.send({ topic, messages: values.map((value) => ({ value })) });
            await consumer.subscribe({ topic, fromBeginning: true });
            await consumer.run({ eachMessage: async ({ message }) => void got.push(String(message.value)) });
            await vi.waitFor(() => expect(got).toContain(values.at(-1)), WAIT);
            expect(got).toEqual(values);
            return sent?.baseOffset;
          } finally {
            await Promise.all([producer.disconnect(), consumer.disconnect()]);
          }
        };
        return { pass, stop: node.stop };
      };
      for (const copy of ['stale', 'whole']) {
        const node = await start();
        await node.pass('orders', [copy]);
        await node.stop();
        await cluster.save(copy);
      }
      await cluster.restore(kind, [1, 2].flatMap(streamsOf));
      expect((await cluster.cli('cluster', 'accept-loss', '1', '2')).error).toBe('');
      const node = await start();
      expect(await node.pass('orders', ['a', 'b', 'c'])).toBe('1000000000001');
      expect(await node.pass('later', ['a'])).toBe('0');
      await node.stop();
      const again = await start();
      expect(await again.pass('orders', ['d'])).toBe('1000000000004');
      expect(await again.pass('later', ['b'])).toBe('1');
    },
  );

  it('deletes nothing when the controller and the bucket come from the same old copy', async () => {
    const cluster = await setUp();
    await cluster.fill();
    await cluster.save('old');
    const before = await cluster.start();
    await before.create('late');
    await before.send('kept', 'late');
    await before.stop();
    await cluster.restore('old', [...streamsOf(0), BUCKET]);
    const stale = await cluster.start();
    await stale.logged(/holds 'late', which the controller does not know/);
    for (const name of ['c', 'd']) await stale.create(name);
    await vi.waitFor(
      async () => expect((await cluster.cli('cluster', 'accept-loss', '0')).code).toBe(0),
      WAIT,
    );
    await stale.stop();
    await (await cluster.start()).holds('late', ['kept']);
  });

  it('keeps both queues when a stale controller has given a name to another partition', async () => {
    const cluster = await setUp();
    await cluster.fill();
    await cluster.save('old');
    const before = await cluster.start();
    const partition = await before.create('late');
    await before.send('old', 'late');
    await before.stop();
    await cluster.restore('old', [...streamsOf(0), BUCKET]);
    const stale = await cluster.start();
    const channel = channelName('late');
    const at = { queue: channelName((await stale.partitionOf('a')) === partition ? 'b' : 'a') };
    await stale.broker.change([{ do: 'create-queue', channel, at }]);
    await stale.send('new', 'late');
    await vi.waitFor(
      async () => expect((await cluster.cli('cluster', 'accept-loss', '0')).code).toBe(0),
      WAIT,
    );
    await stale.stop();
    const node = await cluster.start();
    await node.logged(/holds messages of an earlier 'late'/);
    await node.holds('late', ['new']);
    await node.broker.change([{ do: 'delete-queue', channel }]);
    await node.holds('late', ['old']);
  });

  it('begins no empty cluster with NATS_REQUIRE_EXISTING, and serves a backup', async () => {
    const cluster = await setUp();
    await cluster.fill();
    const file = join(cluster.path, 'export');
    expect((await cluster.cli('store', 'export', file)).code).toBe(0);
    await cluster.restore('nothing', cluster.streams());
    await expect(cluster.start({}, true)).rejects.toThrow(
      /none of this cluster's streams.*NATS_REQUIRE_EXISTING/,
    );
    expect(await cluster.cli('store', 'import', file)).toMatchObject({ code: 0, error: '' });
    await (await cluster.start({}, true)).holds('a', ['first']);
  });

  it("begins no empty cluster on a host that has joined one, until the host's record is deleted", async () => {
    const cluster = await setUp();
    mkdirSync(join(cluster.path, 'joined'));
    await cluster.fill();
    await cluster.restore('nothing', cluster.streams());
    await expect(cluster.start()).rejects.toThrow(/none of this cluster's streams.*delete joined\/polymq/);
    rmSync(join(cluster.path, 'joined/polymq'));
    await (await cluster.start()).create('a');
  });

  it('imports into a cluster whose streams were deleted, although the bucket remains', async () => {
    const cluster = await setUp();
    await cluster.fill();
    const file = join(cluster.path, 'export');
    expect((await cluster.cli('store', 'export', file)).code).toBe(0);
    await cluster.restore('nothing', [0, 1, 2].flatMap(streamsOf));
    await expect(cluster.start()).rejects.toThrow(/Partition 0 is not served/);
    expect(await cluster.cli('store', 'import', file)).toMatchObject({ code: 0, error: '' });
    await (await cluster.start()).holds('a', ['first']);
  });
});
