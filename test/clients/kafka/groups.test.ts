import type { Consumer, Kafka } from 'kafkajs';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import {
  encodeAssignment,
  encodeSubscription,
} from '../../../src/connectors/kafka/wire/consumer-protocol.ts';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import { startServer, useServer } from '../../support/broker/server.ts';
import type { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { temporaryFolder } from '../../support/harness/folder.ts';
import { autoCreate, connected, kafkaOf, wireOf } from './kafka-server.ts';

const config = { connectors: { kafka: { groupInitialRebalanceDelayMs: 0, numPartitions: 2 } } };
const server = useServer({ connectors: ['kafka'], config });
const until = (check: () => unknown) => vi.waitFor(check, { timeout: 20_000, interval: 20 });

async function consume(kafka: Kafka, groupId: string, topic: string) {
  const consumer: Consumer = await connected(
    kafka.consumer({ groupId, heartbeatInterval: 50, maxWaitTimeInMs: 50 }),
  );
  const seen = { consumer, values: [] as string[], partitions: [] as number[] };
  consumer.on(
    'consumer.group_join',
    ({ payload }) => (seen.partitions = payload.memberAssignment[topic] ?? []),
  );
  await consumer.subscribe({ topic, fromBeginning: true });
  await consumer.run({ eachMessage: async ({ message }) => void seen.values.push(String(message.value)) });
  return seen;
}

/** Becomes the only member of a group, with partition 0. `version` is that of JoinGroup. */
async function joinAlone(wire: KafkaWireClient, groupId: string, topic: string, version = 9) {
  const protocols = [{ name: 'range', metadata: encodeSubscription({ topics: [topic] }) }];
  const join = (memberId: string) =>
    wire.call('JoinGroup', version, {
      groupId,
      memberId,
      sessionTimeoutMs: 60_000,
      protocolType: 'consumer',
      protocols,
    });
  const first = await join('');
  expect(first.errorCode).toBe(version >= 4 ? ErrorCode.MEMBER_ID_REQUIRED : 0);
  const { memberId, generationId } = version >= 4 ? await join(first.memberId) : first;
  const member = { groupId, memberId, generationId };
  const assignment = encodeAssignment({ assignedPartitions: [{ topic, partitions: [0] }] });
  const synced = await wire.call('SyncGroup', Math.min(version, 5), {
    ...member,
    assignments: [{ memberId, assignment }],
  });
  expect(synced).toMatchObject({ errorCode: 0, assignment });
  return { ...member, generationIdOrMemberEpoch: generationId };
}

async function offsetsOf(wire: KafkaWireClient, groupId: string) {
  const { topics } = await wire.call('OffsetFetch', 7, { groupId, topics: null });
  return topics.flatMap(({ name, partitions }) =>
    partitions.map((one) => `${name}-${one.partitionIndex}@${one.committedOffset}`),
  );
}

describe('classic consumer groups', () => {
  it('shares partitions between kafkajs consumers, and resumes from their commits', async () => {
    const kafka = kafkaOf(server());
    const [producer, admin] = [await connected(kafka.producer()), await connected(kafka.admin())];
    const send = (...values: string[]) =>
      producer.send({ topic: 'shared', messages: values.map((value, partition) => ({ value, partition })) });
    const committed = (offset: string) =>
      until(async () =>
        expect(await admin.fetchOffsets({ groupId: 'g' })).toMatchObject([
          { partitions: [{ offset }, { offset }] },
        ]),
      );
    await send('a', 'b');
    const first = await consume(kafka, 'g', 'shared');
    await committed('1');
    const second = await consume(kafka, 'g', 'shared');
    await until(() => expect([first.partitions, second.partitions].sort()).toEqual([[0], [1]]));
    await send('c', 'd');
    await committed('2');
    expect(second.values).toHaveLength(1);
    expect((await admin.describeGroups(['g'])).groups).toMatchObject([
      {
        state: 'Stable',
        protocol: 'RoundRobinAssigner',
        members: [{ clientId: 'test', clientHost: '/127.0.0.1' }, {}],
      },
    ]);
    await second.consumer.disconnect();
    await send('e', 'f');
    await committed('3');
    expect([...first.values, ...second.values].sort().join('')).toBe('abcdef');
    await expect(admin.deleteGroups(['g'])).rejects.toMatchObject({
      groups: [{ errorCode: ErrorCode.NON_EMPTY_GROUP }],
    });
    await first.consumer.disconnect();
    await admin.deleteGroups(['g']);
    expect([await admin.fetchOffsets({ groupId: 'g' }), (await admin.listGroups()).groups]).toEqual([[], []]);
  });

  it.each([0, 1, 2, 3, 4, 5, 6, 7, 8, 9])(
    'serves a member that uses version %i, or the highest below it',
    async (version) => {
      const wire = await wireOf(server());
      await autoCreate(wire, 'versions');
      const member = await joinAlone(wire, `v${version}`, 'versions', version);
      const { groupId, memberId } = member;
      expect((await wire.call('Heartbeat', Math.min(version, 4), member)).errorCode).toBe(0);
      const partitions = [{ partitionIndex: 0, committedOffset: 7, committedMetadata: 'm' }];
      await wire.call('OffsetCommit', Math.max(version, 1), {
        ...member,
        topics: [{ name: 'versions', partitions }],
      });
      const topics = [{ name: 'versions', partitionIndexes: [0, 1] }];
      const fetched = await wire.call('OffsetFetch', version, {
        groupId,
        topics,
        groups: [{ groupId, topics }],
      });
      expect((fetched.groups[0] ?? fetched).topics[0]!.partitions).toMatchObject([
        { committedOffset: 7, metadata: 'm', errorCode: 0 },
        { committedOffset: -1, metadata: '', errorCode: 0 },
      ]);
      await wire.call('LeaveGroup', Math.min(version, 5), { groupId, memberId, members: [{ memberId }] });
      expect(
        (await wire.call('DescribeGroups', Math.min(version, 6), { groups: [groupId, 'none'] })).groups,
      ).toMatchObject([
        { groupState: 'Empty', protocolType: 'consumer', members: [] },
        { groupState: 'Dead', errorCode: version >= 6 ? ErrorCode.GROUP_ID_NOT_FOUND : 0 },
      ]);
    },
  );

  it('names the coordinator without an error message', async () => {
    const wire = await wireOf(server());
    expect(await wire.call('FindCoordinator', 2, { key: 'g' })).toMatchObject({
      errorCode: 0,
      errorMessage: null,
    });
  });

  it('answers each partition of a commit and of a deletion', async () => {
    const wire = await wireOf(server());
    for (const topic of ['used', 'unused']) await autoCreate(wire, topic);
    const member = await joinAlone(wire, 'mixed', 'used');
    const codesOf = ({ topics }: { topics: readonly { partitions: readonly { errorCode: number }[] }[] }) =>
      topics.map(({ partitions }) => partitions.map(({ errorCode }) => errorCode));
    const partitions = [0, 1, 2].map((partitionIndex) => ({
      partitionIndex,
      committedOffset: 3,
      committedMetadata: 'x'.repeat(4096 + partitionIndex),
    }));
    const topics = ['used', 'unused', 'missing'].map((name) => ({ name, partitions }));
    expect(codesOf(await wire.call('OffsetCommit', 9, { ...member, topics }))).toEqual([
      [0, 12, 3],
      [0, 12, 3],
      [3, 3, 3],
    ]);
    expect(codesOf(await wire.call('OffsetDelete', 0, { groupId: 'mixed', topics }))).toEqual([
      [86, 86, 3],
      [0, 0, 3],
      [3, 3, 3],
    ]);
    expect(await offsetsOf(wire, 'mixed')).toEqual(['used-0@3']);
    const listed = async (filter: object) =>
      (await wire.call('ListGroups', 5, filter)).groups.map(({ groupId }) => groupId);
    expect(await listed({ statesFilter: ['STABLE'], typesFilter: ['Classic'] })).toEqual(['mixed']);
    expect(await listed({ typesFilter: ['share'] })).toEqual([]);
  });

  it('keeps members and offsets across a restart', async () => {
    const folder = temporaryFolder();
    onTestFinished(() => folder.remove());
    const start = () => startServer({ connectors: ['kafka'], config, folder: folder.path });
    let running = await start();
    onTestFinished(() => running.stop());
    let wire = await wireOf(running);
    await autoCreate(wire, 'kept');
    const member = await joinAlone(wire, 'a/b%', 'kept');
    await wire.call('OffsetCommit', 9, {
      ...member,
      topics: [{ name: 'kept', partitions: [{ partitionIndex: 1, committedOffset: 5 }] }],
    });
    await running.stop();
    running = await start();
    wire = await wireOf(running);
    await until(async () => expect((await wire.call('Heartbeat', 4, member)).errorCode).toBe(0));
    expect([await offsetsOf(wire, 'a/b%'), await offsetsOf(wire, 'a')]).toEqual([['kept-1@5'], []]);
  });
});

describe('the consumer protocol', () => {
  const joining = { memberId: 'm', rebalanceTimeoutMs: 60_000, topicPartitions: [] };

  it('ignores an invalid topic name in a subscription', async () => {
    const wire = await wireOf(server());
    const { topicId } = await autoCreate(wire, 'valid');
    const request = { groupId: 'invalid-name', ...joining, subscribedTopicNames: ['valid', 'not valid!'] };
    expect(await wire.call('ConsumerGroupHeartbeat', 1, request)).toMatchObject({
      errorCode: 0,
      assignment: { topicPartitions: [{ topicId }] },
    });
  });

  it('follows the topics that match a regular expression, and describes the group', async () => {
    const wire = await wireOf(server());
    const [first] = [await autoCreate(wire, 're.1'), await autoCreate(wire, 'more.1')];
    const joined = await wire.call('ConsumerGroupHeartbeat', 1, {
      groupId: 're',
      ...joining,
      subscribedTopicRegex: 're\\.\\d|m',
    });
    expect(joined).toMatchObject({
      errorCode: 0,
      memberEpoch: 1,
      assignment: { topicPartitions: [{ topicId: first.topicId, partitions: [0, 1] }] },
    });
    const heartbeat = () =>
      wire.call('ConsumerGroupHeartbeat', 1, { groupId: 're', memberId: 'm', memberEpoch: 1 });
    expect(await heartbeat()).toMatchObject({ memberEpoch: 1, heartbeatIntervalMs: 5_000, assignment: null });
    await autoCreate(wire, 're.2');
    expect(await heartbeat()).toMatchObject({ memberEpoch: 2, assignment: { topicPartitions: [{}, {}] } });
    expect((await wire.call('ConsumerGroupDescribe', 1, { groupIds: ['re', 'none'] })).groups).toMatchObject([
      {
        groupState: 'Stable',
        groupEpoch: 2,
        members: [{ memberId: 'm', targetAssignment: { topicPartitions: [{}, {}] } }],
      },
      { errorCode: ErrorCode.GROUP_ID_NOT_FOUND },
    ]);
    const groups = [1, 2].map((memberEpoch) => ({ groupId: 're', memberId: 'm', memberEpoch, topics: null }));
    expect((await wire.call('OffsetFetch', 9, { groups })).groups).toMatchObject([
      { errorCode: ErrorCode.STALE_MEMBER_EPOCH },
      { errorCode: 0 },
    ]);
  });

  it.each([
    [{ subscribedTopicRegex: 'a)(' }, ErrorCode.INVALID_REGULAR_EXPRESSION],
    [{ subscribedTopicNames: ['t'], serverAssignor: 'other' }, ErrorCode.UNSUPPORTED_ASSIGNOR],
    [{ subscribedTopicNames: ['t'], memberId: '' }, ErrorCode.INVALID_REQUEST],
    [{}, ErrorCode.INVALID_REQUEST],
    [{ memberEpoch: 4 }, ErrorCode.UNKNOWN_MEMBER_ID],
  ])('refuses the heartbeat %j', async (fields, errorCode) => {
    const wire = await wireOf(server());
    const response = await wire.call('ConsumerGroupHeartbeat', 1, {
      groupId: 'refused',
      ...joining,
      ...fields,
    });
    expect(response).toMatchObject({ errorCode, errorMessage: expect.any(String) });
  });
});
