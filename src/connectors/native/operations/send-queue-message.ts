import { sendQueueMessages } from '../queues/enqueue.js';
import type { NativeService } from '../service.js';
import type { QueueMessage, SendQueueMessageResult } from '../wire/messages.js';

/** SendQueueMessage reports an invalid message in the response, not in the status. */
export async function sendQueueMessage(
  service: NativeService,
  message: QueueMessage,
): Promise<SendQueueMessageResult> {
  const [result] = await sendQueueMessages(service, [message]);
  return result ?? {};
}
