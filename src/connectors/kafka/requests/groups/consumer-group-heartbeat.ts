import { BoundedRegex, listBudget, requireRegex } from '../../../../base/regex/bounded-regex.ts';
import { StepLimitError } from '../../../../base/step-budget.ts';
import { ASSIGNORS } from '../../groups/consumer/assignors.ts';
import { AWAY, JOINING, type HeartbeatRequest } from '../../groups/consumer/member.ts';
import { GROUP_LIMITS } from '../../groups/limits.ts';
import type { Call, Handler } from '../../session/handler.ts';
import { KAFKA_POINTS } from '../../strict-points.ts';
import { channelOf, TOPIC_KIND, topicNameProblem } from '../../topics/names.ts';
import { ErrorCode, KafkaError, quoted, refusalWith } from '../../wire/errors.ts';
import { hostOf, withGroup } from './group-call.ts';
import { isRefused } from '../../session/rights.ts';
import { groupSetting } from '../../groups/group-settings.ts';

export const consumerGroupHeartbeat: Handler<'ConsumerGroupHeartbeat'> = {
  versions: [0, 1],
  handle: (
    { subscribedTopicNames, subscribedTopicRegex, serverAssignor, topicPartitions, ...fields },
    call,
  ) =>
    withGroup(call, fields.groupId, async () => {
      const { shared, connection } = call;
      const request: HeartbeatRequest = {
        ...fields,
        rackId: fields.rackId?.slice(0, GROUP_LIMITS.labelCharsMax) ?? null,
        clientId: call.clientId.slice(0, GROUP_LIMITS.labelCharsMax),
        host: hostOf(call),
        // No topic can have an invalid name, and an error would stop the consumer.
        topicNames: subscribedTopicNames?.filter((name) => topicNameProblem(name) === undefined) ?? null,
        regex: subscribedTopicRegex,
        assignor: serverAssignor,
        owned: topicPartitions,
      };
      requireValid(request, call);
      checkRegexSyntax(request, call);
      let result = await shared.groups.consumerHeartbeat(request, connection.signal);
      while ('regex' in result) {
        await shared.current();
        const matched = { ...result, topics: matchingTopics(result.regex, call) };
        result = await shared.groups.consumerHeartbeat({ ...request, matched }, connection.signal);
      }
      const { memberId, memberEpoch, assignment } = result;
      return {
        memberId,
        memberEpoch,
        heartbeatIntervalMs:
          memberEpoch < JOINING
            ? 0
            : Number(groupSetting(shared.groupSettings, fields.groupId, 'consumer.heartbeat.interval.ms')),
        assignment: assignment && { topicPartitions: assignment },
      };
    }),
};

function requireValid(request: HeartbeatRequest, call: Call): void {
  const { version } = call;
  for (const topic of request.topicNames ?? []) {
    if (isRefused(call, 'topic', topic))
      throw new KafkaError(
        ErrorCode.TOPIC_AUTHORIZATION_FAILED,
        `The client has no access to topic '${topic}'.`,
      );
  }
  const problem = problemOf(request, version);
  if (problem !== undefined) throw new KafkaError(ErrorCode.INVALID_REQUEST, problem);
  if (request.assignor !== null && !ASSIGNORS.has(request.assignor))
    throw new KafkaError(
      ErrorCode.UNSUPPORTED_ASSIGNOR,
      `group.remote.assignor must be ${[...ASSIGNORS.keys()].join(' or ')}, not '${request.assignor}'.`,
    );
}

function problemOf(request: HeartbeatRequest, version: number): string | undefined {
  const { groupId, memberId, memberEpoch, instanceId, rackId } = request;
  const { nameCharsMax, regexCharsMax } = GROUP_LIMITS;
  if ([groupId, instanceId, rackId].includes(''))
    return 'The group id, the instance id and the rack must not be empty.';
  // From version 1, the client chooses its member id.
  if (memberId === '' && (version > 0 || memberEpoch !== JOINING)) return 'The member id is missing.';
  if (Math.max(memberId.length, instanceId?.length ?? 0) > nameCharsMax)
    return `An id may have ${nameCharsMax} characters.`;
  if ((request.regex?.length ?? 0) > regexCharsMax)
    return `A regular expression may have ${regexCharsMax} characters.`;
  if (memberEpoch < AWAY || (memberEpoch === AWAY && instanceId === null))
    return `The member epoch ${memberEpoch} is not valid for this member.`;
  const isComplete =
    request.rebalanceTimeoutMs >= 0 &&
    (request.topicNames ?? request.regex) !== null &&
    request.owned?.length === 0;
  return memberEpoch !== JOINING || isComplete
    ? undefined
    : 'A member that joins must send its rebalance time-out, its subscription and an empty list of partitions.';
}

/** An escape, a quoted text, a character class, or one of the constructs that RE2 lacks, which is captured. */
const REGEX_PARTS =
  /(\\[1-9](?![0-7])|\\k|\(\?(?:<?[=!]|>)|[*+?}]\+)|\\Q.*?(?:\\E|$)|\\[pPx]\{\w*\}|\\.|\[\^?\]?(?:\\.|[^\]\\])*\]?/gs;

function checkRegexSyntax({ groupId, regex }: HeartbeatRequest, { shared }: Call): void {
  const construct = [...(regex ?? '').matchAll(REGEX_PARTS)].find((part) => part[1] !== undefined)?.[1];
  if (construct === undefined) return;
  shared.strict.hit(
    KAFKA_POINTS['kafka-regex-syntax'],
    groupId,
    `The subscription of group ${quoted(groupId)} has '${construct}' in its regular expression. Kafka uses RE2, which does not support that.`,
    refusalWith(ErrorCode.INVALID_REGULAR_EXPRESSION),
  );
}

/** The topics that the client may see and whose whole name matches. */
function matchingTopics(source: string, { client }: Call): string[] {
  const names = client.broker.registry
    .list(TOPIC_KIND)
    .map(({ key }) => key)
    .filter((name) => client.sees('log', channelOf(name)));
  try {
    requireRegex(source);
    const [regex, budget] = [new BoundedRegex(`^(?:${source})$`, '', 'pcre'), listBudget(names.length)];
    return names.filter((name) => regex.testWithin(name, budget));
  } catch (caught) {
    if (!(caught instanceof SyntaxError || caught instanceof StepLimitError)) throw caught;
    throw new KafkaError(
      ErrorCode.INVALID_REGULAR_EXPRESSION,
      `Cannot use the subscription's regular expression: ${caught.message}`,
    );
  }
}
