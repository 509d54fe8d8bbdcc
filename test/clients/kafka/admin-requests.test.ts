import kafkajs from 'kafkajs';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type Log, silentLog } from '../../../src/base/log.ts';
import { FORMAT } from '../../../src/connectors/kafka/records/translator.ts';
import { channelOf, TOPIC_KIND } from '../../../src/connectors/kafka/topics/names.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { startServer, type ServerOptions } from '../../support/broker/server.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { autoCreate, batchOf, connected, fetchFrom, kafkaOf, produce, wireOf } from './kafka-server.ts';

async function start(options: ServerOptions = {}) {
  const warnings: string[] = [];
  const log: Log = { ...silentLog, warn: (text) => void warnings.push(text), child: () => log };
  const server = await startServer({ connectors: ['kafka'], log, alone: true, ...options });
  onTestFinished(() => server.stop());
  return { server, warnings, wire: await wireOf(server) };
}

it('tells kafkajs that there are no ACLs and no reassignments', async () => {
  const { server } = await start();
  const admin = await connected(kafkaOf(server, { retry: { retries: 0 } }).admin());
  const any = {
    resourceType: kafkajs.AclResourceTypes.ANY,
    resourcePatternType: kafkajs.ResourcePatternTypes.ANY,
    operation: kafkajs.AclOperationTypes.ANY,
    permissionType: kafkajs.AclPermissionTypes.ANY,
  };
  await expect(admin.describeAcls(any)).rejects.toMatchObject({ type: 'SECURITY_DISABLED' });
  expect(await admin.listPartitionReassignments({})).toEqual({ topics: [] });
});

it('shows the configured byte rates as producer quotas, and refuses to change them', async () => {
  const users = [
    { name: 'importer', bytesPerSecond: 50 },
    { name: 'other', connections: 3 },
  ];
  const { wire } = await start({ config: { quotas: { bytesPerSecond: 1e7, users } } });
  const rates = async (...components: object[]) => {
    const { entries } = await wire.call('DescribeClientQuotas', 1, { components });
    return entries?.map(
      ({ entity, values }) => `${entity[0]?.entityName} ${values[0]?.key}=${values[0]?.value}`,
    );
  };
  const [fallback, own] = ['null producer_byte_rate=10000000', 'importer producer_byte_rate=50'];
  expect(await rates()).toEqual([fallback, own]);
  expect(await rates({ entityType: 'user', matchType: 0, match: 'importer' })).toEqual([own]);
  expect(await rates({ entityType: 'user', matchType: 1, match: null })).toEqual([fallback]);
  expect(await rates({ entityType: 'client-id', matchType: 2, match: null })).toEqual([]);
  const entity = [{ entityType: 'user', entityName: 'importer' }];
  expect(await wire.call('AlterClientQuotas', 1, { entries: [{ entity }] })).toMatchObject({
    entries: [{ entity, errorCode: ErrorCode.INVALID_REQUEST }],
  });
});

it('lists the SCRAM users, and the listener that the client has reached', async () => {
  const kafka = {
    users: [{ name: 'alice', password: 'secret' }],
    advertisedHost: 'broker',
    advertisedPort: 19_092,
  };
  const { wire } = await start({ config: { connectors: { kafka } } });
  await wire.call('SaslHandshake', 1, { mechanism: 'PLAIN' });
  await wire.call('SaslAuthenticate', 2, { authBytes: Buffer.from('\0alice\0secret') });
  expect((await wire.call('DescribeUserScramCredentials', 0, { users: null })).results).toMatchObject([
    { user: 'alice', credentialInfos: [1, 2].map((mechanism) => ({ mechanism, iterations: 4096 })) },
  ]);
  const { results } = await wire.call('DescribeConfigs', 4, {
    resources: [{ resourceType: 4, resourceName: '1', configurationKeys: ['advertised.listeners'] }],
  });
  expect(results[0]!.configs).toMatchObject([{ value: 'SASL_PLAINTEXT://broker:19092' }]);
});

describe.each(['__consumer_offsets', '__transaction_state'])('the topic %s', (name) => {
  const declaring = { connectors: { kafka: { topics: [{ name }] } } };

  it('is not created in any way', async () => {
    const { wire, warnings } = await start({ config: declaring });
    const created = await wire.call('CreateTopics', 7, {
      topics: [{ name, numPartitions: 1, replicationFactor: 1 }],
    });
    const answers = [
      created.topics[0]!,
      await autoCreate(wire, name),
      await produce(wire, name, batchOf(['a'])),
    ];
    for (const { errorCode } of answers) expect(errorCode).toBe(ErrorCode.INVALID_TOPIC_EXCEPTION);
    expect((await wire.call('Metadata', 12, { topics: null })).topics).toEqual([]);
    expect(warnings).toContainEqual(expect.stringContaining('Skipped a declared Kafka topic'));
  });

  it('stays an ordinary topic if an earlier release has created it', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const before = await start({ folder: folder.path });
    await autoCreate(before.wire, 'orders');
    await before.server.broker.change([
      {
        do: 'put',
        kind: TOPIC_KIND,
        key: name,
        value: { id: 'AQEBAQEBAQEBAQEBAQEBAQ', partitions: 1, configs: {} },
      },
      { do: 'create-log', channel: channelOf(name), settings: { batchFormat: FORMAT } },
    ]);
    await produce(before.wire, name, batchOf(['a']));
    await before.server.stop();
    const { wire } = await start({ folder: folder.path, config: declaring });
    await produce(wire, name, batchOf(['b']));
    expect((await fetchFrom(wire, name, 0)).values).toEqual(['0:a', '1:b']);
  });
});

describe('a Produce request above the limit', () => {
  const config = { connectors: { kafka: { maxRequestBytes: 10_000 } } };
  const large = 'x'.repeat(300_000);

  it.each([3, 8, 11])(
    'gets MESSAGE_TOO_LARGE in version %i, and the connection stays usable',
    async (version) => {
      const { wire } = await start({ config });
      await autoCreate(wire, 'orders');
      const partitionData = [0, 1].map((index) => ({ index, records: batchOf([large]) }));
      const topicData = ['orders', 'other'].map((name) => ({ name, partitionData }));
      const [before, refused, after] = await Promise.all([
        produce(wire, 'orders', batchOf(['a'])),
        wire.call('Produce', version, { acks: -1, topicData }),
        produce(wire, 'orders', batchOf(['b'])),
      ]);
      const partitionResponses = [0, 1].map((index) => ({ index, errorCode: ErrorCode.MESSAGE_TOO_LARGE }));
      expect(refused.responses).toMatchObject(topicData.map(({ name }) => ({ name, partitionResponses })));
      expect([before.baseOffset, after.baseOffset]).toEqual([0, 1]);
    },
  );

  it('is not sent again by kafkajs', async () => {
    const { server } = await start({ config });
    const producer = await connected(kafkaOf(server).producer());
    await expect(producer.send({ topic: 'orders', messages: [{ value: large }] })).rejects.toMatchObject({
      type: 'MESSAGE_TOO_LARGE',
    });
  });

  it('is the only such request that gets an answer', async () => {
    const { wire } = await start({ config });
    await expect(wire.call('FindCoordinator', 3, { key: large.slice(0, 20_000) })).rejects.toThrow('closed');
  });
});

it.each([true, false])(
  'refuses records older than the retention only if the point is named (%s)',
  async (enable) => {
    const topics = [{ name: 'week' }, { name: 'for-ever', configs: { 'retention.ms': '-1' } }];
    const { wire, warnings } = await start({
      config: {
        strict: { enable: true, points: enable ? 'kafka-expired-on-arrival' : '' },
        connectors: { kafka: { topics } },
      },
    });
    const codeOf = async (topic: string, ...timestamps: number[]) =>
      (await produce(wire, topic, batchOf(timestamps.map((timestamp) => ({ timestamp }))))).errorCode;
    expect([
      await codeOf('for-ever', 1000),
      await codeOf('week', -1),
      await codeOf('week', 1000, Date.now()),
    ]).toEqual([0, 0, 0]);
    expect(await codeOf('week', 1000)).toBe(enable ? ErrorCode.INVALID_TIMESTAMP : ErrorCode.NONE);
    expect(warnings.filter((text) => text.includes('kafka-expired-on-arrival'))).toHaveLength(1);
  },
);

it.each([
  ['-kafka-auto-creation', ErrorCode.NONE],
  ['', ErrorCode.UNKNOWN_TOPIC_OR_PARTITION],
])(
  "answers the request that creates a topic, with the strict points '%s', with the code %i",
  async (points, code) => {
    const { wire, warnings } = await start({ config: { strict: { enable: true, points } } });
    const ask = async (allowAutoTopicCreation: boolean) =>
      (await wire.call('Metadata', 9, { topics: [{ name: 'new' }], allowAutoTopicCreation })).topics[0]
        ?.errorCode;
    expect([await ask(true), await ask(false), await ask(true)]).toEqual([code, 0, 0]);
    expect(warnings.filter((text) => text.includes('kafka-auto-creation'))).toHaveLength(1);
  },
);

it('logs once each request and version that it does not have', async () => {
  const { server, warnings } = await start();
  const [streams, newFetch, otherProtocol] = ['00580000', '00010063', '47450000'];
  for (const keyAndVersion of [streams, streams, newFetch, newFetch, otherProtocol]) {
    const wire = await wireOf(server);
    wire.socket.write(Buffer.from(`0000000b${keyAndVersion}00000001ffff00`, 'hex'));
    await wire.closed;
  }
  expect(warnings.filter((text) => text.startsWith('The Kafka client'))).toEqual([
    expect.stringContaining('API key 88'),
    expect.stringContaining('version 99 of Fetch'),
  ]);
});
