import { status } from '../../../transport/grpc/status-codes.js';
import { TEXTS } from '../error-texts.js';
import { CallError } from '../errors.js';
import { sendQueueMessages } from '../queues/enqueue.js';
import type { NativeService } from '../service.js';
import type { QueueMessagesBatchRequest, QueueMessagesBatchResponse } from '../wire/messages.js';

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
