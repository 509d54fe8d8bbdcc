import type { BatchLogs } from '../../../core/batch-types.js';
import type { ChannelName } from '../../../core/channel-name.js';
import { offsetsOf, recordAtTime } from '../records/offsets.js';
import { LEADER_EPOCH } from '../records/wire-batches.js';
import { failureOf } from '../session/failures.js';
import type { Handler } from '../session/handler.js';
import { requireTopic } from '../session/rights.js';
import { partitionLog } from '../topics/topics.js';
import { ErrorCode, KafkaError } from '../wire/errors.js';
import type { ListOffsetsResponseListOffsetsPartitionResponse as Found } from '../wire/gen/messages.js';
import { READ_COMMITTED } from './fetch.js';

/** The timestamps that stand for something else. */
const LATEST = -1;
const EARLIEST = -2;
const MAX_TIMESTAMP = -3;
const EARLIEST_LOCAL = -4;

export const listOffsets: Handler<'ListOffsets'> = {
  versions: [1, 8],
  async handle({ topics, isolationLevel }, call) {
    const { client } = call;
    const find = async (name: string, partitionIndex: number, timestamp: number): Promise<Found> => {
      try {
        // A search by time reads records.
        const right =
          timestamp === LATEST || timestamp === EARLIEST || timestamp === EARLIEST_LOCAL
            ? 'describe'
            : 'read';
        const log = partitionLog(requireTopic(client, right, name), partitionIndex);
        return {
          partitionIndex,
          ...(await offsetAt(client.broker.batches, log, timestamp, isolationLevel === READ_COMMITTED)),
        };
      } catch (caught) {
        return { partitionIndex, errorCode: failureOf(caught, call).errorCode };
      }
    };
    return {
      topics: await Promise.all(
        topics.map(async ({ name, partitions }) => ({
          name,
          partitions: await Promise.all(
            partitions.map((one) => find(name, one.partitionIndex, one.timestamp)),
          ),
        })),
      ),
    };
  },
};

async function offsetAt(
  batches: BatchLogs,
  log: ChannelName,
  time: number,
  committedOnly: boolean,
): Promise<Found> {
  const { start, stable, end } = await offsetsOf(batches, log);
  const limit = committedOnly ? stable : end;
  if (time === LATEST) return { offset: limit, leaderEpoch: LEADER_EPOCH };
  if (time === EARLIEST || time === EARLIEST_LOCAL) return { offset: start, leaderEpoch: LEADER_EPOCH };
  if (time < EARLIEST_LOCAL)
    throw new KafkaError(ErrorCode.UNSUPPORTED_VERSION, `The timestamp ${time} is not supported.`);
  const record = await recordAtTime(batches, log, time === MAX_TIMESTAMP ? 'latest' : time);
  if (record === undefined || record.offset >= limit) return {};
  return { offset: record.offset, timestamp: record.timestamp, leaderEpoch: LEADER_EPOCH };
}
