import type { Dialogue, Probe } from '../probe.ts';
import { askOffsets, committing, joinAlone, joining, subscribing, type Fields } from './requests.ts';

const beat = (d: Dialogue, label: string, fields: Fields<'ConsumerGroupHeartbeat'>) =>
  d.ask(label, 'ConsumerGroupHeartbeat', 1, { groupId: d.name, memberId: 'first', ...fields });
const describe = (d: Dialogue, label: string) =>
  d.ask(label, 'ConsumerGroupDescribe', 1, { groupIds: [d.name] });

export const CONSUMER_GROUP_PROBES: Record<string, Probe> = {
  async 'refused-heartbeats'(d) {
    await d.createTopic();
    const refused = {
      'empty group id': { groupId: '' },
      'empty member id': { memberId: '' },
      'empty instance id': { instanceId: '' },
      'empty rack': { rackId: '' },
      'no rebalance time-out': { rebalanceTimeoutMs: -1 },
      'no subscription': { subscribedTopicNames: null },
      'null partitions': { topicPartitions: null },
      'unknown assignor': { serverAssignor: 'best' },
      'invalid expression': { subscribedTopicRegex: '[' },
      'epoch -3': { memberEpoch: -3 },
      'epoch -2 without an instance': { memberEpoch: -2 },
      'missing group': { memberEpoch: 1 },
      'leaving a missing group': { memberEpoch: -1 },
    };
    for (const [label, fields] of Object.entries(refused)) await beat(d, label, subscribing(d.name, fields));
    await joinAlone(d);
    await beat(d, 'classic group with a member', subscribing(d.name));
  },

  async 'consumer-member'(d) {
    const topicId = await d.createTopic();
    const { memberEpoch } = (await beat(d, 'join', subscribing(d.name)))!;
    await beat(d, 'acknowledge', { memberEpoch, topicPartitions: [{ topicId, partitions: [0] }] });
    await beat(d, 'nothing new', { memberEpoch });
    await describe(d, 'stable');
    for (const version of [5, 6])
      await d.ask(`version ${version}`, 'DescribeGroups', version, { groups: [d.name] });
    const identities = {
      member: ['first', memberEpoch],
      'earlier epoch': ['first', memberEpoch - 1],
      'later epoch': ['first', memberEpoch + 1],
      'unknown member': ['other', memberEpoch],
      'no member': ['', -1],
    } as const;
    for (const [label, [memberId, epoch]] of Object.entries(identities)) {
      const commit = { ...committing(d.name), memberId, generationIdOrMemberEpoch: epoch };
      for (const version of [8, 9])
        await d.ask(`${label}, version ${version}`, 'OffsetCommit', version, commit);
      await askOffsets(d, label, { memberId: memberId || null, memberEpoch: epoch });
    }
    await d.ask('subscribed topic', 'OffsetDelete', 0, committing(d.name));
    await d.ask('with a member', 'DeleteGroups', 2, { groupsNames: [d.name] });
    await d.ask('classic request', 'Heartbeat', 4, {
      groupId: d.name,
      memberId: 'first',
      generationId: memberEpoch,
    });
    await d.ask('classic member', 'JoinGroup', 9, joining(d.name));
    const { errorCode } = await d.call('JoinGroup', 9, joining(d.name, { memberId: 'former' }));
    d.note('a former classic member joins', { errorCode });
    await beat(d, 'unknown member', { memberId: 'other', memberEpoch });
    await beat(d, 'unknown member leaves', { memberId: 'other', memberEpoch: -1 });
    await beat(d, 'later epoch', { memberEpoch: memberEpoch + 1 });
    await beat(d, 'join again', subscribing(d.name));
    await beat(d, 'leave', { memberEpoch: -1 });
    await describe(d, 'empty');
    await d.ask('classic member of the empty group', 'JoinGroup', 3, joining(d.name));
    await askOffsets(d, 'after the change of protocol');
  },

  async 'consumer-handover'(d) {
    const topicId = await d.createTopic(2);
    const range = { serverAssignor: 'range' };
    const { memberEpoch } = (await beat(d, 'first joins', subscribing(d.name, range)))!;
    const second = (await beat(d, 'second joins', subscribing(d.name, { ...range, memberId: 'second' })))!;
    const told = (await beat(d, 'first is told to give up one', { memberEpoch }))!;
    await beat(d, 'second waits', { memberId: 'second', memberEpoch: second.memberEpoch });
    const topicPartitions = [{ topicId, partitions: told.assignment?.topicPartitions[0]?.partitions }];
    await beat(d, 'first gives it up', { memberEpoch, topicPartitions });
    await beat(d, 'first has lost the response', { memberEpoch, topicPartitions });
    await d.ask('previous epoch, kept partition', 'OffsetCommit', 9, {
      ...committing(d.name, 1, { partitionIndex: topicPartitions[0]?.partitions?.[0] }),
      memberId: 'first',
      generationIdOrMemberEpoch: memberEpoch,
    });
    await d.ask('previous epoch, lost partition', 'OffsetCommit', 9, {
      ...committing(d.name, 1, { partitionIndex: 1 - topicPartitions[0]!.partitions![0]! }),
      memberId: 'first',
      generationIdOrMemberEpoch: memberEpoch,
    });
    await beat(d, 'previous epoch with both', {
      memberEpoch,
      topicPartitions: [{ topicId, partitions: [0, 1] }],
    });
    await beat(d, 'second gets it', { memberId: 'second', memberEpoch: second.memberEpoch });
  },

  async 'back-to-classic'(d) {
    await d.call('ConsumerGroupHeartbeat', 1, subscribing(d.name));
    await d.call('ConsumerGroupHeartbeat', 1, { groupId: d.name, memberId: 'first', memberEpoch: -1 });
    await d.call('JoinGroup', 9, joining(d.name));
    await d.ask('before the first member', 'DescribeGroups', 5, { groups: [d.name] });
    await beat(d, 'a classic client has only its id', subscribing(d.name));
  },

  async 'consumer-instance'(d) {
    await d.createTopic();
    const instanceId = 'instance';
    const { memberEpoch } = (await beat(d, 'join', subscribing(d.name, { instanceId })))!;
    const replacement = subscribing(d.name, { instanceId, memberId: 'second' });
    await beat(d, 'instance in use', replacement);
    await beat(d, 'other member id', { instanceId, memberId: 'second', memberEpoch });
    await beat(d, 'unknown instance', { instanceId: 'other', memberEpoch });
    await beat(d, 'leave for a while', { instanceId, memberEpoch: -2 });
    await describe(d, 'away');
    await beat(d, 'replacement', replacement);
    const early = { ...committing(d.name), memberId: 'second', generationIdOrMemberEpoch: 0 };
    await d.ask('inherited partition, epoch 0', 'OffsetCommit', 9, early);
    await beat(d, 'replaced', { instanceId, memberEpoch });
    await d.ask('by instance', 'LeaveGroup', 5, {
      groupId: d.name,
      members: [{ groupInstanceId: instanceId }],
    });
    await d.ask('empty', 'DeleteGroups', 2, { groupsNames: [d.name] });
  },
};
