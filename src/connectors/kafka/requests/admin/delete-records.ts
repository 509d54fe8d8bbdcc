import { offsetsOf } from '../../records/offsets.ts';
import { failureOf } from '../../session/failures.ts';
import type { Call, Handler } from '../../session/handler.ts';
import { mapPartitions } from '../../session/lists.ts';
import { requireTopic } from '../../session/rights.ts';
import { topicRulesOf } from '../../topics/topic-config.ts';
import { partitionLog } from '../../topics/topics.ts';
import { ErrorCode, KafkaError } from '../../wire/errors.ts';

/** As the offset: all records. */
const HIGH_WATERMARK = -1;

export const deleteRecords: Handler<'DeleteRecords'> = {
  versions: [0, 2],
  async handle({ topics }, call) {
    const results = await mapPartitions(topics, async ({ name }, { partitionIndex, offset }) => {
      try {
        return { partitionIndex, lowWatermark: await deleteBefore(name, partitionIndex, offset, call) };
      } catch (caught) {
        return { partitionIndex, lowWatermark: -1, errorCode: failureOf(caught, call).errorCode };
      }
    });
    return { topics: topics.map(({ name }, i) => ({ name, partitions: results[i] })) };
  },
};

/** Returns the partition's first offset. */
async function deleteBefore(name: string, partition: number, offset: number, call: Call): Promise<number> {
  const { client, shared } = call;
  const topic = requireTopic(call, name);
  const channel = partitionLog(topic, partition);
  const { isCompacted, isDeleting } = topicRulesOf(topic.configs, shared.config);
  if (isCompacted && !isDeleting)
    throw new KafkaError(
      ErrorCode.POLICY_VIOLATION,
      `The cleanup.policy of topic '${name}' does not include delete.`,
    );
  const { batches } = client.broker;
  const { start, end } = await offsetsOf(batches, channel);
  const before = offset === HIGH_WATERMARK ? end : offset;
  if (before < 0 || before > end)
    throw new KafkaError(ErrorCode.OFFSET_OUT_OF_RANGE, `Offset ${offset} is outside the partition.`);
  return before <= start ? start : (await batches.trim({ channel, before })).start;
}
