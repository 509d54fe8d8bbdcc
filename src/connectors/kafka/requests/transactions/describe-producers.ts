import { failureOf } from '../../session/failures.js';
import type { Call, Handler } from '../../session/handler.js';
import { requireTopic } from '../../session/rights.js';
import { partitionLog } from '../../topics/topics.js';
import { ErrorCode, KafkaError } from '../../wire/errors.js';
import type { DescribeProducersResponsePartitionResponse as PartitionResponse } from '../../wire/gen/messages.js';

/** A response takes no further partition once it lists this many producers. */
const RESPONSE_PRODUCERS_MAX = 200_000;

export const describeProducers: Handler<'DescribeProducers'> = {
  versions: [0, 0],
  async handle(request, call) {
    const budget = { producers: RESPONSE_PRODUCERS_MAX };
    const topics = [];
    for (const { name, partitionIndexes } of request.topics) {
      const partitions = [];
      for (const index of new Set(partitionIndexes))
        partitions.push(await describe(name, index, call, budget));
      topics.push({ name, partitions });
    }
    return { topics };
  },
};

async function describe(
  topic: string,
  partitionIndex: number,
  call: Call,
  budget: { producers: number },
): Promise<PartitionResponse> {
  try {
    const channel = partitionLog(requireTopic(call.client, 'read', topic), partitionIndex);
    if (budget.producers <= 0)
      throw new KafkaError(ErrorCode.INVALID_REQUEST, 'The response is too large. Ask for fewer partitions.');
    const { producers } = await call.client.broker.batches.describe({ channel });
    budget.producers -= producers.length;
    const activeProducers = producers.map(({ id, epoch, lastSequence, lastAt, transactionStart }) => ({
      producerId: id,
      producerEpoch: epoch,
      lastSequence,
      lastTimestamp: lastAt,
      currentTxnStartOffset: transactionStart,
    }));
    return { partitionIndex, activeProducers };
  } catch (caught) {
    return { partitionIndex, ...failureOf(caught, call) };
  }
}
