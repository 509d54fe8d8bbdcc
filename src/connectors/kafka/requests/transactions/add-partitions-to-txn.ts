import { failureOf } from '../../session/failures.ts';
import type { Call, Handler } from '../../session/handler.ts';
import { mapPartitions } from '../../session/lists.ts';
import { requireTopic } from '../../session/rights.ts';
import { partitionLog } from '../../topics/topics.ts';
import { ErrorCode } from '../../wire/errors.ts';
import { withTransactionalId } from './transaction-call.ts';

/** Later versions are for requests between Kafka's brokers. One refused partition keeps all others from being added. */
export const addPartitionsToTxn: Handler<'AddPartitionsToTxn'> = {
  versions: [0, 3],
  async handle(request, call) {
    const { v3AndBelowTransactionalId: transactionalId, v3AndBelowTopics: topics } = request;
    let refusals: number[][] = [];
    const errorCode = await withTransactionalId(call, transactionalId, async () => {
      refusals = await mapPartitions(topics, ({ name }, partition) => refusalOf(call, name, partition));
      if (refusals.flat().some((code) => code !== ErrorCode.NONE)) return ErrorCode.OPERATION_NOT_ATTEMPTED;
      await call.shared.transactions.addPartitions({
        transactionalId,
        producerId: request.v3AndBelowProducerId,
        producerEpoch: request.v3AndBelowProducerEpoch,
        topics: topics.flatMap(({ name, partitions }) =>
          partitions.length > 0 ? { topic: name, partitions } : [],
        ),
      });
      return ErrorCode.NONE;
    });
    return {
      resultsByTopicV3AndBelow: topics.map(({ name, partitions }, t) => ({
        name,
        resultsByPartition: partitions.map((partitionIndex, p) => ({
          partitionIndex,
          partitionErrorCode: refusals[t]?.[p] || errorCode,
        })),
      })),
    };
  },
};

function refusalOf(call: Call, topic: string, partition: number): number {
  try {
    partitionLog(requireTopic(call, topic, { isWritten: true }), partition);
    return ErrorCode.NONE;
  } catch (caught) {
    return failureOf(caught, call).errorCode;
  }
}
