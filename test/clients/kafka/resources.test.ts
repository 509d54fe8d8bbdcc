import { gzipSync } from 'node:zlib';
import { Partitioners } from 'kafkajs';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { ManualClock } from '../../../src/base/clock.ts';
import { partitionOfKey } from '../../../src/connectors/kafka/records/partitioner.ts';
import { lagMetrics } from '../../../src/connectors/kafka/resources/metrics.ts';
import { metricsOf, startServer, urlOf, useServer } from '../../support/broker/server.ts';
import { connectClient, mcpInProcess } from '../../support/protocol-helpers/mcp.ts';
import { cli, KafkaAdminApi, transact } from './admin-support.ts';
import { batchOf, commit, connected, fetchFrom, kafkaOf, produce, wireOf } from './kafka-server.ts';
import { LOCAL_PLACEMENT } from '../../../src/core/ports/placement.ts';

const server = useServer({
  connectors: ['kafka', 'native'],
  config: { connectors: { kafka: { groupInitialRebalanceDelayMs: 0 } } },
});
let api: KafkaAdminApi;
beforeAll(() => {
  api = new KafkaAdminApi(server());
});

/** Three partitions with four records each. The value `v5` has the timestamp 1005 and is in partition 5 % 3. */
async function filled(name: string, on = server()): Promise<void> {
  await new KafkaAdminApi(on).topic(name, 3);
  const wire = await wireOf(on);
  for (const partition of [0, 1, 2]) {
    const records = [0, 3, 6, 9]
      .map((i) => i + partition)
      .map((i) => ({ key: Buffer.from(`k${i % 2}`), value: Buffer.from(`v${i}`), timestamp: 1000 + i }));
    expect(await produce(wire, name, batchOf(records), partition)).toMatchObject({ errorCode: 0 });
  }
}

const committed = async (group: string) =>
  (await api.detail('group', group)).offsets?.map((one) => one.committed);

describe('a Kafka topic as a resource', () => {
  it('counts all its partitions, which are not listed as logs of their own', async () => {
    await filled('counted');
    const topic = await api.detail('topic', 'counted');
    expect(topic.stats).toMatchObject({ events: 12, partitions: 3 });
    expect(topic.partitions).toMatchObject([0, 1, 2].map((partition) => ({ partition, start: 0, end: 4 })));
    expect(topic.stats.bytes).toBe(topic.partitions?.reduce((sum, { bytes }) => sum + bytes, 0));
    expect(await api.names('search=counted')).toEqual(['counted']);
    expect(await metricsOf(server())).toContain('polymq_kafka_topic_records{topic="counted"} 12\n');
  });

  it('adds up the publish rates of its partitions, and is no problem without a group', async () => {
    const clock = new ManualClock(1_800_000_000_000);
    const own = await startServer({ connectors: ['kafka'], clock, alone: true });
    onTestFinished(() => own.stop(0));
    const admin = new KafkaAdminApi(own);
    await filled('rated', own);
    clock.advance(5_000);
    await expect.poll(async () => (await admin.detail('topic', 'rated')).stats.inRate).toBe(2.4);
    expect(await admin.get('kafka-topic', 'rated', '/history')).toMatchObject({
      points: expect.arrayContaining([expect.objectContaining({ inRate: 2.4 })]),
    });
    expect((await admin.detail('topic', 'rated')).problems).toEqual([]);
  });

  it("chooses a key's partition as Java's and kafkajs's partitioners do", async () => {
    const partitionMetadata = Array.from({ length: 97 }, (_, partitionId) => ({
      partitionId,
      leader: 0,
    })) as never;
    const theirs = Partitioners.DefaultPartitioner();
    for (const text of ['a', 'ab', 'abc', 'abcd', 'order-12345', 'größer', 'ÿÿÿ', '日本語のキー']) {
      const key = Buffer.from(text);
      expect(partitionOfKey(key, 97), text).toBe(
        theirs({ topic: 't', partitionMetadata, message: { key, value: null } }),
      );
    }
    await api.topic('keyed', 97);
    expect(await api.publish('keyed', 'x', { key: 'abc' })).toBe(
      `keyed-${partitionOfKey(Buffer.from('abc'), 97)}@0`,
    );
  });

  it('takes a key, a partition, a timestamp, headers and a null value', async () => {
    await api.topic('sent', 2);
    const properties = {
      'key-base64': '/w==',
      partition: '1',
      timestamp: '2020-01-01T00:00:00Z',
      tombstone: 'true',
    };
    expect(await api.publish('sent', '', properties, { attributes: { colour: 'red' } })).toBe('sent-1@0');
    expect(await cli(server(), 'send kafka.sent~1 second --tag kafka_key=k')).toMatchObject({
      code: 0,
      error: '',
    });
    expect(await cli(server(), 'send kafka.sent third --property partition=1')).toMatchObject({ code: 0 });
    expect((await fetchFrom(await wireOf(server()), 'sent', 0, { partition: 1 })).records).toMatchObject([
      {
        key: Buffer.of(255),
        value: null,
        timestamp: 1577836800000,
        headers: [{ name: 'colour', value: Buffer.from('red') }],
      },
      { key: Buffer.from('k'), value: Buffer.from('second'), headers: [] },
      { key: null, value: Buffer.from('third') },
    ]);
  });

  it("refuses a publish that breaks the topic's rules, and stores nothing of it", async () => {
    await api.topic('strict', 1, { 'cleanup.policy': 'compact', 'max.message.bytes': '200' });
    const refusals: [string, Record<string, string>, string][] = [
      ['x', {}, 'needs a key'],
      ['x'.repeat(200), { key: 'k' }, 'max.message.bytes'],
      ['x', { key: 'k', partition: '1' }, 'has no partition 1'],
      ['x', { key: 'k', partition: '-1' }, 'whole number'],
      ['x', { key: 'k', tombstone: 'true' }, 'must be empty'],
      ['x', { key: 'k', timestamp: 'soon' }, 'ISO 8601'],
      ['x', { key: 'k', timestamp: '2999-01-01' }, 'after.max.ms'],
      ['x', { 'key-base64': '!' }, 'not valid Base64'],
    ];
    for (const [body, properties, text] of refusals)
      for (const dryRun of [true, false])
        await expect(api.publish('strict', body, properties, { dryRun })).rejects.toThrow(text);
    expect(await api.values('strict')).toEqual([]);
    await expect(api.call('POST', 'resources/kafka-topic/strict/purge', {})).rejects.toThrow(
      'cleanup.policy',
    );
  });

  it('is purged up to an open transaction, and its offsets go on', async () => {
    await filled('purged');
    await transact(server(), 'purged', ['open']);
    expect(await cli(server(), 'resources purge kafka-topic purged')).toMatchObject({
      error: expect.stringContaining('12 records'),
    });
    expect((await cli(server(), 'resources purge kafka-topic purged --yes')).out).toBe(
      "Deleted 12 records from Kafka topic 'purged'.\n1 record will stay from the start of an open transaction on.\n",
    );
    expect((await api.detail('topic', 'purged')).partitions).toMatchObject([
      { start: 4, end: 5, openTransactionAt: 4 },
      { start: 4, end: 4 },
      { start: 4, end: 4 },
    ]);
    expect(await api.publish('purged', 'next', { partition: '1' })).toBe('purged-1@4');
  });
});

describe('the records of a topic', () => {
  const all = Array.from({ length: 12 }, (_, i) => `v${i}`);

  it.each([
    ['newest', all.toReversed()],
    ['oldest', all],
  ])('are paged across partitions, %s first', async (order, expected) => {
    await filled(order);
    const values: string[] = [];
    for (let page = await api.records(order, { order, max: 5 }); ;) {
      values.push(...page.records.map(({ body }) => body));
      if (!page.more) break;
      page = await api.records(order, { order, max: 5, cursor: page.cursor });
    }
    expect(values).toEqual(expected);
  });

  it('are found by partition, offset, time, key and text', async () => {
    await filled('found');
    expect(await api.values('found', { partition: 1, offset: 2 })).toEqual(['v7', 'v10']);
    expect(await api.values('found', { partition: 1, offset: 1, order: 'newest' })).toEqual(['v4', 'v1']);
    expect(await api.values('found', { partition: 1, offset: 99 })).toEqual([]);
    expect(await api.values('found', { time: 1009 })).toEqual(['v9', 'v10', 'v11']);
    expect(await api.values('found', { key: 'k1', filter: { text: 'V1' } })).toEqual(['v11', 'v1']);
    await expect(api.records('found', { offset: 1 })).rejects.toThrow('400 An offset needs a partition');
    await expect(api.records('found', { partition: 3 })).rejects.toThrow('400 There is no partition 3');
    await expect(api.records('found', { cursor: 'x' })).rejects.toThrow('400 cursor');
  });

  it('leave out aborted and open transactions, however long they are', async () => {
    await api.topic('gaps');
    const committedValues = Array.from({ length: 30 }, (_, i) => `c${i}`);
    await transact(server(), 'gaps', committedValues, 'commit');
    await transact(server(), 'gaps', Array<string>(500).fill('aborted'), 'abort');
    await transact(server(), 'gaps', ['last'], 'commit');
    await transact(server(), 'gaps', ['open']);
    expect(await api.values('gaps')).toEqual(['last', ...committedValues.toReversed()]);
    expect(await api.values('gaps', { offset: 29 })).toEqual(['c29', 'last']);
    expect(await api.call('GET', 'logs/kafka.gaps/events?last=3')).toMatchObject({
      events: [{ body: 'c28' }, { body: 'c29' }, { body: 'last', sequence: 533 }],
    });
  });

  it('are shown decoded, and come back exactly from `search --json` through `send --jsonl`', async () => {
    for (const name of ['saved', 'restored']) await api.topic(name);
    const headers = [
      { name: 'a', value: Buffer.from('1') },
      { name: 'a', value: Buffer.of(255) },
      { name: 'none', value: null },
    ];
    const wire = await wireOf(server());
    await produce(
      wire,
      'saved',
      batchOf([
        { key: Buffer.of(200), value: gzipSync('{"n":7}'), headers },
        { key: Buffer.from(''), value: null },
      ]),
    );
    expect((await api.records('saved')).records).toMatchObject([
      { key: '', tombstone: true, messageId: 'saved-0@1' },
      {
        key: 'yA==',
        keyEncoding: 'base64',
        decoded: { body: '{"n":7}' },
        headers: [{ value: '1' }, { encoding: 'base64' }, { name: 'none' }],
      },
    ]);
    const { out: input } = await cli(server(), 'search kafka.saved --offset 0 --json');
    expect(await cli(server(), 'send kafka.restored --jsonl', { input })).toMatchObject({
      code: 0,
      error: '',
    });
    const contents = async (name: string) =>
      (await fetchFrom(wire, name, 0)).records.map(({ timestamp: _timestamp, ...rest }) => rest);
    expect(await contents('restored')).toEqual(await contents('saved'));
  });

  it('are printed by peek, search and tail, which follows all partitions', async () => {
    await filled('printed');
    expect((await cli(server(), 'peek kafka.printed -n 1')).out).toMatch(/2 +3 +1970\S+ +k1 +v11\n$/);
    expect((await cli(server(), 'search kafka.printed~1 v1')).out).toMatch(/v10\n.*v1\n$/);
    expect((await cli(server(), 'search kafka.printed v1 --record-key k0')).out).toMatch(/VALUE\n.*v10\n$/);
    expect((await cli(server(), 'tail kafka.printed --since 1010')).out).toMatch(
      /^\S+ +1@3 +k0 +v10\n.*v11\n$/,
    );
    expect((await cli(server(), 'peek plain --partition 1')).error).toContain('need a topic with partitions');
    const stop = new AbortController();
    let shown = '';
    const following = cli(server(), 'tail kafka.printed -n 2 -f', {
      signal: stop.signal,
      seen: (out) => (shown = out),
    });
    await expect.poll(() => shown).toMatch(/v10\n.*v11\n$/);
    await api.publish('printed', 'new', { partition: '2' });
    await expect.poll(() => shown).toMatch(/v11\n.*2@4 +- +new\n$/);
    stop.abort();
    expect((await following).code).toBe(0);
  });

  it('reach the MCP tools, as do groups', async () => {
    await filled('asked');
    await commit(await wireOf(server()), 'askers', 'asked', [1, 4, 4]);
    const { call } = await connectClient(mcpInProcess({ POLYMQ_API: urlOf(server(), 'api') }));
    expect((await call('read_log', { channel: 'kafka.asked', max: 2 })).data).toMatchObject({
      records: [{ body: 'v11' }, { body: 'v10' }],
    });
    expect((await call('search_messages', { queue: 'kafka.asked', text: 'v7' })).data).toMatchObject({
      records: [{ partition: 1, offset: 2, key: 'k1' }],
    });
    expect((await call('describe_resource', { kind: 'kafka-group', name: 'askers' })).data).toMatchObject({
      state: 'Empty',
      stats: { lag: 3 },
    });
  });
});

describe('a consumer group as a resource', () => {
  it('has a limited number of series in each metric', async () => {
    const own = await startServer({ connectors: ['kafka'], alone: true });
    onTestFinished(() => own.stop(0));
    for (const name of ['a', 'b']) {
      await filled(name, own);
      await commit(await wireOf(own), name, name, [1, 2]);
      await cli(own, `pause kafka-group ${name}`);
    }
    for (const { samples } of await lagMetrics(
      { ownBroker: own.broker, clock: new ManualClock(), placement: LOCAL_PLACEMENT },
      1,
    ))
      expect(samples).toHaveLength(1);
  });

  it('has its lag in the list, the topic, the topology, the command line and the metrics', async () => {
    await filled('lagged');
    await commit(await wireOf(server()), 'slow/team 1', 'lagged', [1, 4, 2]);
    expect(await api.detail('group', 'slow/team 1')).toMatchObject({
      role: 'reader',
      actions: ['delete', 'reset-offsets', 'pause'],
      stats: { lag: 5, consumers: 0 },
      offsets: [3, 0, 2].map((lag, partition) => ({ topic: 'lagged', partition, end: 4, lag })),
    });
    expect(await api.detail('topic', 'lagged')).toMatchObject({
      subscriptions: 1,
      readers: [{ name: 'slow/team 1', lag: 5 }],
    });
    expect((await cli(server(), 'topology lagged')).out).toMatch(
      /Kafka topic lagged.*\n +-> Kafka consumer group slow\/team 1/,
    );
    expect((await cli(server(), 'resources list slow --sort lag')).out).toMatch(
      /LAG\nkafka-group +slow\/team 1 .* 5\n/,
    );
    expect((await cli(server(), ['resources', 'get', 'kafka-group', 'slow/team 1'])).out).toMatch(
      /lagged +0 +1 +4 +3\n/,
    );
    const metrics = await metricsOf(server());
    expect(metrics).toContain(
      'polymq_kafka_partition_lag{group="slow/team 1",topic="lagged",partition="2"} 2\n',
    );
    expect(metrics).toContain('polymq_kafka_group_lag{group="slow/team 1"} 5\n');

    await api.call('DELETE', 'resources/kafka-group/slow%2Fteam%201');
    expect(await api.names('search=slow')).toEqual([]);
    expect(await metricsOf(server())).not.toContain('slow/team');
    await expect(api.create('kafka-group', { name: 'x' })).rejects.toThrow(
      '400 A Kafka consumer group cannot be created',
    );
  });

  it('is reset to either end, an offset or a time, or shifted', async () => {
    await filled('moved');
    await commit(await wireOf(server()), 'movers', 'moved', [1, 2, 3]);
    expect((await api.reset('movers', { to: 'earliest', dryRun: true })).offsets[1]).toEqual({
      topic: 'moved',
      partition: 1,
      before: 2,
      after: 0,
      lag: 4,
    });
    expect(await committed('movers')).toEqual([1, 2, 3]);
    expect(await cli(server(), 'resources reset-offsets kafka-group movers --shift -2')).toMatchObject({
      code: 0,
    });
    expect(await committed('movers')).toEqual([0, 0, 1]);
    await cli(server(), 'resources reset-offsets kafka-group movers --shift +1');
    expect(await committed('movers')).toEqual([1, 1, 2]);
    const steps: [object, number[]][] = [
      [{ to: 'latest' }, [4, 4, 4]],
      [{ time: 1005 }, [2, 2, 1]],
      [{ offset: 99, partition: 1 }, [2, 4, 1]],
      [{ to: 'earliest', topic: 'moved' }, [0, 0, 0]],
      [{ time: 5000 }, [4, 4, 4]],
    ];
    for (const [reset, offsets] of steps) {
      await api.reset('movers', reset);
      expect(await committed('movers'), JSON.stringify(reset)).toEqual(offsets);
    }
    await expect(api.reset('movers', { to: 'latest', shift: 1 })).rejects.toThrow('exactly one');
    await expect(api.reset('movers', { to: 'latest', topic: 'none' })).rejects.toThrow('404');
    await expect(api.reset('movers', { to: 'latest', partition: 3 })).rejects.toThrow('no partition 3');
  });

  it('shows its members, and is neither reset nor deleted while it has any', async () => {
    await filled('busy');
    const consumer = await connected(
      kafkaOf(server(), { clientId: 'worker-1' }).consumer({ groupId: 'workers', maxWaitTimeInMs: 50 }),
    );
    await consumer.subscribe({ topic: 'busy', fromBeginning: true });
    await consumer.run({ autoCommit: false, eachMessage: async () => undefined });
    const group = await api.detail('group', 'workers');
    expect(group).toMatchObject({
      state: 'Stable',
      members: [
        { clientId: 'worker-1', host: '127.0.0.1', assignment: [{ topic: 'busy', partitions: [0, 1, 2] }] },
      ],
      related: [{ kind: 'kafka-topic', id: 'busy' }],
    });
    expect(group.offsets?.[0]).toEqual({
      kind: 'kafka-topic',
      topic: 'busy',
      partition: 0,
      end: 4,
      member: group.members?.[0]?.id,
    });
    for (const dryRun of [true, false])
      await expect(api.reset('workers', { to: 'latest', dryRun })).rejects.toThrow(
        /^412 .*it has 1 member.*Stop its consumers/,
      );
    await expect(api.call('DELETE', 'resources/kafka-group/workers')).rejects.toThrow(/^412 .*has members/);
    await consumer.disconnect();
    await api.reset('workers', { offset: 3, topic: 'busy' });
    expect(await committed('workers')).toEqual([3, 3, 3]);
  });
});

describe('the access rules of topics and groups in the admin API', () => {
  it('hide what a client may not see, and need Read or Write as in Kafka', async () => {
    const rule = (ClientID: string, Channel: string, rights: object) => ({
      ClientID,
      Channel,
      EventsStore: true,
      ...rights,
    });
    const policyData = JSON.stringify([
      rule('admin|test|wire-test', '.*', { Read: true, Write: true }),
      rule('reader', 'kafka.open|kafka.~group.team', { Read: true }),
      rule('writer', 'kafka.open|kafka.~group.team', { Write: true }),
    ]);
    const own = await startServer({
      connectors: ['kafka'],
      config: { authorization: { enable: true, policyData } },
    });
    onTestFinished(() => own.stop());
    const as = (clientId: string) => new KafkaAdminApi(own, clientId);
    const admin = await connected(kafkaOf(own).admin());
    for (const topic of ['open', 'secret']) {
      await as('admin').topic(topic, 2);
      await as('admin').publish(topic, 'x', { partition: '1' });
    }
    await commit(await wireOf(own), 'team', 'open', [0, 0]);
    await as('admin').reset('team', { to: 'earliest', topic: 'secret' });
    expect(await admin.listTopics()).toContain('secret');

    const seen = await as('reader').detail('group', 'team');
    expect(seen.stats.lag).toBe(1);
    expect(
      JSON.stringify([seen, await as('reader').topology(), await as('reader').call('GET', 'resources')]),
    ).not.toContain('secret');
    expect(await as('reader').values('open')).toEqual(['x']);
    await expect(as('reader').records('secret')).rejects.toThrow('404');
    await expect(as('reader').publish('open', 'x')).rejects.toThrow('403');
    await expect(as('reader').call('POST', 'resources/kafka-topic/open/purge', {})).rejects.toThrow('403');
    await expect(as('reader').reset('team', { to: 'latest' })).rejects.toThrow(
      'a topic that you may not see',
    );
    await as('reader').reset('team', { to: 'latest', topic: 'open' });
    await expect(as('writer').records('open')).rejects.toThrow('403');
    await expect(as('writer').reset('team', { to: 'latest', topic: 'open' })).rejects.toThrow('403');
    await expect(as('writer').call('DELETE', 'resources/kafka-group/team')).rejects.toThrow('403');
  });
});
