import { MalformedRequest } from '../wire/errors.ts';
import type { ProduceRequest } from '../wire/gen/messages.ts';
import type { Call } from './handler.ts';

/** These bound the work and the response of one Produce request. */
const BATCHES_MAX = 20_000;
const DECOMPRESSED_BYTES_MAX = 128 * 2 ** 20;
const RECORD_ERRORS_MAX = 10_000;

export interface ProduceCall extends Call {
  readonly budget: { bytesLeft: number; recordErrorsLeft: number };
  /** How many of its batches have needed several turns to be checked. */
  largeBatches: number;
}

/** The decompression that a request may cause. Throws MalformedRequest. */
export function budgetOf({ topicData }: ProduceRequest): ProduceCall['budget'] {
  const batches = topicData.reduce((sum, { partitionData }) => sum + Math.max(1, partitionData.length), 0);
  if (batches > BATCHES_MAX)
    throw new MalformedRequest(`A Produce request has ${batches} batches, and the limit is ${BATCHES_MAX}`);
  return { bytesLeft: DECOMPRESSED_BYTES_MAX, recordErrorsLeft: RECORD_ERRORS_MAX };
}
