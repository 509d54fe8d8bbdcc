import { GROUP_LIMITS } from '../../groups/limits.ts';
import type { NewOffset } from '../../groups/offsets.ts';
import { failureOf } from '../../session/failures.ts';
import type { Call } from '../../session/handler.ts';
import { requireTopic } from '../../session/rights.ts';
import { partitionLog } from '../../topics/topics.ts';
import { ErrorCode } from '../../wire/errors.ts';

interface PartitionToCommit {
  readonly partitionIndex: number;
  readonly committedOffset: number;
  readonly committedLeaderEpoch: number;
  readonly committedMetadata: string | null;
}

interface TopicToCommit {
  readonly name: string;
  readonly partitions: readonly PartitionToCommit[];
}

interface TopicResult {
  name: string;
  partitions: { partitionIndex: number; errorCode: number }[];
}

/** Checks each partition of a commit, passes the valid ones to `commit`, and gives them the error code that it returns. */
export async function commitTopics(
  topics: readonly TopicToCommit[],
  call: Call,
  commit: (offsets: NewOffset[]) => Promise<number>,
): Promise<TopicResult[]> {
  const offsets: NewOffset[] = [];
  const check = (name: string, one: PartitionToCommit): number => {
    const { partitionIndex: partition, committedOffset: offset, committedLeaderEpoch: leaderEpoch } = one;
    const metadata = one.committedMetadata ?? '';
    try {
      const topic = requireTopic(call, name);
      partitionLog(topic, partition);
      if (metadata.length > GROUP_LIMITS.offsetMetadataCharsMax) return ErrorCode.OFFSET_METADATA_TOO_LARGE;
      offsets.push({ topic: name, topicId: topic.id, partition, offset, leaderEpoch, metadata });
      return ErrorCode.NONE;
    } catch (caught) {
      return failureOf(caught, call).errorCode;
    }
  };
  const results = topicResults(topics, check);
  const errorCode =
    offsets.length === 0 ? ErrorCode.NONE : await call.shared.faults.commit(offsets, () => commit(offsets));
  for (const { partitions } of results) for (const result of partitions) result.errorCode ||= errorCode;
  return results;
}

/** A response with an error code for each partition of a request. */
export function topicResults<Partition extends { readonly partitionIndex: number }>(
  topics: readonly { readonly name: string; readonly partitions: readonly Partition[] }[],
  codeOf: (topic: string, partition: Partition) => number,
): TopicResult[] {
  return topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map((one) => ({
      partitionIndex: one.partitionIndex,
      errorCode: codeOf(name, one),
    })),
  }));
}
