import type { BatchLogs } from '../../../core/batch-types.ts';
import type { ChannelName } from '../../../core/channel-name.ts';
import { offsetsOf, recordAtTime } from '../records/offsets.ts';
import { LEADER_EPOCH } from '../records/wire-batches.ts';
import { failureOf } from '../session/failures.ts';
import type { Handler } from '../session/handler.ts';
import { mapPartitions, oneAtATime, repeatedKeys } from '../session/lists.ts';
import { requireTopic, requireRight } from '../session/rights.ts';
import { KAFKA_POINTS } from '../strict-points.ts';
import { partitionLog } from '../topics/topics.ts';
import { ErrorCode, KafkaError, refusalWith } from '../wire/errors.ts';
import type { ListOffsetsResponseListOffsetsPartitionResponse as Found } from '../wire/gen/messages.ts';
import { READ_COMMITTED } from './fetch.ts';

/** The timestamps that stand for something else. */
const LATEST = -1;
const EARLIEST = -2;
const MAX_TIMESTAMP = -3;
const EARLIEST_LOCAL = -4;

/** No topic has a longer name. */
const keyOf = (name: string, partition: number): string => `${partition} ${name.slice(0, 256)}`;

export const listOffsets: Handler<'ListOffsets'> = {
  versions: [1, 8],
  async handle({ topics, isolationLevel }, call) {
    const { client } = call;
    // Each search by time may decompress a large batch.
    const inTurn = oneAtATime(call.connection.signal);
    const repeated = repeatedKeys(
      topics.flatMap(({ name, partitions }) => partitions.map((one) => keyOf(name, one.partitionIndex))),
      (key) => key,
    );
    const find = async (name: string, partitionIndex: number, timestamp: number): Promise<Found> => {
      try {
        // A search by time reads records.
        const isSearch = timestamp !== LATEST && timestamp !== EARLIEST && timestamp !== EARLIEST_LOCAL;
        if (isSearch) requireRight(call, 'records', name);
        const log = partitionLog(requireTopic(call, name), partitionIndex);
        if (repeated.has(keyOf(name, partitionIndex)))
          call.shared.strict.hit(
            KAFKA_POINTS['kafka-repeated-partition'],
            name,
            `A ListOffsets request names partition ${partitionIndex} of topic '${name}' more than once.`,
            refusalWith(ErrorCode.INVALID_REQUEST),
          );
        const search = (): Promise<Found> =>
          call.shared.leaderWaits.read(log, () =>
            offsetAt(client.broker.batches, log, timestamp, isolationLevel === READ_COMMITTED),
          );
        return { partitionIndex, ...(await (isSearch ? inTurn(search) : search())) };
      } catch (caught) {
        return { partitionIndex, errorCode: failureOf(caught, call).errorCode };
      }
    };
    const found = await mapPartitions(topics, ({ name }, one) =>
      find(name, one.partitionIndex, one.timestamp),
    );
    return { topics: topics.map(({ name }, i) => ({ name, partitions: found[i] })) };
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
