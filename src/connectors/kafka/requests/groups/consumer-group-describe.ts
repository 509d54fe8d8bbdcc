import {
  groupNotFound,
  notOfType,
  topicsOf,
  type GroupDescription,
  type TopicPartitions,
} from '../../groups/group.ts';
import { requireGroupId } from '../../groups/limits.ts';
import type { Call, Handler } from '../../session/handler.ts';
import { findTopic } from '../../topics/topics.ts';
import { ErrorCode, KafkaError } from '../../wire/errors.ts';
import type {
  ConsumerGroupDescribeRequest,
  ConsumerGroupDescribeResponse,
  ConsumerGroupDescribeResponseAssignment,
  ConsumerGroupDescribeResponseDescribedGroup,
} from '../../wire/gen/messages.ts';
import { withGroup } from './group-call.ts';
import { isRefused } from '../../session/rights.ts';
import { groupOperationsOf } from '../../session/operations.ts';

/** The member type of a client with `group.protocol=consumer`. */
const CONSUMER_MEMBER = 1;

export const consumerGroupDescribe: Handler<'ConsumerGroupDescribe'> = {
  versions: [0, 1],
  handle: (request, call) => describeOfType('consumer', request, call),
};

export async function describeOfType(
  type: 'consumer' | 'share',
  { groupIds, includeAuthorizedOperations }: ConsumerGroupDescribeRequest,
  call: Call,
): Promise<ConsumerGroupDescribeResponse> {
  const groups = [];
  for (const groupId of new Set(groupIds)) {
    const result = await withGroup(call, groupId, async () => {
      requireGroupId(groupId);
      const group = await call.shared.groups.describe({ groupId });
      if (group === undefined) throw groupNotFound(groupId);
      // After this error, clients ask again with DescribeGroups.
      if (group.type !== type) throw notOfType(groupId, type);
      if ([...topicsOf(group)].some((topic) => isRefused(call, 'topic', topic)))
        throw new KafkaError(
          ErrorCode.TOPIC_AUTHORIZATION_FAILED,
          'The group uses a topic to which the client has no access.',
        );
      const authorizedOperations = includeAuthorizedOperations ? groupOperationsOf(call, groupId) : undefined;
      return { ...described(group, call), authorizedOperations };
    });
    groups.push({ groupId, ...result });
  }
  return { groups };
}

function described(
  { state, generation, protocol, members }: GroupDescription,
  { client }: Call,
): ConsumerGroupDescribeResponseDescribedGroup {
  const withIds = (topics: readonly TopicPartitions[] = []): ConsumerGroupDescribeResponseAssignment => ({
    topicPartitions: topics.map(({ topic, partitions }) => ({
      topicId: findTopic(client.broker.registry, topic)?.id,
      topicName: topic,
      partitions: [...partitions],
    })),
  });
  return {
    groupState: state,
    groupEpoch: generation,
    assignmentEpoch: generation,
    assignorName: protocol,
    members: members.map(({ memberId, instanceId, clientId, host, assignment, consumer }) => ({
      memberId,
      instanceId,
      rackId: consumer?.rackId,
      memberEpoch: consumer?.epoch,
      clientId,
      clientHost: host,
      subscribedTopicNames: consumer?.topicNames.slice(),
      subscribedTopicRegex: consumer?.regex,
      assignment: withIds(assignment),
      targetAssignment: withIds(consumer?.target),
      memberType: CONSUMER_MEMBER,
    })),
  };
}
