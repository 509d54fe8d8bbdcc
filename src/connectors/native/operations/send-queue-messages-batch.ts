import { status } from '../../../transport/grpc/status-codes.ts';
import { TEXTS } from '../error-texts.ts';
import { CallError } from '../errors.ts';
import { sendQueueMessages } from '../queues/enqueue.ts';
import type { NativeService } from '../service.ts';
import type { QueueMessagesBatchRequest, QueueMessagesBatchResponse } from '../wire/messages.ts';

/**
 * SendQueueMessagesBatch returns one result for each message, in order. An empty batch fails the
 * call, with the status that KubeMQ uses.
 */
export async function sendQueueMessagesBatch(
  service: NativeService,
  request: QueueMessagesBatchRequest,
): Promise<QueueMessagesBatchResponse> {
  if (request.messages.length === 0) throw new CallError({ code: status.UNKNOWN, details: TEXTS.batchEmpty });
  const results = await sendQueueMessages(service, request.messages);
  return {
    batchId: request.batchId,
    results,
    haveErrors: results.some((result) => result.isError === true),
  };
}
