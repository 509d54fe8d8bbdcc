import { JOINING } from '../../groups/consumer/member.ts';
import { groupSetting } from '../../groups/group-settings.ts';
import { GROUP_LIMITS } from '../../groups/limits.ts';
import type { Call, Handler } from '../../session/handler.ts';
import { isRefused } from '../../session/rights.ts';
import { requireSessionName } from '../../share/acknowledgements.ts';
import { topicNameProblem } from '../../topics/names.ts';
import { ErrorCode, KafkaError, quoted } from '../../wire/errors.ts';
import type { ShareGroupHeartbeatRequest } from '../../wire/gen/messages.ts';
import { invalidRequest } from '../admin/outcomes.ts';
import { hostOf, withGroup } from '../groups/group-call.ts';

const LEAVING = -1;

export const shareGroupHeartbeat: Handler<'ShareGroupHeartbeat'> = {
  versions: [1, 1],
  handle: (request, call) =>
    withGroup(call, request.groupId, async () => {
      const { groupId, memberId, subscribedTopicNames: names } = request;
      const { shared, connection } = call;
      requireValid(request, call);
      const heartbeat = {
        groupId,
        memberId,
        memberEpoch: request.memberEpoch,
        rackId: request.rackId?.slice(0, GROUP_LIMITS.labelCharsMax) ?? null,
        clientId: call.clientId.slice(0, GROUP_LIMITS.labelCharsMax),
        host: hostOf(call),
        // No topic can have an invalid name, and an error would stop the consumer.
        topicNames:
          names && [...new Set(names)].filter((name) => topicNameProblem(name) === undefined).sort(),
      };
      const { memberEpoch, assignment } = await shared.groups.shareHeartbeat(heartbeat, connection.signal);
      shared.shares.noteMember();
      const intervalMs = Number(groupSetting(shared.groupSettings, groupId, 'share.heartbeat.interval.ms'));
      return {
        memberId,
        memberEpoch,
        heartbeatIntervalMs: memberEpoch === LEAVING ? 0 : intervalMs,
        assignment: assignment && { topicPartitions: assignment },
      };
    }),
};

function requireValid(request: ShareGroupHeartbeatRequest, call: Call): void {
  const { groupId, memberEpoch, rackId } = request;
  const topics = request.subscribedTopicNames ?? [];
  requireSessionName(request);
  const refused = topics.find((topic) => isRefused(call, 'topic', topic));
  if (refused !== undefined)
    throw new KafkaError(
      ErrorCode.TOPIC_AUTHORIZATION_FAILED,
      `The client has no access to topic ${quoted(refused)}.`,
    );
  if (groupId.trim() === '' || rackId?.trim() === '')
    throw invalidRequest('The group id and the rack must not be empty.');
  if (memberEpoch < LEAVING) throw invalidRequest(`The member epoch ${memberEpoch} is not valid.`);
  if (memberEpoch === JOINING && topics.length === 0)
    throw invalidRequest('A member that joins must subscribe to a topic.');
}
