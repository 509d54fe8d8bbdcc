import { beforeEach, describe, expect, it } from 'vitest';
import { ErrorCode } from '../../../src/connectors/kafka/wire/errors.ts';
import type { KafkaWireClient } from '../../support/protocol-helpers/kafka-wire.ts';
import { autoCreate, wireOf } from '../kafka/kafka-server.ts';
import { right, useRuledServer, type Right } from './policy-cases.ts';

const server = useRuledServer();
const group = (access: Right['access'], id = 'g'): Right =>
  right('EventsStore', access, `kafka.~group.${id}`);
const topic = (access: Right['access']): Right => right('EventsStore', access, 'kafka.t');
const groupId = 'g';
const topics = ['t', 'hidden'].map((name) => ({
  name,
  partitions: [{ partitionIndex: 0, committedOffset: 1 }],
  partitionIndexes: [0],
}));
let wire: KafkaWireClient;

/** The error codes other than 0, anywhere in a response. */
async function errorsOf(response: Promise<unknown>): Promise<number[]> {
  return Array.from(JSON.stringify(await response).matchAll(/"errorCode":(-?[1-9]\d*)/g), ([, code]) =>
    Number(code),
  );
}

beforeEach(async () => {
  server().allowAll();
  wire = await wireOf(server().running);
  for (const { name } of topics) await autoCreate(wire, name);
  expect(await errorsOf(wire.call('OffsetCommit', 9, { groupId, topics }))).toEqual([]);
});

describe("access rules for Kafka's groups", () => {
  it('need Read on the group to join, commit or delete', async () => {
    server().allow([group('Write'), topic('Read')]);
    const refusals = [
      wire.call('JoinGroup', 9, { groupId }),
      wire.call('SyncGroup', 5, { groupId }),
      wire.call('Heartbeat', 4, { groupId }),
      wire.call('LeaveGroup', 5, { groupId }),
      wire.call('ConsumerGroupHeartbeat', 1, { groupId }),
      wire.call('OffsetCommit', 9, { groupId, topics: topics.slice(0, 1) }),
      wire.call('OffsetDelete', 0, { groupId, topics }),
      wire.call('DeleteGroups', 2, { groupsNames: [groupId] }),
    ];
    expect(await errorsOf(Promise.all(refusals))).toEqual(
      refusals.map(() => ErrorCode.GROUP_AUTHORIZATION_FAILED),
    );
  });

  it('need Read on the topic to change its offsets, and any right to see them', async () => {
    server().allow([group('Read'), topic('Write')]);
    expect(await errorsOf(wire.call('OffsetCommit', 9, { groupId, topics }))).toEqual([29, 29]);
    expect(await errorsOf(wire.call('OffsetDelete', 0, { groupId, topics }))).toEqual([29, 29]);
    expect(await errorsOf(wire.call('OffsetFetch', 7, { groupId, topics }))).toEqual([29]);
    expect((await wire.call('OffsetFetch', 7, { groupId, topics: null })).topics).toMatchObject([
      { name: 't' },
    ]);
  });

  it('show a group to a client with any right to it', async () => {
    const describing = () => [
      wire.call('DescribeGroups', 6, { groups: [groupId] }),
      wire.call('OffsetFetch', 7, { groupId }),
    ];
    server().allow([group('Write')]);
    expect([
      await errorsOf(Promise.all(describing())),
      (await wire.call('ListGroups', 5, {})).groups.length,
    ]).toEqual([[], 1]);
    server().allow([topic('Read')]);
    const refused = Promise.all([
      ...describing(),
      wire.call('ConsumerGroupDescribe', 1, { groupIds: [groupId] }),
    ]);
    expect([await errorsOf(refused), (await wire.call('ListGroups', 5, {})).groups]).toEqual([
      [30, 30, 30],
      [],
    ]);
  });

  it('let a member subscribe only to topics that it may see', async () => {
    server().allow([group('Read', 'new'), topic('Read')]);
    const join = (fields: object) =>
      wire.call('ConsumerGroupHeartbeat', 1, {
        groupId: 'new',
        memberId: 'm',
        rebalanceTimeoutMs: 1,
        topicPartitions: [],
        ...fields,
      });
    expect(await errorsOf(join({ subscribedTopicNames: ['t', 'hidden'] }))).toEqual([29]);
    expect((await join({ subscribedTopicRegex: '.*' })).assignment?.topicPartitions).toHaveLength(1);
    server().allow([group('Read', 'new')]);
    expect(await errorsOf(wire.call('ConsumerGroupDescribe', 1, { groupIds: ['new'] }))).toEqual([29]);
  });
});
