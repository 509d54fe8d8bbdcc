import type { ChannelName } from '../../../../core/channel-name.ts';
import { mapInSlices } from '../../session/lists.ts';
import { channelOf } from '../../topics/names.ts';
import { findTopic, unknownTopic } from '../../topics/topics.ts';
import { JOINING } from '../consumer/member.ts';
import type { GroupCoordinator } from '../coordinator.ts';
import { groupNotFound, notOfType, unknownMember } from '../group.ts';
import { requireGroupId } from '../limits.ts';
import type { TopicPartition } from '../offsets.ts';
import { NEW_GROUP, type StoredGroup } from '../stored-groups.ts';
import { ShareGroup, type ShareHeartbeat, type ShareHeartbeatResult } from './share-group.ts';
import { firstOffset, isAddedPartition, removeWindows } from './windows.ts';

const NEW_SHARE_GROUP: StoredGroup = {
  record: { ...NEW_GROUP.record, type: 'share', protocolType: 'share', protocol: 'simple', generation: 1 },
  members: [],
};

/** Only the coordinator creates and removes windows, so a deleted group leaves none. Those that create a group need the store feature. */
export interface ShareOperations {
  readonly shareHeartbeat: (request: ShareHeartbeat, signal?: AbortSignal) => Promise<ShareHeartbeatResult>;
  /**
   * Creates the missing windows at `share.auto.offset.reset`, except in topics to which no member has ever subscribed. Returns the logs
   * that get none yet, because they have no record that is new enough.
   */
  readonly openShares: (request: {
    readonly groupId: string;
    readonly partitions: readonly TopicPartition[];
  }) => Promise<ChannelName[]>;
  /** Restarts windows of a group without members, and creates the group if it is missing. A negative offset removes one. */
  readonly setShareOffsets: (request: {
    readonly groupId: string;
    readonly offsets: readonly (TopicPartition & { readonly offset: number })[];
  }) => Promise<void>;
  /** Returns those of the topics that the group has had. */
  readonly deleteShareOffsets: (request: {
    readonly groupId: string;
    readonly topics: readonly string[];
  }) => Promise<string[]>;
}

export function shareOperations(coordinator: GroupCoordinator): ShareOperations {
  const { context } = coordinator;
  const { batches, registry } = context;
  const requireGroup = (groupId: string, creates: boolean): ShareGroup => {
    requireGroupId(groupId);
    const group =
      coordinator.find(groupId) ?? (creates ? coordinator.create(groupId, NEW_SHARE_GROUP) : undefined);
    if (group instanceof ShareGroup) return group;
    throw group === undefined ? groupNotFound(groupId) : notOfType(groupId, 'share');
  };
  return {
    async shareHeartbeat(request, signal) {
      const { groupId, memberEpoch } = request;
      // As for a consumer group: Kafka's GROUP_ID_NOT_FOUND would stop a consumer whose broker has lost its store.
      if (memberEpoch > JOINING && coordinator.find(groupId) === undefined) throw unknownMember(request);
      const group = requireGroup(groupId, memberEpoch === JOINING);
      if (memberEpoch === JOINING) coordinator.absent.makeRoom(group);
      return group.heartbeat(request, signal);
    },
    async openShares({ groupId, partitions }) {
      const group = coordinator.find(groupId);
      if (!(group instanceof ShareGroup)) return [];
      const unstarted: ChannelName[] = [];
      await group.inTurn(async () => {
        const known = new Map(group.topics.map(({ name, id }) => [name, id]));
        await mapInSlices(partitions, async ({ topic, partition }) => {
          const id = known.get(topic);
          if (id === undefined) return;
          const channel = channelOf(topic, partition);
          const isAdded = isAddedPartition(group.record, id, partition);
          const start = isAdded ? 0 : await firstOffset(context, groupId, channel);
          if (start === undefined) unstarted.push(channel);
          else await batches.setWindow({ channel, window: groupId, start, ifMissing: true });
        });
      });
      return unstarted;
    },
    async setShareOffsets({ groupId, offsets }) {
      const topics = [...new Set(offsets.map(({ topic }) => topic))].map((name) => {
        const topic = findTopic(registry, name);
        if (topic === undefined) throw unknownTopic(name);
        return topic;
      });
      const group = requireGroup(groupId, true);
      await group.whileEmpty(async () => {
        await group.setTopics([...group.topics, ...topics]);
        await mapInSlices(offsets, ({ topic, partition, offset }) =>
          batches.setWindow({
            channel: channelOf(topic, partition),
            window: groupId,
            start: offset < 0 ? null : offset,
          }),
        );
      });
    },
    async deleteShareOffsets({ groupId, topics }) {
      const group = requireGroup(groupId, false);
      const names = new Set(topics);
      return group.whileEmpty(async () => {
        const going = group.topics.filter(({ name }) => names.has(name));
        await removeWindows(batches, groupId, going);
        await group.setTopics(group.topics.filter(({ name }) => !names.has(name)));
        return going.map(({ name }) => name);
      });
    },
  };
}
