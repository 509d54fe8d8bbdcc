import { ConfigResourceTypes } from 'kafkajs';
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ConfigOverrides } from '../../../src/app/read-config.ts';
import { ManualClock } from '../../../src/base/clock.ts';
import { silentLog, type Log } from '../../../src/base/log.ts';
import { channelOf } from '../../../src/connectors/kafka/topics/names.ts';
import { ErrorCode, errorName } from '../../../src/connectors/kafka/wire/errors.ts';
import { startServer, urlOf, useServer, type ServerOptions } from '../../support/broker/server.ts';
import type { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { autoCreate, batchOf, connected, fetchFrom, kafkaOf, produce, wireOf } from './kafka-server.ts';

const server = useServer({ connectors: ['kafka'] });
const TOPIC = 2;
const [SET, DELETE, APPEND, SUBTRACT] = [0, 1, 2, 3];
type KafkaSettings = NonNullable<NonNullable<ConfigOverrides['connectors']>['kafka']>;

async function ownServer(kafka: KafkaSettings, options: ServerOptions = {}) {
  const own = await startServer({ connectors: ['kafka'], config: { connectors: { kafka } }, ...options });
  onTestFinished(() => own.stop());
  return { own, wire: await wireOf(own) };
}

const listed = (configs: Record<string, string | null>) =>
  Object.entries(configs).map(([name, value]) => ({ name, value }));

async function create(wire: KafkaWireClient, name: string, more: object = {}, validateOnly = false) {
  const topics = [{ name, numPartitions: -1, replicationFactor: -1, ...more }];
  return (await wire.call('CreateTopics', 7, { topics, validateOnly })).topics[0]!;
}

async function alter(
  wire: KafkaWireClient,
  resourceName: string,
  name: string,
  ...[value, configOperation = SET]: [string | null, number?]
) {
  const resources = [{ resourceType: TOPIC, resourceName, configs: [{ name, value, configOperation }] }];
  return (await wire.call('IncrementalAlterConfigs', 1, { resources })).responses[0]!;
}

async function settingsOf(wire: KafkaWireClient, resourceName: string) {
  const resources = [{ resourceType: TOPIC, resourceName, configurationKeys: null }];
  return (await wire.call('DescribeConfigs', 4, { resources, includeSynonyms: true })).results[0]!.configs;
}

async function overridesOf(wire: KafkaWireClient, name: string) {
  const own = (await settingsOf(wire, name)).filter(({ configSource }) => configSource === 1);
  return Object.fromEntries(own.map((one) => [one.name, one.value]));
}

async function grow(wire: KafkaWireClient, name: string, count: number) {
  return (await wire.call('CreatePartitions', 3, { topics: [{ name, count, assignments: null }] }))
    .results[0]!;
}

async function metadataOf(wire: KafkaWireClient, name: string) {
  return (await wire.call('Metadata', 12, { topics: [{ name }], allowAutoTopicCreation: false })).topics[0]!;
}

describe("kafkajs's admin client", () => {
  it('creates, grows, configures, trims and deletes a topic', async () => {
    const admin = await connected(kafkaOf(server()).admin());
    const topics = [
      {
        topic: 'life',
        numPartitions: 2,
        replicationFactor: 3,
        configEntries: [{ name: 'segment.ms', value: '5' }],
      },
    ];
    expect([await admin.createTopics({ topics }), await admin.createTopics({ topics })]).toEqual([
      true,
      false,
    ]);
    await admin.createPartitions({ topicPartitions: [{ topic: 'life', count: 4 }] });
    const resource = { type: ConfigResourceTypes.TOPIC, name: 'life' };
    await admin.alterConfigs({
      validateOnly: false,
      resources: [{ ...resource, configEntries: [{ name: 'retention.ms', value: '-1' }] }],
    });
    const { resources } = await admin.describeConfigs({ includeSynonyms: false, resources: [resource] });
    expect(resources[0]!.configEntries.filter((one) => !one.isDefault)).toMatchObject([
      { configName: 'retention.ms', configValue: '-1' },
    ]);
    await produce(await wireOf(server()), 'life', batchOf(['a', 'b', 'c']), 3);
    await admin.deleteTopicRecords({ topic: 'life', partitions: [{ partition: 3, offset: '2' }] });
    expect(await admin.fetchTopicOffsets('life')).toContainEqual({
      partition: 3,
      offset: '3',
      high: '3',
      low: '2',
    });
    await admin.deleteTopics({ topics: ['life'] });
    expect(await admin.listTopics()).not.toContain('life');
  });
});

describe('CreateTopics', () => {
  const assigned = (...brokers: number[][]) => ({
    assignments: brokers.map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds })),
  });
  const configured = (configs: Record<string, string | null>) => ({ configs: listed(configs) });

  it.each([
    ['INVALID_PARTITIONS', { numPartitions: 0 }],
    ['INVALID_PARTITIONS', { numPartitions: 1025 }],
    ['INVALID_REPLICATION_FACTOR', { replicationFactor: 0 }],
    ['INVALID_REQUEST', { numPartitions: 1, ...assigned([1]) }],
    ['INVALID_REPLICA_ASSIGNMENT', assigned([1, 1])],
    ['INVALID_REPLICA_ASSIGNMENT', assigned([1], [1, 2])],
    ['INVALID_REPLICA_ASSIGNMENT', { assignments: [{ partitionIndex: 1, brokerIds: [1] }] }],
    ['INVALID_CONFIG', configured({ 'retention.ms': null })],
    ['INVALID_CONFIG', configured({ 'retention.ms': '1e3' })],
    ['INVALID_CONFIG', configured({ 'retention.ms': '9223372036854775808' })],
    ['INVALID_CONFIG', configured({ 'cleanup.policy': 'compact,never' })],
    ['INVALID_CONFIG', configured({ 'min.compaction.lag.ms': '2', 'max.compaction.lag.ms': '1' })],
    ['INVALID_CONFIG', configured({ 'remote.storage.enable': 'true' })],
    ['INVALID_CONFIG', configured({ 'leader.replication.throttled.replicas': '1:1,'.repeat(5000) })],
    ['INVALID_CONFIG', { configs: [{ name: '__proto__', value: '1' }] }],
    ['INVALID_TOPIC_EXCEPTION', { name: 'x'.repeat(32_767) }],
  ])('answers %s and creates nothing (%#)', async (code, more) => {
    const wire = await wireOf(server());
    expect(errorName((await create(wire, 'refused', more)).errorCode)).toBe(code);
    expect((await metadataOf(wire, 'refused')).errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_OR_PARTITION);
  });

  it('suggests the setting that was meant', async () => {
    const { errorMessage } = await create(
      await wireOf(server()),
      'typo',
      configured({ 'retension.ms': '1' }),
    );
    expect(errorMessage).toBe("Unknown topic config name: 'retension.ms'. Did you mean retention.ms?");
  });

  it('only validates on request, and accepts an assignment to three brokers', async () => {
    const wire = await wireOf(server());
    for (const validateOnly of [true, false])
      expect(await create(wire, 'assigned', assigned([1, 2], [2, 3]), validateOnly)).toMatchObject({
        errorCode: 0,
        errorMessage: null,
        numPartitions: 2,
      });
    expect((await create(wire, 'assigned', {}, true)).errorCode).toBe(ErrorCode.TOPIC_ALREADY_EXISTS);
  });

  it('refuses a repeated name, and one that differs only in dots and underscores', async () => {
    const wire = await wireOf(server());
    const topics = ['twice', 'a.b', 'twice'].map((name) => ({
      name,
      numPartitions: 1,
      replicationFactor: 1,
    }));
    expect((await wire.call('CreateTopics', 7, { topics })).topics).toMatchObject([
      { name: 'twice', errorCode: ErrorCode.INVALID_REQUEST },
      { name: 'a.b', errorCode: 0 },
    ]);
    expect((await create(wire, 'a_b')).errorCode).toBe(ErrorCode.INVALID_TOPIC_EXCEPTION);
  });

  it('keeps to the limits on topics and partitions within one request', async () => {
    const { wire } = await ownServer({ maxTopics: 3, maxPartitions: 5 });
    const { topics } = await wire.call('Metadata', 12, {
      topics: ['a', 'b', 'c', 'd'].map((name) => ({ name })),
    });
    expect(topics.map(({ errorCode }) => errorCode)).toEqual([0, 0, 0, ErrorCode.POLICY_VIOLATION]);
    expect((await create(wire, 'd')).errorMessage).toContain('CONNECTORS_KAFKA_MAX_TOPICS');
    expect((await grow(wire, 'a', 4)).errorMessage).toContain('CONNECTORS_KAFKA_MAX_PARTITIONS');
    await wire.call('DeleteTopics', 5, { topicNames: ['b'] });
    expect((await grow(wire, 'a', 4)).errorCode).toBe(0);
  });

  it('logs once why it cannot create a topic whose name a native channel has', async () => {
    const warnings: unknown[] = [];
    const log: Log = { ...silentLog, warn: (_, fields) => void warnings.push(fields), child: () => log };
    const { own, wire } = await ownServer({}, { log, alone: true });
    await own.broker.change([{ do: 'create-log', channel: channelOf('taken') }]);
    warnings.length = 0;
    for (let i = 0; i < 2; i++)
      expect((await autoCreate(wire, 'taken')).errorCode).toBe(ErrorCode.INVALID_TOPIC_EXCEPTION);
    expect(warnings).toEqual([
      { topic: 'taken', reason: expect.stringContaining('a native channel or an alias') },
    ]);
  });

  it('leaves the topics beyond the first 100 of a Metadata request to the next one', async () => {
    const { wire } = await ownServer({});
    const request = { topics: Array.from({ length: 101 }, (_, i) => ({ name: `t${i}` })) };
    const errors = async () =>
      (await wire.call('Metadata', 12, request)).topics.flatMap(({ errorCode }) => errorCode || []);
    expect([await errors(), await errors()]).toEqual([[ErrorCode.LEADER_NOT_AVAILABLE], []]);
  });
});

describe('changes to a topic', () => {
  it('deletes by id, but not with both a name and an id', async () => {
    const wire = await wireOf(server());
    const { topicId } = await create(wire, 'by-id');
    const remove = async (name: string | null) =>
      (await wire.call('DeleteTopics', 6, { topics: [{ name, topicId }] })).responses[0]!;
    expect((await remove('by-id')).errorCode).toBe(ErrorCode.INVALID_REQUEST);
    expect(await remove(null)).toMatchObject({ errorCode: 0, name: 'by-id' });
    expect((await remove(null)).errorCode).toBe(ErrorCode.UNKNOWN_TOPIC_ID);
  });

  it('only raises the number of partitions', async () => {
    const wire = await wireOf(server());
    await create(wire, 'growing', { numPartitions: 2 });
    for (const count of [1, 2, 1025])
      expect((await grow(wire, 'growing', count)).errorCode).toBe(ErrorCode.INVALID_PARTITIONS);
    await wire.call('CreatePartitions', 3, {
      topics: [{ name: 'growing', count: 3, assignments: null }],
      validateOnly: true,
    });
    expect((await metadataOf(wire, 'growing')).partitions).toHaveLength(2);
  });

  it('loses none of several simultaneous changes, and leaves no log of a deleted topic', async () => {
    const [a, b, c] = [await wireOf(server()), await wireOf(server()), await wireOf(server())];
    await create(a, 'raced');
    await Promise.all([
      alter(a, 'raced', 'segment.ms', '1'),
      alter(b, 'raced', 'flush.ms', '2'),
      grow(c, 'raced', 2),
    ]);
    expect(await overridesOf(a, 'raced')).toEqual({ 'segment.ms': '1', 'flush.ms': '2' });
    await Promise.all([
      grow(a, 'raced', 4),
      b.call('DeleteTopics', 5, { topicNames: ['raced'] }),
      grow(c, 'raced', 6),
    ]);
    expect([0, 1, 2, 3, 4, 5].flatMap((i) => server().broker.logStats(channelOf('raced', i)) ?? [])).toEqual(
      [],
    );
  });

  it('appends to, subtracts from and deletes settings', async () => {
    const wire = await wireOf(server());
    await create(wire, 'edited');
    await alter(wire, 'edited', 'cleanup.policy', 'compact', APPEND);
    expect((await settingsOf(wire, 'edited'))[0]!.synonyms).toEqual([
      { name: 'cleanup.policy', value: 'delete,compact', source: 1 },
      { name: 'log.cleanup.policy', value: 'delete', source: 5 },
    ]);
    await alter(wire, 'edited', 'cleanup.policy', 'delete', SUBTRACT);
    expect((await produce(wire, 'edited', batchOf(['no key']))).errorCode).toBe(ErrorCode.INVALID_RECORD);
    const trim = { topics: [{ name: 'edited', partitions: [{ partitionIndex: 0, offset: 1 }] }] };
    const trimError = async () =>
      (await wire.call('DeleteRecords', 2, trim)).topics[0]!.partitions[0]!.errorCode;
    expect(await trimError()).toBe(ErrorCode.POLICY_VIOLATION);
    expect((await alter(wire, 'edited', 'retention.ms', '1', APPEND)).errorCode).toBe(
      ErrorCode.INVALID_CONFIG,
    );
    await alter(wire, 'edited', 'cleanup.policy', null, DELETE);
    expect([await overridesOf(wire, 'edited'), await trimError()]).toEqual([
      {},
      ErrorCode.OFFSET_OUT_OF_RANGE,
    ]);
  });

  it('applies the limits on size and timestamps', async () => {
    const wire = await wireOf(server());
    await create(wire, 'strict', {
      configs: listed({ 'max.message.bytes': '100', 'message.timestamp.before.max.ms': '3600000' }),
    });
    const sendAt = async (offsetMs: number, value = 'a') =>
      errorName(
        (
          await produce(
            wire,
            'strict',
            batchOf([{ value: Buffer.from(value), timestamp: Date.now() + offsetMs }]),
          )
        ).errorCode,
      );
    expect([
      await sendAt(0),
      await sendAt(0, 'a'.repeat(100)),
      await sendAt(-7_200_000),
      await sendAt(7_200_000),
    ]).toEqual(['NONE', 'MESSAGE_TOO_LARGE', 'INVALID_TIMESTAMP', 'INVALID_TIMESTAMP']);
    await alter(wire, 'strict', 'message.timestamp.type', 'LogAppendTime');
    expect(await sendAt(7_200_000)).toBe('NONE');
  });

  it('applies a retention that is lowered later to every partition', async () => {
    const clock = new ManualClock(Date.now());
    const { wire } = await ownServer({ numPartitions: 2 }, { clock, alone: true });
    for (const name of ['timed', 'sized']) {
      await autoCreate(wire, name);
      for (const value of ['a', 'b']) await produce(wire, name, batchOf([value.repeat(1000)]), 1);
    }
    clock.advance(2_000);
    await alter(wire, 'timed', 'retention.ms', '1000');
    await alter(wire, 'sized', 'retention.bytes', '1000');
    const startOf = async (name: string) => (await fetchFrom(wire, name, 2, { partition: 1 })).logStartOffset;
    await expect.poll(async () => [await startOf('timed'), await startOf('sized')]).toEqual([2, 1]);
  });

  it("keeps a declared topic at a second start, with its added partitions, the file's settings and the new default retention", async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const options = { folder: folder.path, alone: true };
    const first = await ownServer({ topics: [{ name: 'declared', partitions: 2 }] }, options);
    await grow(first.wire, 'declared', 3);
    await alter(first.wire, 'declared', 'segment.ms', '1');
    await autoCreate(first.wire, 'other');
    await first.own.stop();
    const topics = [{ name: 'declared', partitions: 2, configs: { 'retention.ms': '90000' } }];
    const { own, wire } = await ownServer({ topics, retentionMs: 80_000 }, options);
    expect(await overridesOf(wire, 'declared')).toEqual({ 'retention.ms': '90000' });
    const logs = [channelOf('declared', 2), channelOf('other')];
    expect(logs.map((log) => own.broker.logStats(log)?.settings.retentionMs)).toEqual([90_000, 80_000]);
  });

  it('grows and configures a topic through the admin API', async () => {
    const wire = await wireOf(server());
    await create(wire, 'managed', { configs: listed({ 'segment.ms': '1', 'flush.ms': '2' }) });
    const patch = async (body: object) => {
      const init = {
        method: 'PATCH',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify(body),
      };
      return (await fetch(`${urlOf(server(), 'api')}/api/v1/resources/kafka-topic/managed`, init)).status;
    };
    expect(await patch({ partitions: 3, configs: { 'segment.ms': '', 'retention.ms': 5000 } })).toBe(200);
    expect(await overridesOf(wire, 'managed')).toEqual({ 'flush.ms': '2', 'retention.ms': '5000' });
    expect([await patch({ partitions: 2 }), await patch({ configs: { nonsense: 1 } })]).toEqual([400, 400]);
  });
});

describe('descriptions', () => {
  it('pages through partitions with a cursor', async () => {
    const wire = await wireOf(server());
    for (const name of ['page-a', 'page-b']) await create(wire, name, { numPartitions: 3 });
    const request = { topics: [{ name: 'page-b' }, { name: 'page-a' }], responsePartitionLimit: 2 };
    const pages: string[][] = [];
    let cursor: { topicName: string; partitionIndex: number } | null = null;
    do {
      const page: Awaited<ReturnType<typeof wire.call<'DescribeTopicPartitions'>>> = await wire.call(
        'DescribeTopicPartitions',
        0,
        { ...request, cursor },
      );
      pages.push(
        page.topics.flatMap(({ name, partitions }) =>
          partitions.map((one) => `${name}${one.partitionIndex}`),
        ),
      );
      cursor = page.nextCursor;
    } while (cursor !== null);
    expect(pages).toEqual([
      ['page-a0', 'page-a1'],
      ['page-a2', 'page-b0'],
      ['page-b1', 'page-b2'],
    ]);
  });

  it("shows the cluster, the broker's settings and the sizes of partitions", async () => {
    const wire = await wireOf(server());
    const { controllerId, brokers } = await wire.call('DescribeCluster', 2, {});
    expect(brokers).toContainEqual(expect.objectContaining({ brokerId: controllerId }));
    const broker = { resourceType: 4, resourceName: String(controllerId) };
    const { results } = await wire.call('DescribeConfigs', 4, {
      resources: [{ ...broker, configurationKeys: ['message.max.bytes'] }],
    });
    expect(results[0]!.configs).toMatchObject([{ value: '1048588', readOnly: true }]);
    expect((await wire.call('AlterConfigs', 2, { resources: [broker] })).responses[0]!.errorCode).toBe(
      ErrorCode.INVALID_REQUEST,
    );
    await create(wire, 'measured', { numPartitions: 3 });
    await produce(wire, 'measured', batchOf(['x'.repeat(500)]), 1);
    const dirs = await wire.call('DescribeLogDirs', 4, {
      topics: [{ topic: 'measured', partitions: [0, 1, 9] }],
    });
    expect(dirs.results[0]!.topics[0]!.partitions.map(({ partitionSize }) => partitionSize > 500)).toEqual([
      false,
      true,
    ]);
  });
});
