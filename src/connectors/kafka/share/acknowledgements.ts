// What ShareFetch and ShareAcknowledge have in common.
import type { WindowOutcome, WindowRefusal, WindowSettlement } from '../../../core/window-types.ts';
import { groupSetting } from '../groups/group-settings.ts';
import { GROUP_LIMITS } from '../groups/limits.ts';
import { failureOf, type Failure } from '../session/failures.ts';
import type { Call } from '../session/handler.ts';
import { mapInSlices } from '../session/lists.ts';
import { requireTopicById } from '../session/rights.ts';
import { partitionLog } from '../topics/topics.ts';
import { ErrorCode, KafkaError } from '../wire/errors.ts';
import type {
  ShareAcknowledgeRequest,
  ShareAcknowledgeRequestAcknowledgementBatch,
} from '../wire/gen/messages.ts';
import type { SessionName } from './sessions.ts';
import type { ResponseDeadline } from './response-deadline.ts';

/** By Kafka's acknowledge type. */
const OUTCOMES: readonly WindowOutcome[] = ['skip', 'accept', 'release', 'reject', 'renew'];

const REFUSALS: Readonly<Record<WindowRefusal, readonly [code: number, message: string]>> = {
  'no-window': [ErrorCode.UNKNOWN_TOPIC_OR_PARTITION, 'The share group does not read this partition.'],
  'not-held': [
    ErrorCode.INVALID_RECORD_STATE,
    'The member does not hold one of these records. Its lock may have expired.',
  ],
  'never-delivered': [ErrorCode.INVALID_REQUEST, 'One of these records has never been acquired.'],
  'no-renewals': [ErrorCode.INVALID_RECORD_STATE, 'The group has share.renew.acknowledge.enable=false.'],
};

/** After an error, the client asks for metadata. The schema's default would name broker 0 as the new leader. */
const NO_LEADER = { leaderId: -1, leaderEpoch: -1 };

export interface PartitionResult extends Partial<Failure> {
  readonly topicId: string;
  readonly partitionIndex: number;
}

export function refusalOf(refusal: WindowRefusal): KafkaError {
  return new KafkaError(...REFUSALS[refusal]);
}

export function requireSessionName({
  groupId,
  memberId,
}: Pick<ShareAcknowledgeRequest, 'groupId' | 'memberId'>): SessionName {
  const { nameCharsMax, shareMemberIdCharsMax } = GROUP_LIMITS;
  if (groupId === null || groupId.length > nameCharsMax)
    throw new KafkaError(
      ErrorCode.INVALID_REQUEST,
      `The group id is missing, or has more than ${nameCharsMax} characters.`,
    );
  if (memberId === null || memberId === '' || memberId.length > shareMemberIdCharsMax)
    throw new KafkaError(
      ErrorCode.INVALID_REQUEST,
      `A member id must have between 1 and ${shareMemberIdCharsMax} characters.`,
    );
  return { groupId, memberId };
}

export function lockDurationMs({ groupId }: SessionName, { shared }: Call): number {
  return Number(groupSetting(shared.groupSettings, groupId, 'share.record.lock.duration.ms'));
}

/** Resolves when the acknowledgements are durable. Those of one partition succeed or fail together. */
export function acknowledge(
  { groupId: window, memberId: holder }: SessionName,
  { topics, isRenewAck }: Pick<ShareAcknowledgeRequest, 'topics' | 'isRenewAck'>,
  call: Call,
  deadline: ResponseDeadline,
): Promise<PartitionResult[]> {
  const { client, shared } = call;
  const all = topics.flatMap(({ topicId, partitions }) => partitions.map((one) => ({ topicId, ...one })));
  return mapInSlices(all, async ({ topicId, partitionIndex, acknowledgementBatches }) => {
    try {
      const topic = requireTopicById(call, topicId);
      const settlements = readSettlements(acknowledgementBatches, isRenewAck);
      const channel = partitionLog(topic, partitionIndex);
      if (settlements.length === 0) return { topicId, partitionIndex };
      const settle = (): Promise<WindowRefusal | undefined> =>
        deadline.limit(client.broker.batches.settle({ channel, window, holder, settlements }));
      const refusal = await shared.faults.acknowledge(channel, settle);
      if (refusal !== undefined) throw refusalOf(refusal);
      await shared.traces.reports.settled(channel);
      return { topicId, partitionIndex };
    } catch (caught) {
      return { topicId, partitionIndex, ...failureOf(caught, call) };
    }
  });
}

function readSettlements(
  batches: readonly ShareAcknowledgeRequestAcknowledgementBatch[],
  mayRenew: boolean,
): WindowSettlement[] {
  return batches.map(({ firstOffset: first, lastOffset: last, acknowledgeTypes: types }, i) => {
    const invalid = (problem: string): KafkaError =>
      new KafkaError(
        ErrorCode.INVALID_REQUEST,
        `The acknowledgement of the offsets ${first} to ${last} ${problem}.`,
      );
    if (first > last || first < (batches[i - 1]?.lastOffset ?? -1)) throw invalid('is out of order');
    if (types.length !== 1 && types.length !== last - first + 1)
      throw invalid('needs one type, or one for each offset');
    const outcomes = types.map((type) => {
      const outcome = OUTCOMES[type];
      if (outcome === undefined || (outcome === 'renew' && !mayRenew))
        throw invalid(`cannot have the type ${type}`);
      return outcome;
    });
    return { first, end: last + 1, outcomes };
  });
}

export function byTopic<Result extends PartitionResult>(
  results: Iterable<Result>,
): { topicId: string; partitions: Result[] }[] {
  const topics = new Map<string, Result[]>();
  for (const result of results)
    if (topics.get(result.topicId)?.push(result) === undefined) topics.set(result.topicId, [result]);
  return Array.from(topics, ([topicId, partitions]) => ({
    topicId,
    partitions: partitions.map((one) => ({ currentLeader: NO_LEADER, ...one })),
  }));
}
