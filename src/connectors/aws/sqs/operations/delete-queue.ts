import { queueDeletion } from '../queues/queue-deletion.ts';

/** DeleteQueue: deletes the queue and its messages. For an alias, the other protocol's channel remains. */
export const deleteQueue = queueDeletion(false);
