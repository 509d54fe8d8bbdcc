import type { Handler } from '../../session/handler.ts';
import { ErrorCode } from '../../wire/errors.ts';

/** `kafka-transactions.sh abort` sends it. It is refused, because the broker itself aborts the records of a hanging transaction. */
export const writeTxnMarkers: Handler<'WriteTxnMarkers'> = {
  versions: [0, 2],
  handle: ({ markers }) => ({
    markers: markers.map(({ producerId, topics }) => ({
      producerId,
      topics: topics.map(({ name, partitionIndexes }) => ({
        name,
        partitions: partitionIndexes.map((partitionIndex) => ({
          partitionIndex,
          errorCode: ErrorCode.UNSUPPORTED_VERSION,
        })),
      })),
    })),
  }),
};
