import { offsetsOf } from '../records/offsets.ts';
import { LEADER_EPOCH } from '../records/wire-batches.ts';
import { failureOf } from '../session/failures.ts';
import type { Handler } from '../session/handler.ts';
import { mapPartitions } from '../session/lists.ts';
import { requireTopic } from '../session/rights.ts';
import { partitionLog } from '../topics/topics.ts';
import type { OffsetForLeaderEpochResponseEpochEndOffset as EndOffset } from '../wire/gen/messages.ts';

/** There is one epoch, and it ends where the log does. */
export const offsetForLeaderEpoch: Handler<'OffsetForLeaderEpoch'> = {
  versions: [2, 4],
  async handle({ topics }, call) {
    const { client } = call;
    const endOf = async (topic: string, partition: number): Promise<EndOffset> => {
      try {
        const log = partitionLog(requireTopic(call, topic), partition);
        const { end } = await call.shared.leaderWaits.read(log, () => offsetsOf(client.broker.batches, log));
        return { partition, leaderEpoch: LEADER_EPOCH, endOffset: end };
      } catch (caught) {
        return { partition, errorCode: failureOf(caught, call).errorCode };
      }
    };
    const ends = await mapPartitions(topics, ({ topic }, { partition }) => endOf(topic, partition));
    return { topics: topics.map(({ topic }, i) => ({ topic, partitions: ends[i] })) };
  },
};
