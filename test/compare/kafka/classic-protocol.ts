/* What the members of a classic group put into their requests, and the lines that show it. */
import {
  decodeAssignment,
  decodeSubscription,
  encodeAssignment,
} from '../../../src/connectors/kafka/wire/consumer-protocol.ts';
import { codeName, type Answer } from './client.ts';
import { topicOf, type Context } from './context.ts';

type Joined = Answer<'JoinGroup'>['members'];

function subscribedTopics(context: Context, metadata: Uint8Array): string[] {
  return metadata.length === 0
    ? []
    : decodeSubscription(metadata).topics.map((topic) => context.short(topic)!);
}

export function assignedPartitions(context: Context, assignment: Uint8Array): string[] {
  if (assignment.length === 0) return [];
  return decodeAssignment(assignment).assignedPartitions.flatMap(({ topic, partitions }) =>
    partitions.map((partition) => `${context.short(topic)}${partition}`),
  );
}

/** The leader's work. It deals out the partitions by the members' names, so the result is the same whoever leads. */
export function assign(context: Context, members: Joined): { memberId: string; assignment: Uint8Array }[] {
  const shares = members
    .map(({ memberId, metadata }) => ({
      memberId,
      topics: subscribedTopics(context, metadata),
      own: [] as string[],
    }))
    .sort((a, b) => context.alias(a.memberId).localeCompare(context.alias(b.memberId)));
  for (const [i, at] of context.partitions.entries()) {
    const takers = shares.filter(({ topics }) => topics.includes(topicOf(at)));
    takers[i % takers.length]?.own.push(at);
  }
  return shares.map(({ memberId, own }) => {
    const topics = context.byTopic(own, (partition) => partition);
    const assignedPartitions = topics.map(({ name, partitions }) => ({ topic: name, partitions }));
    return { memberId, assignment: encodeAssignment({ assignedPartitions }) };
  });
}

export function showJoined(context: Context, members: Joined): string {
  const shown = members.map(
    ({ memberId, metadata }) =>
      `${context.alias(memberId)} of [${subscribedTopics(context, metadata).join(' ')}]`,
  );
  return shown.sort().join(', ');
}

export function showDescribed(context: Context, group: Answer<'DescribeGroups'>['groups'][number]): string[] {
  const { errorCode, groupState, protocolType, protocolData, members } = group;
  const lines = members.map(({ memberId, groupInstanceId, clientId, memberMetadata, memberAssignment }) => {
    const topics = subscribedTopics(context, memberMetadata).join(' ');
    const partitions = assignedPartitions(context, memberAssignment).join(' ');
    return `${context.alias(memberId)} as ${groupInstanceId}, client ${clientId}, of [${topics}] has [${partitions}]`;
  });
  return [
    `describe classic: ${codeName(errorCode)}, ${groupState}, '${protocolType}', '${protocolData}'`,
    ...lines.sort(),
  ];
}
