import { MalformedRequest } from '../wire/errors.js';
import type { ProduceRequest } from '../wire/gen/messages.js';
import type { Connection } from './connection.js';
import type { Call } from './handler.js';

/** A Produce request is checked and appended without a pause, to keep its order. These bound how long that takes. */
const BATCHES_MAX = 20_000;
const DECOMPRESSED_BYTES_MAX = 128 * 2 ** 20;
const RECORD_ERRORS_MAX = 10_000;

export interface ProduceCall extends Call {
  readonly budget: { bytesLeft: number; recordErrorsLeft: number };
}

/** The decompression that a request may cause. What it uses also counts towards its connection's turn. Throws MalformedRequest. */
export function budgetOf({ topicData }: ProduceRequest, connection: Connection): ProduceCall['budget'] {
  const batches = topicData.reduce((sum, { partitionData }) => sum + Math.max(1, partitionData.length), 0);
  if (batches > BATCHES_MAX)
    throw new MalformedRequest(`A Produce request has ${batches} batches, and the limit is ${BATCHES_MAX}`);
  return new Budget(connection);
}

class Budget {
  recordErrorsLeft = RECORD_ERRORS_MAX;
  readonly #connection: Connection;
  #bytesLeft = DECOMPRESSED_BYTES_MAX;

  constructor(connection: Connection) {
    this.#connection = connection;
  }

  get bytesLeft(): number {
    return this.#bytesLeft;
  }

  set bytesLeft(bytes: number) {
    this.#connection.workBytes += this.#bytesLeft - bytes;
    this.#bytesLeft = bytes;
  }
}
