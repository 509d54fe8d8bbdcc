import { BrokerError } from '../../../core/errors.ts';
import type { Handler } from '../session/handler.ts';
import { AT, BATCH_HEADER_BYTES } from '../wire/batch/header.ts';
import { asBuffer } from '../wire/bytes.ts';
import { ErrorCode } from '../wire/errors.ts';
import type { ProduceRequest, ProduceResponse } from '../wire/gen/messages.ts';

/** Sends a connection's requests through its `ProduceGate`. One that the gate refuses closes the connection, so the client retries. */
export function inOrder(produce: Handler<'Produce'>): Handler<'Produce'> {
  return {
    ...produce,
    handle(request, call) {
      const gate = call.connection.produceGate;
      return gate.pass(call.shared.current, () => {
        const response = Promise.resolve(produce.handle(request, call));
        if (hasFirstBatch(request)) gate.holdFor(response.then(requireNoRetry));
        return response;
      });
    },
  };
}

/** Whether one of the batches, which are not validated yet, has a producer id and the sequence 0. */
function hasFirstBatch({ topicData }: ProduceRequest): boolean {
  return topicData.some(({ partitionData }) =>
    partitionData.some(({ records }) => {
      if (records === null || records.length < BATCH_HEADER_BYTES) return false;
      const header = asBuffer(records);
      return header.readInt32BE(AT.baseSequence) === 0 && header.readInt8(AT.producerId) >= 0;
    }),
  );
}

function requireNoRetry(response: ProduceResponse | undefined): void {
  const partitions = response?.responses?.flatMap(({ partitionResponses = [] }) => partitionResponses);
  if (partitions?.some(({ errorCode }) => errorCode === ErrorCode.KAFKA_STORAGE_ERROR) === true)
    throw new BrokerError('unavailable', "A producer's first batch must be sent again before its later ones");
}
