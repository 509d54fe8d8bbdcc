import { encodeAssignment } from '../../../../src/connectors/kafka/wire/consumer-protocol.ts';
import type { Dialogue, Probe } from '../probe.ts';
import { askOffsets, committing, joinAlone, joining, type Fields } from './requests.ts';

/** The requests of a member, each with the same identity. */
async function askAsMember(
  d: Dialogue,
  label: string,
  member: Fields<'Heartbeat'>,
  canSync = true,
): Promise<void> {
  await d.ask(label, 'Heartbeat', 4, member);
  if (canSync) await d.ask(label, 'SyncGroup', 5, member);
  const commit = { ...committing(d.name), ...member, generationIdOrMemberEpoch: member.generationId };
  for (const version of [8, 9]) await d.ask(`${label}, version ${version}`, 'OffsetCommit', version, commit);
}

const describe = (d: Dialogue, label: string) => d.ask(label, 'DescribeGroups', 5, { groups: [d.name] });
const deleteGroup = (d: Dialogue, label: string) =>
  d.ask(label, 'DeleteGroups', 2, { groupsNames: [d.name] });

export const CLASSIC_GROUP_PROBES: Record<string, Probe> = {
  async 'missing-group'(d) {
    await d.createTopic();
    for (const [label, groupId] of Object.entries({ missing: d.name, 'empty id': '' })) {
      await askAsMember(d, label, { groupId, memberId: 'm', generationId: 1 });
      await d.ask(`${label}, version 3`, 'SyncGroup', 3, { groupId, memberId: 'm' });
      await d.ask(label, 'JoinGroup', 9, joining(groupId, { memberId: 'm' }));
      await d.ask(label, 'LeaveGroup', 5, { groupId, members: [{ memberId: 'm' }] });
      await d.ask(`${label}, version 2`, 'LeaveGroup', 2, { groupId, memberId: 'm' });
      for (const version of [5, 6])
        await d.ask(`${label}, version ${version}`, 'DescribeGroups', version, { groups: [groupId] });
      await d.ask(label, 'ConsumerGroupDescribe', 1, { groupIds: [groupId] });
      await d.ask(label, 'DeleteGroups', 2, { groupsNames: [groupId] });
      await d.ask(label, 'OffsetDelete', 0, { ...committing(d.name), groupId });
      await askOffsets(d, label, { groupId });
    }
    const refused = {
      'short session': { sessionTimeoutMs: 1 },
      'long session': { sessionTimeoutMs: 2 ** 30 },
      'no protocols': { protocols: [] },
      'no protocol type': { protocolType: '' },
    };
    for (const [label, fields] of Object.entries(refused))
      await d.ask(label, 'JoinGroup', 9, joining(d.name, fields));
    await d.ask('empty id without a member', 'OffsetCommit', 9, { ...committing(d.name), groupId: '' });
    await d.ask('short session, version 5', 'JoinGroup', 5, joining(d.name, { sessionTimeoutMs: 1 }));
  },

  async 'interrupted-rebalance'(d) {
    const { memberId, generationId } = await d.call('JoinGroup', 3, joining(d.name));
    const assignments = [{ memberId, assignment: Buffer.from('a') }];
    await d.call('SyncGroup', 3, { groupId: d.name, memberId, generationId, assignments });
    const passBy = async (label: string): Promise<void> => {
      const given = await d.call('JoinGroup', 9, joining(d.name));
      await d.call('LeaveGroup', 5, { groupId: d.name, members: [{ memberId: given.memberId }] });
      await describe(d, label);
    };
    await passBy('a client has left with its new id');
    await d.ask('again', 'JoinGroup', 3, joining(d.name, { memberId }));
    await describe(d, 'before the assignment');
    await passBy('the assignment never came');
    // The rebalance waits for the client that has a new id, and its departure must not begin another one.
    const given = await d.call('JoinGroup', 9, joining(d.name));
    const second = d.call('JoinGroup', 3, joining(d.name));
    await d.call('LeaveGroup', 5, { groupId: d.name, members: [{ memberId }] });
    const described = async () => (await d.call('DescribeGroups', 5, { groups: [d.name] })).groups[0]!;
    await d.until(async () => (await described()).members.length === 1);
    await d.call('LeaveGroup', 5, { groupId: d.name, members: [{ memberId: given.memberId }] });
    await second;
    d.note('the state after the last departure', (await described()).groupState);
  },

  async 'former-assignment'(d) {
    await d.createTopic();
    const { memberId, generationId } = await d.call('JoinGroup', 3, joining(d.name));
    const assignment = encodeAssignment({ assignedPartitions: [{ topic: d.name, partitions: [0] }] });
    const assignments = [{ memberId, assignment }];
    await d.call('SyncGroup', 3, { groupId: d.name, memberId, generationId, assignments });
    await d.call('JoinGroup', 3, joining(d.name, { memberId }));
    await d.ask('no subscription in the new generation', 'OffsetDelete', 0, committing(d.name));
  },

  async 'one-member'(d) {
    await d.createTopic();
    const memberId = (await d.ask('without an id', 'JoinGroup', 9, joining(d.name)))!.memberId;
    await describe(d, 'pending member');
    await d.ask('with the id', 'JoinGroup', 9, joining(d.name, { memberId }));
    const member = { groupId: d.name, memberId, generationId: 1 };
    await describe(d, 'before the assignment');
    await askAsMember(d, 'before the assignment', member, false);
    const named = { ...member, protocolType: 'consumer', protocolName: 'range' };
    await d.ask('other protocol', 'SyncGroup', 5, { ...named, protocolName: 'sticky' });
    await d.ask('other protocol type', 'SyncGroup', 5, { ...named, protocolType: 'connect' });
    await d.ask('assignment', 'SyncGroup', 5, {
      ...named,
      assignments: [{ memberId, assignment: Buffer.from('a') }],
    });
    await describe(d, 'stable');
    await askAsMember(d, 'stable', named);
    await d.ask('no protocol', 'SyncGroup', 5, member);
    await askAsMember(d, 'other generation', { ...named, generationId: 2 });
    await askAsMember(d, 'unknown member', { ...named, memberId: 'm' });
    await askAsMember(d, 'no member', { ...named, memberId: '', generationId: -1 });
    await d.ask('unknown member', 'JoinGroup', 9, joining(d.name, { memberId: 'm' }));
    await d.ask('other protocol type', 'JoinGroup', 9, joining(d.name, { protocolType: 'connect' }));
    await d.ask('other protocol', 'JoinGroup', 9, joining(d.name, { protocols: [{ name: 'sticky' }] }));
    await d.ask('classic group', 'ConsumerGroupDescribe', 1, { groupIds: [d.name] });
    await deleteGroup(d, 'with a member');
    await d.ask('topic without a subscriber', 'OffsetDelete', 0, committing(d.name));
    await d.ask('leader again', 'JoinGroup', 9, joining(d.name, { memberId }));
    await d.ask('one known and one unknown', 'LeaveGroup', 5, {
      groupId: d.name,
      members: [{ memberId }, { memberId: 'm' }],
    });
    await describe(d, 'empty');
    await askAsMember(d, 'after leaving', named);
    await deleteGroup(d, 'empty');
  },

  async rebalance(d) {
    await d.createTopic();
    const first = await joinAlone(d);
    const second = d.call('JoinGroup', 3, joining(d.name));
    await d.until(async () => (await d.call('Heartbeat', 4, first)).errorCode !== 0);
    await askAsMember(d, 'during the rebalance', first, false);
    await d.ask('during the rebalance', 'SyncGroup', 3, first);
    const { generationId, leader, members } = await d.call(
      'JoinGroup',
      3,
      joining(d.name, { memberId: first.memberId }),
    );
    d.note('the leader', { generationId, leader, members: members.length });
    d.note('the follower', await second);
    const follower = { groupId: d.name, generationId, memberId: (await second).memberId };
    await askAsMember(d, 'old generation', first, false);
    await d.ask(
      'follower before the assignment',
      'JoinGroup',
      9,
      joining(d.name, { memberId: follower.memberId }),
    );
    await d.call('SyncGroup', 3, { ...first, generationId });
    await d.ask('follower without a share', 'SyncGroup', 3, follower);
    await d.ask(
      'follower of a stable group',
      'JoinGroup',
      9,
      joining(d.name, { memberId: follower.memberId }),
    );
    await d.ask('leader', 'LeaveGroup', 2, first);
    await d.ask('after the leader has left', 'Heartbeat', 4, follower);
    await d.ask('new leader', 'JoinGroup', 9, joining(d.name, { memberId: follower.memberId }));
  },

  async 'static-member'(d) {
    await d.createTopic();
    const groupInstanceId = 'instance';
    const join = (label: string, version: number, memberId = '') =>
      d.ask(label, 'JoinGroup', version, joining(d.name, { groupInstanceId, memberId }));
    const old = {
      groupId: d.name,
      groupInstanceId,
      generationId: 1,
      memberId: (await join('first', 9))!.memberId,
      protocolType: 'consumer',
      protocolName: 'range',
    };
    await d.call('SyncGroup', 5, {
      ...old,
      assignments: [{ memberId: old.memberId, assignment: Buffer.from('a') }],
    });
    await join('replacement, version 8', 8);
    const current = { ...old, memberId: (await join('replacement', 9))!.memberId };
    await askAsMember(d, 'replacement', current);
    await askAsMember(d, 'replaced', old);
    await askAsMember(d, 'unknown instance', { ...current, groupInstanceId: 'other' });
    await join('replaced', 9, old.memberId);
    const leave = (label: string, member: object) =>
      d.ask(label, 'LeaveGroup', 5, { groupId: d.name, members: [member] });
    await leave('replaced', old);
    await leave('unknown instance', { groupInstanceId: 'other' });
    await leave('by instance', { groupInstanceId });
  },

  async commits(d) {
    await d.createTopic();
    const commit = (label: string, request: Fields<'OffsetCommit'>) =>
      d.ask(label, 'OffsetCommit', 9, request);
    await commit('missing topic', { ...committing('missing'), groupId: d.name });
    await commit('missing partition', committing(d.name, 1, { partitionIndex: 1 }));
    await describe(d, 'after refused commits');
    await commit('long metadata', committing(d.name, 1, { committedMetadata: 'x'.repeat(4097) }));
    await commit('negative offset', committing(d.name, -5, { committedMetadata: null }));
    await askOffsets(d, 'negative offset');
    await commit(
      'beyond the end',
      committing(d.name, 99, { committedMetadata: 'note', committedLeaderEpoch: 3 }),
    );
    await askOffsets(d, 'all topics', { topics: null });
    await askOffsets(d, 'no topics', { topics: [] });
    await askOffsets(d, 'missing topic', { topics: [{ name: 'missing', partitionIndexes: [0] }] });
    await d.ask('version 1', 'OffsetFetch', 1, {
      groupId: d.name,
      topics: [{ name: d.name, partitionIndexes: [0, 1] }],
    });
    await describe(d, 'only offsets');
    for (const [label, filter] of Object.entries({
      all: {},
      'by state': { statesFilter: ['EMPTY'] },
      'other type': { typesFilter: ['consumer'] },
    })) {
      const { groups } = await d.call('ListGroups', 5, filter);
      d.note(
        `ListGroups: ${label}`,
        groups.filter(({ groupId }) => groupId === d.name),
      );
    }
    await d.ask('missing topic', 'OffsetDelete', 0, { ...committing('missing'), groupId: d.name });
    await d.ask('missing partition', 'OffsetDelete', 0, committing(d.name, 1, { partitionIndex: 1 }));
    await d.ask('name twice', 'DeleteGroups', 2, { groupsNames: ['missing', 'missing'] });
  },
};
