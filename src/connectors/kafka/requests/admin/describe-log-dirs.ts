import { failureOf } from '../../session/failures.ts';
import type { Handler } from '../../session/handler.ts';
import { mapPartitions } from '../../session/lists.ts';
import { channelOf } from '../../topics/names.ts';
import { allTopics } from '../../topics/topics.ts';
import { ErrorCode } from '../../wire/errors.ts';
import { clusterRefusal } from '../../session/operations.ts';

/** Partitions have no folders of their own, and clients are not told where the data folder is. */
export const LOG_DIR = '/polymq';

/** User interfaces read the sizes of partitions from it. Unknown and hidden partitions are left out. */
export const describeLogDirs: Handler<'DescribeLogDirs'> = {
  versions: [0, 4],
  async handle({ topics: asked }, call) {
    const { client } = call;
    const refusal = clusterRefusal(call, 'Describe');
    if (refusal !== undefined) return refusal;
    const wanted = new Set(
      asked?.flatMap(({ topic, partitions }) => partitions.map((i) => channelOf(topic.slice(0, 256), i))),
    );
    const topics = allTopics(client.broker.registry).flatMap(({ name, partitions: length }) => {
      if (!client.sees('log', channelOf(name))) return [];
      const partitions = Array.from({ length }, (_, i) => i).filter(
        (i) => asked === null || wanted.has(channelOf(name, i)),
      );
      return partitions.length > 0 ? { name, partitions } : [];
    });
    let errorCode: number = ErrorCode.NONE;
    const sizes = await mapPartitions(topics, async ({ name }, partitionIndex) => {
      try {
        const channel = channelOf(name, partitionIndex);
        const { bytes } = await call.shared.leaderWaits.read(channel, () =>
          client.broker.batches.describe({ channel }),
        );
        return [{ partitionIndex, partitionSize: bytes }];
      } catch (caught) {
        const isDeleted = failureOf(caught, call).errorCode === ErrorCode.UNKNOWN_TOPIC_OR_PARTITION;
        if (!isDeleted) errorCode = ErrorCode.KAFKA_STORAGE_ERROR;
        return [];
      }
    });
    const described = topics.map(({ name }, i) => ({ name, partitions: sizes[i]?.flat() }));
    return { results: [{ errorCode, logDir: LOG_DIR, topics: described }] };
  },
};
