// The requests that move replicas and leaders. To clients, a partition has one replica, which Polymq places.
import type { ChannelName } from '../../../../core/channel-name.ts';
import { failureOf } from '../../session/failures.ts';
import type { Call, Handler, Handlers } from '../../session/handler.ts';
import { mapPartitions } from '../../session/lists.ts';
import { requireTopic } from '../../session/rights.ts';
import { partitionLog } from '../../topics/topics.ts';
import { ErrorCode } from '../../wire/errors.ts';
import { LOG_DIR } from './describe-log-dirs.ts';
import { clusterRefusal, requireOnCluster } from '../../session/operations.ts';

interface Outcome {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

const UNCHANGED: Outcome = { errorCode: ErrorCode.NONE, errorMessage: null };
const NO_REASSIGNMENT: Outcome = {
  errorCode: ErrorCode.NO_REASSIGNMENT_IN_PROGRESS,
  errorMessage: 'No partition reassignment is in progress.',
};
const CANNOT_MOVE: Outcome = {
  errorCode: ErrorCode.INVALID_REPLICA_ASSIGNMENT,
  errorMessage: 'Polymq places partitions itself, so they cannot be reassigned.',
};

/** None of these requests changes anything, so any right on the topic is enough. */
function outcomeFor(
  topic: string,
  partition: number,
  call: Call,
  outcomeOf: (log: ChannelName) => Outcome,
): Outcome {
  try {
    requireOnCluster(call, 'Alter');
    return outcomeOf(partitionLog(requireTopic(call, topic), partition));
  } catch (caught) {
    // The message would repeat the topic's name for each partition.
    return { errorCode: failureOf(caught, call).errorCode, errorMessage: null };
  }
}

/** An assignment to the present leader alone succeeds, because it already holds. */
const alterPartitionReassignments: Handler<'AlterPartitionReassignments'> = {
  versions: [0, 1],
  async handle({ topics, allowReplicationFactorChange }, call) {
    const view = call.shared.brokers.viewOf(call.connection);
    const results = await mapPartitions(topics, ({ name }, { partitionIndex, replicas }) => ({
      partitionIndex,
      ...outcomeFor(name, partitionIndex, call, (log) => {
        if (replicas === null) return NO_REASSIGNMENT;
        return replicas.length === 1 && replicas[0] === view.leaderOf(log) ? UNCHANGED : CANNOT_MOVE;
      }),
    }));
    const responses = topics.map(({ name }, i) => ({ name, partitions: results[i] }));
    return { errorMessage: null, ...clusterRefusal(call, 'Alter'), allowReplicationFactorChange, responses };
  },
};

/** Without a list, Kafka names only the partitions that needed an election. */
const electLeaders: Handler<'ElectLeaders'> = {
  versions: [0, 2],
  async handle({ topicPartitions }, call) {
    const topics = topicPartitions ?? [];
    const notNeeded = { errorCode: ErrorCode.ELECTION_NOT_NEEDED, errorMessage: null };
    const results = await mapPartitions(topics, ({ topic }, partitionId) => ({
      partitionId,
      ...outcomeFor(topic, partitionId, call, () => notNeeded),
    }));
    return {
      ...clusterRefusal(call, 'Alter'),
      replicaElectionResults: topics.map(({ topic }, i) => ({ topic, partitionResult: results[i] })),
    };
  },
};

const alterReplicaLogDirs: Handler<'AlterReplicaLogDirs'> = {
  versions: [0, 2],
  async handle({ dirs }, call) {
    const topics = dirs.flatMap(({ path, topics: moved }) => moved.map((topic) => ({ ...topic, path })));
    const results = await mapPartitions(topics, ({ name, path }, partitionIndex) => {
      const { errorCode } = outcomeFor(name, partitionIndex, call, () => UNCHANGED);
      const isElsewhere = errorCode === ErrorCode.NONE && path !== LOG_DIR;
      return { partitionIndex, errorCode: isElsewhere ? ErrorCode.LOG_DIR_NOT_FOUND : errorCode };
    });
    return { results: topics.map(({ name }, i) => ({ topicName: name, partitions: results[i] })) };
  },
};

export const REPLICA_HANDLERS: Handlers = {
  ListPartitionReassignments: {
    versions: [0, 0],
    handle: (_, call) => clusterRefusal(call, 'Describe') ?? { errorMessage: null, topics: [] },
  },
  AlterPartitionReassignments: alterPartitionReassignments,
  ElectLeaders: electLeaders,
  AlterReplicaLogDirs: alterReplicaLogDirs,
};
