import { failureOf } from '../../session/failures.ts';
import type { Call, Handler } from '../../session/handler.ts';
import { mapPartitions } from '../../session/lists.ts';
import { requireTopic } from '../../session/rights.ts';
import { partitionLog } from '../../topics/topics.ts';
import { ErrorCode, KafkaError } from '../../wire/errors.ts';
import type { DescribeProducersResponsePartitionResponse as PartitionResponse } from '../../wire/gen/messages.ts';

/** The producers in one response. Further partitions get an error. */
const RESPONSE_PRODUCERS_MAX = 200_000;

export const describeProducers: Handler<'DescribeProducers'> = {
  versions: [0, 0],
  async handle(request, call) {
    const budget = { producers: RESPONSE_PRODUCERS_MAX };
    const wanted = request.topics.map(({ name, partitionIndexes }) => ({
      name,
      partitions: [...new Set(partitionIndexes)],
    }));
    const results = await mapPartitions(wanted, ({ name }, index) => describe(name, index, call, budget));
    return { topics: wanted.map(({ name }, i) => ({ name, partitions: results[i] })) };
  },
};

async function describe(
  topic: string,
  partitionIndex: number,
  call: Call,
  budget: { producers: number },
): Promise<PartitionResponse> {
  try {
    const channel = partitionLog(requireTopic(call, topic), partitionIndex);
    spend(budget, 0);
    const { producers } = await call.shared.leaderWaits.read(channel, () =>
      call.client.broker.batches.describe({ channel }),
    );
    spend(budget, producers.length);
    const activeProducers = producers.map(({ id, epoch, lastSequence, lastAt, transactionStart }) => ({
      producerId: id,
      producerEpoch: epoch,
      lastSequence,
      lastTimestamp: lastAt,
      coordinatorEpoch: -1,
      currentTxnStartOffset: transactionStart,
    }));
    return { partitionIndex, activeProducers };
  } catch (caught) {
    return { partitionIndex, ...failureOf(caught, call) };
  }
}

function spend(budget: { producers: number }, count: number): void {
  budget.producers -= count;
  if (budget.producers < 0)
    throw new KafkaError(ErrorCode.INVALID_REQUEST, 'The response is too large. Ask for fewer partitions.');
}
