import { sendQueueMessages } from '../queues/enqueue.js';
import type { NativeService } from '../service.js';
import type { QueueMessage, SendQueueMessageResult } from '../wire/messages.js';

/** SendQueueMessage: problems of the message are in the answer, not in the status. */
export async function sendQueueMessage(
  service: NativeService,
  message: QueueMessage,
): Promise<SendQueueMessageResult> {
  const [result] = await sendQueueMessages(service, [message]);
  return result ?? {};
}
