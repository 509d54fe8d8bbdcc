import { sendQueueMessages } from '../queues/enqueue.ts';
import type { NativeService } from '../service.ts';
import type { QueueMessage, SendQueueMessageResult } from '../wire/messages.ts';

/** SendQueueMessage reports an invalid message in the response, not in the status. */
export async function sendQueueMessage(
  service: NativeService,
  message: QueueMessage,
): Promise<SendQueueMessageResult> {
  const [result] = await sendQueueMessages(service, [message]);
  return result ?? {};
}
