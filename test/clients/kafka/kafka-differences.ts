import { isDeepStrictEqual } from 'node:util';
import { adopting, partsAt } from '../../compare/kafka/matching.ts';
import { isClassic, type Step } from '../../compare/kafka/steps.ts';
import type { Difference as ScriptDifference } from '../../compare/suite.ts';
import { mapLines } from '../../compare/views.ts';

/** A request that Polymq answers differently from Kafka 4.4: the probe, the label, and Polymq's answer. */
type Difference = readonly [probe: string, label: string, answer: string];

export const DIFFERENCES: readonly Difference[] = [
  // Kafka fails internally and never responds.
  [
    'produce',
    'Produce: null',
    '{responses=[{name=produce partitionResponses=[{INVALID_RECORD baseOffset=-1 logAppendTimeMs=-1}]}]}',
  ],
  [
    'settings',
    'AlterConfigs: resource twice',
    '{responses=[{INVALID_REQUEST resourceType=2 resourceName=settings}]}',
  ],

  // Kafka answers UNKNOWN_SERVER_ERROR, although the batch is the cause.
  [
    'produce',
    'Produce: not gzip',
    '{responses=[{name=produce partitionResponses=[{INVALID_RECORD baseOffset=-1 logAppendTimeMs=-1}]}]}',
  ],

  // For a duplicate, Kafka reports the batch's own timestamp as the time of appending, also with CreateTime.
  [
    'idempotence',
    'Produce: repeated',
    '{responses=[{name=idempotence partitionResponses=[{logAppendTimeMs=-1}]}]}',
  ],
  [
    'idempotence',
    'Produce: fifth last repeated',
    '{responses=[{name=idempotence partitionResponses=[{baseOffset=2 logAppendTimeMs=-1}]}]}',
  ],
  [
    'transaction',
    'Produce: repeated',
    '{responses=[{name=transaction partitionResponses=[{logAppendTimeMs=-1}]}]}',
  ],

  // The leader epoch is always 0 and is not checked, so a client that remembers one from another broker carries on.
  [
    'fetch',
    'Fetch: later leader epoch',
    '{responses=[{topic=fetch partitions=[{highWatermark=3 lastStableOffset=3 records=0+2,2+1}]}]}',
  ],
  [
    'offsets',
    'ListOffsets: later leader epoch',
    '{topics=[{name=offsets partitions=[{timestamp=-1 offset=4}]}]}',
  ],
  [
    'offsets',
    'OffsetForLeaderEpoch: partition 0, epoch -1',
    '{topics=[{topic=offsets partitions=[{endOffset=4}]}]}',
  ],
  [
    'offsets',
    'OffsetForLeaderEpoch: partition 0, epoch 1',
    '{topics=[{topic=offsets partitions=[{endOffset=4}]}]}',
  ],

  // Polymq serves these malformed requests as if they were well-formed.
  [
    'offsets',
    'ListOffsets: highest timestamp in version 6',
    '{topics=[{name=offsets partitions=[{timestamp=5000 offset=1}]}]}',
  ],
  [
    'offsets',
    'ListOffsets: partition twice',
    '{topics=[{name=offsets partitions=[{timestamp=1000} {timestamp=1000}]}]}',
  ],
  ['metadata', 'ApiVersions: invalid software name', '{}'],
  ['missing-group', 'SyncGroup: missing', '{UNKNOWN_MEMBER_ID}'],
  ['missing-group', 'SyncGroup: empty id', '{INVALID_GROUP_ID}'],
  ['one-member', 'SyncGroup: no protocol', '{protocolType=consumer protocolName=range assignment=61}'],
  ['consumer-member', 'OffsetCommit: member, version 8', '{topics=[{name=consumer-member partitions=[{}]}]}'],
  [
    'consumer-member',
    'OffsetCommit: earlier epoch, version 8',
    '{topics=[{name=consumer-member partitions=[{STALE_MEMBER_EPOCH}]}]}',
  ],
  [
    'consumer-member',
    'OffsetCommit: later epoch, version 8',
    '{topics=[{name=consumer-member partitions=[{STALE_MEMBER_EPOCH}]}]}',
  ],

  // The topic exists as soon as the request is answered, so the client need not ask again.
  [
    'metadata',
    'Metadata: automatic creation',
    '{brokers=[{nodeId=1}] controllerId=1 topics=[{name=automatic topicId=#3 partitions=[{leaderId=1 replicaNodes=[1] isrNodes=[1]}] topicAuthorizedOperations=-2147483648}] clusterAuthorizedOperations=-2147483648}',
  ],

  // Polymq lists no rights on a topic that does not exist.
  [
    'metadata',
    'DescribeTopicPartitions: missing',
    '{topics=[{UNKNOWN_TOPIC_OR_PARTITION name=missing topicAuthorizedOperations=-2147483648}]}',
  ],
  [
    'metadata',
    'DescribeTopicPartitions: a b',
    '{topics=[{INVALID_TOPIC_EXCEPTION name=a b topicAuthorizedOperations=-2147483648}]}',
  ],

  // Any replication factor is accepted, because the store decides about copies.
  [
    'topics',
    'CreateTopics: three replicas',
    '{topics=[{name=topics numPartitions=-1 replicationFactor=-1}]}',
  ],

  // GROUP_ID_NOT_FOUND would stop a consumer. This way it joins again after a broker has lost its store.
  ['refused-heartbeats', 'ConsumerGroupHeartbeat: missing group', '{UNKNOWN_MEMBER_ID}'],
  ['refused-heartbeats', 'ConsumerGroupHeartbeat: leaving a missing group', '{UNKNOWN_MEMBER_ID}'],

  // A group keeps counting its generations when it changes its protocol.
  [
    'consumer-member',
    'JoinGroup: classic member of the empty group',
    '{generationId=3 protocolName=range leader=#5 memberId=#5 members=[{memberId=#5 metadata=000000000000ffffffff}]}',
  ],

  // Polymq repeats the assignment for a member that has missed a response.
  [
    'consumer-handover',
    'ConsumerGroupHeartbeat: first has lost the response',
    '{memberId=#1 memberEpoch=#5 heartbeatIntervalMs=5000 assignment={topicPartitions=[{topicId=#3 partitions=[0]}]}}',
  ],
];

/** What the generated scripts of `npm run compare -- kafka` may find. */
export const SCRIPT_DIFFERENCES: readonly ScriptDifference<Step>[] = [
  {
    name: 'time of a duplicate',
    reason:
      "For a duplicate, Kafka reports the batch's own timestamp as the time of appending, also with CreateTime.",
    documented: 'A repeated batch | It gets the append time of a new one',
    rewrite: adopting((kafka, polymq, step) => {
      const [theirs, ours] = [kafka, polymq].map((line) => line.replace(/appended at [^,]+/, ''));
      return theirs === ours && (step.do === 'resend' || kafka.includes('appended at time'));
    }),
  },
  {
    name: 'two faults in one batch',
    reason: 'Both refuse the batch. Kafka checks its transaction first, and Polymq its records.',
    documented: "gets the error for its records, where Kafka reports the transaction's",
    rewrite: adopting(
      (kafka, polymq) =>
        /^produce: (INVALID_TXN_STATE|TRANSACTION_ABORTABLE|INVALID_PRODUCER_EPOCH)/.test(kafka) &&
        /^produce: (INVALID_TIMESTAMP|INVALID_RECORD|MESSAGE_TOO_LARGE)/.test(polymq),
    ),
  },
  {
    name: 'invalid setting of a missing topic',
    reason: 'Both refuse the change. Kafka checks the value first, and Polymq the topic.',
    documented: 'An invalid setting for a missing topic | `UNKNOWN_TOPIC_OR_PARTITION`',
    rewrite: adopting(
      (kafka, polymq) =>
        kafka === 'configure: INVALID_CONFIG' && polymq === 'configure: UNKNOWN_TOPIC_OR_PARTITION',
    ),
  },
  {
    name: 'stable offset before the start',
    reason:
      'After DeleteRecords inside an open transaction, Kafka reports a last stable offset that cannot be fetched.',
    documented: 'The last stable offset is never before the first offset',
    rewrite: ({ steps, reference }) => {
      const step = steps.at(-1)!;
      const isStableOffset = step.do === 'lookUp' && step.time === -1;
      return mapLines(reference, (line) =>
        line.replace(
          isStableOffset ? /(?<=start (\d+), offset )\d+/ : /(?<=start (\d+), stable )\d+/,
          (stable, start: string) => String(Math.max(Number(stable), Number(start))),
        ),
      );
    },
  },
  {
    name: 'highest timestamp of a deleted record',
    reason: 'Kafka answers with an offset that DeleteRecords has removed, and that cannot be fetched.',
    documented: 'A search for the highest timestamp ignores deleted records',
    rewrite: adopting((kafka, polymq, step) => {
      const [, start, offset] = /^look up: ok, start (\d+), offset (\d+)/.exec(kafka) ?? [];
      const isDeleted = Number(offset) < Number(start) && polymq.startsWith(`look up: ok, start ${start},`);
      return step.do === 'lookUp' && step.time === -3 && isDeleted;
    }),
  },
  {
    name: 'fenced producer asks for a new epoch',
    reason:
      'Both refuse it. Before that, Kafka aborts the transaction of the producer that has taken its place.',
    documented: "does not abort its successor's transaction",
    explains: (outcome) =>
      Object.values(outcome.polymq).some(([line]) => line?.startsWith('init: PRODUCER_FENCED')) &&
      partsAt(outcome, /^CompleteAbort$/, /^Ongoing$/),
  },
  {
    name: 'transactional batch after a refused one',
    reason:
      'Kafka waits for the lowest sequence that it has seen, so that a batch that is retried while its transaction is verified keeps its place. It does so even if that batch can never be stored. Polymq holds later requests back instead.',
    documented: 'is refused for good | The partition still accepts its later batches',
    explains: (outcome) =>
      partsAt(
        outcome,
        /^produce: OUT_OF_ORDER_SEQUENCE_NUMBER.*after a refused batch$/,
        /^produce: ok.*after a refused batch$/,
      ),
  },
  {
    name: 'deleted offsets of an open transaction',
    reason:
      "Kafka drops them and commits the transaction's records alone. Polymq promises that both take effect together.",
    documented: 'Offsets that an open transaction has sent stay',
    explains: (outcome) =>
      /^delete(Offsets|Group)$/.test(outcome.steps.at(-1)!.do) &&
      partsAt(outcome, /^offset of \w+: ok, -1/, /^offset of \w+: UNSTABLE_OFFSET_COMMIT/),
  },
  {
    name: 'OffsetDelete between generations',
    reason:
      'Kafka goes by the subscriptions with which the generation began. Polymq protects the topics that are in use now.',
    documented: "OffsetDelete in a classic group | It goes by the present members' topics",
    explains: (outcome) => {
      const answer = /^between generations, delete offset of \w+: (ok|GROUP_SUBSCRIBED_TO_TOPIC)$/;
      return partsAt(outcome, answer, answer);
    },
  },
  {
    name: 'late commit for a partition that the member did not hold',
    reason:
      'The member has lost no partition since that epoch, so it is no zombie. Kafka accepts the same commit with the present epoch.',
    documented: 'A member that has lost no partition since then can commit any offset',
    explains: (outcome) => {
      const step = outcome.steps.at(-1)!;
      const isLate = step.do === 'commit' && step.claim === 'previous' && !isClassic(step.member ?? '');
      return (
        isLate &&
        partsAt(outcome, /offset of \w+: (STALE_MEMBER_EPOCH|ILLEGAL_GENERATION)$/, /offset of \w+: ok$/)
      );
    },
  },
  {
    name: 'SyncGroup of a removed member',
    reason: 'Kafka never answers it, so the client waits for its own time-out.',
    documented: 'A member is removed while its SyncGroup waits | `UNKNOWN_MEMBER_ID`',
    explains: ({ steps, reference, polymq }) =>
      steps.at(-1)!.do === 'leave' &&
      Object.entries(polymq).some(([observer, lines]) =>
        isDeepStrictEqual(lines, [...(reference[observer] ?? []), 'sync: UNKNOWN_MEMBER_ID, has []']),
      ),
  },
  {
    name: 'fenced static member joins again',
    reason:
      'FENCED_MEMBER_EPOCH tells a member to join again. Kafka then refuses a static one, because that same member holds its instance id.',
    documented: 'A fenced static member joins again, with that protocol | It is admitted',
    explains: (outcome) =>
      outcome.steps.at(-1)!.do === 'heartbeat' &&
      partsAt(outcome, /^join: UNRELEASED_INSTANCE_ID/, /^join: ok/),
  },
];
